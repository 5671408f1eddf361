/**
 * Watches a queue for the commits of other transactions, collects them for a consumer's `TakeState`, and wakes the consumer.
 * The lanes, which hold the due messages with a priority or a group, are always watched. The other ranges are watched
 * only while the consumer needs them, because during a backlog each consumer would receive every write of all other
 * consumers.
 */
import type { Store } from "@reefkv/client"
import { lookAgainMs, type Notice, watch } from "../../background/changes.ts"
import { type KeyPart, packKey, unpackKey } from "../../format/key.ts"
import { laneOf, lanesEnd, queueMsOf } from "../../format/lanes.ts"
import { join, rowsOf } from "../../format/layout.ts"
import { allSlots, groupOfSlot, type QueueKey, queueKeys } from "../../format/messages.ts"
import { Alarm } from "../../time/Alarm.ts"
import type { Clock } from "../../time/Clock.ts"
import { isBefore, keyAfter } from "../stored/keyOrder.ts"
import type { HeadsView } from "../taking/Heads.ts"
import type { Batch } from "../taking/Taker.ts"
import type { Changes } from "../taking/TakeState.ts"

/**
 * A watch ends after this many takes in a row have not needed it. The takes of other consumers count too, because the
 * watch delivers their writes. They are recognized as commits that delete a row.
 */
const busyTakesMax = 64
/**
 * A consumer whose groups are at their concurrency limit ignores changes for a while. A freed slot usually goes to the
 * next job of the same consumer, so other consumers would wake up for nothing. The pause is the duration of the last
 * take, multiplied by the number of blocked takes since the last message. These two constants bound the multiplier and
 * the pause.
 */
const blockedTakesMax = 8
const blockedMsMax = 500
/** If more lanes than this change between two takes, the consumer scans all lanes instead. */
const lanesMax = 16_384
/**
 * If more puts than this are reported during one take, the consumer takes again without checking whether they matter.
 */
const uncheckedMax = 64

const ranges = {
  lanes: { from: ["waiting"], to: ["waiting", lanesEnd] },
  times: { from: ["waiting", lanesEnd], to: ["waiting", Number.POSITIVE_INFINITY] },
  pause: { from: queueKeys.paused(), to: keyAfter(queueKeys.paused()) },
  slots: allSlots
}
type Part = keyof typeof ranges

export type TakeResult = Pick<Batch, "isBlocked" | "isPaused" | "nextMs" | "taken">

interface Put {
  readonly key: QueueKey
  readonly revision: bigint | undefined
}

interface Watch {
  readonly ending: AbortController
  /** Both counts start again when a take needs the watch. */
  ownTakes: number
  reportedTakes: number
  lastRevision: bigint | undefined
}

const isSeenAt = (timestamp: bigint, { revision }: Put): boolean => revision !== undefined && revision <= timestamp

const noChanges = (): Changes => ({ added: new Map(), freed: new Set(), hasGap: false })

export class QueueWatch {
  private readonly store: Store
  private readonly prefix: Uint8Array
  private readonly heads: HeadsView
  private readonly clock: Clock
  private alarm: Alarm
  /** An alarm that only `ring` triggers, and not changes in the store. */
  private readonly ownAlarm: Alarm
  private readonly watches = new Map<Part, Watch>()
  private isPaused = false
  private isEnded = false
  private blockedTakes = 0
  private changes = noChanges()
  /**
   * The leases written by the last take that got messages. They are remembered to ignore the watch's reports of these
   * leases, and its late reports of the same messages.
   */
  private leases: ReadonlyArray<{ readonly key: QueueKey; readonly timestamp: bigint }> = []
  /** The puts that were reported during the current take. Undefined during a wait. */
  private unchecked: Array<Put> | undefined

  constructor(store: Store, queue: string, clock: Clock, heads: HeadsView) {
    this.store = store
    this.prefix = rowsOf(queue)
    this.heads = heads
    this.clock = clock
    this.alarm = new Alarm(clock)
    this.ownAlarm = new Alarm(clock)
  }

  /** Ends the current wait, or the wait after the current take. */
  ring(): void {
    this.alarm.ring()
    this.ownAlarm.ring()
  }

  /**
   * Waits for the next reason to take. Must be called after each take. Resolves after `nextMs`, after a change of the
   * messages, or when a paused queue resumes. Spurious wake-ups are possible.
   */
  async next({ isBlocked, isPaused, nextMs, taken }: TakeResult, takeMs: number): Promise<void> {
    for (const one of this.watches.values()) one.ownTakes += 1
    const { unchecked = [] } = this
    this.unchecked = undefined
    if (taken.length > 0) this.leases = taken.map(({ key, message }) => ({ key, timestamp: message.lease.taken }))
    if (nextMs > 0 && !isPaused && unchecked.some((put) => this.needsTake(put))) this.alarm.ring()
    if (nextMs > 0) this.need(isPaused ? "pause" : "times")
    if (this.heads.blocked.size > 0) this.need("slots")
    for (const [part, { ending, ownTakes, reportedTakes }] of this.watches) {
      const isWanted = Math.max(ownTakes, reportedTakes) <= busyTakesMax && !(isPaused && part === "times")
      if (part === "lanes" || isWanted) continue
      ending.abort()
      this.watches.delete(part)
    }
    this.isPaused = isPaused
    if (taken.length > 0) this.blockedTakes = 0
    this.blockedTakes = isBlocked ? Math.min(this.blockedTakes + 1, blockedTakesMax) : 0
    const blockedMs = Math.min(this.blockedTakes * takeMs, blockedMsMax, nextMs || blockedMsMax)
    if (blockedMs > 0) await this.ownAlarm.wait(blockedMs)
    if (nextMs > blockedMs) await this.alarm.wait(Math.min(nextMs, lookAgainMs) - blockedMs)
  }

  /** Begins a take. Returns the changes that were reported since the previous take. */
  async collect(): Promise<Changes> {
    // Forget earlier wake-ups, because the coming take sees everything that has happened so far.
    this.alarm = new Alarm(this.clock)
    this.unchecked = []
    if (!this.watches.has("lanes")) this.need("lanes", await this.store.snapshot().timestamp())
    const { changes } = this
    this.changes = noChanges()
    return changes
  }

  /** Records that a slot of the group may be free. Without `group`, a slot of any group may be free. */
  noteFreeSlot(group?: string): void {
    this.changes.freed.add(group === undefined || this.changes.freed.size >= lanesMax ? undefined : laneOf({ group }))
  }

  end(): void {
    this.isEnded = true
    for (const { ending } of this.watches.values()) ending.abort()
  }

  private need(part: Part, since = this.heads.timestamp): void {
    const known = this.watches.get(part)
    if (known !== undefined) known.ownTakes = known.reportedTakes = 0
    if (known !== undefined || this.isEnded) return
    const added: Watch = { ending: new AbortController(), ownTakes: 0, reportedTakes: 0, lastRevision: undefined }
    this.watches.set(part, added)
    const at = (key: ReadonlyArray<KeyPart>): Uint8Array => join(this.prefix, packKey(key))
    const range = { start: at(ranges[part].from), end: at(ranges[part].to) }
    const notify = (notice: Notice): void => {
      if (notice !== "gap" && notice.type === "delete" && notice.revision !== added.lastRevision) {
        added.reportedTakes += 1
        added.lastRevision = notice.revision
      }
      if (this.note(part, notice) && (!this.isPaused || part === "pause")) this.alarm.ring()
    }
    void watch(this.store, range, { clock: this.clock, signal: added.ending.signal }, notify, since)
  }

  /** Records a notice from a watch. Returns whether the consumer should wake up. */
  private note(part: Part, notice: Notice): boolean {
    if (notice === "gap" || part === "pause") {
      if (part === "slots") this.noteFreeSlot()
      this.changes.hasGap ||= part === "lanes"
      return true
    }
    const { hasMetHold } = this.heads
    if (notice.type !== (part === "slots" ? "delete" : "put")) return part === "times" && hasMetHold
    const key = unpackKey(notice.key, ["string", "number", "bigint", "number"], this.prefix.length) as QueueKey
    const lane = Math.min(key[1], lanesEnd)
    if (part === "slots") this.noteFreeSlot(groupOfSlot(key))
    else if (this.changes.added.size >= lanesMax) this.changes.hasGap = true
    else if (!isBefore(this.changes.added.get(lane) ?? key, key)) this.changes.added.set(lane, key)
    return part === "slots" || this.needsTake({ key, revision: notice.revision })
  }

  /**
   * Returns whether a reported put requires another take. During a take, it defers the put and returns false, and
   * `next` checks it afterwards.
   */
  private needsTake(put: Put): boolean {
    const { timestamp = 0n } = this.heads
    const [, timeMs, sent, number] = put.key
    // Ignore a future message that the last take could already see. A due message is not ignored, because a head may
    // have been past it.
    if (timeMs > queueMsOf(timestamp) + 1 && isSeenAt(timestamp, put)) return false
    if (this.unchecked !== undefined) {
      if (this.unchecked.length === uncheckedMax) return true
      this.unchecked.push(put)
      return false
    }
    const lease = this.leases.find(({ key }) => key[2] === sent && key[3] === number)
    if (lease === undefined) return true
    const isLeaseOfLastTake = lease.timestamp === timestamp && lease.key[1] === timeMs
    return !isLeaseOfLastTake && !isSeenAt(lease.timestamp, put)
  }
}
