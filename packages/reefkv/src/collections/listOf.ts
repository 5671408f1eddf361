/** Lists with a limit and a cursor, made from a function that reads rows. */

import { checkSurplus } from "@reefkv/client/internal"
import { type Row, rowsOf, shown, unpackKey } from "@reefkv/format"
import { errorIn } from "../common/errors.ts"
import { PageItems } from "../common/PageItems.ts"
import { Turns } from "../common/Turns.ts"
import { handedOut, type ReadScope } from "./handedOut.ts"
import type { AnyCollection } from "./shapes.ts"
import type { FindOptions, List } from "./Table.ts"

/** `key` is the stored one. `place` is what a cursor holds, if that is not the row's own key. */
export type Listed = readonly [key: Uint8Array, row: Row, place?: Uint8Array]

export const countPages = async (pages: AsyncIterable<ReadonlyArray<Listed>>): Promise<number> => {
  let count = 0
  const turns = new Turns()
  for await (const page of pages) {
    count += page.length
    await turns.before(page.length)
  }
  return count
}

/** `read` gets the most rows that are needed, and returns them in pages. `count` returns their number. */
export const listOf = <Key, Value>(
  access: ReadScope,
  definition: AnyCollection,
  { limit }: FindOptions,
  read: (limit: number | undefined) => AsyncIterable<ReadonlyArray<Listed>>,
  count: (limit: number | undefined) => Promise<number>
): List<Key, Value> => {
  const { keyTypes, name } = definition
  if (limit !== undefined && !(Number.isSafeInteger(limit) && limit >= 0)) {
    throw errorIn(name, `limit must be a whole number from 0 on, this is ${shown(limit)}`)
  }
  const keyStart = rowsOf(name).length
  let last: Listed | undefined
  /** Ends with `last` unset, unless more rows follow. */
  const pages = async function* () {
    last = undefined
    if (limit === 0) return
    let left = limit ?? Number.POSITIVE_INFINITY
    const turns = new Turns()
    // One row more tells whether there is another page.
    for await (const page of read(limit === undefined ? undefined : limit + 1)) {
      // A row is read, decoded and handed out, which is about twice the work of other rows.
      const turn = turns.before(2 * page.length)
      if (turn !== undefined) await turn
      if (page.length > left) {
        yield page.slice(0, left)
        return
      }
      left -= page.length
      yield page
    }
    last = undefined
  }
  // The collection's types hold for everything that was written through it.
  const entryOf = (listed: Listed, value: unknown): [Key, Value] => {
    last = listed
    return [unpackKey(listed[0], keyTypes, keyStart) as Key, value as Value]
  }
  return {
    [Symbol.asyncIterator]: () =>
      new PageItems(pages(), (listed: Listed) => {
        const value = handedOut(access, definition, listed[1], listed[0])
        return value instanceof Promise ? value.then((ready) => entryOf(listed, ready)) : entryOf(listed, value)
      }),
    // Without the iterator, whose promises would take as long as the rows.
    toArray: async (...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("toArray", 0, surplus)
      const all: Array<[Key, Value]> = []
      for await (const page of pages()) {
        for (const listed of page) {
          const value = handedOut(access, definition, listed[1], listed[0])
          all.push(entryOf(listed, value instanceof Promise ? await value : value))
        }
      }
      return all
    },
    count: async (...surplus: ReadonlyArray<unknown>) => {
      checkSurplus("count", 0, surplus)
      return count(limit)
    },
    get cursor() {
      return last === undefined ? undefined : Buffer.from(last[2] ?? last[0].subarray(keyStart)).toString("base64url")
    }
  }
}

export const bytesOfCursor = (collection: string, cursor: unknown): Uint8Array => {
  if (typeof cursor === "string") return Buffer.from(cursor, "base64url")
  throw errorIn(collection, `the cursor is the one of an earlier list, this is ${typeof cursor}`)
}
