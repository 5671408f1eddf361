/**
 * The service by which a command makes its exit code reliable for scripts such as `backup new && rm -r old` or `export
 * > file && …`. `runProcess` provides it. The default implementation is for a command that runs inside another program,
 * such as a test.
 */
import { Console, Context, Effect, Schema } from "effect"

class OutputError extends Schema.TaggedError<OutputError>()("OutputError", {
  message: Schema.String,
  exitCode: Schema.Number
}) {}

export interface Shell {
  /**
   * Writes a line to stdout, waits until it is written, and fails if it cannot be written. `Console.log` would ignore
   * errors such as a full disk.
   */
  readonly printLine: (text: string) => Effect.Effect<void, OutputError>
  /** True if stdout is a terminal, where data must be escaped. Data for a pipe or a file is written unchanged. */
  readonly isTerminal?: boolean
  /**
   * Declares that the command must run to its end, so that being stopped by a signal is a failure. By default, as for a
   * server, a signal is the normal way to end.
   */
  readonly mustFinish: Effect.Effect<void>
  /** Undoes `mustFinish`. A command that runs until it is stopped calls this once it has shut down cleanly. */
  readonly hasFinished?: Effect.Effect<void>
}

export const Shell = Context.Reference<Shell>("@reefkv/node/Shell", {
  defaultValue: () => ({ printLine: (text) => Console.log(text), mustFinish: Effect.void })
})

/** The exit code of a process that SIGPIPE has ended. */
const closedPipeExitCode = 141

/**
 * Converts an error of writing to stdout. A closed pipe, as in `export | head`, ends the command without a message, as
 * it does other programs.
 */
const outputError = (error: NodeJS.ErrnoException): OutputError =>
  error.code === "EPIPE"
    ? new OutputError({ message: "", exitCode: closedPipeExitCode })
    : new OutputError({ message: `the output is not complete: ${error.message}`, exitCode: 1 })

export const printToStdout: Shell["printLine"] = (text) =>
  Effect.callback((resume) => {
    process.stdout.write(`${text}\n`, (error) => resume(error ? Effect.fail(outputError(error)) : Effect.void))
  })
