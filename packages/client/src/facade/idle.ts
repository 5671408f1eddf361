/**
 * Controls when the process may exit. An open store does not keep the process alive, but its pending calls do. A
 * program that forgets `close` therefore still exits, and a program that awaits a call gets its result.
 */

import { Clock, Duration, Effect } from "effect"
import { realTimers } from "../time/realTimers.ts"
import { localProcess, timerMsMax } from "./localProcess.ts"

/** A clock whose timers do not keep the process alive, for the background work of the store. */
export const backgroundClock: Effect.Effect<Clock.Clock> = Effect.map(Clock.Clock, (clock) => ({
  currentTimeMillisUnsafe: () => clock.currentTimeMillisUnsafe(),
  currentTimeMillis: clock.currentTimeMillis,
  currentTimeNanosUnsafe: () => clock.currentTimeNanosUnsafe(),
  currentTimeNanos: clock.currentTimeNanos,
  monotonicTimeNanosUnsafe: realTimers.monotonicNanos,
  monotonicTimeNanos: Effect.sync(realTimers.monotonicNanos),
  sleep: (duration) => sleepMillis(Duration.toMillis(duration))
}))

const sleepMillis = (ms: number): Effect.Effect<void> => {
  if (ms <= 0) return Effect.yieldNow
  if (ms > timerMsMax) return Effect.andThen(sleepMillis(timerMsMax), sleepMillis(ms - timerMsMax))
  return Effect.callback((resume) => {
    const timer = realTimers.setTimeout(() => resume(Effect.void), ms).unref()
    return Effect.sync(() => realTimers.clearTimeout(timer))
  })
}

/** Keeps the process alive until the call ends, and counts the call for the budget of this event-loop tick. */
export const hold = <A>(call: Promise<A>): Promise<A> => localProcess.hold(localProcess.budget?.limited(call) ?? call)

/** Keeps the process alive for up to `ms`, or until the returned function is called. See `KeepProcess`. */
export const keepProcess = (ms: number): (() => void) => {
  const timer = realTimers.setTimeout(() => {}, ms)
  return () => realTimers.clearTimeout(timer)
}

/** Runs an Effect as a promise, and keeps the process alive until it ends. */
export const run = <A, E>(effect: Effect.Effect<A, E>): Promise<A> =>
  hold(Effect.runPromiseWith(localProcess.context)(effect))

/** Resolves in a later event-loop tick, also in a simulated process and while a test has faked the timers. */
export const yieldToEventLoop = (): Promise<void> =>
  localProcess.hold(Effect.runPromiseWith(localProcess.context)(Effect.yieldNow))
