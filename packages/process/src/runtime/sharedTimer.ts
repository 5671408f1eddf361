/**
 * One timer for the periodic tasks of a server. A task with a period of n steps runs at every n-th step.
 *
 * - Steps begin at least `stepMs` apart, and a late step is not made up for. Leases rely on that, because election
 *   timeouts are counted in ticks.
 * - A task also runs once its period has passed. Otherwise a busy thread would delay it by the delays of all n steps.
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
  readonly dueMs: number
  readonly resume: (effect: Effect.Effect<void>) => void
}

/** A store's loop must be able to take a tick before the next one, or a busy thread would look like a hung disk. */
const yieldAndSleep = (ms: number): Effect.Effect<void> => Effect.andThen(Effect.yieldNow, Effect.sleep(ms))

const makeSharedTimer = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  const waiters = new Set<Waiter>()
  const nowMs = (): number => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  let step = 0
  const runStep = Effect.suspend(() => {
    const beganMs = nowMs()
    step++
    for (const waiter of waiters) {
      if (waiter.dueStep > step && waiter.dueMs > beganMs) continue
      waiters.delete(waiter)
      waiter.resume(Effect.void)
    }
    const tookMs = Math.floor(nowMs() - beganMs)
    return yieldAndSleep(Math.max(pauseMsMin, stepMs - tookMs))
  })
  yield* Effect.forkScoped(Effect.forever(runStep, { disableYield: true }))
  const pause = (periodMs: number, dueStepOf: (steps: number) => number): Effect.Effect<void> => {
    const steps = periodMs / stepMs
    if (!Number.isInteger(steps) || steps < 1 || periodMs > periodMsMax) return yieldAndSleep(periodMs)
    return Effect.callback((resume) => {
      const waiter = { dueStep: dueStepOf(steps), dueMs: nowMs() + periodMs, resume }
      waiters.add(waiter)
      return Effect.sync(() => void waiters.delete(waiter))
    })
  }
  return {
    /** Tasks of one period run in the same step. To get there, a pause can be half as long as the period. */
    inStep: (periodMs: number) => pause(periodMs, (steps) => Math.ceil(step / steps + 0.5) * steps),
    /** For Raft ticks, whose pauses must never be short. */
    whole: (periodMs: number) => pause(periodMs, (steps) => step + steps)
  }
})

/** Provide it around the server's whole scope, because a graceful stop needs ticks. */
export const layerSharedTimer = () =>
  Layer.effectContext(
    Effect.map(makeSharedTimer, ({ inStep, whole }) =>
      Context.add(Context.make(Periods, inStep), Idleness, { pause: whole, onWrite: () => {} })
    )
  )
