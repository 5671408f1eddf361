/**
 * Goes through all rows of a collection while programs write. A page of rows is a transaction. Pages become smaller with each
 * conflict, so rows that change all the time do not stop the work.
 */
import type { ByteStore, KvTransaction } from "@reefkv/client/facade"
import { type Range, type Row, rowsOf, tuplesWith } from "@reefkv/format"
import { KvError } from "../common/errors.ts"
import { PageSize } from "../common/PageSize.ts"
import { hasExpired, readPage } from "../common/storedRows.ts"

/** The most rows in one transaction. */
const pageRowsMax = 128

/** `visit` gets the rows that have not expired, and can get one again after a conflict. */
export const forEachRow = async (
  store: ByteStore,
  collection: string,
  signal: AbortSignal,
  visit: (txn: KvTransaction, packed: Uint8Array, row: Row) => Promise<void>
): Promise<void> => {
  const prefix = rowsOf(collection)
  const size = new PageSize(pageRowsMax)
  let rest: Range | undefined = tuplesWith(prefix)
  while (rest !== undefined) {
    signal.throwIfAborted()
    const range: Range = rest
    const asked = size.rows
    const visitPage = async (txn: KvTransaction) => {
      size.rows = asked
      const page = await readPage(txn, range, size)
      for (const [key, row] of page.rows) {
        if (!(await hasExpired(row, txn))) await visit(txn, key.subarray(prefix.length), row)
      }
      return page.rest
    }
    try {
      // A single row is tried again until the time is over.
      rest = await store.transaction(visitPage, asked === 1 ? {} : { attempts: 1 })
    } catch (error) {
      if (!(error instanceof KvError) || error.reason !== "conflict") throw error
      size.shrink(asked)
    }
  }
}
