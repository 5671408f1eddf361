/**
 * Determines the status of a transaction whose locks another transaction has met. The primary key decides:
 *
 *   primary key                        answer                       change
 *   locked, not expired                the lock                     `minCommitTs` rises above the reader's timestamp
 *   locked, expired                    rolled back                  rollback
 *   committed, or rolled back before   that outcome                 none
 *   neither lock nor record            rolled back, or an error     rollback, if the request asks for it
 *
 * With async commit the locks of all keys decide, not the primary key alone: see `checkSecondaryLocks`. Source: tikv
 * `src/storage/txn/actions/check_txn_status.rs`, `commands/check_secondary_locks.rs`.
 */
import { equalBytes, type kvrpcpb, TIMESTAMP_MAX } from "@reefkv/wire"
import { primaryMismatch } from "./KeyFailure.ts"
import { type LockRecord, lockInfoOf } from "./LockRecord.ts"
import { type MvccKey, mvccKey } from "./MvccKey.ts"
import type { MvccTxn } from "./MvccTxn.ts"
import {
  decideWithoutLock,
  deletePreviousRollback,
  isLockExpired,
  noteRollback,
  putRollback,
  removeLock,
  type WhenUnknown
} from "./rollback.ts"

export type TxnStatus =
  /** `isPushed`: the transaction can only commit after the reader's timestamp, so the reader may ignore its locks. */
  | { readonly type: "locked"; readonly lock: LockRecord; readonly isPushed: boolean }
  | { readonly type: "committed"; readonly commitTs: bigint }
  | { readonly type: "rolledBack" }
  /** The outcomes that this request itself has decided. */
  | { readonly type: "expired" | "pessimisticLockExpired" | "rolledBackNow" | "ignored" }

/**
 * Checks a transaction's status at its primary key. Throws KeyFailure. A timestamp for which `mayBeFar` is true does
 * not raise `minCommitTs`, because the transaction could then not commit until that future time. Such a reader waits
 * for the lock, or asks again. For `mayPush`, see RefusedCommits.ts.
 */
export const checkTxnStatus = (
  txn: MvccTxn,
  request: kvrpcpb.CheckTxnStatusRequest,
  mayBeFar: (ts: bigint) => boolean = () => false,
  mayPush = true
): TxnStatus => {
  const { callerStartTs, currentTs, resolvingPessimisticLock } = request
  const key = mvccKey(request.primaryKey)
  const lock = txn.lock(key)
  const whenUnknown: WhenUnknown = !request.rollbackIfNotExist
    ? "fail"
    : resolvingPessimisticLock
      ? "ignore"
      : "protected rollback"
  if (lock === undefined || lock.startTs !== txn.startTs) return decideWithoutLock(txn, key, lock, whenUnknown)

  if (request.verifyIsPrimary && !equalBytes(key.user, lock.primary)) {
    if (resolvingPessimisticLock || lock.type !== "pessimistic") throw primaryMismatch(key, lock)
    // The caller met a prewritten lock, which names this key as the primary key. This pessimistic lock names another,
    // so it is a leftover.
    const status = decideWithoutLock(txn, key, undefined, whenUnknown)
    txn.unlock(key)
    return status
  }
  // The caller may have met a pessimistic lock that named this key, before the prewrite chose another primary key. A
  // secondary key must not pass for the primary: it lists no other keys, and the commit does not notice a push there.
  const isSecondary = lock.type !== "pessimistic" && !equalBytes(key.user, lock.primary)
  if (isSecondary && resolvingPessimisticLock) return { type: "ignored" }
  // A delayed request can have locked the key again after the transaction's end. Only that end counts then.
  const isForced = lock.type === "pessimistic" && lock.hasConflict
  const isExpired = isLockExpired(lock, currentTs)
  if (isForced || isExpired) {
    const outcome = txn.reader.outcome(key, txn.startTs)
    if (outcome.type === "committed" || (isForced && outcome.type === "rolledBack")) {
      txn.unlock(key)
      return outcome
    }
  }
  if (lock.secondaries !== undefined && !request.forceSyncCommit) return { type: "locked", lock, isPushed: false }

  if (isExpired) {
    if (lock.type === "pessimistic" && resolvingPessimisticLock) {
      txn.unlock(key)
      return { type: "pessimisticLockExpired" }
    }
    removeLock(txn, key, lock, { replacesOlder: true })
    return { type: "expired" }
  }
  const isNewestRead = callerStartTs === TIMESTAMP_MAX
  const pushed =
    isNewestRead || isSecondary || !mayPush || mayBeFar(callerStartTs)
      ? lock
      : pushMinCommitTs(txn, key, lock, callerStartTs, mayBeFar(currentTs) ? 0n : currentTs)
  const isPushed = isNewestRead || (callerStartTs !== 0n && pushed.minCommitTs > callerStartTs)
  return { type: "locked", lock: pushed, isPushed }
}

/**
 * Raises the lock's `minCommitTs` above the reader's timestamp. A lock without `minCommitTs` is not changed, because
 * its client does not expect it to rise.
 */
const pushMinCommitTs = (
  txn: MvccTxn,
  key: MvccKey,
  lock: LockRecord,
  callerStartTs: bigint,
  currentTs: bigint
): LockRecord => {
  if (lock.minCommitTs === 0n || callerStartTs < lock.minCommitTs) return lock
  const pushed = { ...lock, minCommitTs: currentTs > callerStartTs + 1n ? currentTs : callerStartTs + 1n }
  txn.putLock(key, pushed)
  return pushed
}

export type SecondaryLocks = Pick<kvrpcpb.CheckSecondaryLocksResponse, "locks" | "commitTs">

/**
 * Checks the secondary keys of an async commit. If all of them are locked, it returns their locks, and the transaction
 * counts as committed as far as these keys go. Otherwise it returns no locks, and the transaction's outcome: a commit
 * timestamp, or 0n for a rollback. A key with neither lock nor record gets a protected rollback, so that a delayed
 * prewrite cannot change the answer.
 */
export const checkSecondaryLocks = (txn: MvccTxn, keys: ReadonlyArray<Uint8Array>): SecondaryLocks => {
  const locks: Array<kvrpcpb.LockInfo> = []
  for (const user of keys) {
    const key = mvccKey(user)
    const lock = txn.reader.lock(key)
    const isOwn = lock?.startTs === txn.startTs
    if (isOwn && lock.type !== "pessimistic") {
      locks.push(lockInfoOf(key, lock))
      continue
    }
    if (isOwn) txn.unlock(key)
    const outcome = txn.reader.outcome(key, txn.startTs)
    if (outcome.type === "unknown") {
      if (lock !== undefined && !isOwn) noteRollback(txn, key, lock)
      putRollback(txn, key, outcome.overlapped, true)
      deletePreviousRollback(txn, key)
    }
    return { locks: [], commitTs: outcome.type === "committed" ? outcome.commitTs : 0n }
  }
  return { locks, commitTs: 0n }
}
