/** Commit of one key: its lock becomes a write record. Source: tikv `src/storage/txn/actions/commit.rs`. */
import { equalBytes } from "@reefkv/wire"
import { aborted, commitTsExpired, txnLockNotFound } from "./KeyFailure.ts"
import type { LockRecord } from "./LockRecord.ts"
import type { MvccKey } from "./MvccKey.ts"
import type { MvccTxn } from "./MvccTxn.ts"

/** Commits one key. Does nothing if this transaction has already committed the key. Throws KeyFailure. */
export const commitKey = (txn: MvccTxn, key: MvccKey, commitTs: bigint): void => {
  const { reader, startTs } = txn
  const lock = txn.lock(key)
  if (lock === undefined || lock.startTs !== startTs) {
    if (reader.outcome(key, startTs).type === "committed") return
    throw txnLockNotFound(key, startTs)
  }
  if (commitTs < lock.minCommitTs) {
    if (reader.outcome(key, startTs).type === "committed") {
      // A delayed request has locked the key again after its commit. A long value belongs to that commit, and stays.
      txn.unlock(key)
      return
    }
    if (!isPushedSecondary(key, lock, commitTs)) throw commitTsExpired(key, lock, commitTs)
    if (lock.type === "lock") {
      // A record could replace the version that the transaction has locked, and the key needs none.
      txn.unlock(key)
      return
    }
  }
  // The transaction may have locked a version with this calculated timestamp, which its commit would replace. A client
  // of 0.12 does not check that, but tries again with a new timestamp.
  if (commitTs === lock.forUpdateTs && isInTwoPhases(lock) && equalBytes(key.user, lock.primary))
    throw commitTsExpired(key, { ...lock, minCommitTs: commitTs + 1n }, commitTs)
  // A pessimistic lock that was never prewritten is left over from a retried statement. It is removed without a write
  // record.
  if (lock.type !== "pessimistic") {
    // Refuse to commit a long value at or before the start timestamp, although TiKV accepts that in ResolveLock. Later
    // requests of the transaction would not find such a commit record, and could delete its value.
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

const isInTwoPhases = ({ secondaries, type }: LockRecord): boolean =>
  type !== "pessimistic" && secondaries === undefined

/**
 * Releases up to 0.12 could give a secondary key of a pessimistic transaction a `minCommitTs` above its commit timestamp: by
 * a push, if that key had been the primary key before the prewrite, or by a commit at `forUpdateTs`. The primary key has decided, so a refusal would block this key for good.
 */
const isPushedSecondary = (key: MvccKey, lock: LockRecord, commitTs: bigint): boolean =>
  isInTwoPhases(lock) && lock.forUpdateTs !== 0n && lock.forUpdateTs <= commitTs && !equalBytes(key.user, lock.primary)
