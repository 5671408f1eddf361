/** Where the write of a row reads and writes, and the read of the row that it replaces. */

import type { FoundNow, StoreTransaction } from "@reefkv/client"
import { onRowsRead } from "../../calls/CallMeter.ts"
import { decodeRow, type Row, rowKeyOf } from "../../format/layout.ts"
import type { ExpiryReader } from "../../store/expiries.ts"
import { hasExpired } from "../../store/storedRows.ts"
import type { ReferenceCheck } from "../references/ReferenceCheck.ts"

/** What the write of a row needs of its transaction. */
export interface RowStore extends ExpiryReader {
  readonly inner: StoreTransaction
  /** A buffer in front of a transaction lacks this method, because its `get` must see each key. */
  viewNow?(key: Uint8Array): FoundNow | undefined
  get(key: Uint8Array): Promise<Uint8Array | undefined>
  put(key: Uint8Array, value: Uint8Array): void
  delete(key: Uint8Array): void
  /** Set if the call checks the references of all its rows at its end. */
  readonly references?: ReferenceCheck | undefined
}

export interface Found extends Row {
  readonly isExpired: boolean
}

export const findRow = async (
  txn: RowStore,
  collection: string,
  packed: Uint8Array,
  prefetched?: FoundNow
): Promise<Found | undefined> => {
  const key = rowKeyOf(collection, packed)
  const now = prefetched ?? txn.viewNow?.(key)
  const bytes = now === undefined ? await txn.get(key) : now.value
  if (bytes === undefined) return undefined
  onRowsRead(txn.inner, 1)
  const row = decodeRow(bytes)
  const { encoded, expiresMs, version } = row
  const isExpired = expiresMs !== Number.POSITIVE_INFINITY && (await hasExpired(key, row, txn))
  return { encoded, expiresMs, version, isExpired }
}
