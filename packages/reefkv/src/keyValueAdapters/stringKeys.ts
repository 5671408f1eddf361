/** Deletes rows by key prefix, in collections whose key is a single string. */

import { afterDeletes, compoundWriteOf, pageBytesMax, textsWith } from "@reefkv/database/internal"
import type { Collection, Database } from "@reefkv/database/internal/api"
import { encodeValue, packKey } from "@reefkv/format"

/** The most rows that one transaction deletes. */
const deletedAtOnce = 256

type IsWanted = (key: string) => boolean

/**
 * Deletes the rows whose key starts with `prefix`. With many rows this takes several transactions, and is not atomic.
 * `choose` may return a filter for the keys; it runs after earlier writes to these rows have ended, and before later
 * writes begin.
 */
export const deletePrefix = <Value>(
  db: Database,
  definition: Collection<[string], Value, Value, never>,
  prefix: string,
  choose?: () => Promise<IsWanted | undefined>
): Promise<void> => {
  return compoundWriteOf(db)(definition.name, textsWith(packKey([prefix])), async (transaction) => {
    const isWanted = await choose?.()
    const where = isWanted && ((_: Value, [key]: [string]) => isWanted(key))
    return deleteRows(transaction, definition, db.in(definition).list({ startsWith: prefix, where }))
  })
}

const deleteRows = async <Value>(
  transaction: Database["transaction"],
  definition: Collection<[string], Value, Value, never>,
  rows: AsyncIterable<readonly [readonly [string], Value]>
): Promise<void> => {
  let count = 0
  const deletePage = async (keys: ReadonlyArray<string>) => {
    await transaction(
      async (tx) => {
        for (const key of keys) await tx.in(definition).delete(key)
      },
      { isolation: "snapshot" }
    )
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
}
