/** `check-indexes [collection]`: compares the indexes of collections with their rows. */
import { KvError } from "@reefkv/client"
import {
  collectionNamed,
  compareIndexes,
  countersName,
  type IndexReport,
  jsonOf,
  listCollections,
  sourceLine,
  textOf
} from "@reefkv/database"
import { terminalLine } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { Argument, Command } from "effect/cli"
import { CtlError } from "../CtlError.ts"
import { clients } from "../client.ts"
import { switchFlag } from "../flags.ts"
import { print } from "../root.ts"
import { toolStore } from "../toolStore.ts"

const awaited = <A>(run: () => Promise<A>) =>
  Effect.tryPromise({
    try: run,
    catch: (error) => (error instanceof KvError ? error : new CtlError({ message: textOf(error) }))
  })

const linesOf = ({
  collection,
  entries,
  examples,
  faults,
  repaired,
  rows,
  undecided
}: IndexReport & { readonly undecided: number }): ReadonlyArray<string> => [
  `${collection}: rows ${rows}, entries ${entries}, faults ${faults}, repaired ${repaired}`,
  ...examples.map(
    ({ field, isRepaired, key, type }) =>
      `  ${type}: row ${sourceLine(key)}${field === undefined ? "" : ` in ${field}`}${isRepaired ? " (repaired)" : ""}`
  ),
  ...(faults > examples.length ? [`  and ${faults - examples.length} more`] : []),
  ...(undecided > 0
    ? [
        `  rows without an indexed field that may have a default: ${undecided}. Check them with db.checkIndexes, which has the schema`
      ]
    : [])
]

export const checkIndexes = Command.make(
  "check-indexes",
  {
    collection: Argument.String("collection").pipe(
      Argument.withDescription("The name of the collection. By default all are checked"),
      Argument.optional
    ),
    repair: switchFlag("repair", "Add missing entries and delete stale ones. No row is changed")
  },
  Effect.fnUntraced(function* ({ collection, repair }) {
    const both = yield* clients
    const reads = both.txn.snapshot()
    const names = Option.isSome(collection)
      ? yield* Effect.as(collectionNamed(reads, collection.value), [collection.value])
      : (yield* listCollections(reads)).map(({ name }) => name).filter((name) => name !== countersName)
    const { transaction } = toolStore(both)
    const reports = yield* Effect.forEach(names, (name) => awaited(() => compareIndexes(transaction, name, { repair })))
    const json = reports.map((report) => ({
      ...report,
      examples: report.examples.map((fault) => ({ ...fault, key: jsonOf(fault.key) }))
    }))
    yield* print(json, () => reports.flatMap(linesOf).map(terminalLine).join("\n") || "there are no collections")
    const left = reports.reduce((sum, { faults, repaired }) => sum + faults - repaired, 0)
    const advice = repair ? "Correct or delete those rows, and repair again" : "Repeat the command with --repair"
    if (left > 0) return yield* new CtlError({ message: `faults that are not repaired: ${left}. ${advice}` })
  }, Effect.scoped)
).pipe(
  Command.withDescription("Compare the indexes of collections with their rows. The exit code is 1 if a fault is left"),
  Command.withExamples([
    {
      command: "ctl --data app.db check-indexes users --repair",
      description: "Repair the indexes of users, even while programs write"
    }
  ])
)
