/** Writes the rows of a collection. */
import type { KvTransaction } from "@reefkv/client/facade"
import { millisOf } from "../common/duration.ts"
import { CollectionError, type CollectionErrorDetails, errorIn } from "../common/errors.ts"
import { checkOptions } from "../common/options.ts"
import type { KeyPart } from "../format/key.ts"
import { join, rowsOf } from "../format/layout.ts"
import { msOf } from "../format/timestamps.ts"
import { isUnchecked } from "../schemas/parts.ts"
import { updated } from "../schemas/updated.ts"
import { encoded, validated } from "../schemas/validated.ts"
import type { Collection } from "./Collection.ts"
import { makeTableReader, packedKey, type ReadAccess } from "./makeTableReader.ts"
import { readValue } from "./readValue.ts"
import type { PutOptions, Table } from "./Table.ts"
import { findRow, type Target, writeRow } from "./writeRow.ts"

export interface WriteAccess extends ReadAccess {
  /** Runs `body` in the open transaction, or in one of its own. */
  readonly write: <A>(body: (txn: KvTransaction) => Promise<A>) => Promise<A>
}

type Key = ReadonlyArray<KeyPart>

export const makeTable = <K extends Key, I, O, F extends string>(
  access: WriteAccess,
  definition: Collection<K, I, O, F>
): Table<K, I, O, F> => {
  const { limits, name: collection, schema } = definition
  const version = definition.migrations.length
  const rows = rowsOf(collection)
  const encode = (value: unknown, details: CollectionErrorDetails): Uint8Array => {
    if (value !== undefined) return encoded(value, details, limits)
    throw new CollectionError("invalid-value", "undefined cannot be stored; use delete", details)
  }
  const encodeInput = (key: Key, value: unknown): Promise<Uint8Array> => {
    const details = { collection, key }
    return validated(schema, value, details, (output) => encode(output, details))
  }

  const write = async <A>(body: (txn: KvTransaction, target: Target) => Promise<A>): Promise<A> => {
    await access.shapes.check(definition)
    return access.write(async (txn) => {
      const { limit, target } = await access.shapes.current(collection, version)
      txn.limitCommit(limit)
      return body(txn, target)
    })
  }

  return {
    ...makeTableReader(access, definition),
    put: async (key, value, options) => {
      const ttlMs = ttlOf(collection, options)
      const packed = packedKey(rows, definition, key)
      const encoded = await encodeInput(key, value)
      await write(async (txn, target) => {
        const previous = target.indexes.length > 0 ? await findRow(txn, collection, packed) : undefined
        await writeRow(txn, target, packed, previous, { encoded, expiresMs: await expiryIn(txn, ttlMs), version })
      })
    },
    insert: async (key, value, options) => {
      const ttlMs = ttlOf(collection, options)
      const packed = packedKey(rows, definition, key)
      const encoded = await encodeInput(key, value)
      await write(async (txn, target) => {
        const previous = await findRow(txn, collection, packed)
        if (previous?.isExpired === false) {
          throw new CollectionError("exists", "there is a row with this key", { collection, key })
        }
        await writeRow(txn, target, packed, previous, { encoded, expiresMs: await expiryIn(txn, ttlMs), version })
      })
    },
    update: async (key, change) => {
      if (typeof change !== "function") throw errorIn(collection, "update needs a function that returns the new value")
      const packed = packedKey(rows, definition, key)
      const details = { collection, key }
      return write(async (txn, target) => {
        const previous = await findRow(txn, collection, packed)
        if (previous === undefined || previous.isExpired) return undefined
        const stored = (await readValue(definition, previous, join(rows, packed))) as O
        const next = isUnchecked(schema) ? change(stored) : await updated(schema, stored, change, details)
        const row = { encoded: encode(next, details), expiresMs: previous.expiresMs, version }
        await writeRow(txn, target, packed, previous, row)
        return next as O
      })
    },
    delete: async (...key) => {
      const packed = packedKey(rows, definition, key)
      return write(async (txn, target) => {
        const previous = await findRow(txn, collection, packed)
        if (previous === undefined) return false
        await writeRow(txn, target, packed, previous, undefined)
        return !previous.isExpired
      })
    }
  }
}

const ttlOf = (collection: string, options: PutOptions | undefined): number | undefined => {
  if (options === undefined) return undefined
  checkOptions(collection, options, ["ttl"])
  return options.ttl === undefined ? undefined : millisOf(`${collection}: ttl`, options.ttl)
}

const expiryIn = async (txn: KvTransaction, ttlMs: number | undefined): Promise<number> =>
  ttlMs === undefined ? Number.POSITIVE_INFINITY : msOf(await txn.timestamp()) + ttlMs
