/**
 * - `failed`: `check`, `setup` or a process has thrown, or a rejection was not handled.
 * - `stuck`: a process, a worker or a job did not end within the time limit.
 * - `not-simulated`: the application has used something that a simulation does not have, such as the network.
 * - `not-repeatable`: two runs of one seed were different, so no verdict can be trusted.
 */
export type SimulationErrorReason = "failed" | "stuck" | "not-simulated" | "not-repeatable"

/** The error of `simulate`. Its message has a short story, and its `cause` is the error that the application threw. */
export class SimulationError extends Error {
  static {
    // Set the class's name explicitly, because runtimes print it, and bundlers rename classes.
    Object.defineProperty(SimulationError, "name", { value: "SimulationError" })
  }

  override readonly name = "SimulationError"
  readonly reason: SimulationErrorReason
  /** The seed of the failed run. Pass it as the option `seed` to repeat the run. */
  readonly seed: number
  /** The calls and faults of the run, one in each line. A long run has only its last 10,000 lines. */
  declare readonly story: string

  constructor(
    message: string,
    details: { reason: SimulationErrorReason; seed: number; story: string; cause?: unknown }
  ) {
    super(message, details.cause === undefined ? {} : { cause: details.cause })
    this.reason = details.reason
    this.seed = details.seed
    // Make `story` non-enumerable, because runtimes would otherwise print it below the message.
    Object.defineProperty(this, "story", { value: details.story })
  }
}
