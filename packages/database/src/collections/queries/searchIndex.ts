/**
 * Finds rows by an index. A row's sort key in an index consists of the values of the indexed fields, followed by the
 * row's key. The sort key is also the key of the index entry, except in a unique index, whose entries omit the row's
 * key. Ranges and cursors are expressed in sort keys.
 */

import { type Entry, type KvSnapshot, localProcess } from "@reefkv/client"
import { copyInto, equalBytes, type PairPage, partOfBytes, slabCopy, slabJoin, viewOf } from "@reefkv/wire"
import { onRowsRead } from "../../calls/CallMeter.ts"
import { onSearchWithoutIndex } from "../../calls/programCalls.ts"
import { fieldCountOf, fieldValuesOf } from "../../format/indexEntries.ts"
import { optionsOfIndex, pathsOfIndex } from "../../format/indexPaths.ts"
import { tupleLength } from "../../format/key.ts"
import { decodeRow, indexOf, join, keyBytesMax, type Range, restOf, rowsOf, tuplesWith } from "../../format/layout.ts"
import { isLiteralInShape } from "../../format/pathsInShape.ts"
import { andThen } from "../../schemas/tree/Schema.ts"
import { PageSize } from "../../store/PageSize.ts"
import { read, readIndex, storable } from "../../store/read.ts"
import { hasExpired, scanRows } from "../../store/storedRows.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { literalFieldsIn } from "../definitions/indexOptions.ts"
import { typeOf } from "../definitions/typedFields.ts"
import { isIn, LowestSortKeys, type SortedHit } from "../keys/LowestSortKeys.ts"
import { readValue, valueWithTimes } from "../rows/readValue.ts"
import { isOtherType, statedFieldsOf } from "../shapes/indexTypes.ts"
import type { ReadyIndex } from "../shapes/ReadyIndexes.ts"
import type { Shapes } from "../shapes/shapes.ts"
import type { Listed } from "./Query.ts"
import type { Search } from "./Search.ts"
import { type Gaps, gapsFor, noGaps } from "./searchGaps.ts"

/** The most entries, and the most rows, that one request reads. */
const pageMax = 128
/** While the index is not ready, each scan of all rows collects at most this many results. */
const sortedMax = 8_192

/**
 * The page size of each collection. It is shared between searches, so that a new search benefits from the row sizes
 * seen earlier.
 */
const pageSizes = new WeakMap<AnyCollection, PageSize>()

/** A row that the search has found. `entry` is the key of its index entry, after which the next page begins. */
type Hit = SortedHit & { readonly entry: Uint8Array }

/**
 * Determines whether index fields that look like paths are literal property names (`isLiteral`). A release without path
 * support stores such indexes. If such an index has no entries, the program may have meant a path after all. The index
 * is then not usable, and the search must scan the rows.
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

/** Translates a search to the stored index `name`, which has the names that the fields had before a migration. */
export const inIndex = (search: Search, name: string): Search => {
  const { length } = indexOf(search.definition.name, search.name)
  const moved = (key: Uint8Array) => join(indexOf(search.definition.name, name), key.subarray(length))
  const movedRange = ({ end, start }: Range): Range => ({ start: moved(start), end: moved(end) })
  return {
    ...search,
    name,
    all: movedRange(search.all),
    range: movedRange(search.range),
    holes: search.holes.map(movedRange)
  }
}

export const coversSortKey = ({ holes, range }: Search, sortKey: Uint8Array): boolean =>
  isIn(range, sortKey) && !holes.some((hole) => isIn(hole, sortKey))

/** How a search finds its rows. If `ready` is undefined, the index cannot be used, and the search scans all rows. */
export interface SearchPlan {
  readonly search: Search
  readonly ready: { readonly index: ReadyIndex; readonly gaps: Gaps } | undefined
  readonly hasPaths: boolean
  readonly isLiteral: boolean
}

/** Looks up the stored index for a search. `index` is undefined if the search must scan all rows. */
export const storedIndexOf = async (shapes: Shapes, reader: KvSnapshot, asked: Search) => {
  const index = await shapes.indexes.readyIndex(asked.definition, asked.name, reader)
  const stored = index === undefined || index.field === asked.name ? asked : inIndex(asked, index.field)
  const hasPaths = pathsOfIndex(stored.name).length > 0
  const { isLiteral, isUsable } = hasPaths ? await meaningOf(shapes, reader, stored) : asPaths
  return { index: isUsable ? index : undefined, stored, hasPaths, isLiteral }
}

/** Values of different types are never equal, so `by` and `getBy` can use an index whatever its types are. */
const suitsTypes = ({ hasOtherTypes }: ReadyIndex, { bounds }: Search): boolean => !hasOtherTypes || "value" in bounds

export const planOf = async (shapes: Shapes, reader: KvSnapshot, asked: Search): Promise<SearchPlan> => {
  const { hasPaths, index, isLiteral, stored } = await storedIndexOf(shapes, reader, asked)
  const gaps = index?.defaults.length ? await gapsFor(shapes, reader, asked, index, isLiteral) : noGaps
  const ready = index !== undefined && gaps !== undefined && suitsTypes(index, asked) ? { index, gaps } : undefined
  return { search: ready === undefined ? asked : stored, ready, hasPaths, isLiteral }
}

const pageSizeOf = (definition: AnyCollection): PageSize => {
  const known = pageSizes.get(definition)
  if (known !== undefined) return known
  const size = new PageSize(pageMax)
  pageSizes.set(definition, size)
  return size
}

/** The stored keys of the rows that a page of entries names. */
const rowKeysIn = (page: PairPage, rowPrefix: Uint8Array): Array<Uint8Array> => {
  const keys: Array<Uint8Array> = []
  for (let i = 0; i < page.length; i++) {
    const start = page.valueStart(i)
    const length = page.valueEnd(i) - start
    const key = slabCopy(rowPrefix, length)
    copyInto(page.bytes, start, length, key, rowPrefix.length)
    keys.push(key)
  }
  return keys
}

/** An optimized `map` would return another kind of array, which makes V8 compile `firstPage` again. */
const rowKeysOf = (hits: ReadonlyArray<Hit>, rowPrefix: Uint8Array): Array<Uint8Array> => {
  const keys: Array<Uint8Array> = []
  for (let i = 0; i < hits.length; i++) keys.push(join(rowPrefix, hits[i]!.packed))
  return keys
}

/** The sort key of a row in an index that is not unique, as a cursor holds it. */
const sortKeyIn = (page: PairPage, i: number, sortKeyStart: number): Uint8Array =>
  viewOf(page.bytes, page.keyStart(i) + sortKeyStart, page.keyEnd(i))

interface FirstPage {
  readonly found: ReadonlyArray<Listed>
  readonly rest: Range | undefined
  readonly plan: SearchPlan
}

/**
 * Reads the first rows of a search, and returns them with the rest of the range. One request fetches the entries, their
 * rows and the collection's stored shape. No planning is needed, because an unchanged shape proves that the index of
 * the previous search is still valid. Returns undefined if the search needs a plan, or if the store has declined the
 * request.
 */
const firstPage = async (
  shapes: Shapes,
  reader: KvSnapshot,
  search: Search,
  wanted: number
): Promise<FirstPage | undefined> => {
  const { all, definition, holes, isOneValue, name, range, reverse } = search
  const index = shapes.indexes.likelyIndex(definition, name, reader)
  if (index?.field !== name || index.defaults.length + holes.length + pathsOfIndex(name).length > 0) return undefined
  if (!suitsTypes(index, search)) return undefined
  const isPoint = index.isUnique && isOneValue
  if (all.start.length >= keyBytesMax || (isPoint && range !== all)) return undefined
  const { sortKeyStart, rowPrefix } = index
  const size = pageSizeOf(definition)
  const keys = isPoint ? [all.start, index.shapeKey] : [index.shapeKey]
  const page = isPoint ? undefined : { range: storable(range), limit: Math.min(wanted, size.rowsOfFirstPage), reverse }
  const reading = readIndex(reader, keys, page, rowPrefix)
  const answer = reading instanceof Promise ? await reading : reading
  const { values } = answer
  const [packed] = values
  const hits = index.isUnique
    ? hitsOf(search, isPoint && packed !== undefined ? [[all.start, packed]] : answer.entries, true)
    : undefined
  const rowKeys = hits === undefined ? rowKeysIn(answer.page.entries, rowPrefix) : rowKeysOf(hits, rowPrefix)
  const shapeBytes = values[keys.length - 1]
  if (shapeBytes === undefined || !equalBytes(shapeBytes, index.shapeBytes)) {
    shapes.indexes.onOtherShape(definition)
    return undefined
  }
  const stored = values.slice(keys.length)
  if (!isPoint && stored.length > 0) size.cut(stored, (bytes) => bytes?.length ?? 0)
  onRowsRead(reader, rowKeys.length)
  const found: Array<Listed> = []
  for (let i = 0; i < rowKeys.length; i++) {
    const sortKey = hits?.[i]?.sortKey
    const bytes = stored[i]
    if (bytes === undefined || (sortKey !== undefined && !isPoint && !isIn(range, sortKey))) continue
    const row = decodeRow(bytes)
    if (Number.isFinite(row.expiresMs) && (await hasExpired(rowKeys[i]!, row, reader))) continue
    found.push({
      key: rowKeys[i]!,
      row,
      sortKey: sortKey ? partOfBytes(sortKey, sortKeyStart) : sortKeyIn(answer.page.entries, i, sortKeyStart)
    })
  }
  return {
    found,
    rest: answer.page.rest,
    plan: { search, ready: { index, gaps: noGaps }, hasPaths: false, isLiteral: false }
  }
}

/** The row with one value of a unique index. */
export const searchOne = async (shapes: Shapes, reader: KvSnapshot, search: Search): Promise<Listed | undefined> => {
  const first = await firstPage(shapes, reader, search, 1)
  if (first !== undefined && first.rest === undefined) return first.found[0]
  const plan = first?.plan ?? (await planOf(shapes, reader, search))
  for await (const [found] of searchIndex(shapes, reader, search, 1, plan)) if (found !== undefined) return found
  return undefined
}

export const searchIndex = async function* (
  shapes: Shapes,
  reader: KvSnapshot,
  asked: Search,
  limit = Number.POSITIVE_INFINITY,
  plan?: SearchPlan
): AsyncGenerator<ReadonlyArray<Listed>> {
  const first = plan === undefined && limit > 0 ? await firstPage(shapes, reader, asked, limit) : undefined
  let wanted = limit - (first?.found.length ?? 0)
  if (first !== undefined) {
    if (first.found.length > 0) yield first.found
    if (first.rest === undefined || wanted === 0) return
  }
  const { hasPaths, isLiteral, ready, search } = plan ?? first?.plan ?? (await planOf(shapes, reader, asked))
  if (ready === undefined) onSearchWithoutIndex()
  const { definition, name, reverse } = search
  const rows = rowsOf(definition.name)
  const sortKeyStart = indexOf(definition.name, name).length
  const lowest = new LowestSortKeys(definition.name, { field: name, isLiteral }, search.all)
  // Only an index on paths can return a row more than once. An index on plain fields has one entry per row, and
  // `hitsInRows` returns each row once.
  const mayRepeat = ready !== undefined && hasPaths
  const atOnce = pageSizeOf(definition)
  const gaps = ready?.gaps.unmerged()
  let range = first?.rest ?? search.range
  let skipped = 0
  while (wanted > 0) {
    // Expired rows do not count as results. Read as many extra entries as were skipped so far, because more expired
    // rows will probably follow.
    const size = Math.min(wanted + skipped, ready ? pageMax : sortedMax)
    const reading = ready
      ? nextHits(shapes, reader, search, range, size, ready.index)
      : hitsInRows(shapes, reader, { ...search, range }, size, lowest)
    const page = reading instanceof Promise ? await reading : reading
    const sorted = gaps?.merged(page, page.length < size) ?? page
    // Filter by sort key. An entry of a unique index sorts before its row's sort key, so a reverse search reads the
    // cursor's row again.
    const left = sorted.filter(({ sortKey }) => coversSortKey(search, sortKey))
    skipped += sorted.length - left.length
    while (left.length > 0) {
      const next = left.splice(0, atOnce.rows)
      const hits = mayRepeat ? next.filter((hit) => !lowest.isKnownElsewhere(hit)) : next
      skipped += next.length - hits.length
      if (hits.length === 0) continue
      const keys = hits.map(({ packed }) => join(rows, packed))
      const getting = read(reader, keys)
      const values = getting instanceof Promise ? await getting : getting
      atOnce.cut(values, (bytes) => bytes?.length ?? 0)
      const found: Array<Listed> = []
      for (let i = 0; i < hits.length; i++) {
        const [hit, key, bytes] = [hits[i]!, keys[i]!, values[i]]
        // The row of an entry can be missing, because a transaction reads newer values for the keys that it has locked.
        const row = bytes && decodeRow(bytes)
        onRowsRead(reader, 1)
        const isAlive = row !== undefined && !(Number.isFinite(row.expiresMs) && (await hasExpired(key, row, reader)))
        if (!isAlive || (mayRepeat && !ready.gaps.has(hit) && !lowest.isLowest(hit, row))) skipped += 1
        else if (found.push({ key, row, sortKey: partOfBytes(hit.sortKey, sortKeyStart) }) === wanted) break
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

/** Like `hitsInIndex`. At the start of a search, also checks that the definition fits the stored shape. */
const nextHits = (shapes: Shapes, view: KvSnapshot, search: Search, range: Range, size: number, index: ReadyIndex) => {
  const checking =
    range === search.range
      ? shapes.indexes.checkVersion(search.definition, index, view, "value" in search.bounds)
      : undefined
  const readHits = () => hitsInIndex(view, search, range, size, index.isUnique)
  // The async wrapper turns a synchronous exception of the read into a rejection, so that a rejection of `checking` is
  // still handled.
  return checking ? Promise.all([(async () => readHits())(), checking]).then(([hits]) => hits) : readHits()
}

/**
 * Reads up to `limit` index entries in the range. `isUnique` describes the stored index, and can differ from the
 * declaration.
 */
export const hitsInIndex = (
  reader: KvSnapshot,
  search: Search,
  range: Range,
  limit: number,
  isUnique: boolean
): ReadonlyArray<Hit> | Promise<ReadonlyArray<Hit>> => {
  const { all, isOneValue, reverse } = search
  // A value that exceeds the key size limit cannot match, and the store would refuse the read. In a non-unique index,
  // the row's key adds at least one byte.
  if (isOneValue && all.start.length + (isUnique ? 0 : 1) > keyBytesMax) return []
  if (isUnique && isOneValue) {
    const entry = all.start
    if (!isIn(range, entry)) return []
    return andThen(read(reader, [entry]), ([packed]) =>
      packed ? [{ entry, sortKey: join(entry, packed), packed }] : []
    )
  }
  return andThen(read(reader, { range, limit, reverse }), (entries) => hitsOf(search, entries, isUnique))
}

export const hitsOf = (
  { definition, name }: Search,
  entries: ReadonlyArray<Entry>,
  isUnique: boolean
): ReadonlyArray<Hit> => {
  const length = fieldCountOf(name)
  const mayHaveKey = isUnique && (length > 1 || optionsOfIndex(name).nulls)
  const start = mayHaveKey ? indexOf(definition.name, name).length : 0
  const hits: Array<Hit> = []
  for (let i = 0; i < entries.length; i++) {
    const { 0: entry, 1: packed } = entries[i]!
    const lacksKey = isUnique && (!mayHaveKey || tupleLength(entry.subarray(start)) === length)
    hits.push({ entry, sortKey: lacksKey ? slabJoin(entry, packed) : entry, packed })
  }
  return hits
}

/** Like `hitsInIndex`, but scans all rows. Used as long as the index is not ready. */
const hitsInRows = async (
  shapes: Shapes,
  reader: KvSnapshot,
  search: Search,
  limit: number,
  lowest: LowestSortKeys
): Promise<ReadonlyArray<Hit>> => {
  const { definition, range, reverse } = search
  const rows = rowsOf(definition.name)
  const first = (hits: Array<Hit>) =>
    hits.sort((a, b) => (reverse ? -1 : 1) * Buffer.compare(a.sortKey, b.sortKey)).slice(0, limit)
  const typed = ("value" in search.bounds ? [] : statedFieldsOf(definition, search.name)).map((field) => {
    const valuesOf = fieldValuesOf(search.name, field.at, false)
    return (value: unknown) => valuesOf(value).some((one) => isOtherType(field, typeOf(one)))
  })
  let hits: Array<Hit> = []
  for await (const page of scanRows(reader, tuplesWith(rows), undefined)) {
    // Charge the scanned rows to the tick's call budget. Otherwise a loop of such searches would block commits, and the
    // backfill of this index. The scan must not yield to the event loop instead, because a commit could then fall
    // between two writes of a task that awaits the search.
    localProcess.budget?.onRows(page.length)
    for (const { key, row } of page) {
      const packed = key.subarray(rows.length)
      const value = await valueWithTimes(definition, row, key, shapes)
      // A value of the wrong type has no place in the order, so fail if a read refuses its row.
      if (typed.some((hasOtherType) => hasOtherType(value))) await readValue(definition, row, key, shapes)
      const entry = lowest.of(value, packed)
      if (entry === undefined || !isIn(range, entry)) continue
      if (hits.push({ entry, sortKey: entry, packed }) >= 2 * limit) hits = first(hits)
    }
  }
  return first(hits)
}
