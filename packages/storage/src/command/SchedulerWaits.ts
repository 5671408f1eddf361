/**
 * Waits until the scheduler's timestamps have reached a given one, which proves that it is not in the future. A
 * prewrite whose client cannot fall back to two phases waits here (rule 5 in CommitTimestamps.ts), and so does a write
 * whose timestamp may be far (txn/farWrites.ts).
 */
import { type errorpb, physicalMsOf, type RegionId, regionError } from "@reefkv/wire"
import { Effect, Exit } from "effect"
import type { TxnMemory } from "../mvcc/TxnMemory.ts"
import { type Fork, fiberFailure } from "../region/SlicedReads.ts"
import type { CommitTimestamps } from "./CommitTimestamps.ts"

/** The longest wait of one request, if its deadline is not earlier. */
export const schedulerWaitMsMax = 5_000
/** The longest wait for an answer during which the request holds its latches. */
export const latchedWaitMsMax = 500
/** The maximum number of waiting requests. Further ones get a region error. */
export const schedulerWaitersMax = 4_096
/** The scheduler's time advances in steps, so an immediate second request would get the same time. */
const pauseMsMin = 10

export type WaitResult =
  | { readonly type: "reached" }
  /** The scheduler will not reach the timestamp before the wait ends. */
  | { readonly type: "future"; readonly aheadMs: number }
  | { readonly type: "failed"; readonly error: errorpb.Error }

const reached: WaitResult = { type: "reached" }

/** client-rust retries after such an error. It would pass ServerIsBusy and MaxTimestampNotSynced to the program. */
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
   * Also waits for the timestamp that a new leader of the region needs. `endsMs` is on the monotonic clock. Calls `done`
   * once, now or later.
   */
  add(regionId: RegionId, ts: bigint, endsMs: number, done: (result: WaitResult) => void): void {
    const { commits, txnMemory } = this.parts
    if (commits.isReady(regionId) && ts <= txnMemory.schedulerTs) done(reached)
    else this.wait(ts, endsMs, done)
  }

  /** Waits for an answer that is requested after this call, and so decides all timestamps that are pending now. */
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
