/** Reads the rows of a collection. */
import type { KvSnapshot } from "@reefkv/client/facade"
import { checkOptions, checkSurplus, yieldToEventLoop } from "@reefkv/client/internal"
import { decodeRow, join, type KeyPart, msOf, sharedRowsOf, unpackKey } from "@reefkv/format/internal"
import { startingMeter } from "../../calls/CallMeter.ts"
import { read } from "../../store/read.ts"
import { hasExpired, rowIn } from "../../store/storedRows.ts"
import { rowsPerYield } from "../../time/TimeSlices.ts"
import type { GivenBound, GivenPrefix } from "../contract/arguments.ts"
import type { FindOptions, IndexListOptions, List, ListOptions } from "../contract/List.ts"
import type { SortOptions } from "../contract/reports.ts"
import type { TableReader } from "../contract/Table.ts"
import type { Collection } from "../definitions/Collection.ts"
import type { IndexFields } from "../definitions/indexEntries.ts"
import { findList } from "../find/findList.ts"
import { packedKeyAt } from "../keys/badInput.ts"
import { checkIterable, keyIn, rowKey } from "../keys/rowKeys.ts"
import { listOf } from "../lists/listOf.ts"
import { type Selection, selectionOf } from "../lists/selectRows.ts"
import { isSorted, sortedQuery } from "../lists/sortedQuery.ts"
import { checkSearchTypes } from "../queries/checkSearchTypes.ts"
import type { Query } from "../queries/Query.ts"
import { queryByAny } from "../queries/queryByAny.ts"
import { queryByIndex } from "../queries/queryByIndex.ts"
import { queryByKeys } from "../queries/queryByKeys.ts"
import { searchOne } from "../queries/searchIndex.ts"
import { searchOf, uniqueSearchOf } from "../queries/searchOf.ts"
import { joinRows } from "../reports/joinRows.ts"
import { type CopySource, copySource, type ReadAccess, readInView } from "../rows/ReadAccess.ts"
import { returnedValue } from "../rows/returnedValue.ts"

type Key = ReadonlyArray<KeyPart>

const findOptions = ["cursor", "limit", "offset", "reverse", "sort", "where"]
const rangeOptions = [...findOptions, "from", "startsWith", "to"].sort()
const prefixOptions = [...rangeOptions, "prefix"].sort()

/** Returns the cursor for the underlying query. A sorted list passes none, because its cursor belongs to the sort. */
const cursorIn = (options: Pick<FindOptions, "cursor">): unknown => (isSorted(options) ? undefined : options.cursor)

type Listing = keyof Lists<Key, unknown, unknown>

interface Lists<K extends Key, O, Result> {
  list(options?: ListOptions<K, O, GivenPrefix<K>, GivenBound<K>> & SortOptions<K, O>): Result
  by(fields: IndexFields, value: unknown, options?: FindOptions<K, O> & SortOptions<K, O>): Result
  byAny(fields: IndexFields, values: Iterable<unknown>, options?: FindOptions<K, O> & SortOptions<K, O>): Result
  listBy(fields: IndexFields, options?: IndexListOptions<unknown, K, O> & SortOptions<K, O>): Result
}

/**
 * Builds the reading methods of a table. If `writesOf` is given, it returns the writing methods that are added to each
 * list.
 */
export const makeTableReader = <K extends Key, I, O, F extends IndexFields, Writes extends object = object>(
  access: ReadAccess,
  definition: Collection<K, I, O, F>,
  writesOf?: (query: Query, selection: Selection, options: object) => Writes
): Omit<TableReader<K, O, F>, Listing> &
  Lists<K, O, List<K, O> & Writes> & { readonly [copySource]: () => CopySource } => {
  const { name } = definition
  const rows = sharedRowsOf(name)
  const { calls, reader, shapes } = access
  const withView = <A>(use: (view: KvSnapshot) => Promise<A>): Promise<A> =>
    readInView(access, async (view) => {
      const checking = shapes.check(definition)
      if (checking !== undefined) await checking
      return use(view)
    })
  const listed = (found: Query, options: FindOptions<K, O>): List<K, O> & Writes => {
    const given = selectionOf(definition, options, access.shapes)
    const sorted = isSorted(options) ? sortedQuery(shapes, definition, found, given, options) : undefined
    const query = sorted?.query ?? found
    const selection = sorted?.selection ?? given
    for (const search of query.searches) checkSearchTypes(search)
    return Object.assign(listOf<K, O>(access, definition, query, selection), writesOf?.(query, selection, options))
  }
  const getInView = (key: Uint8Array, checking?: Promise<void>) =>
    readInView(access, async (view) => {
      await (checking ?? shapes.check(definition))
      const row = await rowIn(key, await view.get(key), view)
      return row && (returnedValue(access, definition, row, key) as O)
    })
  const list = (options: ListOptions<K, O, GivenPrefix<K>, GivenBound<K>> = {}, ...surplus: ReadonlyArray<unknown>) => {
    checkSurplus("list", 1, surplus)
    checkOptions(name, options, prefixOptions)
    return listed(queryByKeys(definition, options, cursorIn(options)), options)
  }
  const getMany: TableReader<K, O, F>["getMany"] = async (keys, ...surplus: ReadonlyArray<unknown>) => {
    checkSurplus("getMany", 1, surplus)
    checkIterable(name, "getMany", keys, "keys")
    return getRows(Array.from(keys, (key, at) => join(rows, packedKeyAt(rows, definition, key, at))))
  }
  const getRows = (packed: ReadonlyArray<Uint8Array>): Promise<Array<O | undefined>> =>
    withView(async (snapshot) => {
      const found = await read(snapshot, packed)
      const values: Array<O | undefined> = []
      for (let at = 0; at < packed.length; at += rowsPerYield) {
        if (at > 0) await yieldToEventLoop()
        const reading = packed.slice(at, at + rowsPerYield).map(async (key, i) => {
          const row = await rowIn(key, found[at + i], snapshot)
          return row && (returnedValue(access, definition, row, key) as O)
        })
        values.push(...(await Promise.all(reading)))
      }
      return values
    })
  const source = (): CopySource => ({ access, definition })

  return {
    get: async (...args: ReadonlyArray<unknown>) => {
      const packed = rowKey(rows, definition, keyIn(args))
      if (calls?.hasEarlier === true) return getInView(packed)
      const meter = access.meter ?? startingMeter()
      const checking = shapes.check(definition)
      if (checking !== undefined) {
        if (calls !== undefined) return getInView(packed, checking)
        await checking
      }
      const reading = read(reader, packed)
      // Await only a real promise, because an `await` is expensive compared with a synchronous read.
      const { reader: view, value: bytes } = reading instanceof Promise ? await reading : reading
      if (bytes === undefined) return undefined
      if (meter !== undefined) meter.rowsRead += 1
      const row = decodeRow(bytes)
      if (row.expiresMs !== Number.POSITIVE_INFINITY && (await hasExpired(packed, row, view ?? reader())))
        return undefined
      return returnedValue(access, definition, row, packed) as O
    },
    expiresIn: async (...args: ReadonlyArray<unknown>) => {
      const key = rowKey(rows, definition, keyIn(args))
      return withView(async (view) => {
        const expiresMs = (await rowIn(key, await view.get(key), view))?.expiresMs ?? Number.POSITIVE_INFINITY
        return Number.isFinite(expiresMs) ? expiresMs - msOf(await view.timestamp()) : undefined
      })
    },
    getMany,
    join: (async (given: unknown, options: Parameters<typeof joinRows>[3], ...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("join", [given, options], surplus)
      return joinRows(definition, (keys) => getRows(keys.map((key) => rowKey(rows, definition, key))), given, options)
    }) as TableReader<K, O, F>["join"],
    list,
    find: (equals, options = {}, ...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("find", [equals, options], surplus)
      return findList(access, definition, equals, options)
    },
    count: async (range = {}, ...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("count", 1, surplus)
      checkOptions(name, range, ["from", "prefix", "to"])
      return list(range).count()
    },
    getBy: async (fields: IndexFields, value: unknown, ...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("getBy", [fields, value], surplus)
      const search = uniqueSearchOf(definition, fields, value)
      checkSearchTypes(search)
      return withView(async (view) => {
        const first = await searchOne(shapes, view, search)
        if (first === undefined) return undefined
        const [key, row] = first
        const parts: Key = unpackKey(key, definition.keyTypes, rows.length)
        const value = returnedValue(access, definition, row, key)
        return [parts as K, (value instanceof Promise ? await value : value) as O] as const
      })
    },
    by: (fields, value, options = {}, ...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("by", 3, surplus)
      checkOptions(name, options, findOptions)
      const search = searchOf(definition, fields, { value }, options.reverse)
      return listed(queryByIndex(shapes, search, cursorIn(options)), options)
    },
    byAny: (fields, values, options = {}, ...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("byAny", 3, surplus)
      checkOptions(name, options, findOptions)
      return listed(queryByAny(shapes, definition, fields, values, options, cursorIn(options)), options)
    },
    listBy: (fields, options = {}, ...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("listBy", [fields, options], surplus)
      checkOptions(name, options, Array.isArray(fields) ? prefixOptions : rangeOptions)
      const search = searchOf(definition, fields, options, options.reverse)
      return listed(queryByIndex(shapes, search, cursorIn(options)), options)
    },
    // Keep this property last, because V8 adds the properties after a computed name one by one, which is slower.
    [copySource]: source
  }
}
