/**
 * Pessimistic locks: a transaction locks keys while it runs, before it knows their new values. `forUpdateTs` is the timestamp
 * at which it reads the locked keys. A version after that is a conflict: the client takes a newer timestamp and asks again.
 *
 * With wake-up mode ForceLock the key is locked in spite of the conflict, and the reply has the newer version.
 * Source: tikv `src/storage/txn/actions/acquire_pessimistic_lock.rs`.
 */
import { kvrpcpb, RERUN_SOURCE } from "@reefkv/wire"
import { aborted, alreadyExists, type KeyFailure, keyIsLocked, keyIsShared, writeConflict } from "./KeyFailure.ts"
import type { LockRecord } from "./LockRecord.ts"
import { type MvccKey, mvccKey } from "./MvccKey.ts"
import type { Version } from "./MvccReader.ts"
import type { MvccTxn } from "./MvccTxn.ts"
import { acceptsSharer } from "./SharedLocks.ts"
import type { TxnMemory } from "./TxnMemory.ts"

export interface LockedKey {
  /** The key's value. It is undefined if the key does not exist, or if the value was not requested. */
  readonly value: Uint8Array | undefined
  readonly exists: boolean
  /** The commit timestamp of a version newer than `forUpdateTs`, or 0n if there is none. */
  readonly conflictTs: bigint
}

/** Locks one key. Throws KeyFailure; its kind is "locked" if the request can wait for another transaction. */
export const lockPessimistically = (
  txn: MvccTxn,
  request: kvrpcpb.PessimisticLockRequest,
  mutation: kvrpcpb.Mutation,
  memory: TxnMemory
): LockedKey => {
  const { checkExistence, lockOnlyIfExists, returnValues } = request
  const key = mvccKey(mutation.key)
  const mustNotExist = mutation.assertion === kvrpcpb.Assertion.NotExist
  const isShared = mutation.op === kvrpcpb.Op.SharedPessimisticLock
  if (!isShared && mutation.op !== kvrpcpb.Op.PessimisticLock) {
    throw aborted(`a pessimistic lock request does not support mutations of type ${mutation.op}`)
  }
  if (lockOnlyIfExists && !returnValues) {
    throw aborted("lock_only_if_exists needs return_values")
  }
  if (mustNotExist || returnValues || checkExistence) memory.onRead(request.forUpdateTs)
  const lock = checkLocks(txn, key, isShared)
  if (lock === undefined) return lockFree(txn, request, key, mustNotExist, isShared, memory)
  if (lock.type !== "pessimistic") throw aborted(`transaction ${txn.startTs} has already prewritten this key`)
  return lockAgain(txn, request, key, mustNotExist, lock)
}

/** True if the request takes its lock in spite of a newer write. */
export const isForceLock = ({ wakeUpMode }: kvrpcpb.PessimisticLockRequest): boolean =>
  wakeUpMode === kvrpcpb.PessimisticLockWakeUpMode.WakeUpModeForceLock

/**
 * Returns the transaction's own lock on the key, if any. Throws KeyFailure if the locks of other transactions block the
 * request.
 */
const checkLocks = (txn: MvccTxn, key: MvccKey, isShared: boolean): LockRecord | undefined => {
  const stored = txn.storedLock(key)
  if (stored?.type !== "shared") {
    if (stored !== undefined && stored.startTs !== txn.startTs) throw keyIsLocked(key, stored)
    return stored
  }
  const own = txn.lock(key)
  // Refuse to upgrade a shared lock, because two sharers that both upgrade would deadlock.
  if (own !== undefined && !isShared) throw aborted("a shared lock cannot become an exclusive one")
  if (own === undefined && (!isShared || !acceptsSharer(stored))) throw keyIsShared(key, stored)
  return own
}

const lockFree = (
  txn: MvccTxn,
  request: kvrpcpb.PessimisticLockRequest,
  key: MvccKey,
  mustNotExist: boolean,
  isShared: boolean,
  memory: TxnMemory
): LockedKey => {
  const { reader, startTs } = txn
  const newest = reader.newest(key)
  const newer = newest !== undefined && newest.commitTs > request.forUpdateTs ? newest : undefined
  const conflicting =
    request.context?.requestSource === RERUN_SOURCE ? firstCommit(txn, key, newer, request.forUpdateTs) : newer
  if (conflicting !== undefined && !isForceLock(request)) throw conflict(txn, request, key, conflicting)
  if (newest !== undefined && newest.commitTs >= startTs) checkNotRolledBack(txn, key)
  if (conflicting !== undefined) checkNotCommitted(txn, key, conflicting, memory)

  const isValueNeeded = request.returnValues || request.checkExistence || conflicting !== undefined
  const put = isValueNeeded || mustNotExist ? reader.newestPut(key) : undefined
  if (mustNotExist && put !== undefined) {
    throw conflicting === undefined ? alreadyExists(key) : conflict(txn, request, key, conflicting)
  }
  if (!request.lockOnlyIfExists || put !== undefined) {
    const lock: LockRecord = {
      type: "pessimistic",
      primary: request.primaryLock,
      startTs,
      ttlMs: request.lockTtl,
      forUpdateTs: conflicting?.commitTs ?? request.forUpdateTs,
      txnSize: 0n,
      minCommitTs: request.minCommitTs,
      hasConflict: conflicting !== undefined
    }
    if (isShared) txn.share(key, lock)
    else txn.putLock(key, lock)
  } else if (conflicting !== undefined) throw conflict(txn, request, key, conflicting)
  return found(txn, request, key, put, conflicting?.commitTs ?? 0n)
}

/**
 * Starting at `version`, returns the newest version after `ts` that is not the rollback of another transaction. TiKV
 * reports a conflict for such rollbacks too, although they change nothing. A retried transaction that locks its keys at
 * its snapshot timestamp would then conflict with every writer that rolled back in its favour.
 */
const firstCommit = (
  { reader, startTs }: MvccTxn,
  key: MvccKey,
  version: Version | undefined,
  ts: bigint
): Version | undefined => {
  let found = version
  while (found !== undefined && found.commitTs > ts && found.write.type === "rollback" && found.commitTs !== startTs) {
    found = reader.newest(key, found.commitTs - 1n)
  }
  return found !== undefined && found.commitTs > ts ? found : undefined
}

/**
 * Handles a key that the transaction has already locked. Either the request is a duplicate, or a later statement locks
 * the key again.
 */
const lockAgain = (
  txn: MvccTxn,
  request: kvrpcpb.PessimisticLockRequest,
  key: MvccKey,
  mustNotExist: boolean,
  lock: LockRecord
): LockedKey => {
  const hadConflict = isForceLock(request) && request.forUpdateTs < lock.forUpdateTs
  const forUpdateTs = hadConflict ? lock.forUpdateTs : request.forUpdateTs
  const isValueNeeded = request.returnValues || request.checkExistence || hadConflict
  if (isValueNeeded && forUpdateTs < lock.forUpdateTs) {
    // Another request has locked the key at a newer version. TiKV would return the outdated value as the locked one.
    const change = txn.reader.newestChange(key)
    if (change !== undefined && change.commitTs > forUpdateTs) throw conflict(txn, request, key, change)
  }
  const put = isValueNeeded || mustNotExist ? txn.reader.newestPut(key, forUpdateTs) : undefined
  if (mustNotExist && put !== undefined) {
    throw put.commitTs > request.forUpdateTs ? conflict(txn, request, key, put) : alreadyExists(key)
  }
  if (forUpdateTs > lock.forUpdateTs) {
    const { lockTtl: ttlMs, minCommitTs, primaryLock: primary } = request
    txn.putLock(key, { ...lock, primary, ttlMs, forUpdateTs, minCommitTs })
  }
  return found(txn, request, key, put, hadConflict ? lock.forUpdateTs : 0n)
}

const found = (
  { reader }: MvccTxn,
  { returnValues }: kvrpcpb.PessimisticLockRequest,
  key: MvccKey,
  put: Version | undefined,
  conflictTs: bigint
): LockedKey => ({
  value: put !== undefined && (returnValues || conflictTs !== 0n) ? reader.valueOf(key, put.write) : undefined,
  exists: put !== undefined,
  conflictTs
})

const conflict = (
  { startTs }: MvccTxn,
  { primaryLock }: kvrpcpb.PessimisticLockRequest,
  key: MvccKey,
  version: Version
): KeyFailure => writeConflict(key, startTs, primaryLock, version, kvrpcpb.WriteConflict_Reason.PessimisticRetry)

/** Throws if the transaction was rolled back on this key, so that a delayed lock request cannot lock the key again. */
const checkNotRolledBack = ({ reader, startTs }: MvccTxn, key: MvccKey): void => {
  const own = reader.newest(key, startTs)
  if (own?.commitTs === startTs && (own.write.type === "rollback" || own.write.hasOverlappedRollback)) {
    throw aborted(`transaction ${startTs} was rolled back`)
  }
}

/**
 * Throws if the transaction is known to have committed this key, so that a delayed lock request does not make other
 * writers wait. It searches the versions only if there is a sign of that commit, because each waiter of a hot key would
 * otherwise read all versions since its start. A lock that escapes this check cannot be prewritten (`checkOwnLock` in
 * prewrite.ts), and expires.
 */
const checkNotCommitted = ({ reader, startTs }: MvccTxn, key: MvccKey, newest: Version, memory: TxnMemory): void => {
  if (newest.write.startTs !== startTs && !memory.isCommitted(startTs)) return
  if (reader.outcome(key, startTs).type === "committed") throw aborted(`transaction ${startTs} has already committed`)
}
