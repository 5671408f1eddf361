/**
 * Expiry is no write, so a serializable transaction cannot notice it by reading again. Instead it commits only before the first
 * row or counter expires that it has seen alive. Otherwise it runs again.
 */
import type { KvSnapshot, KvTransaction } from "@reefkv/client/facade"
import { later } from "@reefkv/format"
import { mapKey } from "@reefkv/wire"

/** A snapshot, a transaction, or a buffer in front of the transaction `inner`. */
export interface ExpiryReader
  extends Pick<KvSnapshot, "timestamp">,
    Partial<Pick<KvTransaction, "isolation" | "limitCommit">> {
  readonly inner?: ExpiryReader
}

class Expiries {
  /** The expiry times that the transaction has chosen itself, by `mapKey`. It sees those rows however long it takes. */
  readonly own = new Map<string, number>()
  firstMs = Number.POSITIVE_INFINITY
}

const byTransaction = new WeakMap<ExpiryReader, Expiries>()

const expiriesOf = (reader: ExpiryReader): Expiries | undefined => {
  if (reader.isolation !== "serializable") return undefined
  const expiries = byTransaction.get(reader) ?? new Expiries()
  byTransaction.set(reader, expiries)
  return expiries
}

/** The reader has seen the row or counter with this key, which expires later. */
export const onAlive = (reader: ExpiryReader, key: Uint8Array, expiresMs: number): void => {
  const txn = reader.inner ?? reader
  const expiries = expiriesOf(txn)
  if (expiries === undefined || expiresMs >= expiries.firstMs || expiries.own.get(mapKey(key)) === expiresMs) return
  const hasLimit = expiries.firstMs !== Number.POSITIVE_INFINITY
  expiries.firstMs = expiresMs
  if (hasLimit) return
  // One limit serves all rows, because the commit reads its timestamp after the function has ended.
  const lastTs = () => later(0n, Math.ceil(expiries.firstMs)) - 1n
  txn.limitCommit?.({
    get timestamp() {
      return lastTs()
    },
    renew: async () => lastTs()
  })
}

/** The transaction gives the row or counter with this key a new expiry time. */
export const onOwnExpiry = (txn: ExpiryReader, key: Uint8Array, expiresMs: number): void => {
  expiriesOf(txn.inner ?? txn)?.own.set(mapKey(key), expiresMs)
}
