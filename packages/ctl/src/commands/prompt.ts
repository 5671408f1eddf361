/**
 * `prompt`: reads commands line by line, as `pd-ctl -i` does. On a terminal it has a history, and the tab key completes; a
 * failed command is reported, and the next line is read. Lines from a pipe stop at the first command that fails.
 */
import { createInterface, type Interface } from "node:readline"
import { printFailure } from "@reefkv/node"
import { TextReader } from "@reefkv/wire"
import { Console, Effect, Exit, Option } from "effect"
import { CliError, Command, type Completions } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { completeLine } from "../prompt/completeLine.ts"
import { splitLine } from "../prompt/splitLine.ts"
import { root } from "../root.ts"

const historySize = 200

/** The global flags given to `ctl prompt`. They apply to every line that does not set them itself. */
const sharedFlags = Effect.map(root, ({ ca, cert, data, json, key, keyspace, pd, token }) =>
  [
    ["--pd", pd] as const,
    ...Object.entries({ ca, cert, data, key, keyspace, token }).flatMap(([name, value]) =>
      Option.isSome(value) ? [[`--${name}`, value.value] as const] : []
    ),
    ...(json ? [["--json"] as const] : [])
  ].map((words): ReadonlyArray<string> => words)
)

const acquireLines = (commands: Completions.CommandDescriptor) =>
  Effect.acquireRelease(
    Effect.sync(() =>
      createInterface({
        input: process.stdin,
        output: process.stdout,
        prompt: "reefkv> ",
        historySize,
        completer: (line: string) => completeLine(commands, line)
      })
    ),
    (lines) => Effect.sync(() => lines.close())
  )

/** Reads the next line. Ctrl-C clears the typed text; without the listener it would close the prompt. */
const nextLine = (lines: Interface, arriving: AsyncIterator<string>) =>
  Effect.promise(async () => {
    const onInterrupt = () => {
      lines.write(null, { ctrl: true, name: "e" })
      lines.write(null, { ctrl: true, name: "u" })
    }
    lines.on("SIGINT", onInterrupt)
    try {
      return await arriving.next()
    } finally {
      lines.off("SIGINT", onInterrupt)
    }
  })

/**
 * Completes when the user presses Ctrl-C while a command runs. It listens to readline, because the terminal sends no
 * signal while readline is active.
 */
const interrupted = (lines: Interface) =>
  Effect.callback<void>((resume) => {
    const onInterrupt = () => resume(Effect.void)
    lines.once("SIGINT", onInterrupt)
    return Effect.sync(() => lines.off("SIGINT", onInterrupt))
  })

const isExit = (line: string): boolean => line.trim() === "exit"

async function* pipedLines(): AsyncGenerator<string> {
  const reader = new TextReader()
  for await (const chunk of process.stdin) yield* reader.push(chunk)
  yield* reader.end()
}

/**
 * Runs the lines from a pipe. They are decoded like any other text file, so that a key in another encoding is not
 * silently altered.
 */
const runPiped = Effect.fnUntraced(function* <E, R>(run: (line: string) => Effect.Effect<void, E, R>) {
  const lines = pipedLines()
  const next = Effect.tryPromise({
    try: () => lines.next(),
    catch: (error) => new CtlError({ message: `standard input, ${(error as Error).message}` })
  })
  // An open pipe would keep the process alive after the last command.
  yield* Effect.addFinalizer(() => Effect.sync(() => process.stdin.destroy()))
  for (let line = yield* next; line.done !== true && !isExit(line.value); line = yield* next) yield* run(line.value)
})

/**
 * Replaces a `ShowHelp` error. The CLI library has already printed the command's help, and would otherwise also print
 * the help of `prompt`.
 */
const usageError = new CtlError({ message: "", exitCode: 2 })

export const makePrompt = <E, R>(
  commands: Completions.CommandDescriptor,
  run: (args: ReadonlyArray<string>) => Effect.Effect<void, E | CliError.CliError, R>
) => {
  const names = new Set(commands.subcommands.map(({ name }) => name))
  const runLine = Effect.fnUntraced(function* (line: string, shared: ReadonlyArray<ReadonlyArray<string>>) {
    const words = splitLine(line)
    if (words === undefined) return yield* new CtlError({ message: `unterminated quote: ${line}`, exitCode: 2 })
    const [first] = words
    if (first === undefined) return
    if (!first.startsWith("-") && !names.has(first)) {
      return yield* new CtlError({ message: `there is no command ${first}; --help lists them`, exitCode: 2 })
    }
    const flags = shared.filter(([name = ""]) => !words.includes(name)).flat()
    yield* run([...flags, ...words]).pipe(
      Effect.catchIf(
        (error) => CliError.isCliError(error) && error._tag === "ShowHelp",
        () => Effect.fail(usageError)
      )
    )
  })
  return Command.make(
    "prompt",
    {},
    Effect.fnUntraced(function* () {
      const shared = yield* sharedFlags
      if (process.stdin.isTTY !== true || process.stdout.isTTY !== true) {
        return yield* runPiped((line) => runLine(line, shared))
      }
      const lines = yield* acquireLines(commands)
      yield* Console.log("--help lists the commands, the tab key completes them, Ctrl-D ends.")
      const arriving = lines[Symbol.asyncIterator]()
      // Ctrl-D can be typed while a command runs. Lines that were typed before it are still run.
      let isClosed = false
      lines.once("close", () => {
        isClosed = true
      })
      for (;;) {
        if (!isClosed) lines.prompt(true)
        const { done, value: line } = yield* nextLine(lines, arriving)
        if (done === true || isExit(line)) return
        const exit = yield* Effect.exit(Effect.raceFirst(runLine(line, shared), interrupted(lines)))
        if (Exit.isFailure(exit)) printFailure(exit.cause)
      }
    }, Effect.scoped)
  ).pipe(Command.withDescription("Open an interactive prompt with completion and a history"))
}
