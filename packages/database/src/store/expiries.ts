/**
 * Keeps transactions serializable although rows and counters expire. An expiry is not a write, so conflict detection
 * cannot notice it. Instead, a transaction must commit before the earliest expiry time among the live rows and counters
 * that it has read. A transaction that misses this limit is retried.
 */
import type { CommitLimit, KvSnapshot, StoreTransaction } from "@reefkv/client"
import { mapKey } from "@reefkv/wire"
import { later } from "../format/timestamps.ts"

/** A snapshot, a transaction, or a buffer in front of the transaction `inner`. */
export interface ExpiryReader extends Pick<KvSnapshot, "timestamp">, Pick<StoreTransaction, "isolation"> {
  limitCommit?(limit: CommitLimit): void
  readonly inner?: ExpiryReader
}

class Expiries {
  /**
   * The expiry times that the transaction itself has set, by `mapKey`. These times do not limit the commit: the
   * transaction sees such rows however long it runs.
   */
  readonly own = new Map<string, number>()
  firstMs = Number.POSITIVE_INFINITY
  /** The row or counter that expires at `firstMs`. */
  firstKey: Uint8Array | undefined
}

const byTransaction = new WeakMap<ExpiryReader, Expiries>()

const expiriesOf = (reader: ExpiryReader): Expiries | undefined => {
  if (reader.isolation !== "serializable") return undefined
  const expiries = byTransaction.get(reader) ?? new Expiries()
  byTransaction.set(reader, expiries)
  return expiries
}

/** Records that the reader has seen a live row or counter, and limits the commit to the time before `expiresMs`. */
export const onAlive = (reader: ExpiryReader, key: Uint8Array, expiresMs: number): void => {
  const txn = reader.inner ?? reader
  const expiries = expiriesOf(txn)
  if (expiries === undefined || expiresMs >= expiries.firstMs || expiries.own.get(mapKey(key)) === expiresMs) return
  const hasLimit = expiries.firstMs !== Number.POSITIVE_INFINITY
  expiries.firstMs = expiresMs
  // Copy the key, because it can be a view into a page of rows.
  expiries.firstKey = new Uint8Array(key)
  if (hasLimit) return
  // The limit is registered only once and follows `firstMs`. That suffices for all rows, because the commit reads the
  // limit after the transaction's function has ended.
  const lastTs = () => later(0n, Math.ceil(expiries.firstMs)) - 1n
  txn.limitCommit?.({
    get timestamp() {
      return lastTs()
    },
    get expiringKey() {
      return expiries.firstKey
    },
    renew: async () => lastTs()
  })
}

/** Records that the transaction has set a new expiry time for the row or counter with this key. */
export const onOwnExpiry = (txn: ExpiryReader, key: Uint8Array, expiresMs: number): void => {
  expiriesOf(txn.inner ?? txn)?.own.set(mapKey(key), expiresMs)
}

/** Lets the transaction commit although rows that it has read have expired since its start, as a single call may. */
export const ignoreExpiries = (txn: ExpiryReader): void => {
  const expiries = expiriesOf(txn.inner ?? txn)
  if (expiries !== undefined) expiries.firstMs = Number.NEGATIVE_INFINITY
}
