/**
 * Writes a replacement shape without indexes for a collection whose shape is lost. The program then adds its indexes
 * again. Without any shape, the program would assume that the collection is empty and that its indexes are complete.
 */
import type { Store } from "@reefkv/client"
import {
  allIndexesOf,
  decodeRow,
  decodeValue,
  encodeValue,
  packKey,
  progressKey,
  restOf,
  rowsOf,
  shapeKey,
  tupleLength,
  tuplesWith,
  unlessForeign,
  unpackKey
} from "@reefkv/database"
import { isBytes, startsWith } from "@reefkv/wire"

type Transact = Store["transaction"]

const pairsPerPage = 256

async function* pagesOf(transaction: Transact, prefix: Uint8Array) {
  for (let range = tuplesWith(prefix); ;) {
    const pairs = await transaction((txn) => txn.scan({ ...range, limit: pairsPerPage }).toArray())
    const last = pairs.at(-1)
    if (last === undefined) return
    yield pairs
    range = restOf(range, last[0])
  }
}

/**
 * Infers the types of a key's parts. A small bigint unpacks as a number, so it is detected by packing the part again: a
 * number gives different bytes.
 */
const keyTypesOf = (packed: Uint8Array): ReadonlyArray<string> => {
  const types: Array<string> = []
  for (const [at, part] of unpackKey(packed, []).entries()) {
    const isSame = startsWith(packed, packKey(unpackKey(packed, types).slice(0, at + 1)))
    types.push(isBytes(part) ? "bytes" : isSame ? typeof part : "bigint")
  }
  return types
}

/** Returns false, and writes no shape, if no row is left or if the keys were written by another program. */
export const replaceShape = async (transaction: Transact, name: string): Promise<boolean> => {
  const head = rowsOf(name)
  let key: ReadonlyArray<string> | undefined
  let migrations = 0
  for await (const pairs of pagesOf(transaction, head)) {
    for (const [stored, bytes] of pairs) {
      const { encoded, version } = decodeRow(bytes)
      key ??= unlessForeign(() => keyTypesOf(stored.subarray(head.length)))
      if (key === undefined || unlessForeign(() => [decodeValue(encoded)]) === undefined) return false
      migrations = Math.max(migrations, version)
    }
  }
  for await (const pairs of pagesOf(transaction, allIndexesOf(name))) {
    await transaction(async (txn) => {
      for (const [entry, packed] of pairs) if ((tupleLength(packed) ?? 0) > 0) txn.delete(entry)
    })
  }
  if (key === undefined) return false
  await transaction(async (txn) => {
    txn.put(shapeKey(name), encodeValue({ version: 1, key, unique: [], index: [], migrations }))
    // The new shape counts its changes from 0 again, which could make the position of an old backfill valid.
    txn.delete(progressKey(name))
  })
  return true
}
