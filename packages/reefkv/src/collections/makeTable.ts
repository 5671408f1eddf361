/** Writes the rows of a collection. */
import type { KvTransaction } from "@reefkv/client/facade"
import { checkOptions, localProcess } from "@reefkv/client/internal"
import { join, type KeyPart, msOf, type Range, rowsOf, unpackKey } from "@reefkv/format"
import { millisOf } from "../common/duration.ts"
import { afterDeletes, CollectionError, type CollectionErrorDetails, errorIn } from "../common/errors.ts"
import { onOwnExpiry } from "../common/expiries.ts"
import { PageSize } from "../common/PageSize.ts"
import { hasExpired, readPage } from "../common/storedRows.ts"
import { updatedKeepingUnknowns } from "../schemas/keepingUnknowns.ts"
import { isUnchecked } from "../schemas/parts.ts"
import { encoded, inTime, validatedNow } from "../schemas/validated.ts"
import type { Collection } from "./Collection.ts"
import { encodeRows } from "./encodeRows.ts"
import type { IndexFields } from "./indexEntries.ts"
import { inWrittenForm } from "./inWrittenForm.ts"
import { makeTableReader, type ReadAccess } from "./makeTableReader.ts"
import { PackedRows } from "./PackedRows.ts"
import { readValue } from "./readValue.ts"
import { checkIterable, keyIn, packedKey, rangeOf } from "./rowKeys.ts"
import type { Shape } from "./shapes.ts"
import type { PutOptions, Table } from "./Table.ts"
import { hasSeveralForms } from "./uniqueAcrossVersions.ts"
import { withWayOut } from "./withWayOut.ts"
import { writeMany } from "./writeMany.ts"
import { findRow, type RowStore, type Target, writeRow } from "./writeRow.ts"

export interface WriteAccess extends ReadAccess {
  /** Runs `body` in the open transaction, or in one of its own. */
  readonly write: <A>(body: (txn: KvTransaction) => Promise<A>) => Promise<A>
  /** All calls of `write` are in one transaction. */
  readonly isAtomic?: boolean
}

type Key = ReadonlyArray<KeyPart>

/** The most rows of one call. They are one transaction, which is in memory until it commits. */
const manyRowsMax = 100_000
/** The most rows that one step of `clear` deletes. */
const clearedRowsMax = 512

type Mode = "put" | "insert"

export const makeTable = <K extends Key, I, O, F extends IndexFields>(
  access: WriteAccess,
  definition: Collection<K, I, O, F>
): Table<K, I, O, F> => {
  const { limits, name: collection, schema } = definition
  const rows = rowsOf(collection)
  const isOwn = access.isAtomic !== true
  const encode = (value: unknown, details: CollectionErrorDetails): Uint8Array => {
    access.shapes.onValue(definition, value)
    if (value !== undefined) return encoded(value, details, limits)
    throw new CollectionError("invalid-value", "undefined cannot be stored; use delete", details)
  }
  const wait = <A>(checking: Promise<A>, count = 1): Promise<A> => {
    if (!isOwn) return checking
    const transaction = (body: () => Promise<A>) =>
      access.write((txn) => {
        txn.allowTimeFor(count, 0)
        return body()
      })
    return inTime(transaction, checking)
  }
  const encodeInput = (key: Key, value: unknown): Uint8Array | Promise<Uint8Array> => {
    const details = { collection, key }
    return validatedNow(schema, value, details, (output) => encode(output, details), wait)
  }

  // With a synchronous schema, each call reaches `write` without a wait. So the writes begin in the order of their calls.
  // `write` and `putOne` do not await. A suspended function takes over 500 bytes, and a burst has one for each waiting call.
  type Body<A> = (txn: KvTransaction, shape: Shape) => Promise<A>
  const begin = <A>(body: Body<A>): Promise<A> =>
    access.write(async (txn) => {
      const shape = await access.shapes.forWrite(definition)
      txn.limitCommit(shape.limit)
      try {
        return await body(txn, shape)
      } catch (error) {
        throw withWayOut(error, definition)
      }
    })
  const write = <A>(body: Body<A>): Promise<A> =>
    Promise.resolve(access.shapes.beforeWrite(definition)).then(() => {
      const turn = isOwn ? localProcess.paced.joinBacklog() : undefined
      return turn === undefined ? begin(body) : turn.then(() => begin(body))
    })

  const putRow = async (
    txn: RowStore,
    { target, version }: Shape,
    mode: Mode,
    { encoded, packed }: { readonly packed: Uint8Array; readonly encoded: Uint8Array },
    ttlMs: number | undefined
  ): Promise<void> => {
    const previous = readsRows(mode, target) ? await findRow(txn, collection, packed) : undefined
    if (mode === "insert" && previous?.isExpired === false) {
      const key = unpackKey(packed, definition.keyTypes)
      throw new CollectionError("exists", "there is a row with this key", { collection, key })
    }
    await writeRow(txn, target, packed, previous, {
      encoded,
      expiresMs: await expiryIn(txn, rows, packed, ttlMs),
      version
    })
  }
  const putOne = (mode: Mode, key: Key, value: unknown, options: PutOptions | undefined): Promise<void> => {
    try {
      const ttlMs = ttlOf(collection, options)
      const packed = packedKey(rows, definition, key)
      const put = (encoded: Uint8Array) =>
        write(async (txn, shape) => {
          const row = { packed, encoded }
          const [written = row] = hasSeveralForms(definition, shape)
            ? await inWrittenForm(txn, definition, shape, [row])
            : []
          await putRow(txn, shape, mode, written, ttlMs)
        })
      const encoding = encodeInput(key, value)
      return encoding instanceof Promise ? encoding.then(put) : put(encoding)
    } catch (error) {
      return Promise.reject(error)
    }
  }
  const putMany = async (mode: Mode, given: Iterable<unknown>, options: PutOptions | undefined): Promise<void> => {
    const call = `${mode}Many`
    const ttlMs = ttlOf(collection, options)
    const pairs = listed(collection, call, given, "[key, value]")
    const encoding = encodeRows(definition, call, pairs, encode)
    const writes = encoding instanceof Promise ? await wait(encoding, pairs.length) : encoding
    return write(async (txn, shape) => {
      const { target } = shape
      const written = hasSeveralForms(definition, shape)
        ? PackedRows.from(await inWrittenForm(txn, definition, shape, writes.slice()))
        : writes
      await writeMany(txn, target, written, { isOwn, readsRows: readsRows(mode, target) }, (store, row) =>
        putRow(store, shape, mode, row, ttlMs)
      )
    })
  }

  return {
    ...makeTableReader(access, definition),
    put: (key, value, options) => putOne("put", key, value, options),
    insert: (key, value, options) => putOne("insert", key, value, options),
    putMany: (given, options) => putMany("put", given, options),
    insertMany: (given, options) => putMany("insert", given, options),
    update: async (key, change) => {
      if (typeof change !== "function") throw errorIn(collection, "update needs a function that returns the new value")
      const packed = packedKey(rows, definition, key)
      const details = { collection, key }
      return write(async (txn, shape) => {
        const previous = await findRow(txn, collection, packed)
        if (previous === undefined || previous.isExpired) return undefined
        const hasForms = hasSeveralForms(definition, shape)
        // `change` can change its argument.
        const before = hasForms ? await readValue(definition, previous, join(rows, packed)) : undefined
        const stored = (await readValue(definition, previous, join(rows, packed))) as O
        const next = isUnchecked(schema)
          ? change(stored)
          : await updatedKeepingUnknowns(schema, stored, change, details)
        const row = { packed, encoded: encode(next, details), before }
        const [{ encoded } = row] = hasForms ? await inWrittenForm(txn, definition, shape, [row], previous) : []
        await writeRow(txn, shape.target, packed, previous, {
          encoded,
          expiresMs: previous.expiresMs,
          version: shape.version
        })
        return next as O
      })
    },
    delete: async (...args: ReadonlyArray<unknown>) => {
      const packed = packedKey(rows, definition, keyIn(args))
      return write((txn, { target }) => deleteRow(txn, target, packed))
    },
    deleteMany: async (keys) => {
      const all = listed(collection, "deleteMany", keys, "keys")
      const writes = new PackedRows(all.length)
      for (const [index, key] of all.entries()) writes.set(index, packedKey(rows, definition, key))
      return write(async (txn, { target }) => {
        let count = 0
        await writeMany(txn, target, writes, { isOwn, readsRows: true }, async (store, { packed }) => {
          if (await deleteRow(store, target, packed)) count += 1
        })
        return count
      })
    },
    clear: async (keys = {}) => {
      checkOptions(collection, keys, ["from", "prefix", "to"])
      for (const [bound, value] of Object.entries(keys)) {
        // A variable that was never set must not delete everything.
        if (value === undefined) throw errorIn(collection, `clear: ${bound} is undefined`)
      }
      const size = new PageSize(clearedRowsMax)
      let count = 0
      for (let rest: Range | undefined = rangeOf(definition, keys); rest !== undefined; ) {
        const range: Range = rest
        const cleared = await write((txn, { target }) => clearPage(txn, target, range, size)).catch(
          (error: unknown) => {
            // In a transaction of the program, the earlier steps are not committed yet.
            throw isOwn ? afterDeletes(error, count) : error
          }
        )
        count += cleared.count
        rest = cleared.rest
      }
      return count
    }
  }
}

const readsRows = (mode: Mode, { indexes }: Target): boolean => mode === "insert" || indexes.length > 0

const deleteRow = async (txn: RowStore, target: Target, packed: Uint8Array): Promise<boolean> => {
  const previous = await findRow(txn, target.collection, packed)
  if (previous === undefined) return false
  await writeRow(txn, target, packed, previous, undefined)
  return !previous.isExpired
}

const clearPage = async (txn: KvTransaction, target: Target, range: Range, size: PageSize) => {
  const keyStart = rowsOf(target.collection).length
  const { rest, rows } = await readPage(txn, range, size)
  let count = 0
  for (const [key, row] of rows) {
    if (!(await hasExpired(key, row, txn))) count += 1
    await writeRow(txn, target, key.subarray(keyStart), row, undefined)
  }
  return { count, rest }
}

/** An iterable need not have an end. */
const listed = <A>(collection: string, call: string, given: Iterable<A>, what: string): Array<A> => {
  checkIterable(collection, call, given, what)
  const all: Array<A> = []
  for (const one of given) {
    if (all.push(one) <= manyRowsMax) continue
    throw errorIn(collection, `${call} takes ${manyRowsMax} rows at most; divide them into several calls`)
  }
  return all
}

const ttlOf = (collection: string, options: PutOptions | undefined): number | undefined => {
  if (options === undefined) return undefined
  checkOptions(collection, options, ["ttl"])
  return options.ttl === undefined ? undefined : millisOf(`${collection}: ttl`, options.ttl)
}

const expiryIn = async (
  txn: RowStore,
  rows: Uint8Array,
  packed: Uint8Array,
  ttlMs: number | undefined
): Promise<number> => {
  if (ttlMs === undefined) return Number.POSITIVE_INFINITY
  const expiresMs = msOf(await txn.timestamp()) + ttlMs
  onOwnExpiry(txn, join(rows, packed), expiresMs)
  return expiresMs
}
