/**
 * What one consumer knows of its queue: which lanes have messages, and where each begins. A scan from there passes no deletion markers
 * of finished jobs. The messages without a priority and a group count as one more lane.
 *
 * A row has the time at which its transaction began, so it can commit behind a head. In a lane, the watch tells of every such commit.
 * The rows that are sorted by time are not watched in a backlog. For them there is the *look-back*: when the clock passes a multiple
 * of 2^k ms, the last 2^(k+1) ms are read again. So a row is late by less than twice the time of its transaction, and is read again
 * once for each k. For example, with a sender S and a consumer C:
 *
 *    1,000 ms   S begins a transaction and sends message m, whose key gets the time 1,000.
 *    1,024 ms   C passes a multiple of 1,024 and reads the last 2,048 ms again. It cannot see m, which is not committed.
 *    1,300 ms   S commits. C has taken newer messages meanwhile, so m is behind its head.
 *    1,344 ms   C passes a multiple of 64 and reads again from 1,216, which does not reach m.
 *    1,408 ms   C passes a multiple of 128 and reads again from 1,152, which does not reach m either.
 *    1,536 ms   C passes a multiple of 512 and reads again from 512. It finds m, 236 ms after a transaction of 300 ms.
 *
 * The look-back decides only how soon a message is found. The order of a group depends on `GroupRows`.
 */
import { firstLaneAt, laneOf, laneStep, lanesEnd, priorityStep, type QueueKey } from "@reefkv/format/internal"
import { PageSize } from "../common/PageSize.ts"
import type { DueRows } from "./DueRows.ts"
import { isBefore, keyAt } from "./keyOrder.ts"

export const plainLane = laneOf({})
const plainStart = keyAt(lanesEnd)

/** Every take reads the plain lane so far back, so that a message with a usual commit is not overtaken by its sender's next one. */
export const recentMs = 64
/** The look-back of this period covers `fullScanMs`. It also resets skipped and blocked lanes, in case a consumer has died. */
const longPeriodMs = 4_096
/** The look-back of this period reads the whole queue, for what older packages have moved. */
const fullScanMs = 65_536
const [scanPagesMax, scanKeysMax] = [32, 256]
/** The most lanes of one priority that a full scan collects. Further groups are served after these. */
const lanesMax = 16_384
const headsMax = 4 * lanesMax

export class Heads {
  /** By the first lane of a priority: the next lane of the round robin. */
  readonly nextLanes = new Map<number, number>()
  /** Where the consumer goes on in a lane in which it has skipped ahead of other consumers. */
  readonly cursors = new Map<number, QueueKey>()
  /** The keys that were seen next in the plain lane. To get them costs less than a scan. */
  ahead: ReadonlyArray<QueueKey> = []
  /** The last take has ended among recent messages. The next one reads those again, so it has no use for `ahead`. */
  isAmongRecent = false
  /** The plain lane had more messages than the consumer took. */
  isBacklog = false
  promotionsFromMs = lanesEnd
  /** The consumer has met a group that a message held back. The delete of a message can then give it work. */
  hasMetHold = false
  /** Of the last take. */
  timestamp: bigint | undefined
  /** The lanes that are not read until their group has a free slot. */
  readonly blocked = new Set<number>()
  /** In ascending order. */
  private readonly lanes = [plainLane]
  /** Also of lanes that are empty now. */
  private readonly heads = new Map<number, QueueKey>()
  /** The first look-back reads the whole queue, however early the clock is. */
  private lastMs = Number.NEGATIVE_INFINITY
  private scanFrom = lanesEnd
  /** Where the full scan before this one had to stop. */
  private resumeAt = lanesEnd
  /** The first lane of the highest priority that has had more lanes than there is room for. */
  private overflow = lanesEnd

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
    if (key[1] < lanesEnd) for (const first of this.nextLanes.keys()) this.activate(first + (key[1] % priorityStep))
  }

  /** A slot of the group of this lane may be free. Without a lane, of any group. */
  unblock(lane?: number): void {
    const lanes =
      lane === undefined ? this.blocked : [...this.nextLanes.keys()].map((first) => first + (lane % priorityStep))
    for (const one of lanes) if (this.blocked.has(one)) this.activate(one)
  }

  /** Call it after the commit of a take. An idle lane is not read until something happens to it. */
  advance(lane: number, head: QueueKey, isIdle: boolean): void {
    this.setHead(lane, head)
    const makesRoom = firstLaneAt(lane) === firstLaneAt(this.scanFrom) && this.countAt(lane) >= lanesMax
    if (lane === plainLane || !(isIdle || makesRoom) || this.next(lane) !== lane) return
    this.lanes.splice(this.indexOf(lane), 1)
    if (!isIdle) this.overflow = Math.min(this.overflow, firstLaneAt(lane))
  }

  lookBack(nowMs: number): void {
    const { lastMs } = this
    this.lastMs = nowMs
    this.promotionsFromMs = Math.min(this.promotionsFromMs, Math.max(lanesEnd, lastMs - recentMs))
    let period = fullScanMs
    while (period >= recentMs && Math.floor(nowMs / period) === Math.floor(lastMs / period)) period /= 2
    if (period < recentMs) return
    if (period === fullScanMs) this.beginFullScan()
    else
      this.add(keyAt(Math.max(lanesEnd, nowMs - (nowMs % period) - (period < longPeriodMs ? 2 * period : fullScanMs))))
    if (period < longPeriodMs) return
    for (const lane of this.cursors.keys()) this.rewind(this.headOf(lane))
    this.unblock()
  }

  beginFullScan(): void {
    this.overflow = firstLaneAt(this.scanFrom)
    this.resumeAt = this.scanFrom
    this.scanFrom = 0
    this.add(plainStart)
  }

  async continueFullScan(due: DueRows): Promise<void> {
    const size = new PageSize(scanKeysMax)
    for (let pages = 0, limit = 2; ; pages++) {
      if (this.scanFrom >= this.overflow + priorityStep) {
        this.scanFrom = this.overflow
        this.overflow = this.resumeAt = lanesEnd
      }
      if (pages === scanPagesMax || this.unscanned === lanesEnd) return
      const keys = await due.keys(keyAt(this.scanFrom), keyAt(lanesEnd), limit, size)
      const firsts = keys.filter((key, i) => key[1] !== keys[i - 1]?.[1])
      for (const key of firsts) {
        this.setHead(key[1], key)
        this.activate(key[1])
      }
      this.scanFrom = Math.min(lanesEnd, (keys[limit - 1]?.[1] ?? lanesEnd) + laneStep)
      if (this.scanFrom >= firstLaneAt(this.resumeAt)) this.scanFrom = Math.max(this.scanFrom, this.resumeAt)
      // A long lane is passed by a seek, and many short ones by a longer page.
      limit = Math.min(size.rows, 2 * Math.max(1, firsts.length))
    }
  }

  private setHead(lane: number, head: QueueKey): void {
    // To forget a head is safe: its lane is then read from the start.
    if (this.heads.size >= headsMax) this.heads.clear()
    this.heads.set(lane, head)
  }

  private activate(lane: number): void {
    this.blocked.delete(lane)
    if (this.next(lane) === lane) return
    if (this.countAt(lane) < 2 * lanesMax) this.lanes.splice(this.indexOf(lane), 0, lane)
    else this.overflow = Math.min(this.overflow, firstLaneAt(lane))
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
