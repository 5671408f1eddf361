/** What a store remembers from transactional requests until it stops. */
import type { SafePoint } from "@reefkv/core"
import { KEYSPACE_ID_NONE, TIMESTAMP_MAX } from "@reefkv/wire"
import { farDistance, HighestTimestamp } from "./HighestTimestamp.ts"
import { RefusedCommits } from "./RefusedCommits.ts"
import { SafePoints } from "./SafePoints.ts"

/** Committed transactions that a store remembers; the oldest are forgotten first. */
const committedMax = 16_384

export class TxnMemory {
  private readonly reads = new HighestTimestamp()
  private readonly givenReads = new HighestTimestamp()
  /** No timestamp up to this one is far, because the scheduler's later timestamps are above `schedulerTs`. */
  nearMax: bigint = farDistance
  /** Called for each pending timestamp. CommitTimestamps then asks the scheduler. */
  onPending: (() => void) | undefined
  /** The highest timestamp that this store has got from the scheduler. No read up to it is in the future. */
  schedulerTs = 0n
  /** Reads below them are refused: versions that only they can see may be deleted already. */
  safePoints: SafePoints
  readonly noSafePoints: SafePoints
  /** The oldest timestamp at which a client has read since it was last reported. */
  oldestUse = TIMESTAMP_MAX
  readonly refusedCommits = new RefusedCommits()
  private readonly committed = new Set<bigint>()
  /** The same in order of time, as a ring: `next` is the place of the oldest. Iterating over the set to find it is slow. */
  private readonly order: Array<bigint> = []
  private next = 0

  constructor(hasKeyspaces = false) {
    this.noSafePoints = new SafePoints(hasKeyspaces)
    this.safePoints = this.noSafePoints
  }

  onSafePoints(points: ReadonlyArray<SafePoint>): void {
    this.safePoints = this.safePoints.raised(points)
  }

  /** A client reads `key` at `ts`, or keys beside it. That holds the cluster's safe point, unless the key has another one. */
  onUse(ts: bigint, key: Uint8Array | undefined): void {
    if (ts < this.oldestUse && this.safePoints.scopeOf(key) === KEYSPACE_ID_NONE) this.oldestUse = ts
  }

  /**
   * The highest timestamp of a read, unless it has proved to be far. A transaction that commits with a calculated
   * timestamp takes a higher one: otherwise it would change what the read has already returned.
   */
  get maxTs(): bigint {
    return this.reads.value
  }

  /** As `maxTs`, without the pending timestamps. */
  get nearTs(): bigint {
    return this.reads.near
  }

  /** The highest timestamp of a read that may still prove to be far; 0n if there is none. */
  get pendingTs(): bigint {
    return this.reads.pending
  }

  /** The highest timestamp of a read that may be in the future. A commit timestamp must not be calculated from it. */
  get givenTs(): bigint {
    return this.givenReads.value
  }

  /** True if only a further answer of the scheduler can show which timestamps are far. */
  get hasPending(): boolean {
    return this.reads.spans + this.givenReads.spans > 0
  }

  /**
   * `isGiven`: the timestamp may not be from the scheduler. Pass it each time that a read is registered, because a
   * timestamp that was forgotten as far can be near after a wait.
   */
  onRead(ts: bigint, isGiven = false): void {
    // The highest timestamp is not a moment. It stands for "the newest version".
    if (ts === TIMESTAMP_MAX) return
    // Both are added before the scheduler is asked. Otherwise one answer could drop the mark, and the next keep the read.
    if (isGiven && ts > this.nearTs) this.givenReads.add(ts, this.nearMax)
    if (this.reads.add(ts, this.nearMax)) this.onPending?.()
  }

  /** The scheduler has issued `ts` at some time in the past. */
  onSchedulerTs(ts: bigint): void {
    if (ts > this.schedulerTs) {
      this.schedulerTs = ts
      this.nearMax = ts + farDistance
    }
    this.onRead(ts)
  }

  /** The answer to the request that follows decides which of the timestamps that are pending now are far. */
  onSchedulerAsked(): void {
    this.reads.onAsked()
    this.givenReads.onAsked()
  }

  onSchedulerAnswer(ts: bigint): void {
    this.onSchedulerTs(ts)
    this.reads.onAnswered(this.nearMax)
    this.givenReads.onAnswered(this.nearMax)
  }

  /**
   * A prewrite can arrive again after its transaction has committed. For a pessimistic transaction only this list shows it:
   * without it the prewrite would lock the key again.
   */
  onCommitted(startTs: bigint): void {
    if (this.committed.has(startTs)) return
    this.committed.add(startTs)
    const oldest = this.order[this.next]
    if (oldest !== undefined) this.committed.delete(oldest)
    this.order[this.next] = startTs
    this.next = (this.next + 1) % committedMax
  }
  isCommitted(startTs: bigint): boolean {
    return this.committed.has(startTs)
  }
}
