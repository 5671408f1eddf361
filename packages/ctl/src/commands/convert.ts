/** `convert <source> <target>`: copies a stopped data directory to another engine. */

import { resolve } from "node:path"
import { expandHome } from "@reefkv/base"
import type { Conversion, Step } from "@reefkv/embedded/tools"
import { runtimeProblem } from "@reefkv/engine"
import { engineFlag } from "@reefkv/node"
import { counted, terminalLine } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { CtlError, onFile } from "../CtlError.ts"
import { switchFlag } from "../flags.ts"
import { Progress } from "../Progress.ts"
import { print, root } from "../root.ts"

const labels: Partial<Record<Step["action"], string>> = { verify: "verifying", copy: "copying", compare: "comparing" }

/** Shows a progress bar for each long step. A bar is completed when the next step begins. */
const showingSteps = Effect.acquireRelease(
  Effect.sync(() => {
    let bar: Progress | undefined
    let note = ""
    const onStep = ({ action, items, part }: Step): void => {
      if (items !== undefined) {
        note = `${items.done.toLocaleString("en-US")} records`
        // The total is only an estimate, so keep the bar below 100 % until the step ends.
        bar?.show(items.done, Math.max(items.total, items.done * 1.01), note)
        return
      }
      bar?.show(1, 1, note)
      bar?.end()
      note = ""
      const label = labels[action]
      bar = label === undefined ? undefined : new Progress(`${label} ${part}`.trim())
      bar?.show(0, 1, note)
    }
    return { onStep, end: () => bar?.end() }
  }),
  ({ end }) => Effect.sync(end)
)

const describe = (source: string, target: string, engine: string, { copied }: Conversion): ReadonlyArray<string> => [
  ...copied.map(
    ({ entries, groups, part, rows }) =>
      `${part === "" ? "Copied" : `${part}: copied`} and verified ${counted(rows, "row")}, and ${counted(entries, "log entry", "log entries")} of ${counted(groups, "Raft group")}.`
  ),
  `${target} is ready. Start it with the engine ${engine}.`,
  `${source} is retired. Delete it when the copy runs well.`
]

const directory = (name: string, description: string) =>
  Argument.String(name).pipe(Argument.withDescription(description), Argument.map(expandHome))

export const convert = Command.make(
  "convert",
  {
    source: directory("source", "The directory of a stopped store, scheduler, node or embedded database"),
    target: directory("target", "A new or empty directory for the copy"),
    engine: Flag.optional(engineFlag(". The target gets this engine")),
    undo: switchFlag(
      "undo",
      "Undo a conversion: make the source usable again, and retire the target. Refused if the target has changed"
    )
  },
  Effect.fnUntraced(function* (input) {
    const engine = Option.getOrUndefined(input.engine)
    const usage = (problem: string) =>
      new CtlError({ message: `${problem}: ctl convert SOURCE TARGET --engine NAME`, exitCode: 2 })
    if (Option.isSome((yield* root).data)) return yield* usage("leave out --data")
    if (input.source === "" || input.target === "") return yield* usage("name both directories")
    const problem = runtimeProblem()
    if (problem !== undefined) return yield* new CtlError({ message: problem })
    const [source, target] = [resolve(input.source), resolve(input.target)]
    const { convertDirectory, undoConversion } = yield* onFile(source, () => import("@reefkv/embedded/tools"))
    const { onStep } = yield* showingSteps
    if (input.undo) {
      yield* undoConversion({ source, target, onStep }, engine)
      const text = `${source} can be started again. ${target} cannot, and you can delete it.`
      return yield* print({ source, target, undone: true }, () => terminalLine(text))
    }
    if (engine === undefined) return yield* usage("name the engine of the target")
    const conversion = yield* convertDirectory({ source, target, onStep }, engine)
    yield* print({ source, target, ...conversion }, () =>
      describe(source, target, engine, conversion).map(terminalLine).join("\n")
    )
  }, Effect.scoped)
).pipe(
  Command.withDescription(
    "Copy a stopped store, node or embedded database to another engine, verify the copy, and retire the source. After an interruption, run the same command again"
  ),
  Command.withExamples([
    { command: "ctl convert data/s1 data/s1-rocksdb --engine rocksdb", description: "Convert a store to RocksDB" },
    {
      command: "ctl convert data/s1 data/s1-rocksdb --undo",
      description: "Undo the conversion, before the copy is used"
    }
  ])
)
