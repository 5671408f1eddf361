/** Where the write of a row reads and writes, and the read of the row that it replaces. */

import type { StoreTransaction } from "@reefkv/client"
import { onRowsRead } from "../../calls/CallMeter.ts"
import { decodeRow, type Row, rowKeyOf } from "../../format/layout.ts"
import type { ExpiryReader } from "../../store/expiries.ts"
import { read } from "../../store/read.ts"
import { hasExpired } from "../../store/storedRows.ts"
import type { ReferenceCheck } from "../references/ReferenceCheck.ts"

/** What the write of a row needs of its transaction. */
export interface RowStore extends ExpiryReader {
  readonly inner: StoreTransaction
  get(key: Uint8Array): Promise<Uint8Array | undefined>
  put(key: Uint8Array, value: Uint8Array): void
  delete(key: Uint8Array): void
  /** Set if the call checks the references of all its rows at its end. */
  readonly references?: ReferenceCheck | undefined
}

export interface Found extends Row {
  readonly isExpired: boolean
}

/** Returns a promise only if it must. A buffer in front of a transaction has to see each key. */
export const storedValue = (txn: RowStore, key: Uint8Array) => (txn.inner === txn ? read(txn.inner, key) : txn.get(key))

export const findRow = async (
  txn: RowStore,
  collection: string,
  packed: Uint8Array,
  prefetched?: { readonly value: Uint8Array | undefined }
): Promise<Found | undefined> => {
  const key = rowKeyOf(collection, packed)
  const reading = prefetched === undefined ? storedValue(txn, key) : prefetched.value
  const bytes = reading instanceof Promise ? await reading : reading
  if (bytes === undefined) return undefined
  onRowsRead(txn.inner, 1)
  const row = decodeRow(bytes)
  const { encoded, expiresMs, version } = row
  const isExpired = expiresMs !== Number.POSITIVE_INFINITY && (await hasExpired(key, row, txn))
  return { encoded, expiresMs, version, isExpired }
}
