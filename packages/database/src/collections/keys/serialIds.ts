/** The ids of `generate: "serial"`. The key `serialKey` holds the highest id that `create` or a finished `load` has stored. */
import type { KvTransaction } from "@reefkv/client/facade"
import {
  decodeValue,
  encodeValue,
  join,
  packKey,
  rowsOf,
  serialKey,
  tuplesWith,
  unpackKey
} from "@reefkv/format/internal"
import { CollectionError } from "../../common/errors.ts"

/** Other transactions that create rows wait until this one ends. Without the lock they would run again and again. */
export const lockLastId = async (txn: KvTransaction, collection: string): Promise<number> => {
  const stored = await txn.getForUpdate(serialKey(collection))
  return stored === undefined ? 0 : Number(decodeValue(stored))
}

/** Call it only after the row is written, because a program can catch an error and commit. */
export const storeLastId = (txn: KvTransaction, collection: string, id: number): void =>
  txn.put(serialKey(collection), encodeValue(Math.floor(id)))

/**
 * The highest of `lastId` and all keys. The scan leaves out the rows up to `lastId`: the creators that held the
 * lock before have written them after this transaction began, and a serializable transaction would conflict with each of them.
 */
export const highestId = async (txn: KvTransaction, collection: string, lastId: number): Promise<number> => {
  const rows = rowsOf(collection)
  const range = { start: join(rows, packKey([lastId + 1])), end: tuplesWith(rows).end }
  const [highest] = await txn.scan({ ...range, reverse: true, limit: 1 }).toArray()
  return highest === undefined ? lastId : Number(unpackKey(highest[0], ["number"], rows.length)[0])
}

/** The ids of all present rows stay taken after their deletion. `lastId` is that of `lockLastId`, or lower to give ids back. */
export const keepIds = async (txn: KvTransaction, collection: string, lastId: number): Promise<void> =>
  storeLastId(txn, collection, await highestId(txn, collection, lastId))

/** The next integer above `lastId` and above all keys. */
export const nextId = async (txn: KvTransaction, collection: string, lastId: number): Promise<number> =>
  idAfter(collection, await highestId(txn, collection, lastId))

export const idAfter = (collection: string, taken: number): number => {
  const id = Math.floor(taken) + 1
  if (Number.isSafeInteger(id)) return id
  throw new CollectionError("invalid-key", `no safe integer is left above the id ${taken}`, { collection })
}
