/** Collections whose keys are one string, by the beginning of that string. */

import { encodeValue, join, packKey } from "@reefkv/format"
import type { Collection } from "./collections/Collection.ts"
import type { TableReader } from "./collections/Table.ts"
import { afterDeletes } from "./common/errors.ts"
import { pageBytesMax } from "./common/PageSize.ts"
import { compoundWriteOf } from "./compoundWrite.ts"
import type { Database } from "./Database.ts"

/** The most rows that one transaction deletes. */
const deletedAtOnce = 256

type IsWanted = (key: string) => boolean

export async function* rowsWithPrefix<Value>(
  table: TableReader<[string], Value, never>,
  prefix: string,
  isWanted: IsWanted = () => true
) {
  for await (const row of table.list({ from: [prefix] })) {
    const [[key]] = row
    if (!key.startsWith(prefix)) return
    if (isWanted(key)) yield row
  }
}

/** Not atomic if there are many rows. `choose` runs after the earlier writes of these rows, and before the later ones. */
export const deletePrefix = <Value>(
  db: Database,
  definition: Collection<[string], Value, Value, never>,
  prefix: string,
  choose: () => Promise<IsWanted | undefined>
): Promise<void> => {
  // A packed string ends with a zero, and UTF-8 never has the byte 255.
  const start = packKey([prefix]).subarray(0, -1)
  const claim = { start, end: join(start, Uint8Array.of(255)) }
  return compoundWriteOf(db)(definition.name, claim, async (transaction) =>
    deleteRows(transaction, definition, rowsWithPrefix(db.in(definition), prefix, await choose()))
  )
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
      // A deletion reads its row.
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
