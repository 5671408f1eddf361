/**
 * TiKV answers a read below the safe point with what is left, and no read holds the safe point. So the client holds it in PD, and
 * compares with it after each read. Source: client-go `tikv/kv.go`, `CheckVisibility`.
 *
 * All clients share one barrier for each minute of timestamps, with one TTL. So none shortens the hold of another, a client that
 * stops has nothing to remove, and their number does not grow with the clients.
 */
import { composeTimestamp, physicalMsOf, TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import { KvError } from "../../contract/KvError.ts"
import type { Routing } from "../../routing/makeRouting.ts"
import { trustedMs } from "../safePoints.ts"
import { PdGc } from "./PdGc.ts"

const minuteMs = 60_000
/** The default of `gc-life-time` after the last use, which can be a minute after the last renewal. */
export const barrierMs = 11 * minuteMs
/** The default of `gc-hold-max`. */
const holdMsMax = 24 * 60 * minuteMs

export class ReadBarriers {
  private readonly routing: Routing
  private readonly gc: PdGc
  private readonly ageMsMax: number
  private readonly asking = Semaphore.makeUnsafe(1)
  private safePoint = 0n
  /** When the request for `safePoint` was sent. */
  private askedMs = Number.NEGATIVE_INFINITY
  private heldTs = 0n
  private renewMs = Number.NEGATIVE_INFINITY

  constructor(routing: Routing, historyMs = barrierMs) {
    this.routing = routing
    this.gc = new PdGc(routing)
    this.ageMsMax = historyMs + holdMsMax
  }

  /** Keeps the versions of `ts`. Fails if they are known to be lost. */
  hold(ts: bigint, deadlineMs: number): Effect.Effect<void, KvError> {
    const { pd, runner } = this.routing
    const renew = Effect.gen({ self: this }, function* () {
      const nowMs = runner.nowMs()
      const ms = physicalMsOf(ts)
      if (physicalMsOf(yield* pd.timestamp(deadlineMs)) - ms > this.ageMsMax) return
      const minute = Math.floor(ms / minuteMs)
      const first = composeTimestamp(minute * minuteMs, 0)
      const kept = yield* this.gc.keep(`reads-${minute}`, first, barrierMs, deadlineMs)
      if (kept > first && kept > this.safePoint) this.safePoint = kept
      this.heldTs = kept
      this.renewMs = nowMs + minuteMs
    })
    return this.after(renew, () => !this.isHeld(ts), ts)
  }

  /** Fails unless the versions of `ts` were complete until now. */
  check(ts: bigint, deadlineMs: number): Effect.Effect<void, KvError> {
    return Effect.suspend(() => {
      if (ts === TIMESTAMP_MAX) return Effect.void
      const { runner } = this.routing
      // Only `collectGarbage` passes a barrier, and it gives readers this time to notice.
      const sinceMs = runner.nowMs() - (this.isHeld(ts) ? trustedMs : 0)
      const ask = Effect.gen({ self: this }, function* () {
        const nowMs = runner.nowMs()
        const { txnSafePoint } = yield* this.gc.state(deadlineMs)
        if (txnSafePoint > this.safePoint) this.safePoint = txnSafePoint
        this.askedMs = nowMs
      })
      return Effect.andThen(
        this.hold(ts, deadlineMs),
        this.after(ask, () => this.askedMs < sinceMs, ts)
      )
    })
  }

  private isHeld(ts: bigint): boolean {
    return ts >= this.heldTs && this.routing.runner.nowMs() < this.renewMs
  }

  /** Compares `ts` with the safe point, after a request that concurrent callers share. */
  private after(request: Effect.Effect<void, KvError>, isNeeded: () => boolean, ts: bigint) {
    const ifNeeded = <E>(work: Effect.Effect<void, E>) =>
      Effect.suspend(() => (ts >= this.safePoint && isNeeded() ? work : Effect.void))
    return Effect.flatMap(ifNeeded(this.asking.withPermit(ifNeeded(request))), () => {
      if (ts >= this.safePoint) return Effect.void
      const message = `transaction: the data at timestamp ${ts} was garbage collected: reads must be at ${this.safePoint} or later`
      return Effect.fail(new KvError({ reason: "refused", code: "history-collected", message }))
    })
  }
}
