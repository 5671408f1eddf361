/**
 * Makes requests wait until the scheduler's timestamps have reached a given timestamp, which proves that it is not in
 * the future. A prewrite waits here if its client cannot fall back to two phases (rule 5 in CommitTimestamps.ts). So
 * does a write whose timestamp may be far in the future (txn/farWrites.ts).
 */
import { type errorpb, physicalMsOf, type RegionId, regionError } from "@reefkv/wire"
import { Effect, Exit } from "effect"
import type { TxnMemory } from "../mvcc/TxnMemory.ts"
import { type Fork, fiberFailure } from "../region/SlicedReads.ts"
import type { CommitTimestamps } from "./CommitTimestamps.ts"

/** The longest wait of one request, if its deadline is not earlier. */
export const schedulerWaitMsMax = 5_000
/** The longest time for which a request keeps its latches while it waits for the scheduler. */
export const latchedWaitMsMax = 500
/** The maximum number of waiting requests. Further ones get a region error. */
export const schedulerWaitersMax = 4_096
/**
 * The shortest pause between two timestamp requests. The scheduler's time advances in steps, so an immediate retry
 * would get the same time.
 */
const pauseMsMin = 10

export type WaitResult =
  | { readonly type: "reached" }
  /** The scheduler will not reach the timestamp before the wait ends. */
  | { readonly type: "future"; readonly aheadMs: number }
  | { readonly type: "failed"; readonly error: errorpb.Error }

const reached: WaitResult = { type: "reached" }

/**
 * Fails with a generic region error, which client-rust retries. That client would pass ServerIsBusy and
 * MaxTimestampNotSynced on to the program.
 */
const retryable = (message: string): WaitResult => ({ type: "failed", error: regionError.otherRegionError(message) })

const timedOut = (): Effect.Effect<WaitResult> =>
  Effect.succeed(retryable("timed out waiting for a timestamp from the scheduler; this request wrote nothing"))

export interface SchedulerWaitsParts {
  readonly commits: CommitTimestamps
  readonly txnMemory: TxnMemory
  readonly fork: Fork
  readonly monotonicMs: () => number
}

export class SchedulerWaits {
  private readonly parts: SchedulerWaitsParts
  private waiting = 0

  constructor(parts: SchedulerWaitsParts) {
    this.parts = parts
  }

  /**
   * Waits until the scheduler has reached `ts`, and until the region has the timestamp that a new leader needs (rule 3
   * in CommitTimestamps.ts). `endsMs` is the deadline on the monotonic clock. Calls `done` exactly once, synchronously
   * or later.
   */
  add(regionId: RegionId, ts: bigint, endsMs: number, done: (result: WaitResult) => void): void {
    const { commits, txnMemory } = this.parts
    if (commits.isReady(regionId) && ts <= txnMemory.schedulerTs) done(reached)
    else this.wait(ts, endsMs, done)
  }

  /**
   * Waits for a scheduler timestamp that is requested after this call. That timestamp shows whether the read timestamps
   * that are pending now are far in the future (rule 6 in CommitTimestamps.ts).
   */
  addForPending(endsMs: number, done: (result: WaitResult) => void): void {
    this.wait(0n, endsMs, done)
  }

  private wait(ts: bigint, endsMs: number, done: (result: WaitResult) => void): void {
    const { fork, monotonicMs } = this.parts
    if (this.waiting >= schedulerWaitersMax) {
      done(retryable(`${schedulerWaitersMax} commits wait for a timestamp from the scheduler`))
      return
    }
    this.waiting++
    const ended = (exit: Exit.Exit<WaitResult>) =>
      Effect.sync(() => {
        this.waiting--
        done(Exit.isSuccess(exit) ? exit.value : { type: "failed", error: fiberFailure(exit.cause) })
      })
    const duration = Math.max(0, endsMs - monotonicMs())
    const wait = Effect.timeoutOrElse(this.until(ts, endsMs), { duration, orElse: timedOut })
    fork(wait.pipe(Effect.onExit(ended), Effect.asVoid))
  }

  private until(ts: bigint, endsMs: number): Effect.Effect<WaitResult> {
    const { commits, monotonicMs } = this.parts
    return Effect.flatMap(commits.nextTimestamp, (nowTs) => {
      if (ts <= nowTs) return Effect.succeed(reached)
      const aheadMs = physicalMsOf(ts) - physicalMsOf(nowTs)
      if (aheadMs > endsMs - monotonicMs()) return Effect.succeed<WaitResult>({ type: "future", aheadMs })
      return Effect.andThen(Effect.sleep(Math.max(aheadMs, pauseMsMin)), () => this.until(ts, endsMs))
    })
  }
}
