/**
 * What a command needs so that a script can trust its exit code: `backup new && rm -r old`, `export > file && …`. `runProcess`
 * provides it. The default is for a command that runs inside another program, such as a test.
 */
import { Console, Context, Effect, Schema } from "effect"

export class OutputError extends Schema.TaggedError<OutputError>()("OutputError", {
  message: Schema.String,
  exitCode: Schema.Number
}) {}

export interface Shell {
  /** Writes a line to stdout and waits until it is written. `Console.log` ignores errors, such as a full disk. */
  readonly printLine: (text: string) => Effect.Effect<void, OutputError>
  /** Stdout is a terminal, so data must be escaped. Into a pipe or a file it goes unchanged. */
  readonly isTerminal?: boolean
  /** After this, a stop by a signal is a failure. For a server it is the normal end. */
  readonly mustFinish: Effect.Effect<void>
  /** Takes back `mustFinish`, for a command that runs until it is stopped and has ended in good order. */
  readonly hasFinished?: Effect.Effect<void>
}

export const Shell = Context.Reference<Shell>("@reefkv/process/Shell", {
  defaultValue: () => ({ printLine: (text) => Console.log(text), mustFinish: Effect.void })
})

/** As after SIGPIPE. */
const closedPipeExitCode = 141

/** A closed pipe, as in `export | head`, ends the command like other programs: without a message. */
const outputError = (error: NodeJS.ErrnoException): OutputError =>
  error.code === "EPIPE"
    ? new OutputError({ message: "", exitCode: closedPipeExitCode })
    : new OutputError({ message: `the output is not complete: ${error.message}`, exitCode: 1 })

export const printToStdout: Shell["printLine"] = (text) =>
  Effect.callback((resume) => {
    process.stdout.write(`${text}\n`, (error) => resume(error ? Effect.fail(outputError(error)) : Effect.void))
  })
