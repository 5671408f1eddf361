/**
 * The exception for a transactional request that fails on a key. It carries the KeyError for the reply. When an MVCC
 * action throws it, none of the writes collected so far may be proposed. Source of the error formats: tikv
 * `src/storage/errors.rs`, `extract_key_error`.
 */
import { EMPTY, kvrpcpb, printable } from "@reefkv/wire"
import { type LockRecord, lockInfoOf } from "./LockRecord.ts"
import type { MvccKey } from "./MvccKey.ts"
import type { Version } from "./MvccReader.ts"
import { type SharedLocks, sharedLockInfoOf } from "./SharedLocks.ts"

/** The kinds of failure that some caller needs to distinguish. */
export type KeyFailureKind = "locked" | "conflict" | "pessimistic lock lost" | "assertion" | "other"

export class KeyFailure extends Error {
  override readonly name = "KeyFailure"
  readonly kind: KeyFailureKind
  readonly keyError: kvrpcpb.KeyError

  constructor(kind: KeyFailureKind, message: string, fields: Partial<kvrpcpb.KeyError>) {
    super(message)
    this.kind = kind
    this.keyError = kvrpcpb.KeyError.create(fields)
  }
}

/** Returns the result of `run`. If it throws a KeyFailure, returns the reply that `failed` builds from the error. */
export const orKeyError = <A>(run: () => A, failed: (error: kvrpcpb.KeyError) => A): A => {
  try {
    return run()
  } catch (failure) {
    if (failure instanceof KeyFailure) return failed(failure.keyError)
    throw failure
  }
}

/** Creates an abort error, which clients do not retry. */
export const aborted = (message: string): KeyFailure => new KeyFailure("other", message, { abort: message })

/** The failure of a rollback, because the transaction has already committed. */
export class AlreadyCommitted extends KeyFailure {
  readonly commitTs: bigint
  constructor(startTs: bigint, commitTs: bigint) {
    const message = `transaction ${startTs} has committed at ${commitTs}`
    super("other", message, { abort: message })
    this.commitTs = commitTs
  }
}

export const keyIsLocked = (key: MvccKey, lock: LockRecord, changes: Partial<kvrpcpb.LockInfo> = {}): KeyFailure => {
  const locked = { ...lockInfoOf(key, lock), ...changes }
  return new KeyFailure("locked", `${printable(key.user)} is locked by transaction ${lock.startTs}`, { locked })
}

/** Creates the error for a request that is blocked by shared locks. */
export const keyIsShared = (key: MvccKey, shared: SharedLocks): KeyFailure =>
  new KeyFailure("locked", `${printable(key.user)} is shared by ${shared.locks.length} transactions`, {
    locked: sharedLockInfoOf(key, shared)
  })

/** Creates a write conflict error. `conflicting` is the newer version that the transaction has not seen. */
export const writeConflict = (
  key: MvccKey,
  startTs: bigint,
  primary: Uint8Array,
  conflicting: Version,
  reason: kvrpcpb.WriteConflict_Reason
): KeyFailure => {
  const { commitTs, write } = conflicting
  return conflictFailure(
    `${printable(key.user)} has a version of ${commitTs}, transaction ${startTs} has to start again`,
    { startTs, conflictTs: write.startTs, conflictCommitTs: commitTs, key: key.user, primary, reason }
  )
}

const conflictFailure = (why: string, conflict: kvrpcpb.WriteConflict): KeyFailure => {
  // Old clients look only at `retryable`, and some at its first words.
  const message = `write conflict: ${why}`
  return new KeyFailure("conflict", message, { conflict, retryable: message })
}

/**
 * Creates the conflict that tells a waiting request to retry, because the lock that it waited for was released.
 * `commitTs` is the timestamp at which the holder committed this key, or 0n if it did not. Source: tikv
 * `lock_waiting_queue.rs`.
 */
export const lockReleased = (
  key: MvccKey,
  startTs: bigint,
  primary: Uint8Array,
  holderTs: bigint,
  commitTs: bigint
): KeyFailure =>
  conflictFailure(
    `transaction ${holderTs} has released ${printable(key.user)}, transaction ${startTs} has to ask again`,
    {
      startTs,
      conflictTs: holderTs,
      conflictCommitTs: commitTs,
      key: key.user,
      primary,
      reason: kvrpcpb.WriteConflict_Reason.PessimisticRetry
    }
  )

/**
 * Creates the conflict for a read with the isolation level RCCheckTS that met a lock or a version newer than its
 * timestamp. For a lock, the commit timestamp is reported as 0n.
 */
export const notNewest = (key: MvccKey, readTs: bigint, newer: Version | LockRecord): KeyFailure => {
  const isVersion = "commitTs" in newer
  return conflictFailure(
    `${printable(key.user)} may have a newer value than at ${readTs}, read it at a later timestamp`,
    {
      startTs: readTs,
      conflictTs: isVersion ? newer.write.startTs : newer.startTs,
      conflictCommitTs: isVersion ? newer.commitTs : 0n,
      key: key.user,
      primary: isVersion ? EMPTY : newer.primary,
      reason: kvrpcpb.WriteConflict_Reason.RcCheckTs
    }
  )
}

export const alreadyExists = (key: MvccKey): KeyFailure =>
  new KeyFailure("other", `${printable(key.user)} already exists`, {
    alreadyExist: kvrpcpb.AlreadyExist.create({ key: key.user })
  })

export const pessimisticLockLost = (key: MvccKey, startTs: bigint): KeyFailure => {
  // Tests of clients look for TiKV's name of the error.
  const message = `PessimisticLockNotFound: the lock of transaction ${startTs} on ${printable(key.user)} was lost`
  return new KeyFailure("pessimistic lock lost", message, { abort: message })
}

export const assertionFailed = (
  key: MvccKey,
  startTs: bigint,
  assertion: kvrpcpb.Assertion,
  existing: Version | undefined
): KeyFailure => {
  const expected = assertion === kvrpcpb.Assertion.Exist ? "should exist" : "should not exist"
  return new KeyFailure("assertion", `assertion of transaction ${startTs} failed: ${printable(key.user)} ${expected}`, {
    assertionFailed: kvrpcpb.AssertionFailed.create({
      startTs,
      key: key.user,
      assertion,
      existingStartTs: existing?.write.startTs ?? 0n,
      existingCommitTs: existing?.commitTs ?? 0n
    })
  })
}

export const txnLockNotFound = (key: MvccKey, startTs: bigint): KeyFailure => {
  const message = `${printable(key.user)} has no lock of transaction ${startTs}`
  const txnLockNotFound = kvrpcpb.TxnLockNotFound.create({ key: key.user })
  return new KeyFailure("other", message, { txnLockNotFound, retryable: message })
}

export const txnNotFound = (key: MvccKey, startTs: bigint): KeyFailure =>
  new KeyFailure("other", `${printable(key.user)} has no lock and no record of transaction ${startTs}`, {
    txnNotFound: kvrpcpb.TxnNotFound.create({ startTs, primaryKey: key.user })
  })

export const commitTsExpired = (key: MvccKey, lock: LockRecord, commitTs: bigint): KeyFailure => {
  const { minCommitTs, startTs } = lock
  const message = `transaction ${startTs} cannot commit ${printable(key.user)} at ${commitTs}, only from ${minCommitTs} on`
  return new KeyFailure("other", message, {
    commitTsExpired: kvrpcpb.CommitTsExpired.create({
      startTs,
      attemptedCommitTs: commitTs,
      key: key.user,
      minCommitTs
    })
  })
}

export const primaryMismatch = (key: MvccKey, lock: LockRecord): KeyFailure =>
  new KeyFailure("other", `${printable(key.user)} is not the primary key of transaction ${lock.startTs}`, {
    primaryMismatch: kvrpcpb.PrimaryMismatch.create({ lockInfo: lockInfoOf(key, lock) })
  })
