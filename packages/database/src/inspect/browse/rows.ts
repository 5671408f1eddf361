/** Finds the rows of a collection by key, by key prefix, or through an index. */

import { compareBytes, invalidArgument, type KvError } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { foldCase } from "../../format/foldCase.ts"
import { sortKeysOf } from "../../format/indexEntries.ts"
import { hasElements, isFoldedAt, optionsOfIndex, stepsOf, Unindexable, valuesAt } from "../../format/indexPaths.ts"
import { packKey, problemOf } from "../../format/key.ts"
import { allCounters, indexOf, join, type Range } from "../../format/layout.ts"
import { shown } from "../../format/shown.ts"
import { msOf } from "../../format/timestamps.ts"
import { collectionNamed, indexNamed, type StoredIndex } from "./collections.ts"
import { withExpiries } from "./counterExpiries.ts"
import { parsePart } from "./forPeople.ts"
import { clockOffsetOf, isIn, isPositionIn, type Paging, type Reads, rangesOf, scanRanges, valueAt } from "./ranges.ts"
import { sourceLine } from "./sourceText.ts"
import { packedIn, type RowSpace, type StoredRow, storedRow } from "./storedRow.ts"
import { meaningsOf, typedKey, typedValue } from "./typedInput.ts"

export interface RowsOptions extends Paging {
  /** The leading parts of the key, as entered by a user. */
  readonly prefix?: ReadonlyArray<string>
  /** An alternative to `prefix`, with all parts in one string: `["ada", 7]`, `ada` or `ad*`. */
  readonly find?: string | undefined
  /** The index to search, given by its name or its comma-separated fields. The rows are returned in index order. */
  readonly index?: string | undefined
  /** The values of the index's leading fields, as entered by a user. */
  readonly values?: ReadonlyArray<string>
}

/** A search by an index reads this many rows at the same time. */
const rowsAtOnce = 16

const wrongPart = (name: string, types: ReadonlyArray<string>, at: number, text: string): KvError =>
  invalidArgument(`the key of ${name} is [${types.join(", ")}], so its part ${at + 1} cannot be ${shown(text)}`)

const prefixOf = (name: string, types: ReadonlyArray<string>, texts: ReadonlyArray<string>) =>
  Effect.forEach(texts, (text, at) => {
    const part = parsePart(text, types[at] ?? "string")
    return part !== undefined && (at < types.length || types.length === 0)
      ? Effect.succeed(part)
      : Effect.fail(wrongPart(name, types, at, text))
  })

/** Parses an entered key, and returns the possible meanings of each part. */
const partsOf = (name: string, types: ReadonlyArray<string>, input: string) =>
  Effect.flatMap(typedKey(input, types), (parts) =>
    Effect.forEach(parts, (typed, at) => {
      const meanings = at < types.length || types.length === 0 ? meaningsOf(typed, types[at]) : []
      return meanings.length > 0 ? Effect.succeed(meanings) : Effect.fail(wrongPart(name, types, at, typed.text))
    })
  )

const isCounters = ({ head }: RowSpace): boolean => compareBytes(head, allCounters()) === 0

const checkPage = (name: string, head: Uint8Array, { after }: Paging): Effect.Effect<void, KvError> =>
  after === undefined || isPositionIn(head, after)
    ? Effect.void
    : Effect.fail(invalidArgument(`the page does not begin at a row of ${name}`))

const byKey = Effect.fnUntraced(function* (reads: Reads, name: string, space: RowSpace, options: RowsOptions) {
  const { find = "", prefix = [] } = options
  if (find !== "" && prefix.length > 0) return yield* invalidArgument("give the key either in parts or as one text")
  const head = join(space.head, packKey(yield* prefixOf(name, space.key, prefix)))
  yield* checkPage(name, head, options)
  const ranges = yield* rangesOf(reads, head, yield* partsOf(name, space.key, find))
  const rowsOfRange = (range: Range) => {
    const rows = Stream.map(scanRanges(reads, [range], options), ([key, bytes]) => storedRow(space, key, bytes))
    if (!isCounters(space)) return rows
    return Stream.flattenIterable(Stream.mapEffect(Stream.chunks(rows), (some) => withExpiries(reads, some)))
  }
  return Stream.flatMap(Stream.fromIterable(options.reverse ? ranges.toReversed() : ranges), rowsOfRange)
})

const byIndex = Effect.fnUntraced(function* (reads: Reads, name: string, space: RowSpace, options: RowsOptions) {
  const { find = "", index: wanted = "", prefix = [], values = [] } = options
  const index = yield* indexNamed(reads, name, wanted)
  const { fields } = index
  if (find !== "" || prefix.length > 0) return yield* invalidArgument("search either by the key or by an index")
  if (values.length > fields.length) {
    return yield* invalidArgument(`the index has only ${fields.join(", ")}, and the search has ${values.length} values`)
  }
  const empty = values.findIndex((text) => text.trim() === "")
  if (empty >= 0) {
    return yield* invalidArgument(
      `the search needs a value for ${fields[empty]}; write an empty text as "", and no value as null`
    )
  }
  const head = indexOf(name, index.name)
  yield* checkPage(name, head, options)
  const foldOf = (at: number) => (isFoldedAt(optionsOfIndex(index.name), at) ? foldCase : undefined)
  const ranges = yield* rangesOf(
    reads,
    head,
    values.map((text, at) => meaningsOf(typedValue(text), undefined, foldOf(at)))
  )
  // An index on an array has an entry for each element, so a row can match several times. Show the row only at its
  // lowest matching entry, as the library does for programs.
  const isRepeated = ({ position, storedKey, value }: StoredRow): boolean =>
    fields.some(hasElements) &&
    sortKeysOf(name, { field: index.name }, value, storedKey.subarray(space.head.length)).some(
      (sortKey) => compareBytes(sortKey, position) < 0 && ranges.some((range) => isIn(range, sortKey))
    )
  return scanRanges(reads, ranges, options).pipe(
    Stream.mapEffect(
      ([entry, packed]) => {
        const key = join(space.head, packed)
        // An entry that another program has written can lack its row.
        return Effect.map(valueAt(reads, key), (bytes) => bytes && storedRow(space, key, bytes, entry))
      },
      { concurrency: rowsAtOnce }
    ),
    Stream.filter((row): row is StoredRow => row !== undefined && !isRepeated(row))
  )
})

/** Streams rows in key order, or in index order. Expired rows that are not deleted yet are included. */
export const browseRows = (reads: Reads, name: string, options: RowsOptions = {}): Stream.Stream<StoredRow, KvError> =>
  Stream.unwrap(
    Effect.flatMap(collectionNamed(reads, name), (collection) => {
      if (options.index !== undefined) return byIndex(reads, name, collection, options)
      if (options.values?.length) return Effect.fail(invalidArgument("a search for values needs an index"))
      return byKey(reads, name, collection, options)
    })
  )

/** Like `browseRows`, but leaves out expired rows, and converts `expiresMs` from database time to a date. */
export const rowsIn = (reads: Reads, name: string, options: RowsOptions = {}): Stream.Stream<StoredRow, KvError> =>
  Stream.unwrap(
    Effect.zipWith(reads.timestamp, clockOffsetOf(reads), (now, clockOffsetMs) =>
      browseRows(reads, name, options).pipe(
        Stream.filter(({ expiresMs }) => expiresMs > msOf(now)),
        Stream.map((row) => ({ ...row, expiresMs: row.expiresMs - clockOffsetMs }))
      )
    )
  )

export interface Search {
  readonly index: string
  readonly values: ReadonlyArray<string>
}

/**
 * The maximum number of searches that are suggested for one row and one index. An index on an array's elements can
 * yield many.
 */
const searchesPerIndexMax = 10
/** The maximum length of a value in a suggested search, which must fit into a URL. */
const valueCharsMax = 200

/** Returns the indexable values of a row's field, formatted as a user would enter them. */
const typedValuesAt = (row: unknown, field: string): ReadonlyArray<string> => {
  try {
    const steps = stepsOf(field)
    const texts = valuesAt(row, field, steps?.length === 1 ? undefined : steps).flatMap((value) => {
      if (value instanceof Date) return value.toJSON() ?? []
      return problemOf(value) === undefined ? sourceLine(value, valueCharsMax) : []
    })
    return [...new Set(texts)].filter((text) => !text.endsWith("…"))
  } catch (error) {
    if (error instanceof Unindexable) return []
    throw error
  }
}

/**
 * Returns the index searches that find other rows with the same values as this row. Each search uses the index's fields
 * up to the first field that the row lacks.
 */
const searchesFor = (row: unknown, { fields, isUnique, name }: StoredIndex): ReadonlyArray<Search> => {
  let found: ReadonlyArray<ReadonlyArray<string>> = [[]]
  // Leave out the last field of a unique index, because no other row can match all its fields.
  for (const field of isUnique ? fields.slice(0, -1) : fields) {
    const texts = typedValuesAt(row, field).slice(0, searchesPerIndexMax)
    if (texts.length === 0) break
    found = found.flatMap((values) => texts.map((text) => [...values, text])).slice(0, searchesPerIndexMax)
  }
  return found.filter((values) => values.length > 0).map((values) => ({ index: name, values }))
}

const keyNamed = Effect.fnUntraced(function* (name: string, { head, key: types }: RowSpace, id: string) {
  const parts = yield* partsOf(name, types, id)
  if (parts.length < types.length) {
    return yield* invalidArgument(`the key of ${name} is [${types.join(", ")}], so ${shown(id)} lacks a part`)
  }
  let key = head
  for (const meanings of parts) {
    // A counter's key has no declared types, so read the text as JavaScript would: 7 is a number, and 7n is a bigint.
    const { exact } = meanings.find(({ type }) => type !== "string") ?? meanings[0] ?? {}
    if (exact === undefined)
      return yield* invalidArgument(`${shown(id)} names no single row; put a text with * in quotes`)
    key = join(key, exact)
  }
  return key
})

/** The row with this key, such as `["ada", 7]`, or with this `id`. Undefined if there is none, or if it has expired. */
export const rowAt = Effect.fnUntraced(function* (
  reads: Reads,
  name: string,
  id: string
): Effect.fn.Return<(StoredRow & { readonly searches: ReadonlyArray<Search> }) | undefined, KvError> {
  const collection = yield* collectionNamed(reads, name)
  const key = packedIn(collection.head, id) ?? (yield* keyNamed(name, collection, id))
  const bytes = yield* valueAt(reads, key)
  const stored = bytes === undefined ? [] : [storedRow(collection, key, bytes)]
  const [row] = isCounters(collection) ? yield* withExpiries(reads, stored) : stored
  if (row === undefined || row.expiresMs <= msOf(yield* reads.timestamp)) return undefined
  const searches = row.isDamaged ? [] : collection.indexes.flatMap((index) => searchesFor(row.value, index))
  return { ...row, expiresMs: row.expiresMs - (yield* clockOffsetOf(reads)), searches }
})
