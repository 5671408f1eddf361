/** `ctl sql` copies collections to SQLite and closes the database. Then it runs the query, or publishes the file. */
import { lstatSync } from "node:fs"
import { rm, writeFile } from "node:fs/promises"
import { dirname, resolve } from "node:path"
import { plural } from "@reefkv/backup"
import { draftIn, publish, syncFile, syncOutput } from "@reefkv/base"
import { messageOf } from "@reefkv/wire"
import { Effect, Option } from "effect"
import { CtlError, onFile } from "../CtlError.ts"
import { print, root } from "../root.ts"
import { failureOf } from "../rowFiles/common.ts"
import { refuseGiven, usageError } from "../unusedFlags.ts"
import { asStoredNote, buildCopy } from "./buildCopy.ts"
import { unknownTable } from "./chooseTables.ts"
import { abandonStatement, raiseSignalAtExit } from "./interruption.ts"
import { printResult, type ResultFormat } from "./printResult.ts"

interface SqlFlags {
  readonly query: Option.Option<string>
  readonly format: Option.Option<ResultFormat>
  readonly definition: Option.Option<string>
  readonly out: Option.Option<string>
  readonly collections: ReadonlyArray<string>
}

const runQuery = Effect.fnUntraced(function* (query: string, format: ResultFormat, module: string | undefined) {
  const { catalog, copy, unnoted } = yield* buildCopy({ query }, module)
  const results = yield* Effect.tryPromise({
    try: (signal) => copy.select([{ sql: query }], { signal }),
    catch: (error) => {
      // A field that only a default or a migration supplies is in no stored row.
      if (unnoted.length > 0 && messageOf(error).includes("no such column"))
        return failureOf(error, `${messageOf(error)}. ${asStoredNote(unnoted, module)}`)
      // Replace the error's list of tables with the full catalog, because the copy contains only the tables that the
      // query names.
      const [, name] =
        /^sql: no such table: (.*?); (?:the tables are|there are no tables)/s.exec(messageOf(error)) ?? []
      return name === undefined ? failureOf(error) : unknownTable(name, catalog)
    }
  }).pipe(Effect.onInterrupt(() => abandonStatement))
  for (const result of results) yield* printResult(result, format)
})

const taken = (path: string): CtlError => new CtlError({ message: `${path} exists. Delete it, or choose another name` })

const saveFile = Effect.fnUntraced(function* (file: string, names: ReadonlyArray<string>, module: string | undefined) {
  // Also refuse leftover journal files, because SQLite would apply them to the new file.
  for (const path of [file, `${file}-wal`, `${file}-journal`]) {
    if (yield* onFile(file, async () => lstatSync(path, { throwIfNoEntry: false }))) return yield* taken(path)
  }
  const draft = draftIn(dirname(resolve(file)))
  yield* Effect.acquireRelease(
    onFile(file, () => writeFile(draft, "", { flag: "wx", mode: 0o600 })),
    () => Effect.promise(() => rm(draft, { force: true }))
  )
  const { counts } = yield* Effect.scoped(buildCopy({ names }, module, draft))
  yield* onFile(file, async () => syncFile(draft))
  if (!(yield* onFile(file, async () => publish(draft, file)))) return yield* taken(file)
  yield* onFile(file, async () => syncOutput(file))
  const rows = [...counts.values()].reduce((sum, count) => sum + count, 0)
  yield* print(
    { file, tables: Object.fromEntries(counts) },
    () => `${plural(rows, "row")} of ${plural(counts.size, "collection")} written to ${file}`
  )
})

export const runSql = Effect.fnUntraced(
  function* ({ collections, definition, format, out, query }: SqlFlags) {
    const module = Option.getOrUndefined(definition)
    if (Option.isSome(out)) {
      yield* refuseGiven("cannot be used with --out, which saves whole collections", {
        "a query": query,
        "--format": format
      })
      return yield* saveFile(out.value, collections, module)
    }
    yield* refuseGiven("needs --out", { "--collection": collections.length > 0 })
    if (Option.isNone(query) || query.value.trim() === "") {
      return yield* usageError('give a query, such as "select count(*) from users", or --out FILE')
    }
    const { json } = yield* root
    yield* runQuery(query.value, Option.getOrUndefined(format) ?? (json ? "jsonl" : "table"), module)
  },
  Effect.scoped,
  Effect.onInterrupt(() => raiseSignalAtExit)
)
