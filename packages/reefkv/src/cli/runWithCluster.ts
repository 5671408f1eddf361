/** Runs a command, such as the tests of a project, for which a cluster was started. */
import type { ChildProcess } from "node:child_process"
import { constants } from "node:os"
import { StartError } from "@reefkv/node"
import { spawn } from "cross-spawn"
import { Effect, Schema } from "effect"

/**
 * The environment variable with the cluster's address. A program in any language can read it, and `reefkv ctl` does
 * too.
 */
const addressVariable = "REEFKV_PD"

/** Credentials in the environment belong to the cluster whose address is replaced. This cluster has no TLS. */
const credentialVariables = ["REEFKV_CA", "REEFKV_CERT", "REEFKV_KEY", "REEFKV_TOKEN"]

const environmentFor = (address: string) => ({
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !credentialVariables.includes(name))),
  [addressVariable]: address
})

/** The command has exited with a failure. The message is empty, because the command has printed its own error. */
class CommandFailed extends Schema.TaggedError<CommandFailed>()("CommandFailed", {
  message: Schema.String,
  exitCode: Schema.Number
}) {}

const isRunning = (child: ChildProcess) =>
  child.pid !== undefined && child.exitCode === null && child.signalCode === null

/** Runs the command, and fails with its exit code unless that is 0. An interruption first stops the command. */
export const runWithCluster = Effect.fnUntraced(function* (command: ReadonlyArray<string>, address: string) {
  const [program = "", ...args] = command
  // This `spawn` also runs batch files such as `npm` on Windows, through cmd.exe. It throws for an argument that
  // cmd.exe would alter.
  const child = yield* Effect.try({
    try: () => spawn(program, args, { stdio: "inherit", env: environmentFor(address) }),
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
