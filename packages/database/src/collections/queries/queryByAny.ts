/**
 * The query of `byAny`. The index entries of each value are in the order of their row keys, so the query merges the
 * entries of all values. Its sort keys are the row keys.
 */
import type { KvSnapshot } from "@reefkv/client"
import { mapKey } from "@reefkv/wire"
import { onSearchWithoutIndex } from "../../calls/programCalls.ts"
import { errorIn } from "../../errors/errors.ts"
import { sortKeysOf } from "../../format/indexEntries.ts"
import { hasElements, plainNameOf } from "../../format/indexPaths.ts"
import { indexOf, join, restOf, sharedRowsOf, tuplesWith } from "../../format/layout.ts"
import { PageSize } from "../../store/PageSize.ts"
import { smallReadMax, storable } from "../../store/read.ts"
import { readRows, scanRows } from "../../store/storedRows.ts"
import { TimeSlices } from "../../time/TimeSlices.ts"
import type { FindOptions } from "../contract/List.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import { fieldsOf, type IndexFields } from "../definitions/indexEntries.ts"
import { rangeAfterCursor, type Scope, sortKeyOfCursor } from "../keys/cursors.ts"
import { isIn } from "../keys/LowestSortKeys.ts"
import { checkIterable, isKeyOf } from "../keys/rowKeys.ts"
import { valueWithTimes } from "../rows/readValue.ts"
import type { ReadyIndex } from "../shapes/ReadyIndexes.ts"
import type { Shapes } from "../shapes/shapes.ts"
import { directFor, expiredKeys } from "./countKeys.ts"
import { MergedEntries, type ReadMore, requestsMax } from "./MergedEntries.ts"
import { byRowsOnly, type Finder, type Keyed, type Listed, type Pages, type Query } from "./Query.ts"
import type { Search } from "./Search.ts"
import { gapRowsFor } from "./searchGaps.ts"
import { hitsInIndex, inIndex, storedIndexOf } from "./searchIndex.ts"
import { searchOf } from "./searchOf.ts"
import { expiredAhead } from "./storedKeys.ts"

/** The most distinct values in one call. Each value needs at least one read per page. */
export const valuesMax = 1_000

/** A search for each different value, in the order of the index. */
const searchesOf = (whole: Search, fields: IndexFields, values: Iterable<unknown>): ReadonlyArray<Search> => {
  const { definition, name, reverse } = whole
  const { length } = fieldsOf(name)
  checkIterable(definition.name, "byAny", values, "values")
  const searches = new Map<string, Search>()
  for (const value of values) {
    if (length > 1 && !(Array.isArray(value) && value.length === length)) {
      throw errorIn(
        definition.name,
        `each value of byAny must be an array with a value for each field of ${plainNameOf(name)}`
      )
    }
    const search = searchOf(definition, fields, { value }, reverse)
    if (searches.set(mapKey(search.all.start), search).size <= valuesMax) continue
    throw errorIn(definition.name, `byAny accepts at most ${valuesMax} distinct values; split them into several calls`)
  }
  return [...searches.values()].sort((a, b) => Buffer.compare(a.all.start, b.all.start))
}

/**
 * Creates the query. Only `find` passes `ofFind`. With `keyPrefix`, only the entries of rows whose keys have that prefix
 * are read. `keyPrefix` requires a non-unique index, and the caller must still test the keys.
 */
export const queryByAny = (
  shapes: Shapes,
  definition: AnyCollection,
  fields: IndexFields,
  values: Iterable<unknown>,
  { reverse = false }: Pick<FindOptions, "reverse">,
  cursor: unknown,
  ofFind?: { readonly keyPrefix: Uint8Array | undefined }
): Query => {
  const keyPrefix = ofFind?.keyPrefix
  const { name: collection } = definition
  const whole = searchOf(definition, fields, {}, reverse)
  const searches = searchesOf(whole, fields, values)
  const starts = searches.map(({ all }) => all.start)
  const wanted = new Set(starts.map(mapKey))
  const scope: Scope = { kind: "any", starts, reverse }
  const rows = sharedRowsOf(collection)
  const rowRange = tuplesWith(rows)
  return {
    scope,
    after: sortKeyOfCursor(collection, scope, cursor, (packed) => isKeyOf(definition, packed)),
    rowRange,
    searches,
    open: async (view, after) => {
      const { hasPaths, index, isLiteral } = await storedIndexOf(shapes, view, whole)
      const has = async ({ key, row }: Listed): Promise<boolean> => {
        const packed = key.subarray(rows.length)
        const value = await valueWithTimes(definition, row, key, shapes)
        return sortKeysOf(collection, { field: whole.name, isLiteral }, value, packed).some((sortKey) =>
          wanted.has(mapKey(sortKey.subarray(0, -packed.length)))
        )
      }
      const gaps = index && (await gapRowsFor(shapes, view, searches, index))
      if (index === undefined || gaps === undefined) {
        onSearchWithoutIndex()
        const range = rangeAfterCursor(rowRange, rows, after, reverse)
        return finderInRows(() => scanRows(view, range, undefined, reverse), has)
      }
      await shapes.indexes.checkVersion(definition, index, view, ofFind === undefined)
      const stored = index.field === whole.name ? searches : searches.map((search) => inIndex(search, index.field))
      const opened = { after, collection, gaps, has, hasPaths, index, keyPrefix, reverse, searches: stored, view }
      return finderInIndex(opened)
    }
  }
}

/** Returns a finder that scans and tests all rows. Used as long as the index is not ready. */
const finderInRows = (all: () => AsyncIterable<ReadonlyArray<Listed>>, has: Finder["has"]): Finder => ({
  rows: async function* () {
    const slices = new TimeSlices()
    for await (const page of all()) {
      await slices.before(2 * page.length)
      const found: Array<Listed> = []
      for (const listed of page) if (await has(listed)) found.push(listed)
      yield found
    }
  },
  ...byRowsOnly,
  has
})

interface Opened {
  readonly view: KvSnapshot
  readonly collection: string
  readonly index: ReadyIndex
  /** One search per value, with the name of the stored index instead of the declared name. */
  readonly searches: ReadonlyArray<Search>
  readonly after: Uint8Array | undefined
  readonly keyPrefix: Uint8Array | undefined
  readonly reverse: boolean
  readonly hasPaths: boolean
  /** The keys of the rows whose indexed value is not stored, but is supplied by a default when the row is read. */
  readonly gaps: ReadonlyMap<string, Uint8Array>
  readonly has: Finder["has"]
}

/**
 * Returns the range of a value's entries after the cursor. An entry in a unique index does not contain the row key, so
 * its range cannot be narrowed, and `mergedEntries` filters it instead.
 */
const entriesLeft = ({ after, index, keyPrefix, reverse }: Opened, { all, isOneValue }: Search) => {
  if (index.isUnique && isOneValue) return all
  const range = keyPrefix === undefined ? all : tuplesWith(join(all.start, keyPrefix))
  return rangeAfterCursor(range, all.start, after, reverse)
}

const mergedEntries = (opened: Opened, limit: number, expired: ReadonlyArray<Uint8Array> = []): MergedEntries => {
  const { after, gaps, index, reverse, searches, view } = opened
  const direction = reverse ? -1 : 1
  const isLeft = ({ packed }: { readonly packed: Uint8Array }) =>
    after === undefined || direction * Buffer.compare(packed, after) > 0
  const ids = new Set(expired.map(mapKey))
  const reads = searches.map((search): ReadMore => {
    let range = entriesLeft(opened, search)
    return async (size) => {
      for (;;) {
        const hits = await hitsInIndex(view, search, range, size, index.isUnique)
        const last = hits[size - 1]
        if (last !== undefined) range = restOf(range, last.entry, reverse)
        const found = hits.filter((hit) => isLeft(hit) && !(ids.size > 0 && ids.has(mapKey(hit.entry))))
        if (found.length > 0 || last === undefined) return { found, isLast: last === undefined }
      }
    }
  })
  const listed = Array.from(gaps.values(), (packed) => ({ packed })).filter(isLeft)
  listed.sort((a, b) => direction * Buffer.compare(a.packed, b.packed))
  if (listed.length > 0) reads.push(async () => ({ found: listed, isLast: true }))
  return new MergedEntries(reads, limit, reverse)
}

const rowsInIndex = async function* (opened: Opened, limit: number): Pages<Listed> {
  const { collection, gaps, has, hasPaths, view } = opened
  const [rows, merging, size] = [sharedRowsOf(collection), mergedEntries(opened, limit), new PageSize(smallReadMax)]
  let wanted = limit
  let passed = 0
  for (let left = await merging.next(); left.length > 0; left = await merging.next()) {
    while (left.length > 0) {
      // Expired rows do not count as results. Read as many extra rows as were skipped so far, because more expired rows
      // will probably follow.
      const next = left.splice(0, Math.min(size.rows, wanted + passed))
      const stored = next.map((packed) => join(rows, packed))
      const found: Array<Listed> = []
      for (const [i, row] of (await readRows(view, stored, size)).entries()) {
        const key = stored[i]!
        const isSure = !hasPaths && (gaps.size === 0 || !gaps.has(mapKey(next[i]!)))
        if (row !== undefined && (isSure || (await has({ key, row })))) found.push({ key, row })
        else passed += 1
      }
      yield found
      wanted -= found.length
      if (wanted <= 0) return
    }
  }
}

const finderInIndex = (opened: Opened): Finder => {
  const { collection, gaps, has, hasPaths, index, reverse, searches, view } = opened
  const rows = sharedRowsOf(collection)
  const isExact = gaps.size === 0
  const entries = { collection, range: tuplesWith(indexOf(collection, index.field)), index, reverse }
  const keys: Finder["keys"] = async (limit, isForCount = false) => {
    const expired = isExact && (isForCount || !hasPaths) ? await expiredAhead(view, { ...entries, limit }) : undefined
    if (expired === undefined) return undefined
    return (async function* () {
      const merging = mergedEntries(opened, limit, expired)
      for (let next = await merging.next(); next.length > 0; next = await merging.next())
        yield next.map((packed): Keyed => ({ key: join(rows, packed) }))
    })()
  }
  const skip = async (count: number, isForCount = false): ReturnType<Finder["skip"]> => {
    const pages = await keys(count, isForCount)
    if (pages === undefined) return undefined
    const slices = new TimeSlices()
    let skipped = 0
    let { after } = opened
    for await (const page of pages) {
      await slices.before(page.length)
      const passed = page.slice(0, count - skipped)
      skipped += passed.length
      after = passed.at(-1)?.key.subarray(rows.length) ?? after
      if (skipped === count) break
    }
    return { skipped, rest: finderInIndex({ ...opened, after }) }
  }
  const count: Finder["count"] = async (limit) => {
    const direct = directFor(view, entries)
    if (!isExact || direct === undefined) return undefined
    // Count by skipping over the keys. That is no slower than counting in the store if each value has one entry, or if
    // few keys are needed. It also counts a row once that is found under several elements of an array.
    if (index.isUnique || Number.isFinite(limit) || fieldsOf(index.field).some(hasElements))
      return (await skip(limit, true))?.skipped
    const ranges = searches.map((search) => entriesLeft(opened, search))
    let sum = 0
    for (let at = 0; at < ranges.length; at += requestsMax) {
      const counting = ranges.slice(at, at + requestsMax).map((range) => direct.count(storable(range), limit, reverse))
      for (const counted of await Promise.all(counting)) sum += counted.count
    }
    const expired = sum === 0 ? [] : await expiredKeys(view, entries, sum)
    return expired && sum - expired.filter((entry) => ranges.some((range) => isIn(range, entry))).length
  }
  return { rows: (limit) => rowsInIndex(opened, limit), keys, count, skip, has }
}
