/**
 * The operations on a running transaction that only ReefKV's own packages use. None of them waits, so the Effect
 * interface and the promise interface share them.
 */
import type { KvError } from "./KvError.ts"

export interface TransactionOperations {
  /** True if the store is in another process, so that each read costs a round trip. */
  readonly isRemote: boolean
  /** The transaction's timestamp, if it is already known and the transaction has not been abandoned. */
  readonly knownTimestamp: bigint | undefined
  /**
   * The key of the call's last conflict, if that attempt had only read the key (`Contention.readKey`). Any attempt of the
   * call can be asked, even one that has ended.
   */
  readonly conflictingRead: Uint8Array | undefined
  /** The commit timestamp of the last write that an earlier attempt has conflicted with, if it is known. */
  readonly winnerCommitTs: bigint | undefined
  readonly writtenKeyCount: number
  /**
   * Makes the transaction commit only if `key`, which it found to exist, still has some value. This works at either
   * isolation level.
   */
  relyOnPresence(key: Uint8Array): void
  /** Like `relyOnPresence`, for a key that the transaction found to be absent. */
  relyOnAbsence(key: Uint8Array): void
  /** Adds a key that was read with the isolation "snapshot" to the read set of a serializable transaction, as `get` would. The bytes must not change. */
  recordRead(key: Uint8Array, value: Uint8Array | undefined): void
  /**
   * Lets this attempt insert keys without first reading whether they exist. Returns undefined if it has to read. If a
   * store refuses the prewrite of a presuming attempt, the transaction neither waits nor fails. Its function runs again
   * at once, within the same timeout, and then has to read.
   */
  presumeAbsence(): Presumption | undefined
  /** Announces that the transaction will write the key that it reads first. Such transactions take turns in the store. */
  announceWrite(): void
  /**
   * If this attempt ends in a conflict, the function runs again without a wait or a rerun lock. It is for a function that
   * then writes other keys. The caller must limit how many attempts ask for it.
   */
  retryAtOnce(): void
  /**
   * Fails the transaction with `error`, and writes nothing. Has no effect once its function has ended.
   * @internal The published declarations cannot name `KvError`, which needs Effect.
   */
  abandon(error: KvError): void
}

export interface Presumption {
  /** Returns the value that the transaction has written to the key, without a read. The caller must not change it. */
  written(key: Uint8Array): Uint8Array | undefined
  /** Aborts this attempt. Whether the function returns or throws, it runs again, and then has to read. */
  stop(): void
}
