/**
 * The ids of `generate: "serial"`. The key `serialKey` holds the highest id that `create` or `load` has stored.
 *
 * A running `load` stores the end of its reserved block there, as a bigint. Every other writer stores a number, so the
 * load can tell whether an id of the block may have been used. All releases read both types.
 */
import type { StoreTransaction } from "@reefkv/client"
import { CollectionError } from "../../errors/errors.ts"
import { packKey, unpackKey } from "../../format/key.ts"
import { join, rowsOf, serialKey, tuplesWith } from "../../format/layout.ts"
import { decodeValue, encodeValue } from "../../format/values.ts"

export interface StoredIds {
  readonly lastId: number
  /** True if `lastId` is the end of a block whose unused ids a `load` may still release. */
  readonly isReserved: boolean
}

/**
 * Locks and returns the highest stored id. Other transactions that create rows wait until this transaction ends.
 * Without the lock they would conflict and retry repeatedly.
 */
export const lockIds = async (txn: StoreTransaction, collection: string): Promise<StoredIds> => {
  const stored = await txn.getForUpdate(serialKey(collection))
  const lastId = stored === undefined ? 0 : decodeValue(stored)
  return { lastId: Number(lastId), isReserved: typeof lastId === "bigint" }
}

export const lockLastId = async (txn: StoreTransaction, collection: string): Promise<number> =>
  (await lockIds(txn, collection)).lastId

export const reserveIds = (txn: StoreTransaction, collection: string, lastId: number): void =>
  txn.put(serialKey(collection), encodeValue(BigInt(lastId)))

/** Makes sure that no id up to `id`, which the program may have chosen, is generated later. Call it like `storeLastId`. */
export const recordId = (txn: StoreTransaction, collection: string, stored: StoredIds, id: number): void => {
  if (id > stored.lastId || stored.isReserved) storeLastId(txn, collection, Math.max(id, stored.lastId))
}

/**
 * Stores the highest id. Call this only after the row is written, because a program can catch the error of a failed
 * write and still commit.
 */
export const storeLastId = (txn: StoreTransaction, collection: string, id: number): void =>
  txn.put(serialKey(collection), encodeValue(Math.floor(id)))

/**
 * Returns the maximum of `lastId` and all keys. The scan skips the rows up to `lastId`. Earlier holders of the lock may
 * have written those rows after this transaction began, so reading them would make a serializable transaction conflict.
 */
export const highestId = async (txn: StoreTransaction, collection: string, lastId: number): Promise<number> => {
  const rows = rowsOf(collection)
  const range = { start: join(rows, packKey([lastId + 1])), end: tuplesWith(rows).end }
  const [highest] = await txn.scan({ ...range, reverse: true, limit: 1 }).toArray()
  return highest === undefined ? lastId : Number(unpackKey(highest[0], ["number"], rows.length)[0])
}

/**
 * Stores the highest existing id, so that the ids of the present rows are not reused after the rows are deleted.
 * `lastId` is the result of `lockLastId`, or a lower number to release reserved ids.
 */
export const keepIds = async (txn: StoreTransaction, collection: string, lastId: number): Promise<void> =>
  storeLastId(txn, collection, await highestId(txn, collection, lastId))

/** The next integer above `lastId` and above all keys. */
export const nextId = async (txn: StoreTransaction, collection: string, lastId: number): Promise<number> =>
  idAfter(collection, await highestId(txn, collection, lastId))

export const idAfter = (collection: string, taken: number): number => {
  const id = Math.floor(taken) + 1
  if (Number.isSafeInteger(id)) return id
  throw new CollectionError("invalid-key", `no safe integer is left above the id ${taken}`, { collection })
}
