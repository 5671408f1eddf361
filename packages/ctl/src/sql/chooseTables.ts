/** Decides which collections to copy. A client with rights to only some collections cannot list them, but can name them. */
import type { KvError } from "@reefkv/client"
import { findNames, findShape, isStoredQueue, type Reads, readsAtOnce } from "@reefkv/database"
import { folded, mentionsSchema } from "@reefkv/sql"
import { terminalLine } from "@reefkv/wire"
import { Effect } from "effect"
import { CtlError } from "../CtlError.ts"

/** An empty `names` selects all collections. */
export type Wanted = { readonly query: string } | { readonly names: ReadonlyArray<string> }

export interface Catalog {
  readonly tables: ReadonlyArray<string>
  readonly queues: ReadonlyArray<string>
  /** False if the client may not list the collections. */
  readonly isComplete: boolean
}

/** Matches SQLite's comments, strings, three kinds of quoted names, and plain words. */
const tokens = /--[^\n]*|\/\*.*?(?:\*\/|$)|(?:'[^']*')+|(?:"[^"]*")+|(?:`[^`]*`)+|\[[^\]]*\]|[\w$\x80-\uffff]+/gs
/** A longer word is not looked up as a collection name, because it would exceed the maximum key size. */
const wordLengthMax = 1_000

/** Returns the words of a query that may be table names. A false match only costs time. */
const namesIn = (query: string): ReadonlyArray<string> =>
  (query.match(tokens) ?? [])
    .filter((token) => !/^(--|\/\*|\d)/.test(token))
    .flatMap((token, at, all) => {
      const quote = token.charAt(0)
      // SQLite accepts a single-quoted string as a table name, so keep strings that follow FROM or JOIN.
      if (quote === "'" && !/^(from|join)$/i.test(all[at - 1] ?? "")) return []
      if (quote === "[") return token.slice(1, -1)
      return "'\"`".includes(quote) ? token.slice(1, -1).replaceAll(quote + quote, quote) : token
    })

const unlessDenied = <A>(read: Effect.Effect<A, KvError>): Effect.Effect<A | undefined, KvError> =>
  Effect.catchIf(
    read,
    ({ reason }) => reason === "denied",
    () => Effect.undefined
  )

const readCatalog = Effect.fnUntraced(function* (
  reads: Reads,
  named: ReadonlyArray<string>,
  defined: ReadonlyArray<string>
): Effect.fn.Return<Catalog, KvError> {
  const listed = yield* unlessDenied(findNames(reads))
  const stored = listed ?? [...named, ...named.map(folded)].filter(({ length }) => length <= wordLengthMax)
  const names = [...new Set([...stored, ...defined])].sort()
  const kindOf = Effect.fnUntraced(function* (name: string) {
    const shape = yield* findShape(reads, name)
    if (shape === undefined) return defined.includes(name) ? "table" : undefined
    return (yield* isStoredQueue(reads, name, shape)) ? "queue" : "table"
  }, unlessDenied)
  const kinds = yield* Effect.forEach(names, (name) => kindOf(name), { concurrency: readsAtOnce })
  return {
    tables: names.filter((_, at) => kinds[at] === "table"),
    queues: names.filter((_, at) => kinds[at] === "queue"),
    isComplete: listed !== undefined
  }
})

export const unknownTable = (name: string, { isComplete, queues, tables }: Catalog): CtlError => {
  const problem = queues.includes(name)
    ? `${name} is a queue, which only \`ctl queue\` reads`
    : `no such table: ${name}`
  const known = isComplete
    ? `The tables are: ${tables.join(", ") || "none"}`
    : `This client may lack the right to read it, and may not list the collections${tables.length > 0 ? `. It can read ${tables.join(", ")}` : ""}`
  return new CtlError({ message: terminalLine(`${problem}. ${known}`) })
}

export const chooseTables = Effect.fnUntraced(function* (
  reads: Reads,
  wanted: Wanted,
  defined: ReadonlyArray<string>
): Effect.fn.Return<{ readonly catalog: Catalog; readonly chosen: ReadonlyArray<string> }, KvError | CtlError> {
  const named = [...new Set("query" in wanted ? namesIn(wanted.query) : wanted.names)]
  const catalog = yield* readCatalog(reads, named, defined)
  const { isComplete, tables } = catalog
  // SQL ignores case. If two collection names differ only in case, an exact match wins.
  const matching = (name: string): ReadonlyArray<string> =>
    tables.includes(name) ? [name] : tables.filter((table) => folded(table) === folded(name))
  const chosen = [...new Set(named.flatMap(matching))]
  if ("query" in wanted) return { catalog, chosen: named.some(mentionsSchema) ? tables : chosen }
  const unknown = named.find((name) => matching(name).length === 0)
  if (unknown !== undefined) return yield* unknownTable(unknown, catalog)
  if (named.length > 0) return { catalog, chosen }
  if (!isComplete)
    return yield* new CtlError({ message: "this client may not list the collections. Name them with --collection" })
  if (tables.length === 0) return yield* new CtlError({ message: "there are no collections to save" })
  return { catalog, chosen: tables }
})
