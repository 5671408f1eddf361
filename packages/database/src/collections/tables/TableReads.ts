/** The methods of a table that only read. contract/Table.ts documents them. */
import { checkOptions, type KvSnapshot, yieldToEventLoop } from "@reefkv/client"
import { type Key, type KeyPart, unpackKey } from "../../format/key.ts"
import { decodeRow, join, sharedRowsOf } from "../../format/layout.ts"
import { msOf } from "../../format/timestamps.ts"
import { read, readOnce } from "../../store/read.ts"
import { hasExpired, rowIn } from "../../store/storedRows.ts"
import { rowsPerYield } from "../../time/TimeSlices.ts"
import type { GivenBound, GivenPrefix } from "../contract/arguments.ts"
import type { Equalities, QueryList, QueryOptions } from "../contract/find.ts"
import type { FindOptions, IndexListOptions, KeyRange, List, ListOptions } from "../contract/List.ts"
import type { Joined, JoinOptions, SortOptions } from "../contract/reports.ts"
import type { Collection } from "../definitions/Collection.ts"
import type { IndexFields } from "../definitions/indexEntries.ts"
import { findList } from "../find/findList.ts"
import { packedKeyAt } from "../keys/badInput.ts"
import { checkIterable, keyIn, rowKey } from "../keys/rowKeys.ts"
import { checkPrefixSet } from "../keys/unsetOptions.ts"
import { checkedForWrite } from "../lists/checkBounds.ts"
import { listOf } from "../lists/listOf.ts"
import { selectionOf, type WritesOf } from "../lists/selectRows.ts"
import { isSorted, sortedQuery } from "../lists/sortedQuery.ts"
import { checkSearchTypes } from "../queries/checkSearchTypes.ts"
import type { Query } from "../queries/Query.ts"
import { queryByAny } from "../queries/queryByAny.ts"
import { queryByIndex } from "../queries/queryByIndex.ts"
import { queryByKeys } from "../queries/queryByKeys.ts"
import { searchOne } from "../queries/searchIndex.ts"
import { searchOf, uniqueSearchOf } from "../queries/searchOf.ts"
import { joinRows } from "../reports/joinRows.ts"
import { type CopySource, callOrderOf, copySource, meterFor, type ReadAccess, readInView } from "../rows/ReadAccess.ts"
import { returnedValue } from "../rows/returnedValue.ts"

const findOptions = ["cursor", "limit", "offset", "reverse", "sort", "where"]
const rangeOptions = [...findOptions, "from", "startsWith", "to"].sort()
const prefixOptions = [...rangeOptions, "prefix"].sort()

/** Returns the cursor for the underlying query. A sorted list passes none, because its cursor belongs to the sort. */
const cursorIn = (options: Pick<FindOptions, "cursor">): unknown => (isSorted(options) ? undefined : options.cursor)

/** All methods are public calls (see publicTables.ts), so the helpers have `#` names. */
export class TableReads<K extends Key, I, O, F extends IndexFields, Writes extends object = object> {
  readonly #access: ReadAccess
  readonly #definition: Collection<K, I, O, F>
  readonly #rows: Uint8Array
  readonly #writesOf: WritesOf<Writes> | undefined
  readonly [copySource] = (): CopySource => ({ access: this.#access, definition: this.#definition })

  constructor(access: ReadAccess, definition: Collection<K, I, O, F>, writesOf?: WritesOf<Writes>) {
    this.#access = access
    this.#definition = definition
    this.#rows = sharedRowsOf(definition.name)
    this.#writesOf = writesOf
  }

  async get(...args: ReadonlyArray<unknown>): Promise<O | undefined> {
    const access = this.#access
    const definition = this.#definition
    const { reader, shapes } = access
    const calls = callOrderOf(access)
    const packed = rowKey(this.#rows, definition, keyIn(args))
    if (calls?.hasEarlier === true) return this.#getInView(packed)
    const meter = meterFor(access)
    const checking = shapes.check(definition)
    if (checking !== undefined) {
      if (calls !== undefined) return this.#getInView(packed, checking)
      await checking
    }
    const reading = readOnce(reader, [packed])
    // Await only a real promise, because an `await` is expensive compared with a synchronous read.
    const { reader: view, values } = reading instanceof Promise ? await reading : reading
    const bytes = values[0]
    if (bytes === undefined) return undefined
    if (meter !== undefined) meter.rowsRead += 1
    const row = decodeRow(bytes)
    if (row.expiresMs !== Number.POSITIVE_INFINITY && (await hasExpired(packed, row, view ?? reader())))
      return undefined
    return returnedValue(access, definition, row, packed) as O
  }

  async expiresIn(...args: ReadonlyArray<unknown>): Promise<number | undefined> {
    const key = rowKey(this.#rows, this.#definition, keyIn(args))
    return this.#inView(async (view) => {
      const expiresMs = (await rowIn(key, await view.get(key), view))?.expiresMs ?? Number.POSITIVE_INFINITY
      return Number.isFinite(expiresMs) ? expiresMs - msOf(await view.timestamp()) : undefined
    })
  }

  async getMany(keys: Iterable<Key | KeyPart>): Promise<Array<O | undefined>> {
    const [definition, rows] = [this.#definition, this.#rows]
    checkIterable(definition.name, "getMany", keys, "keys")
    return this.#getRows(Array.from(keys, (key, at) => join(rows, packedKeyAt(rows, definition, key, at))))
  }

  async join<Row extends object, const As extends string>(
    given: ReadonlyArray<Row>,
    options: JoinOptions<K, Row, As>
  ): Promise<Array<Joined<Row, As, O>>> {
    const definition = this.#definition
    const getRows = (keys: ReadonlyArray<Key>) => this.#getRows(keys.map((key) => rowKey(this.#rows, definition, key)))
    return joinRows(definition, getRows, given, options) as Promise<Array<Joined<Row, As, O>>>
  }

  async getBy(fields: IndexFields, value: unknown): Promise<readonly [key: K, value: O] | undefined> {
    const [access, definition] = [this.#access, this.#definition]
    const search = uniqueSearchOf(definition, fields, value)
    checkSearchTypes(search)
    return this.#inView(async (view) => {
      const first = await searchOne(access.shapes, view, search)
      if (first === undefined) return undefined
      const { key, row } = first
      const parts: Key = unpackKey(key, definition.keyTypes, this.#rows.length)
      const value = returnedValue(access, definition, row, key)
      return [parts as K, (value instanceof Promise ? await value : value) as O] as const
    })
  }

  find(equals: Equalities<O>, options?: QueryOptions<K, O>): QueryList<K, O> & Writes {
    return findList(this.#access, this.#definition, equals, options, this.#writesOf)
  }

  list(given?: ListOptions<K, O, GivenPrefix<K>, GivenBound<K>> & SortOptions<K, O>): List<K, O> & Writes {
    const options = this.#checked(given, prefixOptions)
    return this.#listOf(queryByKeys(this.#definition, options, cursorIn(options)), options)
  }

  async count(range?: KeyRange<K, GivenPrefix<K>, GivenBound<K>>): Promise<number> {
    return this.list(this.#checked(range, ["from", "prefix", "to"])).count()
  }

  by(fields: IndexFields, value: unknown, given?: FindOptions<K, O> & SortOptions<K, O>): List<K, O> & Writes {
    const options = this.#checked(given, findOptions)
    const search = searchOf(this.#definition, fields, { value }, options.reverse)
    return this.#listOf(queryByIndex(this.#access.shapes, search, cursorIn(options)), options)
  }

  byAny(
    fields: IndexFields,
    values: Iterable<unknown>,
    given?: FindOptions<K, O> & SortOptions<K, O>
  ): List<K, O> & Writes {
    const options = this.#checked(given, findOptions)
    const query = queryByAny(this.#access.shapes, this.#definition, fields, values, options, cursorIn(options))
    return this.#listOf(query, options)
  }

  listBy(fields: IndexFields, given?: IndexListOptions<unknown, K, O> & SortOptions<K, O>): List<K, O> & Writes {
    const options = this.#checked(given, Array.isArray(fields) ? prefixOptions : rangeOptions)
    const search = searchOf(this.#definition, fields, options, options.reverse)
    return this.#listOf(queryByIndex(this.#access.shapes, search, cursorIn(options)), options)
  }

  /** Refuses unknown options and an undefined prefix, and replaces missing options by empty ones. */
  #checked<Options extends object>(given: Options | undefined, known: ReadonlyArray<string>): Options {
    // The cast is safe, because all options of a read are optional.
    const options = given === undefined ? ({} as Options) : given
    checkOptions(this.#definition.name, options, known)
    checkPrefixSet(this.#definition.name, options)
    return options
  }

  #listOf(found: Query, options: FindOptions<K, O>): List<K, O> & Writes {
    const access = this.#access
    const definition = this.#definition
    const given = selectionOf(definition, options, access.shapes)
    const sorted = isSorted(options) ? sortedQuery(access.shapes, definition, found, given, options) : undefined
    const query = sorted?.query ?? found
    const selection = sorted?.selection ?? given
    for (const search of query.searches) checkSearchTypes(search)
    return Object.assign(
      listOf<K, O>(access, definition, query, selection),
      this.#writesOf?.((call) => checkedForWrite(access.shapes, definition, query, options, call), selection)
    )
  }

  /** Runs `use` on one unchanging view, after the definition was checked against the stored shape. */
  #inView<A>(use: (view: KvSnapshot) => Promise<A>): Promise<A> {
    return readInView(this.#access, async (view) => {
      const checking = this.#access.shapes.check(this.#definition)
      if (checking !== undefined) await checking
      return use(view)
    })
  }

  #getInView(key: Uint8Array, checking?: Promise<void>): Promise<O | undefined> {
    return readInView(this.#access, async (view) => {
      await (checking ?? this.#access.shapes.check(this.#definition))
      return this.#valueIn(view, key, await view.get(key))
    })
  }

  #getRows(packed: ReadonlyArray<Uint8Array>): Promise<Array<O | undefined>> {
    return this.#inView(async (view) => {
      const found = await read(view, packed)
      const values: Array<O | undefined> = []
      for (let at = 0; at < packed.length; at += rowsPerYield) {
        if (at > 0) await yieldToEventLoop()
        const reading = packed.slice(at, at + rowsPerYield).map((key, i) => this.#valueIn(view, key, found[at + i]))
        values.push(...(await Promise.all(reading)))
      }
      return values
    })
  }

  /** Returns the value of a stored row, or undefined if the row is missing or has expired. */
  async #valueIn(view: KvSnapshot, key: Uint8Array, bytes: Uint8Array | undefined): Promise<O | undefined> {
    const row = await rowIn(key, bytes, view)
    return row && (returnedValue(this.#access, this.#definition, row, key) as O)
  }
}
