/** Metrics that must be read from the stores. A scrape starts the read, and later scrapes reuse its result for a time. */
import { Clock, Effect, Exit, Fiber, type Scope } from "effect"
import type { Family } from "../../monitoring/prometheus.ts"

/**
 * The longest time that a scrape waits for a read, which blocks while stores do not answer, which is when
 * the other metrics matter most.
 */
const waitMsMax = 1_000
const readMsMax = 60_000

/** `familiesOf` gets the value of the last successful read, and whether the last read has succeeded. */
export const metricsOnScrape = Effect.fnUntraced(function* <A>(
  read: Effect.Effect<A, unknown>,
  keptMs: number,
  familiesOf: (value: A | undefined, isRead: boolean) => ReadonlyArray<Family>
): Effect.fn.Return<Effect.Effect<ReadonlyArray<Family>>, never, Scope.Scope> {
  const scope = yield* Effect.scope
  const clock = yield* Clock.Clock
  const nowMs = (): number => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  let value: A | undefined
  let isRead = false
  let nextMs = Number.NEGATIVE_INFINITY
  const refresh = Effect.map(Effect.exit(Effect.timeout(read, readMsMax)), (exit) => {
    isRead = Exit.isSuccess(exit)
    if (Exit.isSuccess(exit)) value = exit.value
    nextMs = nowMs() + keptMs
  })
  return Effect.gen(function* () {
    if (nowMs() >= nextMs) {
      nextMs = Number.POSITIVE_INFINITY
      const reading = yield* Effect.forkIn(Effect.interruptible(refresh), scope)
      yield* Effect.interruptible(Effect.timeoutOption(Fiber.await(reading), waitMsMax))
    }
    return familiesOf(value, isRead)
  }).pipe(Effect.uninterruptible)
})
