/** Virtual time for tests with real sockets. */
import { type Clock, Duration, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"

const STEP_MS = 10

/** One turn of the real event loop. */
export const turn = Effect.callback<void>((resume) => {
  setImmediate(() => resume(Effect.void))
})

/**
 * Runs `call` and advances the test clock with each turn of the event loop. So long waits take no real time, and the
 * result does not depend on the speed of the machine. The client must be created with the same test clock.
 */
export const advancing = <A, E, R>(call: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(call)
    while (fiber.pollUnsafe() === undefined) {
      yield* turn
      yield* TestClock.adjust(STEP_MS)
    }
    return yield* Fiber.join(fiber)
  })

/**
 * Runs `body` on a test clock that a real timer advances in fixed steps. A stall of the process then counts as one step. On
 * the real clock, the client would take it for a silent store and send further requests.
 */
export const withoutStalls = <A, E, R>(body: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.gen(function* () {
    const step = Effect.andThen(TestClock.withLive(Effect.sleep(STEP_MS)), TestClock.adjust(STEP_MS))
    return yield* Effect.raceFirst(body, Effect.forever(step))
  }).pipe(Effect.provide(TestClock.layer()))

/**
 * A clock that only a sleep advances, which then ends at once. The time that real sockets take does not count, so a test can
 * measure the pauses of one fiber.
 */
export const clockOfSleeps = (): Clock.Clock => {
  let nowMs = 0
  const nanos = () => BigInt(Math.round(nowMs * 1e6))
  return {
    currentTimeMillisUnsafe: () => nowMs,
    currentTimeMillis: Effect.sync(() => nowMs),
    currentTimeNanosUnsafe: nanos,
    currentTimeNanos: Effect.sync(nanos),
    monotonicTimeNanosUnsafe: nanos,
    monotonicTimeNanos: Effect.sync(nanos),
    sleep: (duration) =>
      Effect.map(turn, () => {
        nowMs += Duration.toMillis(duration)
      })
  }
}
