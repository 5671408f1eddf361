/**
 * Finds rows by an index. The place of a row in an index is the values of its fields, then its key. That is its entry, except in a
 * unique index, whose entries end before the key. Ranges and cursors are made of places.
 */

import type { Entry, KvSnapshot } from "@reefkv/client/facade"
import {
  decodeRow,
  entryStart,
  indexOf,
  isLiteralInShape,
  join,
  optionsOfIndex,
  pathsOfIndex,
  plainNameOf,
  type Range,
  restOf,
  rowsOf,
  shown,
  tupleLength,
  tuplesWith
} from "@reefkv/format/internal"
import { equalBytes, partOfBytes } from "@reefkv/wire"
import { onRowsRead } from "../common/CallMeter.ts"
import { errorIn } from "../common/errors.ts"
import { PageSize } from "../common/PageSize.ts"
import { firstEntries, valuesOf } from "../common/quickReads.ts"
import { hasExpired, scanRows } from "../common/storedRows.ts"
import { andThen } from "../schemas/generated.ts"
import { literalFieldsIn } from "./checkIndexes.ts"
import { countKeys } from "./countKeys.ts"
import { fieldsOf, type IndexFields, indexing, nameOf } from "./indexEntries.ts"
import { isIn, LowestPlaces, type Placed } from "./LowestPlaces.ts"
import { bytesOfCursor, countPages, type Listed } from "./listOf.ts"
import { valueToStore } from "./readValue.ts"
import type { Search } from "./Search.ts"
import { type Gaps, gapsFor, noGaps } from "./searchGaps.ts"
import type { AnyCollection, ReadyIndex, Shapes } from "./shapes.ts"
import type { FindOptions } from "./Table.ts"

/** The most entries, and the most rows, that one request reads. */
const pageMax = 128
/** Without the index, each pass through all rows finds this many. */
const sortedMax = 8_192

/** A search begins with what earlier ones have learned about the size of the rows. */
const pageSizes = new WeakMap<AnyCollection, PageSize>()

export type { Search }

/** A value for an index on one field, an array of values for one on several. */
type Bounds = Partial<Record<"from" | "prefix" | "to", unknown>>

/** Checks the arguments of `by`, which has a value, and of `listBy`. */
export const searchOf = (
  definition: AnyCollection,
  fields: IndexFields,
  wanted: { readonly value: unknown } | Bounds,
  { cursor, reverse = false }: FindOptions
): Search => {
  const { name: collection } = definition
  const name = nameAmong(definition, [...definition.unique, ...definition.index], fields, "index")
  const all = rangeOf(collection, name, wanted)
  const isByValue = "value" in wanted
  const isOneValue = isByValue && hasEachField(name, wanted.value)
  if (cursor === undefined) return { definition, name, all, range: all, reverse, isByValue, isOneValue }
  const place = bytesOfCursor(collection, cursor)
  const last = join(indexOf(collection, name), place)
  if (tupleLength(place) !== fieldsOf(name).length + definition.keyTypes.length || !isIn(all, last)) {
    throw errorIn(collection, "the cursor belongs to another list")
  }
  return { definition, name, all, range: restOf(all, last, reverse), reverse, isByValue, isOneValue }
}

/** Checks the arguments of `getBy`. */
export const uniqueSearchOf = (definition: AnyCollection, fields: IndexFields, value: unknown): Search => {
  const name = nameAmong(definition, definition.unique, fields, "unique index")
  // Several rows can lack a field, also in a unique index.
  if (!hasEachField(name, value)) {
    const needed = fieldsOf(name).length === 1 ? "a value for" : "an array with a value for each field of"
    throw errorIn(definition.name, `getBy needs ${needed} ${plainNameOf(name)}`)
  }
  return searchOf(definition, fields, { value }, {})
}

const hasEachField = (name: string, value: unknown): boolean => {
  const { length } = fieldsOf(name)
  if (length === 1) return value !== null || !optionsOfIndex(name).nulls
  return Array.isArray(value) && value.length === length && !value.includes(undefined) && !value.includes(null)
}

const nameAmong = (
  { name: collection }: AnyCollection,
  indexes: ReadonlyArray<IndexFields>,
  fields: IndexFields,
  kind: "index" | "unique index"
): string => {
  const names = indexes.map(nameOf)
  const isNamed =
    typeof fields === "string" || (Array.isArray(fields) && fields.every((one) => typeof one === "string"))
  const name = isNamed ? nameOf(fields) : shown(fields)
  const stored = names.find((one) => plainNameOf(one) === name)
  if (stored !== undefined) return stored
  throw errorIn(collection, `${name} has no ${kind}; there are ${names.map(plainNameOf).join(", ") || "none"}`)
}

const rangeOf = (collection: string, name: string, wanted: { readonly value: unknown } | Bounds): Range => {
  const { length } = fieldsOf(name)
  const startOf = (given: unknown): Uint8Array => {
    const values = length === 1 ? [given] : given
    if (!Array.isArray(values) || values.length > length) {
      throw errorIn(collection, `the index of ${plainNameOf(name)} takes an array of up to ${length} values`)
    }
    if (values.length > 0 && (values[0] === undefined || values[0] === null)) {
      const rows = `rows without ${fieldsOf(name)[0]}`
      if (!optionsOfIndex(name).nulls) throw errorIn(collection, `${rows} are not in its index`)
      // A variable that was never set must not find these rows.
      if (values[0] === undefined) throw errorIn(collection, `the value is undefined; search for null to find ${rows}`)
    }
    return indexing({ collection }, () => entryStart(collection, name, values))
  }
  if ("value" in wanted) return tuplesWith(startOf(wanted.value))
  const { from, prefix, to } = wanted
  const { end, start } = tuplesWith(prefix === undefined ? indexOf(collection, name) : startOf(prefix))
  const [first, after] = [from === undefined ? start : startOf(from), to === undefined ? end : startOf(to)]
  return { start: Buffer.compare(first, start) > 0 ? first : start, end: Buffer.compare(after, end) < 0 ? after : end }
}

/** `entry` is where the next page begins. */
type Hit = Placed & { readonly entry: Uint8Array }

/**
 * Whether the fields of the index are names of properties although they look like paths. A program that knew no paths has stored such
 * an index. If it has no entries, that program may have meant a path, which only the rows can answer: `isUsable` is false.
 */
const meaningOf = async (shapes: Shapes, reader: KvSnapshot, { definition, name }: Search) => {
  const shape = await shapes.find(definition.name)
  if (shape === undefined || !isLiteralInShape(shape.stored, name)) return asPaths
  const isUsable =
    literalFieldsIn(definition.schema, [name]).length > 0 ||
    (await reader.scan({ ...tuplesWith(indexOf(definition.name, name)), limit: 1 }).toArray()).length > 0
  return { isLiteral: isUsable, isUsable }
}
const asPaths = { isLiteral: false, isUsable: true }

/** The same search in the index that the fields have under their names from before a migration. */
const inIndex = (search: Search, name: string): Search => {
  const { length } = indexOf(search.definition.name, search.name)
  const moved = (key: Uint8Array) => join(indexOf(search.definition.name, name), key.subarray(length))
  const movedRange = ({ end, start }: Range): Range => ({ start: moved(start), end: moved(end) })
  return { ...search, name, all: movedRange(search.all), range: movedRange(search.range) }
}

/** How a search finds its rows. Without `ready` it reads them all. */
interface Plan {
  readonly search: Search
  readonly ready: { readonly index: ReadyIndex; readonly gaps: Gaps } | undefined
  readonly hasPaths: boolean
  readonly isLiteral: boolean
}

const planOf = async (shapes: Shapes, reader: KvSnapshot, asked: Search): Promise<Plan> => {
  const index = await shapes.readyIndex(asked.definition, asked.name, reader)
  const stored = index === undefined || index.field === asked.name ? asked : inIndex(asked, index.field)
  const hasPaths = pathsOfIndex(stored.name).length > 0
  const { isLiteral, isUsable } = hasPaths ? await meaningOf(shapes, reader, stored) : asPaths
  const gaps = index?.defaults.length ? await gapsFor(shapes, reader, asked, index, isLiteral) : noGaps
  const ready = index !== undefined && isUsable && gaps !== undefined ? { index, gaps } : undefined
  return { search: ready === undefined ? asked : stored, ready, hasPaths, isLiteral }
}

/** The number of rows that `searchIndex` finds. */
export const countInIndex = async (
  shapes: Shapes,
  reader: KvSnapshot,
  asked: Search,
  limit = Number.POSITIVE_INFINITY
): Promise<number> => {
  const plan = await planOf(shapes, reader, asked)
  const { all, definition, range, reverse } = plan.search
  // An index on paths can have several entries for a row, and entries without a row; see LowestPlaces.ts.
  const index = plan.ready?.gaps === noGaps && !plan.hasPaths ? plan.ready.index : undefined
  // A cursor is a place, and the entries of a unique index are not.
  const hasCursor = !equalBytes(all.start, range.start) || !equalBytes(all.end, range.end)
  if (index !== undefined && !(index.isUnique && hasCursor)) {
    const [count] = await Promise.all([
      countKeys(reader, { collection: definition.name, range, index, limit, reverse }),
      shapes.checkVersion(definition, index, reader)
    ])
    if (count !== undefined) return count
  }
  return countPages(searchIndex(shapes, reader, asked, limit, plan))
}

export const searchIndex = async function* (
  shapes: Shapes,
  reader: KvSnapshot,
  asked: Search,
  limit = Number.POSITIVE_INFINITY,
  plan?: Plan
): AsyncGenerator<ReadonlyArray<Listed>> {
  const { hasPaths, isLiteral, ready, search } = plan ?? (await planOf(shapes, reader, asked))
  const { definition, name, reverse } = search
  const rows = rowsOf(definition.name)
  const placeStart = indexOf(definition.name, name).length
  const lowest = new LowestPlaces(definition.name, { field: name, isLiteral }, search.all)
  // An index on plain fields has one entry for each row, and `hitsInRows` gives each row once.
  const mayRepeat = ready !== undefined && hasPaths
  const atOnce = pageSizes.get(definition) ?? new PageSize(pageMax)
  pageSizes.set(definition, atOnce)
  let { range } = search
  let wanted = limit
  let skipped = 0
  while (wanted > 0) {
    // Expired rows take the places of others. The more there were, the more will probably follow.
    const size = Math.min(wanted + skipped, ready ? pageMax : sortedMax)
    const checking = ready && range === search.range ? shapes.checkVersion(definition, ready.index, reader) : undefined
    const reading = ready
      ? hitsInIndex(reader, search, range, size, ready.index.isUnique)
      : hitsInRows(reader, { ...search, range }, size, lowest)
    const page = checking
      ? (await Promise.all([reading, checking]))[0]
      : reading instanceof Promise
        ? await reading
        : reading
    const placed = ready?.gaps.merged(page, page.length < size) ?? page
    // The entry of a unique index is before its place, so a reverse search meets the row of its cursor again.
    for (const left = placed.filter(({ place }) => isIn(search.range, place)); left.length > 0; ) {
      const next = left.splice(0, atOnce.rows)
      const hits = mayRepeat ? next.filter((hit) => !lowest.isKnownElsewhere(hit)) : next
      skipped += next.length - hits.length
      if (hits.length === 0) continue
      const keys = hits.map(({ packed }) => join(rows, packed))
      const getting = valuesOf(reader, keys)
      const values = getting instanceof Promise ? await getting : getting
      atOnce.cut(values, (bytes) => bytes?.length ?? 0)
      const found: Array<Listed> = []
      for (let i = 0; i < hits.length; i++) {
        const [hit, key, bytes] = [hits[i]!, keys[i]!, values[i]]
        // The row can be gone too: a transaction reads newer values of the keys that it has locked.
        const row = bytes && decodeRow(bytes)
        onRowsRead(reader, 1)
        const isAlive = row !== undefined && !(Number.isFinite(row.expiresMs) && (await hasExpired(key, row, reader)))
        if (!isAlive || (mayRepeat && !ready.gaps.has(hit) && !lowest.isLowest(hit, row))) skipped += 1
        else if (found.push([key, row, partOfBytes(hit.place, placeStart)]) === wanted) break
      }
      wanted -= found.length
      yield found
      if (wanted === 0) return
    }
    const last = page.at(-1)
    if (last === undefined || page.length < size) return
    range = restOf(range, last.entry, reverse)
  }
}

/** `isUnique` is the kind of the stored index, which need not be the one that the definition declares. */
const hitsInIndex = (
  reader: KvSnapshot,
  { all, definition, name, isOneValue, reverse }: Search,
  range: Range,
  limit: number,
  isUnique: boolean
): ReadonlyArray<Hit> | Promise<ReadonlyArray<Hit>> => {
  if (isUnique && isOneValue) {
    const entry = all.start
    if (!isIn(range, entry)) return []
    return andThen(valuesOf(reader, [entry]), ([packed]) =>
      packed ? [{ entry, place: join(entry, packed), packed }] : []
    )
  }
  const hitsOf = (entries: ReadonlyArray<Entry>): ReadonlyArray<Hit> => {
    const start = isUnique ? indexOf(definition.name, name).length : 0
    const { length } = fieldsOf(name)
    const isAlwaysComplete = length === 1 && !optionsOfIndex(name).nulls
    return entries.map(([entry, packed]) => {
      const lacksKey = isUnique && (isAlwaysComplete || tupleLength(entry.subarray(start)) === length)
      return { entry, place: lacksKey ? join(entry, packed) : entry, packed }
    })
  }
  return andThen(firstEntries(reader, range, limit, reverse), hitsOf)
}

/** The same from all rows, as long as the index is not ready. */
const hitsInRows = async (
  reader: KvSnapshot,
  search: Search,
  limit: number,
  lowest: LowestPlaces
): Promise<ReadonlyArray<Hit>> => {
  const { definition, range, reverse } = search
  const rows = rowsOf(definition.name)
  const first = (hits: Array<Hit>) =>
    hits.sort((a, b) => (reverse ? -1 : 1) * Buffer.compare(a.place, b.place)).slice(0, limit)
  let hits: Array<Hit> = []
  for await (const page of scanRows(reader, tuplesWith(rows), undefined)) {
    for (const [key, row] of page) {
      const packed = key.subarray(rows.length)
      const value = await valueToStore(definition, row, key)
      const entry = lowest.of(value, packed)
      if (entry === undefined || !isIn(range, entry)) continue
      if (hits.push({ entry, place: entry, packed }) >= 2 * limit) hits = first(hits)
    }
  }
  return first(hits)
}
