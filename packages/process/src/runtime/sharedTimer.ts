/**
 * One timer for the periodic tasks of a server. A task with a period of n steps runs at every n-th step.
 *
 * - Steps begin at least `stepMs` apart, and a late step is not made up for. Leases rely on that, because election
 *   timeouts are counted in ticks.
 * - Each node needs its own timer, which must not follow a common clock. Voters that tick at the same moment often
 *   split their votes.
 */
import { Idleness } from "@reefkv/engine/internal"
import { Periods } from "@reefkv/wire/internal/Periods"
import { Clock, Context, Effect, Layer } from "effect"

const stepMs = 100
/** Leaves time for I/O after a step whose tasks were slow. */
const pauseMsMin = 50
/** Rarer tasks cost little, and would have to wait long to get in step. */
const periodMsMax = 2_000

interface Waiter {
  readonly dueStep: number
  readonly resume: (effect: Effect.Effect<void>) => void
}

/** A store's loop must be able to take a tick before the next one, or a busy thread would look like a hung disk. */
const yieldAndSleep = (ms: number): Effect.Effect<void> => Effect.andThen(Effect.yieldNow, Effect.sleep(ms))

const makeSharedTimer = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const waiters = new Set<Waiter>()
  let step = 0
  const runStep = Effect.suspend(() => {
    const began = clock.monotonicTimeNanosUnsafe()
    step++
    for (const waiter of waiters) {
      if (waiter.dueStep > step) continue
      waiters.delete(waiter)
      waiter.resume(Effect.void)
    }
    const tookMs = Math.floor(Number(clock.monotonicTimeNanosUnsafe() - began) / 1e6)
    return yieldAndSleep(Math.max(pauseMsMin, stepMs - tookMs))
  })
  yield* Effect.forkScoped(Effect.forever(runStep, { disableYield: true }))
  return (periodMs: number): Effect.Effect<void> => {
    const steps = periodMs / stepMs
    if (!Number.isInteger(steps) || steps < 1 || periodMs > periodMsMax) return yieldAndSleep(periodMs)
    return Effect.callback((resume) => {
      // A task that has taken more than half of its period skips a run.
      const waiter = { dueStep: Math.ceil(step / steps + 0.5) * steps, resume }
      waiters.add(waiter)
      return Effect.sync(() => void waiters.delete(waiter))
    })
  }
})

/** Provide it around the server's whole scope, because a graceful stop needs ticks. */
export const layerSharedTimer = () =>
  Layer.effectContext(
    Effect.map(makeSharedTimer, (pause) =>
      Context.add(Context.make(Periods, pause), Idleness, { pause, onWrite: () => {} })
    )
  )
