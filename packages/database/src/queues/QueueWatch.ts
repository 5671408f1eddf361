/**
 * Tells a consumer's `Heads` of the commits of others, and waits for them. The lanes are always watched. The rest is watched only while
 * that is of use: in a backlog, each consumer would receive every write of all the others.
 */
import type { ByteStore } from "@reefkv/client/facade"
import {
  allSlots,
  groupOfSlot,
  join,
  type KeyPart,
  laneOf,
  lanesEnd,
  packKey,
  type QueueKey,
  queueKeys,
  queueMsOf,
  rowsOf,
  unpackKey
} from "@reefkv/format/internal"
import { Alarm } from "../common/Alarm.ts"
import type { Clock } from "../common/Clock.ts"
import { lookAgainMs, type Notice, watch } from "../common/changes.ts"
import type { Heads } from "./Heads.ts"
import { isBefore, keyAfter } from "./keyOrder.ts"
import type { Batch } from "./Taker.ts"

/** After so many takes that have not needed it, a watch ends. */
const busyTakesMax = 64
/**
 * A blocked consumer ignores the changes of its queue for a while. A job's slot mostly goes to the next job of the same consumer, so the
 * others would get nothing. The pause is the time of the last take, times the number of blocked takes since the last message.
 */
const blockedTakesMax = 8
const blockedMsMax = 500
/** With news of more lanes between two takes, the consumer reads all. */
const lanesMax = 16_384
/** With more puts during one take, the consumer takes again without checking them. */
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

const isSeenAt = (timestamp: bigint, { revision }: Put): boolean => revision !== undefined && revision <= timestamp

export class QueueWatch {
  private readonly store: ByteStore
  private readonly prefix: Uint8Array
  private readonly heads: Heads
  private readonly clock: Clock
  private alarm: Alarm
  /** Changes in the store do not ring it. */
  private readonly ownAlarm: Alarm
  private readonly watches = new Map<Part, { readonly ending: AbortController; neededAt: number }>()
  private isPaused = false
  private isEnded = false
  private takes = 0
  private blockedTakes = 0
  /** What `heads` have yet to learn: the first new key of each lane, and the arguments of `unblock`. */
  private readonly added = new Map<number, QueueKey>()
  private readonly freed = new Set<number | undefined>()
  private hasGap = false
  /** Those of the last take that got messages. The watch reports these leases, and may report their messages late. */
  private leases: ReadonlyArray<{ readonly key: QueueKey; readonly timestamp: bigint }> = []
  /** The puts that were reported during the current take. Undefined during a wait. */
  private unchecked: Array<Put> | undefined

  constructor(store: ByteStore, queue: string, clock: Clock, heads: Heads) {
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

  /** Call it after each take. It ends after `nextMs`, after a change of the messages or the end of the pause, or without a reason. */
  async next({ isBlocked, isPaused, nextMs, taken }: TakeResult, takeMs: number): Promise<void> {
    this.takes += 1
    const { unchecked = [] } = this
    this.unchecked = undefined
    if (taken.length > 0) this.leases = taken.map(({ key, message }) => ({ key, timestamp: message.lease.taken }))
    if (nextMs > 0 && !isPaused && unchecked.some((put) => this.needsTake(put))) this.alarm.ring()
    if (nextMs > 0) this.need(isPaused ? "pause" : "times")
    if (this.heads.blocked.size > 0) this.need("slots")
    for (const [part, { ending, neededAt }] of this.watches) {
      if (part === "lanes" || (this.takes - neededAt <= busyTakesMax && !(isPaused && part === "times"))) continue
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

  /** Call it before each take. A take that has begun might not see a commit, and would move the head past it. */
  async updateHeads(): Promise<void> {
    const { added, freed, heads } = this
    // This take sees whatever has happened so far, so none of it is a reason for a further take.
    this.alarm = new Alarm(this.clock)
    this.unchecked = []
    if (!this.watches.has("lanes")) this.need("lanes", await this.store.snapshot().timestamp())
    for (const key of added.values()) heads.add(key)
    for (const lane of freed) heads.unblock(lane)
    if (this.hasGap) heads.beginFullScan()
    added.clear()
    freed.clear()
    this.hasGap = false
  }

  /** Without a group, a slot of any group may be free. */
  noteFreeSlot(group?: string): void {
    this.freed.add(group === undefined || this.freed.size >= lanesMax ? undefined : laneOf({ group }))
  }

  end(): void {
    this.isEnded = true
    for (const { ending } of this.watches.values()) ending.abort()
  }

  private need(part: Part, since = this.heads.timestamp): void {
    const known = this.watches.get(part)
    const ending = known?.ending ?? new AbortController()
    this.watches.set(part, { ending, neededAt: this.takes })
    if (known !== undefined || this.isEnded) return
    const at = (key: ReadonlyArray<KeyPart>): Uint8Array => join(this.prefix, packKey(key))
    const range = { start: at(ranges[part].from), end: at(ranges[part].to) }
    const notify = (notice: Notice): void => {
      if (this.note(part, notice) && (!this.isPaused || part === "pause")) this.alarm.ring()
    }
    void watch(this.store, range, { clock: this.clock, signal: ending.signal }, notify, since)
  }

  /** Returns whether the consumer should look. */
  private note(part: Part, notice: Notice): boolean {
    if (notice === "gap" || part === "pause") {
      if (part === "slots") this.noteFreeSlot()
      this.hasGap ||= part === "lanes"
      return true
    }
    const { hasMetHold } = this.heads
    if (notice.type !== (part === "slots" ? "delete" : "put")) return part === "times" && hasMetHold
    const key = unpackKey(notice.key, ["string", "number", "bigint", "number"], this.prefix.length) as QueueKey
    const lane = Math.min(key[1], lanesEnd)
    if (part === "slots") this.noteFreeSlot(groupOfSlot(key))
    else if (this.added.size >= lanesMax) this.hasGap = true
    else if (!isBefore(this.added.get(lane) ?? key, key)) this.added.set(lane, key)
    return part === "slots" || this.needsTake({ key, revision: notice.revision })
  }

  /** During a take it returns false, and `next` asks again. */
  private needsTake(put: Put): boolean {
    const { timestamp = 0n } = this.heads
    const [, timeMs, sent, number] = put.key
    // The last take has seen an earlier commit, unless that is behind a head.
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
