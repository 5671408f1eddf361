/** Reads the rows of a collection. */
import type { KvSnapshot } from "@reefkv/client/facade"
import { checkOptions, checkSurplus, nextTurn } from "@reefkv/client/internal"
import { decodeRow, type KeyPart, msOf, rowsOf, unpackKey } from "@reefkv/format"
import { startingMeter } from "../common/CallMeter.ts"
import { valuesOf } from "../common/quickReads.ts"
import { hasExpired, held, holding, rowIn, scanRows } from "../common/storedRows.ts"
import { rowsPerTurn } from "../common/Turns.ts"
import type { Collection } from "./Collection.ts"
import { countKeys } from "./countKeys.ts"
import { handedOut } from "./handedOut.ts"
import type { IndexFields } from "./indexEntries.ts"
import { countPages, type Listed, listOf } from "./listOf.ts"
import { type CopySource, copySource, pagesInView, type ReadAccess, readInView } from "./ReadAccess.ts"
import { checkIterable, keyIn, rangeOf, rowKey } from "./rowKeys.ts"
import { countInIndex, type Search, searchIndex, searchOf, uniqueSearchOf } from "./searchIndex.ts"
import type { FindOptions, IndexListOptions, TableReader } from "./Table.ts"

type Key = ReadonlyArray<KeyPart>

export const makeTableReader = <K extends Key, I, O, F extends IndexFields>(
  access: ReadAccess,
  definition: Collection<K, I, O, F>
): TableReader<K, O, F> & { readonly [copySource]: () => CopySource } => {
  const { name } = definition
  const rows = rowsOf(name)
  const { calls, getNow, reader, shapes } = access
  const read = <A>(use: (view: KvSnapshot) => Promise<A>): Promise<A> =>
    readInView(access, async (view) => {
      const checking = shapes.check(definition)
      if (checking !== undefined) await checking
      return use(view)
    })
  type Pages = (view: KvSnapshot, limit: number | undefined) => AsyncIterable<ReadonlyArray<Listed>>
  type Count = (view: KvSnapshot, limit: number | undefined) => Promise<number>
  const listed = (options: FindOptions, pages: Pages, count: Count) =>
    listOf<K, O>(
      access,
      definition,
      options,
      (limit) =>
        pagesInView(access, async (view) => {
          await shapes.check(definition)
          return pages(view, limit)
        }),
      (limit) => read((view) => count(view, limit))
    )
  const getInView = (key: Uint8Array, checking?: Promise<void>) =>
    readInView(access, async (view) => {
      await (checking ?? shapes.check(definition))
      const row = await rowIn(key, await view.get(key), view)
      return row && (handedOut(access, definition, row, key) as O)
    })
  const list: TableReader<K, O, F>["list"] = (options = {}, ...surplus: ReadonlyArray<unknown>) => {
    checkSurplus("list", 1, surplus)
    checkOptions(name, options, ["cursor", "from", "limit", "prefix", "reverse", "to"])
    const range = rangeOf(definition, options)
    const { reverse = false } = options
    const pages: Pages = (view, limit) => scanRows(view, range, limit, reverse)
    return listed(options, pages, async (view, limit) => {
      const keys = { collection: name, range, limit: limit ?? Number.POSITIVE_INFINITY, reverse }
      return (await held(view, () => countKeys(view, keys))) ?? countPages(pages(view, limit))
    })
  }
  const found = (search: Search, options: FindOptions) =>
    listed(
      options,
      (view, limit) => holding(view, searchIndex(shapes, view, search, limit)),
      (view, limit) => held(view, () => countInIndex(shapes, view, search, limit))
    )

  return {
    [copySource]: () => ({ access, definition }),
    get: async (...args: ReadonlyArray<unknown>) => {
      const packed = rowKey(rows, definition, keyIn(args))
      if (calls?.hasEarlier === true) return getInView(packed)
      const meter = access.meter ?? startingMeter()
      const checking = shapes.check(definition)
      if (checking !== undefined) {
        if (calls !== undefined) return getInView(packed, checking)
        await checking
      }
      const now = getNow(packed)
      // Each `await` would cost a part of the time that the read takes.
      const bytes = now === undefined ? await reader().get(packed) : now.value
      if (bytes === undefined) return undefined
      if (meter !== undefined) meter.rowsRead += 1
      const row = decodeRow(bytes)
      if (row.expiresMs !== Number.POSITIVE_INFINITY && (await hasExpired(packed, row, reader()))) return undefined
      return handedOut(access, definition, row, packed) as O
    },
    expiresIn: async (...args: ReadonlyArray<unknown>) => {
      const key = rowKey(rows, definition, keyIn(args))
      return read(async (view) => {
        const expiresMs = (await rowIn(key, await view.get(key), view))?.expiresMs ?? Number.POSITIVE_INFINITY
        return Number.isFinite(expiresMs) ? expiresMs - msOf(await view.timestamp()) : undefined
      })
    },
    getMany: async (keys, ...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("getMany", 1, surplus)
      checkIterable(name, "getMany", keys, "keys")
      const packed = Array.from(keys, (key) => rowKey(rows, definition, key))
      return read(async (snapshot) => {
        const found = await valuesOf(snapshot, packed)
        const values: Array<O | undefined> = []
        for (let at = 0; at < packed.length; at += rowsPerTurn) {
          if (at > 0) await nextTurn()
          const reading = packed.slice(at, at + rowsPerTurn).map(async (key, i) => {
            const row = await rowIn(key, found[at + i], snapshot)
            return row && (handedOut(access, definition, row, key) as O)
          })
          values.push(...(await Promise.all(reading)))
        }
        return values
      })
    },
    list,
    count: async (range = {}, ...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("count", 1, surplus)
      checkOptions(name, range, ["from", "prefix", "to"])
      return list(range).count()
    },
    getBy: async (fields: IndexFields, value: unknown, ...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("getBy", 2, surplus)
      const search = uniqueSearchOf(definition, fields, value)
      return read(async (view) => {
        for await (const [first] of searchIndex(shapes, view, search, 1)) {
          if (first === undefined) continue
          const [key, row] = first
          const parts: Key = unpackKey(key, definition.keyTypes, rows.length)
          const value = handedOut(access, definition, row, key)
          return [parts as K, (value instanceof Promise ? await value : value) as O] as const
        }
        return undefined
      })
    },
    by: (fields: IndexFields, value: unknown, options: FindOptions = {}, ...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("by", 3, surplus)
      checkOptions(name, options, ["cursor", "limit", "reverse"])
      return found(searchOf(definition, fields, { value }, options), options)
    },
    listBy: (fields: IndexFields, options: IndexListOptions<unknown> = {}, ...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("listBy", 2, surplus)
      checkOptions(name, options, [
        "cursor",
        "from",
        "limit",
        ...(Array.isArray(fields) ? ["prefix"] : []),
        "reverse",
        "to"
      ])
      return found(searchOf(definition, fields, options, options), options)
    }
  }
}
