/** Calls that follow a failure of RocksDB. Their own errors must not hide that failure. */
import { codeOf } from "@reefkv/base"
import type { Binding } from "./binding.ts"

/**
 * Ends a transaction whose commit may have failed. RocksDB refuses to roll such a transaction back, but the commit has
 * already dropped its writes and locks. Source: `PessimisticTransaction::Commit` and `Rollback`.
 */
export const abortTransaction = (transaction: InstanceType<Binding["Transaction"]>): void => {
  try {
    transaction.abort()
  } catch (cause) {
    if (codeOf(cause) !== "ERR_INVALID_ARGUMENT") throw cause
  }
}

/**
 * Re-enables writes after a background failure. After a full disk RocksDB recovers by itself, and until then `resume`
 * fails only with "busy", so the original error is thrown instead.
 */
export const resumeWrites = (db: InstanceType<Binding["RocksDatabase"]>): void => {
  try {
    db.resume()
  } catch (cause) {
    throw codeOf(cause) === "ERR_BUSY" ? (db.getLastError() ?? cause) : cause
  }
  db.setLastError(null)
}
