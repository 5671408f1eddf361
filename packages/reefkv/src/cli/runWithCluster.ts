/** Runs a command, such as the tests of a project, for which a cluster was started. */
import type { ChildProcess } from "node:child_process"
import { constants } from "node:os"
import { StartError } from "@reefkv/process"
import { spawn } from "cross-spawn"
import { Effect, Schema } from "effect"

/** A program in any language finds the cluster here, and so does `reefkv ctl`. */
const addressVariable = "REEFKV_PD"

/** The command has said itself what is wrong. */
class CommandFailed extends Schema.TaggedError<CommandFailed>()("CommandFailed", {
  message: Schema.String,
  exitCode: Schema.Number
}) {}

const isRunning = (child: ChildProcess) =>
  child.pid !== undefined && child.exitCode === null && child.signalCode === null

/** Fails with the exit code of the command if that is not 0. If it is interrupted, the command is stopped first. */
export const runWithCluster = Effect.fnUntraced(function* (command: ReadonlyArray<string>, address: string) {
  const [program = "", ...args] = command
  // On Windows `npm` is a batch file, which only cmd.exe runs. The library refuses an argument that cmd.exe would change.
  const child = yield* Effect.try({
    try: () => spawn(program, args, { stdio: "inherit", env: { ...process.env, [addressVariable]: address } }),
    catch: (cause) => new StartError({ message: `${program} cannot be started: ${String(cause)}` })
  })
  const ended = new Promise<void>((resolve) => {
    child.once("exit", () => resolve())
    child.once("error", () => resolve())
  })
  yield* Effect.promise(() => ended).pipe(
    Effect.onInterrupt(() =>
      Effect.promise(async () => {
        if (isRunning(child)) child.kill("SIGTERM")
        await ended
      })
    )
  )
  if (child.pid === undefined) return yield* new StartError({ message: `${program}: there is no such program` })
  const exitCode = child.exitCode ?? 128 + (child.signalCode === null ? 0 : constants.signals[child.signalCode])
  if (exitCode !== 0) return yield* new CommandFailed({ message: "", exitCode })
})
