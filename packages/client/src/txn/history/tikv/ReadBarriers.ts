/**
 * Protects reads on TiKV from garbage collection. TiKV answers a read below the safe point with whatever versions
 * remain, and reads do not hold back the safe point. So the client sets a barrier in PD, and compares its timestamp
 * with the safe point after each read. Source: client-go `tikv/kv.go`, `CheckVisibility`.
 *
 * All clients share one barrier for each minute of timestamps, and use the same TTL. So no client shortens another
 * client's protection, a client that stops has nothing to remove, and the number of barriers does not grow with the
 * number of clients.
 */
import { composeTimestamp, physicalMsOf, TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import { KvError } from "../../../contract/KvError.ts"
import type { Routing } from "../../../routing/makeRouting.ts"
import { trustedMs } from "../safePoints.ts"
import { PdGc } from "./PdGc.ts"

const minuteMs = 60_000
/**
 * The TTL of a barrier: the default `gc-life-time`, plus one minute because the last read can come that long after the
 * last renewal.
 */
export const barrierMs = 11 * minuteMs
/** The longest time for which a reader can hold back garbage collection. It equals the default of `gc-hold-max`. */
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

  /** Sets or renews the barrier that protects `ts`. Fails if the safe point is known to have passed `ts`. */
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

  /** Fails if versions that a read at `ts` needs may have been garbage-collected by now. */
  check(ts: bigint, deadlineMs: number): Effect.Effect<void, KvError> {
    return Effect.suspend(() => {
      if (ts === TIMESTAMP_MAX) return Effect.void
      const { runner } = this.routing
      // If a barrier protects `ts`, a safe point fetched within `trustedMs` is recent enough. Only `collectGarbage` can
      // override a barrier, and it gives readers that long to notice.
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

  /**
   * Runs `request` if `isNeeded`, and then fails if `ts` is below the safe point. Concurrent callers share one request.
   */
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
