/**
 * Gives a collection whose shape is lost a shape without indexes, to which the program then adds its own. Without any shape, the
 * program would take the collection for empty, and its indexes for whole.
 */
import type { ByteStore } from "@reefkv/client/facade"
import {
  allIndexesOf,
  decodeRow,
  decodeValue,
  encodeValue,
  packKey,
  restOf,
  rowsOf,
  shapeKey,
  tupleLength,
  tuplesWith,
  unpackKey
} from "@reefkv/format/internal"
import { unlessForeign } from "@reefkv/format/internal/browse"
import { isBytes, startsWith } from "@reefkv/wire"

type Transact = ByteStore["transaction"]

const pairsPerPage = 256

async function* pagesOf(transaction: Transact, prefix: Uint8Array) {
  for (let range = tuplesWith(prefix); ; ) {
    const pairs = await transaction((txn) => txn.scan({ ...range, limit: pairsPerPage }).toArray())
    const last = pairs.at(-1)
    if (last === undefined) return
    yield pairs
    range = restOf(range, last[0])
  }
}

/** A small bigint is unpacked as a number, but a number is packed in another way. */
const keyTypesOf = (packed: Uint8Array): ReadonlyArray<string> => {
  const types: Array<string> = []
  for (const [at, part] of unpackKey(packed, []).entries()) {
    const isSame = startsWith(packed, packKey(unpackKey(packed, types).slice(0, at + 1)))
    types.push(isBytes(part) ? "bytes" : isSame ? typeof part : "bigint")
  }
  return types
}

/** Returns false if no row is left, or the keys are those of another program. */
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
  await transaction(async (txn) =>
    txn.put(shapeKey(name), encodeValue({ version: 1, key, unique: [], index: [], migrations }))
  )
  return true
}
