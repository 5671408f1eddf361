/** Lists with a limit and a cursor, made from a function that reads rows. */

import { type Row, rowsOf, shown, unpackKey } from "@reefkv/format"
import { errorIn } from "../common/errors.ts"
import { readValue } from "./readValue.ts"
import type { AnyCollection } from "./shapes.ts"
import type { FindOptions, List } from "./Table.ts"

/** `key` is the stored one. `place` is what a cursor holds, if that is not the row's own key. */
export type Listed = readonly [key: Uint8Array, row: Row, place?: Uint8Array]

/** `read` gets the most rows that are needed. */
export const listOf = <Key, Value>(
  definition: AnyCollection,
  { limit }: FindOptions,
  read: (limit: number | undefined) => Promise<AsyncIterable<Listed>>
): List<Key, Value> => {
  const { keyTypes, name } = definition
  if (limit !== undefined && !(Number.isSafeInteger(limit) && limit >= 0)) {
    throw errorIn(name, `limit must be a whole number from 0 on, this is ${shown(limit)}`)
  }
  const keyStart = rowsOf(name).length
  let last: Uint8Array | undefined
  const iterate = async function* () {
    last = undefined
    if (limit === 0) return
    let count = 0
    // One row more tells whether there is another page.
    for await (const [key, row, place] of await read(limit === undefined ? undefined : limit + 1)) {
      if (count === limit) return
      const packed = key.subarray(keyStart)
      const value = readValue(definition, row, key)
      last = place ?? packed
      count += 1
      // The collection's types hold for everything that was written through it.
      yield [unpackKey(packed, keyTypes), value instanceof Promise ? await value : value] as unknown as [Key, Value]
    }
    last = undefined
  }
  return {
    [Symbol.asyncIterator]: iterate,
    toArray: () => Array.fromAsync(iterate()),
    count: async () => {
      let count = 0
      for await (const _ of await read(limit)) count += 1
      return count
    },
    get cursor() {
      return last === undefined ? undefined : Buffer.from(last).toString("base64url")
    }
  }
}

export const bytesOfCursor = (collection: string, cursor: unknown): Uint8Array => {
  if (typeof cursor === "string") return Buffer.from(cursor, "base64url")
  throw errorIn(collection, `the cursor is the one of an earlier list, this is ${typeof cursor}`)
}
