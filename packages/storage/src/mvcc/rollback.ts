/**
 * Rollback of one key. It removes the transaction's lock and value, and leaves a rollback record at the start timestamp, so
 * that a prewrite that arrives later fails.
 *
 * Two things can happen to that record:
 * - A newer rollback deletes older ones, because conflicts leave many on a hot key. Protected records stay: those of
 *   primary keys, those that other transactions have acted on, and those of pipelined transactions, which may flush the key
 *   once more.
 * - Another transaction may have committed at the same timestamp. Then its record gets a flag instead, and only if the
 *   rollback is protected.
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
 * As `rollbackKey`, but a key without the transaction's lock gets no record. The rollback must be recorded on another key,
 * because a late prewrite can still lock this one. Throws KeyFailure if the transaction has committed.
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
  // A prewrite that skips the check of versions can lock a key again after its commit.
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
 * The end of a transaction that has no lock on the key; `rolledBackNow` if this call decided it. `other` is the lock of
 * another transaction on the key.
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
 * Another transaction holds the lock and may commit at exactly this start timestamp, if its commit timestamp is calculated.
 * Its commit would overwrite the rollback record, so its lock has to remember the rollback.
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
