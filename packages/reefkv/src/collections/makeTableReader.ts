/** Reads the rows of a collection. */
import type { FoundNow, KvSnapshot } from "@reefkv/client/facade"
import { CollectionError, errorIn, tooLong } from "../common/errors.ts"
import { checkOptions } from "../common/options.ts"
import { PageSize } from "../common/PageSize.ts"
import { shown, textOf } from "../common/shown.ts"
import { type KeyPart, packKey, problemOf, unpackKey } from "../format/key.ts"
import { decodeRow, entriesOf, join, keyBytesMax, type Range, restOf, rowsOf, tuplesWith } from "../format/layout.ts"
import { hasExpired, rowIn, scanRows } from "../format/rows.ts"
import type { Collection } from "./Collection.ts"
import { entryOf, indexedPart } from "./indexEntries.ts"
import { listOf } from "./listOf.ts"
import { readValue } from "./readValue.ts"
import type { Shapes } from "./shapes.ts"
import type { FindOptions, ListOptions, TableReader } from "./Table.ts"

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

/** The rows that one request of `by` reads. */
const findPage = 128

export const makeTableReader = <K extends Key, I, O, F extends string>(
  { getNow, reader, shapes }: ReadAccess,
  definition: Collection<K, I, O, F>
): TableReader<K, O, F> => {
  const { keyTypes, name } = definition
  const rows = rowsOf(name)
  // The collection's types hold for everything that was written through it.
  const keyOf = (packed: Uint8Array) => unpackKey(packed, keyTypes) as unknown as K
  const boundOf = (parts: Key) => join(rows, packKey(checkedKey(definition, parts, "prefix")))

  const rangeOf = ({ cursor, from, prefix, reverse, to }: ListOptions<K>): Range => {
    if (prefix !== undefined && (from !== undefined || to !== undefined)) {
      throw errorIn(name, "a list has a prefix, or from and to")
    }
    const all = tuplesWith(prefix === undefined ? rows : boundOf(prefix))
    const start = from === undefined ? all.start : boundOf(from)
    const end = to === undefined ? all.end : boundOf(to)
    if (cursor === undefined) return { start, end }
    if (typeof cursor !== "string")
      throw errorIn(name, `the cursor is the one of an earlier list, this is ${typeof cursor}`)
    const packed = Buffer.from(cursor, "base64url")
    const last = join(rows, packed)
    if (!isKeyOf(definition, packed) || Buffer.compare(last, start) < 0 || Buffer.compare(last, end) >= 0) {
      throw errorIn(name, "the cursor belongs to another list")
    }
    return restOf({ start, end }, last, reverse)
  }

  /** Keys of rows and their values, by the index of the field. */
  const findByIndex = async function* (snapshot: KvSnapshot, all: Range, limit: number | undefined) {
    const atOnce = new PageSize(findPage)
    let range = all
    let wanted = limit ?? Number.POSITIVE_INFINITY
    while (wanted > 0) {
      const size = Math.min(wanted, findPage)
      const page = await snapshot.scan({ ...range, limit: size }).toArray()
      for (let left = page.map(([, packed]) => join(rows, packed)); left.length > 0; ) {
        const keys = left.splice(0, atOnce.rows)
        const values = await snapshot.getMany(keys)
        atOnce.cut(values, (bytes) => bytes?.length ?? 0)
        for (const [index, key] of keys.entries()) {
          // The row can be gone: a transaction reads newer values of the keys that it has locked.
          const row = await rowIn(values[index], snapshot)
          if (row === undefined) continue
          wanted -= 1
          yield [key.subarray(rows.length), await readValue(definition, row, key)] as const
        }
      }
      const last = page.at(-1)?.[0]
      if (last === undefined || page.length < size) return
      range = restOf(range, last)
    }
  }

  /** The same from all rows, as long as the index is not ready. */
  const findInAll = async function* (snapshot: KvSnapshot, field: string, entry: Uint8Array) {
    for await (const [key, row] of scanRows(snapshot, tuplesWith(rows), undefined)) {
      const value = await readValue(definition, row, key)
      const packed = key.subarray(rows.length)
      const found = entryOf(name, { field, isUnique: true }, value, packed)
      if (found !== undefined && Buffer.compare(found, entry) === 0) yield [packed, value] as const
    }
  }

  return {
    get: async (...key) => {
      const packed = rowKey(rows, definition, key)
      const checking = shapes.check(definition)
      if (checking !== undefined) await checking
      const now = getNow(packed)
      // Each `await` would cost a part of the time that the read takes.
      const bytes = now === undefined ? await reader().get(packed) : now.value
      if (bytes === undefined) return undefined
      const row = decodeRow(bytes)
      if (row.expiresMs !== Number.POSITIVE_INFINITY && (await hasExpired(row, reader()))) return undefined
      return readValue(definition, row, packed) as O
    },
    getMany: async (keys) => {
      if (typeof keys !== "object" || keys === null || !(Symbol.iterator in keys)) {
        throw errorIn(name, `getMany needs an array of keys, this is ${typeof keys}`)
      }
      const packed = Array.from(keys, (key) => rowKey(rows, definition, key))
      await shapes.check(definition)
      const snapshot = reader()
      const found = await snapshot.getMany(packed)
      return Promise.all(
        packed.map(async (key, i) => {
          const row = await rowIn(found[i], snapshot)
          return row && (readValue(definition, row, key) as O)
        })
      )
    },
    list: (options = {}) => {
      checkOptions(name, options, ["cursor", "from", "limit", "prefix", "reverse", "to"])
      const range = rangeOf(options)
      return listOf(limitOf(name, options), async function* (limit) {
        await shapes.check(definition)
        for await (const [key, row] of scanRows(reader(), range, limit, options.reverse)) {
          const read = readValue(definition, row, key)
          const value = read instanceof Promise ? await read : read
          const packed = key.subarray(rows.length)
          yield { packed, row: [keyOf(packed), value as O] }
        }
      })
    },
    by: (field, value, options: FindOptions = {}) => {
      checkOptions(name, options, ["limit"])
      const indexed: ReadonlyArray<string> = [...definition.unique, ...definition.index]
      if (!indexed.includes(field))
        throw errorIn(name, `${textOf(field)} has no index; there are ${indexed.join(", ") || "none"}`)
      const part = indexedPart(name, field, value)
      if (part === undefined) throw errorIn(name, `rows without ${field} are not in its index`)
      const entry = entriesOf(name, field, part)
      return listOf(limitOf(name, options), async function* (limit) {
        await shapes.check(definition)
        const snapshot = reader()
        const found = (await shapes.isReady(definition, field, snapshot))
          ? findByIndex(snapshot, tuplesWith(entry), limit)
          : findInAll(snapshot, field, entry)
        for await (const [packed, row] of found) yield { packed, row: [keyOf(packed), row as O] }
      })
    }
  }
}

const limitOf = (collection: string, { limit }: FindOptions): number | undefined => {
  if (limit === undefined || (Number.isSafeInteger(limit) && limit >= 0)) return limit
  throw errorIn(collection, `limit must be a whole number from 0 on, this is ${shown(limit)}`)
}

type Definition = Pick<Collection<Key, never, unknown, string>, "keyTypes" | "name">

const isKeyOf = (definition: Definition, packed: Uint8Array): boolean => {
  try {
    checkedKey(definition, unpackKey(packed, definition.keyTypes))
    return true
  } catch {
    // The bytes are no tuple, or one of other types.
    return false
  }
}

const rowKey = (rows: Uint8Array, definition: Definition, key: Key): Uint8Array =>
  join(rows, packedKey(rows, definition, key))

/** The bytes of a key, which belong behind those of `rows`. */
export const packedKey = (rows: Uint8Array, definition: Definition, key: Key): Uint8Array => {
  const packed = packKey(checkedKey(definition, key))
  const bytes = rows.length + packed.length
  if (bytes <= keyBytesMax) return packed
  throw new CollectionError("invalid-key", tooLong("the key", bytes, keyBytesMax), { collection: definition.name })
}

/** Returns the key if it has the collection's types; a prefix may have fewer parts. */
export const checkedKey = (
  { keyTypes, name: collection }: Definition,
  key: Key,
  form: "key" | "prefix" = "key"
): Key => {
  const shape = () => `[${keyTypes.join(", ")}]`
  if (!Array.isArray(key)) {
    throw new CollectionError("invalid-key", `a key is an array of ${shape()}, this is ${typeof key}`, { collection })
  }
  if (key.length > keyTypes.length || (form === "key" && key.length < keyTypes.length)) {
    throw new CollectionError("invalid-key", `a key has the parts ${shape()}`, { collection, key })
  }
  for (let index = 0; index < key.length; index++) {
    const problem = problemOf(key[index], keyTypes[index])
    if (problem !== undefined)
      throw new CollectionError("invalid-key", `part ${index + 1}: ${problem}`, { collection, key })
  }
  return key
}
