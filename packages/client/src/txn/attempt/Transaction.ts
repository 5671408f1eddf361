/**
 * Transactions: several reads and writes that happen together or not at all, on keys anywhere in the cluster.
 *
 * All reads of a transaction see the state at its start, and it commits only if no other transaction has changed what it has
 * read or written. The isolation "snapshot" checks only the written keys, so two transactions can read what the other writes,
 * and both commit ("write skew"). `getForUpdate` and `lock` prevent that for the keys that they lock.
 */
import type { Effect } from "effect"
import type { Bytes } from "../../contract/Bytes.ts"
import type { KvError } from "../../contract/KvError.ts"
import type { Isolation, TransactionOptions } from "../../contract/options.ts"
import type { TransactionOperations } from "../../contract/TransactionOperations.ts"
import type { ViewReader } from "../reads/Reader.ts"
import type { Snapshot } from "../reads/Snapshot.ts"

/** A condition that the transaction depends on, with the last timestamp up to which it is known to hold. */
export interface CommitLimit {
  readonly timestamp: bigint
  /** If the condition is that a row or counter has not expired, its key. An error then names it. */
  readonly expiringKey?: Uint8Array | undefined
  /**
   * Checks whether the condition still holds. Returns the new last timestamp if it does, and the old timestamp
   * otherwise.
   */
  readonly renew: Effect.Effect<bigint, KvError> | (() => Promise<bigint>)
}

/** An open transaction. Its reads see its own writes. All methods fail once the transaction has ended. */
export interface Transaction extends Snapshot, TransactionOperations {
  readonly isolation?: Isolation
  /** Aborted on timeout, or if the client is closed while the body runs. Its reason is the error of the call. */
  readonly signal: AbortSignal
  /**
   * Announces a large write, so that the default timeout grows. An explicit `timeoutMs` of the call or of the client is
   * not changed.
   */
  readonly allowTimeFor: (keys: number, bytes: number) => void
  /** Sets the value of a key. Writes are buffered in this process until the transaction commits. */
  readonly put: (key: Bytes, value: Bytes) => void
  /** A put of a new key. If the key exists, as the transaction sees it at this call, the commit fails with `exists`. */
  readonly insert: (key: Bytes, value: Bytes) => void
  readonly delete: (key: Bytes) => void
  /**
   * Locks the key until the end of the transaction and returns its newest value. Waits while another transaction holds the lock.
   * From then on all reads of this key return that value, which can be newer than the snapshot.
   */
  readonly getForUpdate: (key: Bytes) => Effect.Effect<Uint8Array | undefined, KvError>
  /**
   * Locks several keys, as `getForUpdate` does, without returning their values. Later reads return their newest values.
   */
  readonly lock: (keys: Iterable<Bytes>) => Effect.Effect<void, KvError>
  /**
   * Requires the commit timestamp to be at most `limit.timestamp`. If that time has passed and the limit cannot be
   * renewed, the transaction is retried.
   */
  readonly limitCommit: (limit: CommitLimit) => void
  /**
   * Returns a reader that sees the transaction's writes so far, and no later writes. If `isolation` is "snapshot", its
   * reads are never added to the read set. If it is "serializable", the commit validates its reads, whatever the
   * isolation of the transaction.
   */
  frozen(isolation?: Isolation): ViewReader & { release(): void }
}

/** The two ways to run a transaction. */
export interface Transactions {
  /**
   * Runs `body` and commits what it wrote. After a conflict with another transaction it runs `body` again, so `body` should have
   * no other effects. If `body` fails or is interrupted, nothing is written. At `timeoutMs` a running `body` is interrupted.
   *
   * Fails with `conflict` if there is no time or attempt left. After `undetermined` the transaction may have committed or not.
   * A later read through this client gives the final answer.
   */
  readonly transaction: <A, E, R>(
    body: (txn: Transaction) => Effect.Effect<A, E, R>,
    options?: TransactionOptions
  ) => Effect.Effect<A, E | KvError, R>
  /** `transaction` for a body that returns a promise. Rejects with KvError, or with what `body` throws. */
  readonly transactionAsync: <A>(body: (txn: Transaction) => A | Promise<A>, options?: TransactionOptions) => Promise<A>
}
