/** What a scheduler needs from its machine to judge the wall clock, besides Effect's Clock. */
import { type Clock, Context, Effect } from "effect"
import { monotonicMsOf } from "./SteadyClock.ts"

export interface MachineTimeService {
  /** The wall clock has moved by `stepMs` more than the monotonic clock. Returns the part that is known to be elapsed time. */
  readonly elapsedOf: (stepMs: number) => number
  /** Receives a warning when the store's time and the wall clock drift apart. */
  readonly warn: (message: string) => Effect.Effect<void>
}

/** By default nothing is known about a step, and warnings go to the log. */
export const MachineTime = Context.Reference<MachineTimeService>("@reefkv/scheduler/MachineTime", {
  defaultValue: () => ({ elapsedOf: () => 0, warn: (message) => Effect.logWarning(message) })
})

/** Some systems count their uptime in whole seconds. */
const uptimeErrorMs = 1_500
/** A real clock advances within this time, also on Windows. */
const tickMsMax = 20
/** Ends the wait for a tick if the monotonic clock stands still too. */
const readingsMax = 500_000

/**
 * `elapsedOf` for a real machine. `uptimeSeconds` is `uptime` of `node:os`. It explains two kinds of steps, which therefore
 * count in full and without a warning:
 *
 * - The machine was suspended. Its uptime includes that time; the monotonic clock of Linux does not.
 * - The clock stands still. Then a test has set it, with `setSystemTime` or fake timers, to let time pass.
 */
export const elapsedOnMachine = (clock: Clock.Clock, uptimeSeconds: () => number): MachineTimeService["elapsedOf"] => {
  const suspendedMs = () => uptimeSeconds() * 1_000 - monotonicMsOf(clock)
  let suspendedBeforeMs = suspendedMs()
  return (stepMs) => {
    const sleptMs = suspendedMs() - suspendedBeforeMs
    suspendedBeforeMs += sleptMs
    if (standsStill(clock)) return stepMs
    if (sleptMs < uptimeErrorMs) return 0
    return Math.abs(stepMs - sleptMs) < uptimeErrorMs ? stepMs : sleptMs
  }
}

const standsStill = (clock: Clock.Clock): boolean => {
  const wallMs = clock.currentTimeMillisUnsafe()
  const untilMs = monotonicMsOf(clock) + tickMsMax
  for (let readings = 0; readings < readingsMax && monotonicMsOf(clock) < untilMs; readings++) {
    if (clock.currentTimeMillisUnsafe() !== wallMs) return false
  }
  return clock.currentTimeMillisUnsafe() === wallMs
}
