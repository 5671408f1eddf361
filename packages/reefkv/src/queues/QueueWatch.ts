/**
 * The wait of a consumer for changes of its queue. It watches the store only while that is of use: in a backlog, each consumer would
 * receive every write of all the others.
 */
import type { ByteStore } from "@reefkv/client/facade"
import { join, type KeyPart, packKey, type QueueKey, queueKeys, rowsOf, unpackKey } from "@reefkv/format/internal"
import { Alarm } from "../common/Alarm.ts"
import type { Clock } from "../common/Clock.ts"
import { lookAgainMs, type Notice, watch } from "../common/changes.ts"
import type { Batch, News } from "./Taker.ts"

/** After so many takes without a wait for messages, the watch ends. */
const busyTakesMax = 64
/**
 * A blocked consumer ignores the changes of its queue for a while. A job's slot mostly goes to the next job of the same consumer, so the
 * others would read all blocked groups after each job, and get nothing. The cost of that depends on the groups and on the load. So the
 * pause is the time of the last take, times the number of blocked takes since the last message. Both the number and the pause are bounded.
 */
const blockedTakesMax = 8
const blockedMsMax = 500
const keysMax = 4_096

export type TakeResult = Pick<Batch, "isBlocked" | "isPaused" | "nextMs" | "taken">

export class QueueWatch {
  private readonly store: ByteStore
  private readonly queue: string
  private readonly clock: Clock
  private readonly alarm: Alarm
  /** Changes in the store do not ring it. */
  private readonly ownAlarm: Alarm
  private watching: { readonly isPaused: boolean; readonly ending: AbortController } | undefined
  /** Ends the watch of the slots, together with that of the messages. */
  private slotsSignal: AbortSignal | undefined
  private busyTakes = 0
  private blockedTakes = 0
  private keys: Array<Uint8Array> = []
  private hasGap = false
  private isBehind = false

  constructor(store: ByteStore, queue: string, clock: Clock) {
    this.store = store
    this.queue = queue
    this.clock = clock
    this.alarm = new Alarm(clock)
    this.ownAlarm = new Alarm(clock)
  }

  /** Ends the current wait, or else the next one. */
  ring(): void {
    this.alarm.ring()
    this.ownAlarm.ring()
  }

  /** Call it after each take. It ends after `nextMs`, after a change of the messages or the end of the pause, or without a reason. */
  async next({ isBlocked, isPaused, nextMs, taken }: TakeResult, takeMs: number): Promise<void> {
    this.busyTakes = nextMs > 0 ? 0 : this.busyTakes + 1
    if (this.busyTakes > busyTakesMax) this.end()
    if (nextMs > 0 && this.watching?.isPaused !== isPaused) this.begin(isPaused)
    if (isBlocked) this.watchSlots()
    if (taken.length > 0) this.blockedTakes = 0
    this.blockedTakes = isBlocked ? Math.min(this.blockedTakes + 1, blockedTakesMax) : 0
    const blockedMs = Math.min(this.blockedTakes * takeMs, blockedMsMax, nextMs || blockedMsMax)
    if (blockedMs > 0) await this.ownAlarm.wait(blockedMs)
    if (nextMs > blockedMs) await this.alarm.wait(Math.min(nextMs, lookAgainMs) - blockedMs)
  }

  /** What the watch has reported since the last call. */
  news(): News {
    const { hasGap, isBehind, keys, queue, watching } = this
    const unpack = (key: Uint8Array) =>
      unpackKey(key, ["string", "number", "bigint", "number"], rowsOf(queue).length) as QueueKey
    this.keys = []
    this.hasGap = false
    this.isBehind = false
    return { keys: keys.map(unpack), hasGap, isBehind, isWatched: watching?.isPaused === false && !hasGap }
  }

  private note(notice: Notice): void {
    if (notice === "unordered") this.isBehind = true
    else if (notice === "begun" || this.keys.length >= keysMax) this.hasGap = true
    else if (notice.type === "put") this.keys.push(notice.key)
    this.alarm.ring()
  }

  end(): void {
    this.watching?.ending.abort()
    this.watching = undefined
  }

  /** A handler that outlasts its message frees its slot without a change of the messages. */
  private watchSlots(): void {
    const signal = this.watching?.ending.signal
    if (signal === undefined || signal === this.slotsSignal) return
    this.slotsSignal = signal
    const at = (kind: string): Uint8Array => join(rowsOf(this.queue), packKey([kind]))
    void watch(this.store, { start: at("slot:"), end: at("slot;") }, { clock: this.clock, signal }, () =>
      this.alarm.ring()
    )
  }

  private begin(isPaused: boolean): void {
    this.end()
    const ending = new AbortController()
    this.watching = { isPaused, ending }
    const key: ReadonlyArray<KeyPart> = isPaused ? queueKeys.paused() : ["waiting"]
    const prefix = join(rowsOf(this.queue), packKey(key))
    void watch(this.store, { prefix }, { clock: this.clock, signal: ending.signal }, (notice) => this.note(notice))
  }
}
