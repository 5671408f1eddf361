/**
 * Tracks, for one consumer, which lanes have messages and where each lane begins. A lane is the key range with the due
 * messages of one priority and group. The messages without a priority and a group form the plain lane, which is sorted
 * by due time. The head of a lane is the key at which the next scan starts, so that the scan skips the tombstones of
 * finished jobs.
 *
 * A row's key has the time at which its transaction began, so a row can commit at a position that a head has already
 * passed. For a priority or group lane, the watch reports every such commit. The rows that are sorted by time are not
 * watched during a backlog. They are found by the *look-back*: whenever the clock passes a multiple of 2^k ms, the last
 * 2^(k+1) ms are read again. A row is therefore late by less than twice the duration of its transaction, and is read
 * again once for each k. For example, with a sender S and a consumer C:
 *
 *    1,000 ms   S begins a transaction and sends message m, whose key gets the time 1,000.
 *    1,024 ms   C passes a multiple of 1,024 and reads the last 2,048 ms again. It cannot see the uncommitted m.
 *    1,300 ms   S commits. C has taken newer messages meanwhile, so its head is already past m.
 *    1,344 ms   C passes a multiple of 64 and reads again from 1,216, which does not reach m.
 *    1,408 ms   C passes a multiple of 128 and reads again from 1,152, which does not reach m either.
 *    1,536 ms   C passes a multiple of 512 and reads again from 512. It finds m, 236 ms after a transaction of 300 ms.
 *
 * The look-back decides only how soon a message is found. The order within a group is ensured by `GroupRows`.
 */
import { firstLaneAt, laneOf, laneStep, lanesEnd, priorityStep } from "../../format/lanes.ts"
import type { QueueKey } from "../../format/messages.ts"
import { PageSize } from "../../store/PageSize.ts"
import type { DueRows } from "../stored/DueRows.ts"
import { isBefore, keyAt } from "../stored/keyOrder.ts"

export const plainLane = laneOf({})
const plainStart = keyAt(lanesEnd)

/**
 * Every take rereads this many milliseconds of the plain lane, so that a message whose commit takes a normal time is
 * not overtaken by the same sender's next message.
 */
export const recentMs = 64
/**
 * From this period on, a look-back rereads the last `fullScanMs`. It also resets skipped and blocked lanes, in case
 * another consumer has died.
 */
const longPeriodMs = 4_096
/**
 * At this period, the look-back rereads the whole queue, to find messages that consumers of older releases have moved.
 */
const fullScanMs = 65_536
const [scanPagesMax, scanKeysMax] = [32, 256]
/** The most lanes of one priority that a full scan collects. Further groups are served after the collected lanes. */
const lanesMax = 16_384
const headsMax = 4 * lanesMax

/** The heads as the steps of a take see them. Only `TakeState` changes them. */
export interface HeadsView
  extends Readonly<
      Pick<Heads, "ahead" | "hasLanes" | "hasMetHold" | "headOf" | "isAmongRecent" | "isBacklog" | "next">
    >,
    Readonly<Pick<Heads, "sentSince" | "timestamp" | "unscanned">> {
  readonly nextLanes: ReadonlyMap<number, number>
  readonly cursors: ReadonlyMap<number, QueueKey>
  readonly blocked: ReadonlySet<number>
}

export class Heads {
  /** The next lane of the round robin within each priority. The map's key is the first lane of the priority. */
  readonly nextLanes = new Map<number, number>()
  /** The position at which this consumer continues in each lane where it has skipped ahead of other consumers. */
  readonly cursors = new Map<number, QueueKey>()
  /** The next keys of the plain lane, as an earlier take has seen them. Reading known keys is cheaper than a scan. */
  ahead: ReadonlyArray<QueueKey> = []
  /**
   * True if the last take has ended among messages of the last `recentMs`. The next take scans that time again, so it
   * does not need `ahead`.
   */
  isAmongRecent = false
  /** True if the plain lane had more due messages than the consumer took. */
  isBacklog = false
  promotionsFromMs = lanesEnd
  /**
   * True once the consumer has found a group that is held back by a message. From then on, the deletion of a message
   * can make other messages available.
   */
  hasMetHold = false
  /** The timestamp of the last take. */
  timestamp: bigint | undefined
  /** The next take reads the locators of the messages whose transactions began at or after this timestamp. */
  sentSince: bigint | undefined
  /** The lanes that are not read until their group has a free slot. */
  readonly blocked = new Set<number>()
  /** The lanes that may have messages, in ascending order. */
  private readonly lanes = [plainLane]
  /** The head of each known lane, including lanes that are now empty. */
  private readonly heads = new Map<number, QueueKey>()
  /**
   * The time of the last look-back. It starts at minus infinity, so that the first look-back reads the whole queue
   * whatever the clock shows.
   */
  private lastMs = Number.NEGATIVE_INFINITY
  private scanFrom = lanesEnd
  /** The lane at which the previous full scan had to stop. */
  private resumeAt = lanesEnd
  /** The first lane of the highest priority that has had more lanes than can be tracked. */
  private overflow = lanesEnd

  headOf(lane: number): QueueKey {
    return this.heads.get(lane) ?? (lane === plainLane ? plainStart : keyAt(lane))
  }

  get hasLanes(): boolean {
    return this.lanes.length > 1
  }

  /** The first lane that the full scan has not read yet. Lower priorities must wait until the scan has passed it. */
  get unscanned(): number {
    return this.countAt(this.scanFrom) < lanesMax ? this.scanFrom : lanesEnd
  }

  /** Returns the first lane at or after `from` that may have messages. */
  next(from: number): number {
    return this.lanes[this.indexOf(from)] ?? lanesEnd
  }

  /** Records that a message may exist under this key, and moves the lane's head back if necessary. */
  add(key: QueueKey): void {
    const lane = key[1] < lanesEnd ? key[1] : plainLane
    if (isBefore(key, this.headOf(lane))) {
      this.heads.set(lane, key)
      if (lane === plainLane) this.ahead = []
    }
    if (lane === plainLane) this.promotionsFromMs = Math.min(this.promotionsFromMs, key[1])
    else this.activate(lane)
  }

  /**
   * Makes the consumer read again from this key. Called when a message has returned to the key, or has stopped holding
   * back its group. The group's lanes in all priorities are activated.
   */
  rewind(key: QueueKey): void {
    this.add(key)
    this.cursors.delete(key[1] < lanesEnd ? key[1] : plainLane)
    this.ahead = []
    if (key[1] < lanesEnd) for (const first of this.nextLanes.keys()) this.activate(first + (key[1] % priorityStep))
  }

  /**
   * Unblocks the lanes of the given lane's group, because one of its slots may be free. Without `lane`, unblocks all
   * lanes.
   */
  unblock(lane?: number): void {
    const lanes =
      lane === undefined ? this.blocked : [...this.nextLanes.keys()].map((first) => first + (lane % priorityStep))
    for (const one of lanes) if (this.blocked.has(one)) this.activate(one)
  }

  /**
   * Moves a lane's head forward. Must be called after the take has committed. An idle lane is not read again until it
   * is activated.
   */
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
      // Size the next page by the number of lanes just found. A long lane is then skipped by a seek, and many short
      // lanes are read in one larger page.
      limit = Math.min(size.rows, 2 * Math.max(1, firsts.length))
    }
  }

  private setHead(lane: number, head: QueueKey): void {
    // Forgetting the heads is safe, because their lanes are then read from the start.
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
