/**
 * Transactions: several reads and writes that happen together or not at all, on keys anywhere in the cluster.
 *
 * All reads of a transaction see the state at its start, and it commits only if no other transaction has changed what it has
 * read or written. The isolation "snapshot" checks only the written keys, so two transactions can read what the other writes,
 * and both commit ("write skew"). `getForUpdate` and `lock` prevent that for the keys that they lock.
 */
import { Context, type Effect, type Stream } from "effect"
import type { Block, BlockSince } from "../../backup/blocks.ts"
import type { Bytes } from "../../contract/Bytes.ts"
import type { KvError } from "../../contract/KvError.ts"
import type { Range } from "../../contract/keys.ts"
import type {
  Change,
  Entry,
  FoundNow,
  GarbageOptions,
  Isolation,
  SnapshotOptions,
  TransactionOptions,
  TxnScanOptions,
  WatchOptions
} from "../../contract/options.ts"

/**
 * A view of the data at one timestamp. If a key is locked by a transaction that may have committed before that
 * timestamp, a read waits until the outcome of that transaction is known.
 */
export interface Snapshot {
  readonly timestamp: Effect.Effect<bigint, KvError>
  /**
   * The clock offset: how many milliseconds the database's time is ahead of a system clock that was set back. Read it
   * after `timestamp` has completed. It exists only on the result of `snapshot`, not on transactions.
   */
  readonly leadMs?: Effect.Effect<number, KvError>
  readonly get: (key: Bytes) => Effect.Effect<Uint8Array | undefined, KvError>
  /** A promise version of `get`, for hot paths. It rejects with KvError. */
  readonly getAsync: (key: Bytes) => Promise<Uint8Array | undefined>
  /**
   * A synchronous `get`, for a store in this process. Returns undefined if the key cannot be read immediately, and the
   * caller must then use `get`. Throws KvError.
   */
  readonly getNow: (key: Bytes) => FoundNow | undefined
  /** One value or undefined for each key, in the order of the keys. */
  readonly batchGet: (keys: Iterable<Bytes>) => Effect.Effect<Array<Uint8Array | undefined>, KvError>
  /** Entries in key order, read page by page. */
  readonly scan: (options?: TxnScanOptions) => Stream.Stream<Entry, KvError>
  /**
   * Protects the snapshot from garbage collection until `release` is called, however long the pauses between its reads
   * are. Scans and transactions are protected automatically. `key` must be a key that the client has the right to read.
   * It defaults to the start of the last scan.
   */
  readonly hold?: (key?: Bytes) => { release(): void }
}

/** A condition that the transaction depends on, with the last timestamp up to which it is known to hold. */
export interface CommitLimit {
  readonly timestamp: bigint
  /** If the condition is that a row or counter has not expired, its key. An error then names it. */
  readonly expiringKey?: Uint8Array | undefined
  /**
   * Checks whether the condition still holds. Returns the new last timestamp if it does, and the old timestamp
   * otherwise.
   */
  readonly renew: Effect.Effect<bigint, KvError>
}

/** An open transaction. Its reads see its own writes. All methods fail once the transaction has ended. */
export interface Transaction extends Snapshot {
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
}

export interface TxnClientService {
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
  readonly snapshot: (options?: SnapshotOptions) => Snapshot
  /**
   * Reads the newest value of one key synchronously, like `getNow` on a new snapshot, but without obtaining a
   * timestamp. The value must not be changed, because the store may still use it.
   */
  readonly newestNow: (key: Uint8Array) => FoundNow | undefined
  /**
   * Streams every change that transactions commit in the range, exactly once and in commit timestamp order. The stream
   * never ends and has no deadline: after an outage of stores or of the scheduler, it resumes where it stopped. It
   * fails with `too-old` if the stores have deleted changes that it has not delivered yet, because it began at an old
   * revision or its reader was too slow. Without `since`, it starts at the time when the stream is run.
   */
  readonly watch: (options?: WatchOptions) => Stream.Stream<Change, KvError>
  /**
   * Lets the stores delete versions that are older than `historyMs`, and ends transactions that began before that.
   * Returns the oldest timestamp at which snapshots can still be read. A ReefKV cluster collects garbage automatically
   * until the first call. From then on the program is responsible, and must call this periodically. TiKV never collects
   * garbage by itself; see `tikvHistoryMs`.
   */
  readonly collectGarbage: (options: GarbageOptions) => Effect.Effect<bigint, KvError>
  /** Reads the first block of the range as of the timestamp. Backups use this. */
  readonly readBlock: (range: Range, timestamp: bigint, since?: BlockSince) => Effect.Effect<Block, KvError>
  /**
   * Returns the commit timestamp of the key's value as of `timestamp`, or undefined if the key has no value. Backups
   * use this.
   */
  readonly commitTsAt?: (key: Uint8Array, timestamp: bigint) => Effect.Effect<bigint | undefined, KvError>
}

/** The Effect service for transactions. `layerClient` in networkClient.ts provides it for a cluster. */
export class TxnClient extends Context.Service<TxnClient, TxnClientService>()("@reefkv/client/TxnClient") {}
