/**
 * What one consumer knows of its queue: which lanes have messages, and where each begins. A scan from there passes no tombstones of
 * finished jobs. The messages without a priority and a group count as one more lane.
 *
 * New messages show in the rows of the time since the last take. A row can be older, because its transaction takes time to commit. A
 * waiting consumer learns of it from its watch, and a busy one looks back. What remains, such as the moves of older packages, is found
 * by a *full scan* at intervals. All this decides only how soon a message is found. The order of a group rests on `GroupRows`.
 */
import {
  firstLaneAt,
  laneOf,
  laneStep,
  lanesEnd,
  later,
  msOf,
  priorityStep,
  type QueueKey
} from "@reefkv/format/internal"
import type { DueRows } from "./DueRows.ts"
import { isBefore, keyAt } from "./keyOrder.ts"
import type { QueueRows } from "./QueueRows.ts"

export const plainLane = laneOf({})
const plainStart = keyAt(lanesEnd)

/** Once in each of these periods, a take reads the period before it again. So a row is read a fixed number of times. */
const lookBackMs = [4_096, 512, 64, 8] as const
/** A full scan passes all tombstones, so each job makes the interval a millisecond longer, within these bounds. */
const [fullScanMsMin, fullScanMsMax] = [5_000, 60_000]
/** A consumer that has free places and may have missed a message waits only for this share of that time. */
const shareInDoubt = 1 / 16
const [scanPagesMax, scanKeysMax] = [32, 256]
/** The most lanes of one priority that a full scan collects. Further groups have their turn when these have had theirs. */
const lanesMax = 16_384
const headsMax = 4 * lanesMax
const placesMax = 16_384

export class Heads {
  /** By the first lane of a priority: the lane that has the next turn. */
  readonly turns = new Map<number, number>()
  /** Where the consumer goes on in a lane in which it has skipped ahead of other consumers. */
  readonly cursors = new Map<number, QueueKey>()
  /** The keys that were seen next in the plain lane. To get them costs less than a scan. */
  ahead: ReadonlyArray<QueueKey> = []
  /** The plain lane had more messages than the consumer took. */
  isBacklog = false
  promotionsFromMs = lanesEnd
  /** A message may be unknown until the next full scan. */
  isInDoubt = false
  /** When the last full scan began. */
  fullScanMs = 0
  /** In ascending order. */
  private readonly lanes = [plainLane]
  /** Also of lanes that are empty now. */
  private readonly heads = new Map<number, QueueKey>()
  private last = 0n
  private placesFrom = 0n
  private jobs = 0
  private scanFrom = lanesEnd
  /** Where the full scan before this one had to stop. */
  private resumeAt = lanesEnd

  headOf(lane: number): QueueKey {
    return this.heads.get(lane) ?? (lane === plainLane ? plainStart : keyAt(lane))
  }

  get hasLanes(): boolean {
    return this.lanes.length > 1
  }

  /** The first lane that the full scan has yet to read. Lower priorities wait for it. */
  get unscanned(): number {
    return this.countAt(this.scanFrom) < lanesMax ? this.scanFrom : lanesEnd
  }

  /** The first lane from this one on that may have messages. */
  next(from: number): number {
    return this.lanes[this.indexOf(from)] ?? lanesEnd
  }

  /** A message may be under this key. */
  add(key: QueueKey): void {
    const lane = key[1] < lanesEnd ? key[1] : plainLane
    if (isBefore(key, this.headOf(lane))) {
      this.heads.set(lane, key)
      if (lane === plainLane) this.ahead = []
    }
    if (lane === plainLane) this.promotionsFromMs = Math.min(this.promotionsFromMs, key[1])
    else this.activate(lane)
  }

  /** A message has come back to this key, or has stopped holding its group back in all priorities. */
  rewind(key: QueueKey): void {
    this.add(key)
    this.cursors.delete(key[1] < lanesEnd ? key[1] : plainLane)
    this.ahead = []
    if (key[1] < lanesEnd) for (const first of this.turns.keys()) this.activate(first + (key[1] % priorityStep))
  }

  /** Call it after the commit of a take. An idle lane is not read until something happens to it. */
  advance(lane: number, head: QueueKey, taken: number, isIdle: boolean): void {
    this.jobs += taken
    this.setHead(lane, head)
    const makesRoom = taken > 0 && firstLaneAt(lane) === firstLaneAt(this.scanFrom) && this.countAt(lane) >= lanesMax
    if (lane === plainLane || !(isIdle || makesRoom) || this.next(lane) !== lane) return
    this.lanes.splice(this.indexOf(lane), 1)
    this.isInDoubt ||= !isIdle
  }

  /** Goes back to where rows can have arrived since the last take. */
  lookBack(timestamp: bigint, isWatched: boolean, hasFreePlaces: boolean): void {
    const [lastMs, nowMs] = [msOf(this.last), msOf(timestamp)]
    const period = lookBackMs.find((ms) => Math.floor(nowMs / ms) > Math.floor(lastMs / ms))
    const fromMs = Math.max(lanesEnd, period === undefined ? lastMs : lastMs - (lastMs % period) - period)
    this.last = timestamp
    this.promotionsFromMs = Math.min(this.promotionsFromMs, fromMs)
    if (period !== undefined && (!isWatched || this.isInDoubt)) this.lookFrom(fromMs)
    // The consumer that has stayed at the head may be gone.
    if (period === lookBackMs[0]) for (const lane of this.cursors.keys()) this.rewind(this.headOf(lane))
    const intervalMs =
      hasFreePlaces && this.isInDoubt
        ? Math.floor(Math.min(fullScanMsMax, this.jobs) * shareInDoubt)
        : Math.min(fullScanMsMax, fullScanMsMin + this.jobs)
    if (nowMs >= this.fullScanMs + intervalMs || nowMs < lastMs) this.beginFullScan()
  }

  lookFrom(fromMs: number): void {
    this.add(keyAt(fromMs))
    if (fromMs <= msOf(this.placesFrom)) this.placesFrom = later(0n, fromMs)
  }

  /** Finds the lanes of new messages by their places, which are in the order of sending, and continues a full scan. */
  async findLanes(rows: QueueRows, due: DueRows): Promise<void> {
    const sent = await due.sentSince(this.placesFrom, placesMax)
    for (const key of sent) if (key[1] < lanesEnd) this.add(key)
    this.placesFrom = this.last
    if (sent.length === placesMax) this.beginFullScan()
    for (let pages = 0, limit = 2; pages < scanPagesMax && this.unscanned < lanesEnd; pages++) {
      const keys = await rows.messages.list({ from: keyAt(this.scanFrom), to: keyAt(lanesEnd), limit }).keys()
      const firsts = keys.filter((key, i) => key[1] !== keys[i - 1]?.[1])
      for (const key of firsts) {
        this.setHead(key[1], key)
        this.activate(key[1])
      }
      this.scanFrom = Math.min(lanesEnd, (keys[limit - 1]?.[1] ?? lanesEnd) + laneStep)
      if (this.scanFrom >= firstLaneAt(this.resumeAt)) this.scanFrom = Math.max(this.scanFrom, this.resumeAt)
      // A long lane is passed by a seek, and many short ones by a longer page.
      limit = Math.min(scanKeysMax, 2 * firsts.length)
    }
  }

  private beginFullScan(): void {
    this.isInDoubt = this.scanFrom < lanesEnd
    this.resumeAt = this.scanFrom
    this.scanFrom = 0
    this.fullScanMs = msOf(this.last)
    this.placesFrom = this.last
    this.add(plainStart)
  }

  private setHead(lane: number, head: QueueKey): void {
    // To forget a head is safe: its lane is then read from the start.
    if (this.heads.size >= headsMax) this.heads.clear()
    this.heads.set(lane, head)
  }

  private activate(lane: number): void {
    if (this.next(lane) === lane) return
    if (this.countAt(lane) < 2 * lanesMax) this.lanes.splice(this.indexOf(lane), 0, lane)
    else this.isInDoubt = true
  }

  /** How many lanes of the same priority may have messages. */
  private countAt(lane: number): number {
    return this.indexOf(firstLaneAt(lane) + priorityStep) - this.indexOf(firstLaneAt(lane))
  }

  private indexOf(lane: number): number {
    let [low, high] = [0, this.lanes.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.lanes[middle] ?? lanesEnd) < lane) low = middle + 1
      else high = middle
    }
    return low
  }
}
