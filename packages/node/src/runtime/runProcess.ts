/**
 * The entry point of a process: runs a command until it ends or SIGINT or SIGTERM interrupts it, closes its scope, and
 * derives the exit code. A second signal ends the process at once. Errors are printed as a message; only bugs have a
 * stack trace.
 *
 * An error with an `exitCode` field chooses its own exit code. The exit codes are:
 *
 * - 0: success, or stopped by a signal
 * - 1: the command failed
 * - 2: invalid flags or configuration. systemd does not restart after it, so it is never used for a failure that may pass
 * - 3: no answer from the cluster
 * - 4: the node was removed
 * - 70: a bug
 * - 128 + the signal's number: stopped by a second signal, or by the first signal if the command must finish
 *   (`Shell.ts`)
 */
import { constants } from "node:os"
import { format } from "node:util"
import * as NodeRuntime from "@effect/platform-node/NodeRuntime"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { withFinalAdvice } from "@reefkv/engine"
import { RELEASE, terminalText } from "@reefkv/wire"
import { Cause, ConfigProvider, Console, Effect, Exit, Predicate, Runtime } from "effect"
import type { CliError } from "effect/cli"
import { CliConfig, Command, GlobalFlag } from "effect/cli"
import { layerHelp } from "./helpText.ts"
import { hidingSecretsOf } from "./hideSecrets.ts"
import { layerProcessLog } from "./processLog.ts"
import { printToStdout, Shell } from "./Shell.ts"

/**
 * The built-in flags of the command line library. Its `--log-level` is left out, because a process has a configuration
 * key for that.
 */
const globalFlags = [GlobalFlag.Help, GlobalFlag.Version, GlobalFlag.Completions]

/**
 * A signal within this time after the first signal does not count as a second signal. On Ctrl-C the terminal signals
 * all processes of the group, and a parent such as `bun run` may forward the signal to its child again.
 */
const repeatedSignalMs = 500

const exitCodeOf = (signal: NodeJS.Signals): number => 128 + constants.signals[signal]

/**
 * Installs handlers that exit the process at a second signal. Returns a function that gives the first signal, if one
 * was received.
 */
const endAtSecondSignal = (): (() => NodeJS.Signals | undefined) => {
  let first: { readonly signal: NodeJS.Signals; readonly ms: number } | undefined
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    process.on(signal, () => {
      first ??= { signal, ms: performance.now() }
      if (performance.now() - first.ms > repeatedSignalMs) process.exit(exitCodeOf(signal))
    })
  }
  return () => first?.signal
}

/** Calls `stop` when the parent process asks for the end of this process. */
type ListenForStop = (stop: () => void) => void

/** Makes a replacement of `NodeRuntime.runMain` that ignores SIGINT and SIGTERM, and stops when the parent asks. */
const runAsChild = (listenForStop: ListenForStop) =>
  Runtime.makeRunMain(({ fiber, teardown }) => {
    for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => {})
    fiber.addObserver((exit) => teardown(exit, (code) => process.exit(code)))
    listenForStop(() => fiber.interruptUnsafe(fiber.id))
  })

const hideSecrets = hidingSecretsOf(process.argv.slice(2), process.env)
const printError = (...parts: ReadonlyArray<unknown>): void => console.error(hideSecrets(format(...parts)))

const exitCodes = { done: 0, failed: 1, usage: 2, noAnswer: 3, bug: 70 } as const

/** With `listenForStop`, the process ignores the signals, because its parent decides when it stops. */
export const runProcess = <
  Name extends string,
  Input,
  ContextInput,
  E extends { readonly _tag: string },
  R extends NodeServices.NodeServices
>(
  command: Command.Command<Name, Input, ContextInput, E, R>,
  listenForStop?: ListenForStop
): void => {
  // A closed stdout or stderr must not stop a store, so ignore errors of writing to them.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {})
  const firstSignal = listenForStop === undefined ? endAtSecondSignal() : undefined
  let mustFinish = false
  const shell: Shell = {
    printLine: printToStdout,
    isTerminal: process.stdout.isTTY === true,
    mustFinish: Effect.sync(() => {
      mustFinish = true
    }),
    hasFinished: Effect.sync(() => {
      mustFinish = false
    })
  }
  const failed = (cause: Cause.Cause<unknown>): number => {
    const signal = firstSignal?.()
    if (!mustFinish || signal === undefined || !Cause.hasInterruptsOnly(cause)) return printFailure(cause)
    console.error(`error: stopped by ${signal} before the command was complete`)
    return exitCodeOf(signal)
  }
  const program = Command.run(command, { version: RELEASE }).pipe(
    Effect.provideService(Shell, shell),
    // Redact secrets from `console.error`, because the command line library prints the arguments that it does not
    // understand.
    Effect.provideService(Console.Console, Object.assign(Object.create(console), { error: printError })),
    // Keep empty variables, so that `textFlag` can refuse them.
    Effect.provide(ConfigProvider.layer(ConfigProvider.fromEnv({ preserveEmptyStrings: true }))),
    Effect.provide(layerHelp),
    Effect.provide(NodeServices.layer),
    Effect.provide(CliConfig.layer({ builtIns: globalFlags })),
    Effect.provide(layerProcessLog({ level: "info", format: "text" }))
  )
  const runMain = listenForStop === undefined ? NodeRuntime.runMain : runAsChild(listenForStop)
  runMain(program as Effect.Effect<void, E | CliError.CliError>, {
    disableErrorReporting: true,
    teardown: (exit, onExit) => onExit(Exit.isSuccess(exit) ? exitCodes.done : failed(exit.cause))
  })
}

/**
 * True for an error of an engine, a database or an additional store while it closes. Such an error arrives as a defect,
 * because a finalizer cannot fail in any other way, but it is not a bug.
 */
const isFailedClose = (defect: unknown): boolean =>
  ["EngineError", "KvError", "StartError"].some((tag) => Predicate.isTagged(defect, tag))

const errorOf = (reason: Cause.Reason<unknown>): unknown => {
  if (reason._tag === "Fail") return reason.error
  return reason._tag === "Die" && isFailedClose(reason.defect) ? reason.defect : undefined
}

/** Prints the error for the user and returns the exit code. */
export const printFailure = (cause: Cause.Cause<unknown>): number => {
  if (Cause.hasInterruptsOnly(cause)) return exitCodes.done
  for (const reason of cause.reasons) {
    const error = errorOf(reason)
    if (!Predicate.hasProperty(error, "_tag")) continue
    // The command line library has already printed the error and the help text.
    if (error._tag === "ShowHelp") return exitCodes.usage
    const text = withFinalAdvice(sentence(error), error)
    // An empty message means that the command has already printed what is wrong.
    if (text !== "") printError(`error: ${indented(terminalText(text))}`)
    if (Predicate.hasProperty(error, "exitCode") && typeof error.exitCode === "number") return error.exitCode
    const mayPass = Predicate.hasProperty(error, "mayPass") && error.mayPass === true
    if (usageTags.includes(String(error._tag)) && !mayPass) return exitCodes.usage
    return isUnanswered(error) ? exitCodes.noAnswer : exitCodes.failed
  }
  printError(terminalText(Cause.pretty(cause)))
  return exitCodes.bug
}

/**
 * Indents all lines after the first, so that a line break in a name or in a server's answer cannot start what looks
 * like another message.
 */
const indented = (text: string): string => text.replace(/\n {0,7}/g, "\n       ")

const sentence = (error: object): string => {
  if (Predicate.hasProperty(error, "problems") && Array.isArray(error.problems)) return error.problems.join("\n       ")
  if (Predicate.hasProperty(error, "message")) {
    const message = String(error.message)
    const path = Predicate.hasProperty(error, "path") ? error.path : undefined
    return typeof path === "string" && !message.includes(path) ? `${path}: ${message}` : message
  }
  return JSON.stringify(error)
}

/** True for errors of a client, or of a control tool, that got no answer from the cluster. */
const isUnanswered = (error: { readonly _tag: unknown }): boolean =>
  (error._tag === "KvError" || error._tag === "CtlError") &&
  Predicate.hasProperty(error, "reason") &&
  (error.reason === "unavailable" || error.reason === "deadline")

const usageTags: ReadonlyArray<string> = [
  "ConfigProblems",
  "StoreConfigError",
  "UnrecognizedOption",
  "DuplicateOption",
  "MissingOption",
  "MissingArgument",
  "UnexpectedArgument",
  "InvalidValue",
  "UnknownSubcommand"
]
