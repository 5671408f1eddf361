/** What a scheduler needs from its machine to judge the wall clock, besides Effect's Clock. */
import { type Clock, Context, Effect } from "effect"
import { monotonicMsOf } from "./SteadyClock.ts"

export interface MachineTimeService {
  /**
   * Called when the wall clock has jumped by `stepMs` relative to the monotonic clock. Returns the part of the jump
   * that is known to be elapsed time, such as a suspension of the machine.
   */
  readonly elapsedOf: (stepMs: number) => number
  /** Receives a warning when the store's time and the wall clock drift apart. */
  readonly warn: (message: string) => Effect.Effect<void>
}

/** The default implementation explains no jump of the clock, and writes warnings to the log. */
export const MachineTime = Context.Reference<MachineTimeService>("@reefkv/scheduler/MachineTime", {
  defaultValue: () => ({ elapsedOf: () => 0, warn: (message) => Effect.logWarning(message) })
})

/** The tolerance for readings of the uptime, which some systems count in whole seconds. */
const uptimeErrorMs = 1_500
/** A real clock advances within this time, also on Windows. */
const tickMsMax = 20
/**
 * The maximum number of clock readings while waiting for the wall clock to advance. It ends the wait if the monotonic
 * clock is frozen too.
 */
const readingsMax = 500_000

/**
 * Implements `elapsedOf` for a real machine. `uptimeSeconds` is `uptime` of `node:os`. Two kinds of clock jump are
 * recognized as elapsed time, and cause no warning:
 *
 * - The machine was suspended. Its uptime includes that time, but the monotonic clock of Linux does not.
 * - The wall clock is frozen. That means that a test has set it, with `setSystemTime` or fake timers, to let time pass.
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
