/** `collections`, `rows <collection>`: what programs have written with the package `reefkv`, in a form for people. */
import { countMax, jsonOf, listCollections, rowsIn, valueText } from "@reefkv/format/browse"
import { terminalLine } from "@reefkv/wire"
import { Console, Effect, Stream } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { txnClient } from "../client.ts"
import { countFlag } from "../countFlag.ts"
import { print, printData, printJson, root } from "../root.ts"
import { table } from "../table.ts"

const rowsLimit = 100

export const collections = Command.make(
  "collections",
  {},
  Effect.fnUntraced(function* () {
    const found = yield* listCollections((yield* txnClient).snapshot())
    const lines = found.map(({ index, key, name, rows, unique }) => [
      name,
      `${rows.toLocaleString("en")}${rows === countMax ? "+" : ""}`,
      key.join(", "),
      [...unique.map((field) => `${field} (unique)`), ...index].join(", ")
    ])
    yield* print(found, () =>
      found.length === 0
        ? "there are no collections"
        : table(["name", "rows", "key", "indexes"], lines, new Set(["rows"]))
    )
  }, Effect.scoped)
).pipe(
  Command.withDescription("The collections, queues and counters, with their keys and indexes"),
  Command.withExamples([{ command: "ctl --data app.db collections", description: "Also while the program runs" }])
)

export const rows = Command.make(
  "rows",
  {
    collection: Argument.String("collection").pipe(Argument.withDescription("Its name")),
    prefix: Argument.String("key").pipe(
      Argument.withDescription("The key, or its first parts; bytes as 0x…"),
      Argument.variadic()
    ),
    limit: countFlag("limit", 0).pipe(Flag.withDescription("The most rows to print"), Flag.withDefault(rowsLimit)),
    reverse: Flag.Boolean("reverse").pipe(Flag.withDescription("In descending order"), Flag.withDefault(false))
  },
  Effect.fnUntraced(function* ({ collection, limit, prefix, reverse }) {
    const { json } = yield* root
    const found = rowsIn((yield* txnClient).snapshot(), collection, { prefix, reverse })
    let seen = 0
    yield* Stream.runForEach(Stream.take(found, limit + 1), ({ expiresMs, key, value }) => {
      if (++seen > limit) return Console.error("note: there are more rows; raise --limit")
      const expires = Number.isFinite(expiresMs) ? new Date(expiresMs).toISOString() : undefined
      if (json) return printJson(JSON.stringify({ key: jsonOf(key), value: jsonOf(value), expires }))
      const cells = [`[${key.map(valueText).join(", ")}]`, valueText(value), ...(expires ? [`expires ${expires}`] : [])]
      return printData(cells.map(terminalLine).join("\t"))
    })
  }, Effect.scoped)
).pipe(
  Command.withDescription("The rows of a collection as they are stored; one JSON object a line with --json"),
  Command.withExamples([
    { command: "ctl --data app.db rows users", description: "The first hundred rows" },
    { command: "ctl --data app.db rows orders ada --reverse", description: 'Those whose key begins with "ada"' }
  ])
)
