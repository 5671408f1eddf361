/** Runs the tool in the process of the test. */
import * as NodeServices from "@effect/platform-node/NodeServices"
import { Shell } from "@reefkv/node"
import { Effect, Layer } from "effect"
import { Command } from "effect/cli"
import { TestConsole } from "effect/testing"
import { ctl } from "../../src/command.ts"

/** A command on a directory takes no address. */
const lineAt = (endpoint: string, args: ReadonlyArray<string>) =>
  args.includes("--data") ? args : ["--pd", endpoint, ...args]

/** The printed lines, or the error of the command. */
export const runAt = (endpoint: string, ...args: ReadonlyArray<string>) => runWith(Layer.empty, endpoint, ...args)

export const runWith = (services: Layer.Layer<never>, endpoint: string, ...args: ReadonlyArray<string>) =>
  Effect.gen(function* () {
    const outcome = yield* Effect.result(
      Command.runWith(ctl, { version: "0", renderErrors: false })(lineAt(endpoint, args))
    )
    const lines = (yield* TestConsole.logLines).map(String)
    // A failure without a message has printed what is wrong.
    const isPrinted = outcome._tag === "Success" || outcome.failure.message === ""
    return isPrinted ? lines : `${outcome.failure._tag}: ${outcome.failure.message}`
  }).pipe(Effect.provide(Layer.mergeAll(NodeServices.layer, TestConsole.layer, services)), Effect.runPromise)

/** What a command that succeeds prints on stdout and stderr, if stdout is a terminal or a pipe. */
export const outputAt = (endpoint: string, stdout: "terminal" | "pipe", ...args: ReadonlyArray<string>) =>
  Effect.gen(function* () {
    const shell = { ...(yield* Shell), isTerminal: stdout === "terminal" }
    yield* Effect.provideService(Command.runWith(ctl, { version: "0" })(lineAt(endpoint, args)), Shell, shell)
    return { out: (yield* TestConsole.logLines).join("\n"), err: (yield* TestConsole.errorLines).join("\n") }
  }).pipe(Effect.provide(Layer.mergeAll(NodeServices.layer, TestConsole.layer)), Effect.runPromise)

/** What the command prints with `--json`. Rejects if it fails. */
export const jsonAt = async <A>(endpoint: string, ...args: ReadonlyArray<string>): Promise<A> => {
  const lines = await runAt(endpoint, "--json", ...args)
  if (typeof lines === "string") throw new Error(lines)
  return JSON.parse(lines.join("\n"))
}

/** For a command that runs until it is stopped, as by Ctrl-C. */
export const startAt = (endpoint: string, ...args: ReadonlyArray<string>) => {
  const stopping = new AbortController()
  const command = Command.runWith(ctl, { version: "0" })(lineAt(endpoint, args))
  const services = Layer.merge(NodeServices.layer, TestConsole.layer)
  const ended = Effect.runPromiseExit(Effect.provide(command, services), { signal: stopping.signal })
  const stop = () => {
    stopping.abort()
    return ended
  }
  return { ended, stop }
}
