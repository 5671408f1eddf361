/**
 * The promise-based interface of a store, which most programs use. It mentions no type of Effect, so that the
 * declarations of the published package need no other package. Those declarations and the API reference leave out the
 * members that are tagged as internal.
 */
import type { Bytes } from "../contract/Bytes.ts"
import type {
  CallOptions,
  Change,
  Entry,
  GarbageOptions,
  Isolation,
  KeyRangeOptions,
  PutOptions,
  RangeChecksum,
  ScanOptions,
  SnapshotOptions,
  Swapped,
  TransactionOptions,
  TxnScanOptions,
  WatchOptions,
  WriteOptions
} from "../contract/options.ts"
import type { ViewReader } from "../txn/reads/Reader.ts"
import type { SignalOptions } from "./endedBy.ts"

/**
 * The entries of a key range. Reading starts when you iterate, and each iteration starts from the beginning. Leaving
 * the loop stops the reading.
 */
export interface Scan extends AsyncIterable<Entry> {
  /** Yields the keys and values as strings. */
  strings(): AsyncIterable<readonly [key: string, value: string]>
  /** Yields the entries in batches, as they arrive. For many entries, that is faster than iterating one by one. */
  pages(): AsyncIterable<ReadonlyArray<Entry>>
  /** Reads all entries into an array. */
  toArray(): Promise<Array<Entry>>
}

/**
 * Yields changes until you leave the loop or abort the option `signal`. Each iteration begins at the revision of
 * `ready`.
 */
export interface Watch extends AsyncIterable<Change> {
  /**
   * Resolves with the revision after which the watch begins. Changes that are committed after the call of `watch` are
   * never missed.
   */
  readonly ready: Promise<bigint>
}

/** The data at one moment. Later writes do not change what it reads. */
export interface KvSnapshot {
  get(key: Bytes): Promise<Uint8Array | undefined>
  getString(key: Bytes): Promise<string | undefined>
  /** One value or undefined for each key, in the order of the keys. */
  getMany(keys: Iterable<Bytes>): Promise<Array<Uint8Array | undefined>>
  scan(options?: TxnScanOptions): Scan
  /** Returns the snapshot's timestamp. Any client can pass it to `snapshot({ timestamp })` to read the same data. */
  timestamp(): Promise<bigint>
  /**
   * Returns the clock offset: how many milliseconds the database's time is ahead of a system clock that was set back.
   * Call it after `timestamp`. Only the result of `snapshot` has this method.
   */
  leadMs?(): Promise<number>
  /**
   * Protects the snapshot's versions from garbage collection until you call `release`. Scans and transactions do not
   * need this call.
   */
  hold?(): { release(): void }
  /**
   * The operation behind `get`, `getMany` and `scan`, which ReefKV's own packages also call directly.
   * @internal
   */
  readonly reader: ViewReader
}

/**
 * A condition that a transaction relies on. `timestamp` is the last timestamp at which the condition is known to hold.
 */
export interface CommitLimit {
  readonly timestamp: bigint
  /** If the condition is that a row or counter has not expired, its key. An error then names it. */
  readonly expiringKey?: Uint8Array | undefined
  /**
   * Checks the condition again. Returns a later timestamp if the condition still holds, and otherwise the old
   * timestamp.
   */
  renew(): Promise<bigint>
}

/**
 * A running transaction on raw bytes, from `db.raw.transaction`. The `tx` of `db.transaction` is a `DatabaseTransaction`
 * instead. Reads see the transaction's own writes. All methods fail after the transaction has ended.
 */
export interface KvTransaction extends KvSnapshot {
  /** The isolation with which the transaction runs. */
  readonly isolation?: Isolation
  /**
   * This signal is aborted if the transaction times out, or if the client is closed while the transaction's function
   * runs. Its reason is the error with which the transaction fails.
   */
  readonly signal: AbortSignal
  /**
   * Extends the transaction's default timeout for a large write. It has no effect if the call or the client has set
   * `timeoutMs`.
   * @internal
   */
  allowTimeFor(keys: number, bytes: number): void
  /** Sets the value of a key. All writes are applied together when the transaction commits. */
  put(key: Bytes, value: Bytes): void
  /**
   * Works like `put` for a new key. If the key exists, the transaction fails with the reason `exists`. The transaction's
   * own earlier writes count, so a key that it has deleted can be inserted.
   */
  insert(key: Bytes, value: Bytes): void
  delete(key: Bytes): void
  /**
   * Locks the key until the end of the transaction and returns its newest value. Waits while another transaction holds the lock.
   * From then on all reads of this key return that value, which can be newer than the snapshot.
   */
  getForUpdate(key: Bytes): Promise<Uint8Array | undefined>
  /**
   * Locks several keys, like `getForUpdate`. Read their values afterwards: with snapshot isolation, a write of a locked
   * key does not conflict with changes from before the lock.
   */
  lock(keys: Iterable<Bytes>): Promise<void>
  /**
   * Lets the transaction commit only up to the limit's timestamp. If that timestamp has passed and the limit cannot be
   * renewed, the transaction is retried.
   * @internal
   */
  limitCommit(limit: CommitLimit): void
}

/**
 * An ordered map from bytes to bytes. Keys and values can be given as strings, which stand for their UTF-8 bytes. They
 * are returned as `Uint8Array`, or as text by the methods that say so. Every rejection is a KvError.
 */
export interface ByteStore extends AsyncDisposable {
  /** Returns the value, or undefined if the key does not exist. */
  get(key: Bytes, options?: CallOptions): Promise<Uint8Array | undefined>
  /** Returns the value as a string, or undefined if the key does not exist. */
  getString(key: Bytes, options?: CallOptions): Promise<string | undefined>
  /**
   * Returns a value or undefined for each key, in the order of the keys. The values are not read from a single
   * snapshot.
   */
  getMany(keys: Iterable<Bytes>, options?: CallOptions): Promise<Array<Uint8Array | undefined>>
  /**
   * Sets the value of a key. When the promise resolves, the value is durable. On a cluster, a write whose answer was lost
   * fails as `undetermined`, and may still be applied later.
   */
  put(key: Bytes, value: Bytes, options?: PutOptions): Promise<void>
  /** Puts many entries at once: fast, but not atomic. */
  putMany(entries: Iterable<readonly [Bytes, Bytes]>, options?: PutOptions): Promise<void>
  delete(key: Bytes, options?: WriteOptions): Promise<void>
  deleteMany(keys: Iterable<Bytes>, options?: WriteOptions): Promise<void>
  /** Deletes all keys of the range; not atomic. After `undetermined`, it can still delete keys that were written later. */
  deleteRange(range: KeyRangeOptions, options?: WriteOptions): Promise<void>
  /** Entries in key order, read page by page during the iteration. */
  scan(options?: ScanOptions): Scan
  /** Writes `value` if the current value is `expected`; undefined means that the key must not exist. */
  compareAndSwap(key: Bytes, expected: Bytes | undefined, value: Bytes, options?: PutOptions): Promise<Swapped>
  /**
   * Returns the seconds until the value expires. Returns Infinity if it does not expire, and undefined if the key does
   * not exist.
   */
  getTtl(key: Bytes, options?: CallOptions): Promise<number | undefined>
  checksum(range?: KeyRangeOptions, options?: CallOptions): Promise<RangeChecksum>
  /**
   * Runs `body` and commits all of its writes, or none. After a conflict with another transaction, `body` runs again,
   * so it should have no side effects. If `body` throws, nothing is written.
   *
   * Transactions use a separate key space. They do not see what this store's `put` has written, and its `get` does not
   * see what they write.
   */
  transaction<A>(body: (txn: KvTransaction) => A | Promise<A>, options?: TransactionOptions): Promise<A>
  /** Returns a read-only view of the transactional data as of now, or as of an earlier timestamp. */
  snapshot(options?: SnapshotOptions): KvSnapshot
  /**
   * Yields every change that transactions commit in the range, once and in commit order. The watch continues after the
   * loss of a connection, a leader or a store. To resume after a restart of your program, pass the last `revision` as
   * `since`. Writes of this store's `put`, which bypass transactions, are not reported.
   */
  watch(options?: WatchOptions & SignalOptions): Watch
  /**
   * Lets the stores delete versions of transactional data that are older than `historyMs`. Returns the oldest timestamp
   * at which snapshots can still be read.
   *
   * A cluster collects garbage automatically until the first call. After that, your program must call this method
   * regularly. On TiKV, set the option `tikvHistoryMs` instead.
   */
  collectGarbage(options: GarbageOptions): Promise<bigint>
  /**
   * Waits up to 5 seconds for running transactions, and up to 30 seconds for other writes, or 6 seconds if the cluster
   * is down. Then closes the connections or files. Calls that are still open fail. `close` can be called several times.
   */
  close(): Promise<void>
}
