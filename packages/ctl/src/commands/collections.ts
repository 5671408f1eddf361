/**
 * `collections`, `rows <collection>`, `row <collection> <key>`: print the data that programs have written with the
 * package `reefkv`, in readable form.
 */

import { holdInScope } from "@reefkv/backup"
import {
  type CollectionInfo,
  countMax,
  indexNamed,
  jsonOf,
  listCollections,
  rowAt,
  rowsIn,
  type StoredRow,
  sourceInFull,
  sourceLine,
  timeText,
  valueText
} from "@reefkv/database"
import { textFlag } from "@reefkv/node"
import { terminalLine } from "@reefkv/wire"
import { Console, Effect, Option, Stream } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { backfillLines, fieldsText } from "../backfillLines.ts"
import { CtlError } from "../CtlError.ts"
import { txnClient } from "../client.ts"
import { countFlag, switchFlag } from "../flags.ts"
import { print, printData, printJson, root } from "../root.ts"
import { table } from "../table.ts"

const rowsLimit = 100

const messagesText = (queue: NonNullable<CollectionInfo["queue"]>): string =>
  Object.entries(queue)
    .map(([state, { count, isPartial }]) => `${count.toLocaleString("en")}${isPartial ? "+" : ""} ${state}`)
    .join(", ")

const referencesText = ({ references = [] }: Pick<CollectionInfo, "references">): string =>
  references.map(({ fields, parent }) => `${fieldsText(fields)} -> ${parent}`).join(", ")

const indexesText = ({ indexes = [] }: Pick<CollectionInfo, "indexes">): string =>
  indexes
    .toSorted((a, b) => Number(b.isUnique) - Number(a.isUnique))
    .map(({ fields, isFilling, isUnique, options = [] }) => {
      const notes = [...(isUnique ? ["unique"] : []), ...options, ...(isFilling ? ["filling"] : [])].join(", ")
      return `${fieldsText(fields)}${notes && ` (${notes})`}`
    })
    .join(", ")

const collectionName = Argument.String("collection").pipe(Argument.withDescription("The name of the collection"))

const rowJson = ({ expiresMs, key, value }: StoredRow) => ({
  key: jsonOf(key),
  value: jsonOf(value),
  expires: timeText(expiresMs)
})

export const collections = Command.make(
  "collections",
  {},
  Effect.fnUntraced(function* () {
    const listed = yield* listCollections((yield* txnClient).snapshot())
    const found = listed.map((one) => ({ ...one, isPartial: one.rows === countMax }))
    const hasQueues = found.some(({ queue }) => queue !== undefined)
    const hasReferences = found.some(({ references }) => references !== undefined)
    const optional = [...(hasReferences ? ["references"] : []), ...(hasQueues ? ["queue"] : [])]
    const lines = found.map(({ isPartial, key, name, queue, rows, ...shape }) => [
      name,
      `${rows.toLocaleString("en")}${isPartial ? "+" : ""}`,
      key.join(", "),
      indexesText(shape),
      ...(hasReferences ? [referencesText(shape)] : []),
      ...(hasQueues ? [queue === undefined ? "" : messagesText(queue)] : [])
    ])
    const backfills = found.flatMap(({ backfill, name }) => (backfill ? { collection: name, ...backfill } : []))
    yield* print(found, () =>
      found.length === 0
        ? "there are no collections"
        : [
            table(["name", "rows", "key", "indexes", ...optional], lines, new Set(["rows"])),
            ...backfillLines(backfills)
          ].join("\n")
    )
  }, Effect.scoped)
).pipe(
  Command.withDescription(
    "List the collections, queues and counters, with their keys, indexes, references, messages and unfinished backfills. A count that is only a lower bound has a + sign, or isPartial with --json"
  ),
  Command.withExamples([
    {
      command: "ctl --data app.db collections",
      description: "List the collections of an embedded database, even while its program runs"
    }
  ])
)

export const rows = Command.make(
  "rows",
  {
    collection: collectionName,
    prefix: Argument.String("key").pipe(
      Argument.withDescription(
        "The key, or its first parts. Write bytes in hex after 0x. With --index, give the values of the indexed fields"
      ),
      Argument.variadic()
    ),
    index: textFlag("index").pipe(
      Flag.withDescription("Search by the index on this field. Separate the fields of a compound index with commas"),
      Flag.optional
    ),
    limit: countFlag("limit", 0).pipe(
      Flag.withDescription("Print at most this many rows"),
      Flag.withDefault(rowsLimit)
    ),
    reverse: switchFlag("reverse", "Print in descending order")
  },
  Effect.fnUntraced(function* ({ collection, index: chosen, limit, prefix, reverse }) {
    const { json } = yield* root
    const reads = (yield* txnClient).snapshot()
    yield* holdInScope(reads)
    const index = Option.getOrUndefined(chosen)
    if (index !== undefined && (yield* indexNamed(reads, collection, index)).isFilling) {
      yield* Console.error("note: this index is still being filled, so the search can miss older rows")
    }
    const found = rowsIn(
      reads,
      collection,
      index === undefined ? { prefix, reverse } : { index, values: prefix, reverse }
    )
    let seen = 0
    yield* Stream.runForEach(Stream.take(found, limit + 1), (one) => {
      if (++seen > limit) return Console.error("note: there are more rows; raise --limit")
      if (json) return printJson(JSON.stringify(rowJson(one)))
      const { expiresMs, key, value } = one
      const expires = timeText(expiresMs)
      const cells = [`[${key.map(valueText).join(", ")}]`, valueText(value), ...(expires ? [`expires ${expires}`] : [])]
      return printData(cells.map(terminalLine).join("\t"))
    })
  }, Effect.scoped)
).pipe(
  Command.withDescription(
    "Print the rows of a collection as they are stored. With --json, each line is one JSON object"
  ),
  Command.withExamples([
    { command: "ctl --data app.db rows users", description: "Print the first hundred rows" },
    {
      command: "ctl --data app.db rows orders ada --reverse",
      description: 'Print the rows whose key begins with "ada"'
    },
    { command: "ctl --data app.db rows orders --index state paid", description: 'Print the rows whose state is "paid"' }
  ])
)

const rowText = ({ bytes, expiresMs, isDamaged, key, value, version }: StoredRow): string => {
  const { charsMax, isCut, text } = sourceInFull(value)
  return [
    `key      ${sourceLine(key)}`,
    `expires  ${timeText(expiresMs) ?? "never"}`,
    `version  ${version}`,
    `bytes    ${bytes}${isDamaged ? ", which cannot be decoded" : ""}`,
    text,
    ...(isCut ? [`These are the first ${charsMax.toLocaleString("en")} characters; --json prints all.`] : [])
  ].join("\n")
}

export const row = Command.make(
  "row",
  {
    collection: collectionName,
    key: Argument.String("key").pipe(
      Argument.withDescription('The parts of the key, or the whole key as a program writes it: ["ada", 7]'),
      Argument.variadic({ min: 1 })
    )
  },
  Effect.fnUntraced(function* ({ collection, key }) {
    const id = key.length === 1 ? key.join() : sourceLine(key)
    const found = yield* rowAt((yield* txnClient).snapshot(), collection, id)
    if (found === undefined) return yield* new CtlError({ message: `there is no row ${id} in ${collection}` })
    yield* print({ ...rowJson(found), version: found.version }, () => rowText(found))
  }, Effect.scoped)
).pipe(
  Command.withDescription("Print one complete row, with its expiry time and its version"),
  Command.withExamples([
    { command: "ctl --data app.db row orders ada 7", description: 'Print the row with the key ["ada", 7]' }
  ])
)
