/** Commit of one key: its lock becomes a write record. Source: tikv `src/storage/txn/actions/commit.rs`. */
import { aborted, commitTsExpired, txnLockNotFound } from "./KeyFailure.ts"
import type { MvccKey } from "./MvccKey.ts"
import type { MvccTxn } from "./MvccTxn.ts"

/** A key that this transaction has already committed is left as it is. Throws KeyFailure. */
export const commitKey = (txn: MvccTxn, key: MvccKey, commitTs: bigint): void => {
  const { reader, startTs } = txn
  const lock = txn.lock(key)
  if (lock === undefined || lock.startTs !== startTs) {
    if (reader.outcome(key, startTs).type === "committed") return
    throw txnLockNotFound(key, startTs)
  }
  if (commitTs < lock.minCommitTs) throw commitTsExpired(key, lock, commitTs)
  // A pessimistic lock that was never prewritten is a leftover of a retried statement. It only has to go.
  if (lock.type !== "pessimistic") {
    // Later requests of the transaction would not find such a commit, and could delete its long value. TiKV accepts it in ResolveLock.
    const hasLongValue = lock.type === "put" && lock.shortValue === undefined
    if (hasLongValue && commitTs <= startTs)
      throw aborted(`transaction ${startTs} cannot have committed at ${commitTs}, before its start`)
    txn.putWrite(key, commitTs, {
      type: lock.type,
      startTs,
      shortValue: lock.shortValue,
      hasOverlappedRollback: lock.rollbacks?.includes(commitTs) ?? false
    })
  }
  txn.unlock(key)
}
