/** A clock that a test can advance. Advancing it does not make timers fire earlier. */
import { type Clock, Effect } from "effect"

export interface MovedClock extends Clock.Clock {
  readonly advance: (ms: number) => void
}

export const makeMovedClock = (clock: Clock.Clock): MovedClock => {
  let aheadMs = 0
  let aheadNanos = 0n
  const millis = (): number => clock.currentTimeMillisUnsafe() + aheadMs
  const nanos = (): bigint => clock.currentTimeNanosUnsafe() + aheadNanos
  const monotonic = (): bigint => clock.monotonicTimeNanosUnsafe() + aheadNanos
  return {
    currentTimeMillisUnsafe: millis,
    currentTimeMillis: Effect.sync(millis),
    currentTimeNanosUnsafe: nanos,
    currentTimeNanos: Effect.sync(nanos),
    monotonicTimeNanosUnsafe: monotonic,
    monotonicTimeNanos: Effect.sync(monotonic),
    sleep: (duration) => clock.sleep(duration),
    advance: (ms) => {
      aheadMs += Math.ceil(ms)
      aheadNanos = BigInt(aheadMs) * 1_000_000n
    }
  }
}
