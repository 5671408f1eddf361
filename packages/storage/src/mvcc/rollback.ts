/**
 * Rollback of one key. It removes the transaction's lock and value, and leaves a rollback record at the start
 * timestamp, so that a delayed prewrite fails.
 *
 * There are two special cases:
 * - A newer rollback deletes older rollback records, because conflicts leave many on a hot key. Protected records are
 *   kept. A record is protected if it is on a primary key, if another transaction has relied on it, or if it belongs to
 *   a pipelined transaction, which may flush the key again.
 * - Another transaction may have committed at the same timestamp, so that there is no place for the record. If the
 *   rollback is protected, that commit record gets a flag instead. Otherwise nothing is recorded.
 *
 * Source: tikv `src/storage/txn/actions/{cleanup,check_txn_status}.rs`.
 */
import { equalBytes, physicalMsOf } from "@reefkv/wire"
import { AlreadyCommitted, keyIsLocked, txnNotFound } from "./KeyFailure.ts"
import type { LockRecord } from "./LockRecord.ts"
import type { MvccKey } from "./MvccKey.ts"
import type { TxnOutcome, Version } from "./MvccReader.ts"
import type { MvccTxn } from "./MvccTxn.ts"
import { isProtectedRollback, rollbackRecord } from "./WriteRecord.ts"

export const isLockExpired = ({ startTs, ttlMs }: LockRecord, currentTs: bigint): boolean =>
  physicalMsOf(startTs) + ttlMs < physicalMsOf(currentTs)

/**
 * Rolls the transaction back on this key, whether or not it has a lock there. Throws KeyFailure if it has committed, or if
 * `currentTs` is not 0n and the lock has not expired.
 */
export const rollbackKey = (
  txn: MvccTxn,
  key: MvccKey,
  { currentTs = 0n, isProtected }: { readonly currentTs?: bigint; readonly isProtected: boolean }
): void => {
  const lock = txn.lock(key)
  if (lock?.startTs === txn.startTs) {
    if (currentTs !== 0n && !isLockExpired(lock, currentTs)) throw keyIsLocked(key, lock)
    removeLock(txn, key, lock, { replacesOlder: !isProtected })
    return
  }
  const outcome = decideWithoutLock(txn, key, lock, isProtected ? "protected rollback" : "rollback")
  if (outcome.type === "committed") throw new AlreadyCommitted(txn.startTs, outcome.commitTs)
}

/**
 * Like `rollbackKey`, but writes no rollback record if the transaction has no lock on the key. A delayed prewrite can
 * then still lock this key, so the rollback must be recorded on another key. Throws KeyFailure if the transaction has
 * committed.
 */
export const rollbackIfLocked = (txn: MvccTxn, key: MvccKey): void => {
  if (txn.lock(key)?.startTs === txn.startTs) {
    rollbackKey(txn, key, { isProtected: false })
    return
  }
  const outcome = txn.reader.outcome(key, txn.startTs)
  if (outcome.type === "committed") throw new AlreadyCommitted(txn.startTs, outcome.commitTs)
}

/** Removes the transaction's lock and its value, and records the rollback. Throws KeyFailure if it has committed. */
export const removeLock = (
  txn: MvccTxn,
  key: MvccKey,
  lock: LockRecord,
  { replacesOlder }: { readonly replacesOlder: boolean }
): void => {
  const outcome = txn.reader.outcome(key, txn.startTs)
  // The transaction can have committed despite this lock, because a duplicate prewrite that skips the conflict check
  // locks the key again.
  if (outcome.type === "committed") throw new AlreadyCommitted(txn.startTs, outcome.commitTs)
  if (outcome.type === "unknown") {
    if (lock.type === "put" && lock.shortValue === undefined) txn.deleteValue(key)
    const isProtected = equalBytes(key.user, lock.primary) || lock.generation !== undefined
    putRollback(txn, key, outcome.overlapped, isProtected)
    if (replacesOlder) deletePreviousRollback(txn, key)
  }
  txn.unlock(key)
}

/** How to treat a transaction that has neither a lock nor a record on the key. */
export type WhenUnknown = "rollback" | "protected rollback" | "fail" | "ignore"

/**
 * Determines the outcome of a transaction that has no lock on the key. Returns `rolledBackNow` if this call has rolled
 * it back. `other` is another transaction's lock on the key, if there is one.
 */
export const decideWithoutLock = (
  txn: MvccTxn,
  key: MvccKey,
  other: LockRecord | undefined,
  whenUnknown: WhenUnknown
): Exclude<TxnOutcome, { readonly type: "unknown" }> | { readonly type: "rolledBackNow" | "ignored" } => {
  const outcome = txn.reader.outcome(key, txn.startTs)
  if (outcome.type !== "unknown") return outcome
  if (whenUnknown === "fail") throw txnNotFound(key, txn.startTs)
  if (whenUnknown === "ignore") return { type: "ignored" }
  const isProtected = whenUnknown === "protected rollback"
  if (!isProtected) deletePreviousRollback(txn, key)
  else if (other !== undefined && outcome.overlapped === undefined) noteRollback(txn, key, other)
  putRollback(txn, key, outcome.overlapped, isProtected)
  return { type: "rolledBackNow" }
}

/**
 * Records this transaction's rollback in the lock of another transaction that uses async commit. That transaction's
 * calculated commit timestamp may equal this start timestamp, and its commit would then overwrite the rollback record.
 */
export const noteRollback = (txn: MvccTxn, key: MvccKey, other: LockRecord): void => {
  if (other.secondaries === undefined || txn.startTs < other.minCommitTs) return
  txn.putLock(key, { ...other, rollbacks: [...(other.rollbacks ?? []), txn.startTs] })
}

export const putRollback = (
  txn: MvccTxn,
  key: MvccKey,
  overlapped: Version | undefined,
  isProtected: boolean
): void => {
  const { startTs } = txn
  if (overlapped === undefined) txn.putWrite(key, startTs, rollbackRecord(startTs, isProtected))
  else if (isProtected) txn.putWrite(key, startTs, { ...overlapped.write, hasOverlappedRollback: true })
}

export const deletePreviousRollback = (txn: MvccTxn, key: MvccKey): void => {
  const previous = txn.reader.newest(key, txn.startTs)
  if (previous?.write.type === "rollback" && !isProtectedRollback(previous.write)) {
    txn.deleteWrite(key, previous.commitTs)
  }
}
