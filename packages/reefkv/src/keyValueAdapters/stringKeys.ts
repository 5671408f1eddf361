/** Deletes rows by key prefix, in collections whose key is a single string. */

import type { Database, DatabaseTransaction } from "@reefkv/database"
import { afterDeletes, compoundWriteOf, encodeValue, packKey, pageBytesMax, textsWith } from "@reefkv/database"

/** The most rows that one transaction deletes. */
const deletedAtOnce = 256

/**
 * Calls `remove` for each page of the `rows`, whose keys start with `prefix`. With many rows this takes several
 * transactions, and is not atomic. The rows are read after the collection's earlier writes below the prefix have ended,
 * and before later ones begin.
 */
export const deleteBelow = (
  db: Database,
  collection: string,
  prefix: string,
  rows: AsyncIterable<readonly [readonly [string], unknown]>,
  remove: (tx: DatabaseTransaction, keys: ReadonlyArray<string>) => Promise<unknown>
): Promise<void> =>
  compoundWriteOf(db)(collection, textsWith(packKey([prefix])), async (transaction) => {
    let count = 0
    const deletePage = async (keys: ReadonlyArray<string>) => {
      await transaction((tx) => remove(tx, keys), { isolation: "snapshot" })
      count += keys.length
    }
    let page: Array<string> = []
    let bytes = 0
    try {
      for await (const [[key], value] of rows) {
        page.push(key)
        // Count the value's size too, because deleting a row reads it.
        bytes += key.length + encodeValue(value).length
        if (page.length < deletedAtOnce && bytes < pageBytesMax) continue
        await deletePage(page)
        page = []
        bytes = 0
      }
      if (page.length > 0) await deletePage(page)
    } catch (error) {
      throw afterDeletes(error, count)
    }
  })
