/** Reads the rows of a collection. */
import type { FoundNow, KvSnapshot } from "@reefkv/client/facade"
import { checkOptions, nextTurn } from "@reefkv/client/internal"
import { decodeRow, type KeyPart, rowsOf, unpackKey } from "@reefkv/format"
import { hasExpired, holding, rowIn, scanRows } from "../common/storedRows.ts"
import { rowsPerTurn } from "../common/Turns.ts"
import type { Collection } from "./Collection.ts"
import type { IndexFields } from "./indexEntries.ts"
import { listOf } from "./listOf.ts"
import { readValue } from "./readValue.ts"
import { checkIterable, keyIn, rangeOf, rowKey } from "./rowKeys.ts"
import { type Search, searchIndex, searchOf, uniqueSearchOf } from "./searchIndex.ts"
import type { Shapes } from "./shapes.ts"
import type { FindOptions, IndexListOptions, TableReader } from "./Table.ts"

/** Where a table reads. */
export interface ReadAccess {
  readonly shapes: Shapes
  /** The transaction, or a new snapshot for each call. */
  readonly reader: () => KvSnapshot
  readonly getNow: GetNow
}
/** Reads the same as `reader().get`, within the call. Undefined: not possible now. */
export type GetNow = (key: Uint8Array) => FoundNow | undefined

type Key = ReadonlyArray<KeyPart>

export const makeTableReader = <K extends Key, I, O, F extends IndexFields>(
  { getNow, reader, shapes }: ReadAccess,
  definition: Collection<K, I, O, F>
): TableReader<K, O, F> => {
  const { name } = definition
  const rows = rowsOf(name)
  const list: TableReader<K, O, F>["list"] = (options = {}) => {
    checkOptions(name, options, ["cursor", "from", "limit", "prefix", "reverse", "to"])
    const range = rangeOf(definition, options)
    return listOf(definition, options, async (limit) => {
      await shapes.check(definition)
      return scanRows(reader(), range, limit, options.reverse)
    })
  }
  const found = (search: Search, options: FindOptions) =>
    listOf<K, O>(definition, options, async (limit) => {
      await shapes.check(definition)
      const snapshot = reader()
      return holding(snapshot, searchIndex(shapes, snapshot, search, limit))
    })

  return {
    get: async (...args: ReadonlyArray<unknown>) => {
      const packed = rowKey(rows, definition, keyIn(args))
      const checking = shapes.check(definition)
      if (checking !== undefined) await checking
      const now = getNow(packed)
      // Each `await` would cost a part of the time that the read takes.
      const bytes = now === undefined ? await reader().get(packed) : now.value
      if (bytes === undefined) return undefined
      const row = decodeRow(bytes)
      if (row.expiresMs !== Number.POSITIVE_INFINITY && (await hasExpired(packed, row, reader()))) return undefined
      return readValue(definition, row, packed) as O
    },
    getMany: async (keys) => {
      checkIterable(name, "getMany", keys, "keys")
      const packed = Array.from(keys, (key) => rowKey(rows, definition, key))
      await shapes.check(definition)
      const snapshot = reader()
      const found = await snapshot.getMany(packed)
      const values: Array<O | undefined> = []
      for (let at = 0; at < packed.length; at += rowsPerTurn) {
        if (at > 0) await nextTurn()
        const reading = packed.slice(at, at + rowsPerTurn).map(async (key, i) => {
          const row = await rowIn(key, found[at + i], snapshot)
          return row && (readValue(definition, row, key) as O)
        })
        values.push(...(await Promise.all(reading)))
      }
      return values
    },
    list,
    count: async (range = {}) => {
      checkOptions(name, range, ["from", "prefix", "to"])
      return list(range).count()
    },
    getBy: async (fields: IndexFields, value: unknown) => {
      const search = uniqueSearchOf(definition, fields, value)
      await shapes.check(definition)
      for await (const [first] of searchIndex(shapes, reader(), search, 1)) {
        if (first === undefined) continue
        const [key, row] = first
        const parts: Key = unpackKey(key, definition.keyTypes, rows.length)
        return [parts as K, (await readValue(definition, row, key)) as O] as const
      }
      return undefined
    },
    by: (fields: IndexFields, value: unknown, options: FindOptions = {}) => {
      checkOptions(name, options, ["cursor", "limit", "reverse"])
      return found(searchOf(definition, fields, { value }, options), options)
    },
    listBy: (fields: IndexFields, options: IndexListOptions<unknown> = {}) => {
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
