/**
 * Decides how long a store under load gathers writes into a batch (group commit), if other stores lead busy regions
 * too.
 *
 * With one leading store, all callers are answered together, so their next writes share one entry and one sync. With
 * three leading stores, the callers that one store answers send their next writes to all three, so the batches stay
 * small. Each store also syncs once for its own batch, and once for the batch of each other leader. To avoid that, a
 * store works in rounds:
 *
 * 1. It holds new writes until about as many have arrived as it usually has in flight.
 * 2. It proposes them and sends the entries, but does not write its log yet.
 * 3. When the entries of the other leaders have arrived too, it writes all of them with one sync.
 *
 * All stores then answer at about the same time, so the callers' next writes arrive together again. A store does not
 * gather if it has few writes, very many or large writes, or no other busy leaders. A round has a timeout. If most
 * rounds time out, the callers evidently do not send in step, and the store stops gathering for a while.
 *
 * Only Raft messages overtake a held write: any other message ends the round. loop/gather.ts executes these decisions.
 */
import { eraftpb, type StoreId } from "@reefkv/wire"
import type { OpenWrites } from "./OpenWrites.ts"
import type { StoreMessage } from "./storeMessage.ts"

/**
 * The minimum number of writes in flight for gathering. With fewer, the store has time to spare, and waiting would only
 * add latency.
 */
export const gatheredWritesMin = 8
/**
 * The maximum number and size of the writes in flight for gathering. Above either bound, the fixed costs of a pass are
 * already small compared with its work.
 */
export const gatheredWritesMax = 128
export const gatheredBytesMax = 64 * 1024
/** A round may take this many times as long as a write takes from its proposal to its answer, and at most `roundMsMax`. */
const roundPerWriteTime = 2
export const roundMsMax = 10
/**
 * Step 1 waits for this fraction of the usual number of writes. It is below 1 because the writes of a round are not
 * divided evenly among the stores.
 */
const awaitedShare = 0.75
/** A source of writes counts as busy for this long after its last write. */
export const busyMs = 50
/** Gathering pauses when the rounds that timed out outnumber the other rounds by this many. */
export const timeoutsMax = 8
export const pauseMs = 500
/** The weight of the newest value in an average. */
const averageWeight = 1 / 8

const noMessages: ReadonlyArray<StoreMessage> = []

export class Gathering {
  /** When the round times out. Undefined while nothing waits. */
  deadlineMs: number | undefined
  private readonly openWrites: Pick<OpenWrites, "bytes" | "count">
  private held: Array<StoreMessage> = []
  /** The other stores that lead busy regions, each with the time of its last entries. */
  private readonly leaders = new Map<StoreId, number>()
  /** The stores in `leaders` that have sent entries in this round. */
  private readonly arrived = new Set<StoreId>()
  private hasProposed = false
  private hasTimedOut = false
  /** True if the current pass must not leave anything waiting. */
  private mustEnd = true
  private usualWrites = 0
  private usualWriteMs = 0
  private proposedMs = Number.NEGATIVE_INFINITY
  private timeouts = 0
  private pausedUntilMs = Number.NEGATIVE_INFINITY

  constructor(openWrites: Gathering["openWrites"]) {
    this.openWrites = openWrites
  }

  get heldWrites(): number {
    return this.held.length
  }

  /**
   * Step 1. Returns the messages of a pass that the loop should handle now. While the round waits for more writes, the
   * writes are held back. Otherwise the result also includes the writes that were held earlier.
   */
  select(taken: ReadonlyArray<StoreMessage>, nowMs: number, isStopping: boolean): ReadonlyArray<StoreMessage> {
    let writes = this.held.length
    let hasOthers = false
    for (const message of taken) {
      if (message.type === "write") writes++
      else if (message.type === "raft") this.noteLeaders(message, nowMs)
      else hasOthers = true
      if (message.type === "roundTimeout" && this.deadlineMs !== undefined) this.onTimeout(nowMs)
    }
    if (nowMs - this.proposedMs > busyMs) this.usualWrites = 0
    this.mustEnd = hasOthers || isStopping || !this.isWorthwhile(nowMs)
    if (writes === 0) return taken
    if (!this.mustEnd && writes < awaitedShare * this.usualWrites) {
      for (const message of taken) if (message.type === "write") this.held.push(message)
      this.startWaiting(nowMs)
      return taken.filter(({ type }) => type !== "write")
    }
    this.usualWrites += (this.openWrites.count - this.usualWrites) * averageWeight
    this.proposedMs = nowMs
    this.hasProposed = true
    return this.held.length === 0 ? taken : [...this.takeHeld(), ...taken]
  }

  /** Step 3. True if the entries of this pass should wait for more. */
  get awaitsEntries(): boolean {
    return !this.mustEnd && (!this.hasProposed || this.arrived.size < this.leaders.size)
  }

  startWaiting(nowMs: number): void {
    this.deadlineMs ??= nowMs + Math.min(roundMsMax, roundPerWriteTime * this.usualWriteMs)
  }

  /** Called when no entries wait after this pass. If the pass writes entries to the log, the round ends. */
  stopWaiting(writesEntries: boolean): void {
    if (this.held.length === 0) this.deadlineMs = undefined
    if (!writesEntries) return
    if (!this.hasTimedOut && this.timeouts > 0) this.timeouts--
    this.hasTimedOut = false
    this.hasProposed = false
    if (this.arrived.size > 0) this.arrived.clear()
  }

  /** Records that an entry of this store was committed `ms` after its proposal. */
  onCommitted(ms: number): void {
    this.usualWriteMs += (Math.min(ms, roundMsMax) - this.usualWriteMs) * averageWeight
  }

  takeHeld(): ReadonlyArray<StoreMessage> {
    const { held } = this
    if (held.length === 0) return noMessages
    this.held = []
    return held
  }

  private noteLeaders({ messages }: Extract<StoreMessage, { readonly type: "raft" }>, nowMs: number): void {
    for (const { fromPeer, message } of messages) {
      if (fromPeer === undefined || message?.msgType !== eraftpb.MessageType.MsgAppend) continue
      if (message.entries.length === 0) continue
      this.leaders.set(fromPeer.storeId, nowMs)
      this.arrived.add(fromPeer.storeId)
      // One append is enough, because all messages of a batch come from the same store.
      return
    }
  }

  private isWorthwhile(nowMs: number): boolean {
    if (this.leaders.size === 0) return false
    for (const [storeId, heardMs] of this.leaders) {
      if (nowMs - heardMs <= busyMs) continue
      this.leaders.delete(storeId)
      this.arrived.delete(storeId)
    }
    return (
      this.leaders.size > 0 &&
      nowMs >= this.pausedUntilMs &&
      this.usualWrites >= gatheredWritesMin &&
      Math.max(this.usualWrites, this.openWrites.count) <= gatheredWritesMax &&
      this.openWrites.bytes <= gatheredBytesMax
    )
  }

  /**
   * After a timeout, the next round does not wait for the leaders that were missing. If writes were missing, it also
   * waits for fewer writes.
   */
  private onTimeout(nowMs: number): void {
    this.hasTimedOut = true
    if (this.held.length > 0) this.usualWrites = (this.usualWrites + this.openWrites.count) / 2
    for (const storeId of this.leaders.keys()) if (!this.arrived.has(storeId)) this.leaders.delete(storeId)
    if (++this.timeouts < timeoutsMax) return
    this.timeouts = 0
    this.pausedUntilMs = nowMs + pauseMs
  }
}
