/**
 * The interface for most programs: promises, async iteration, `await using`. It names no type of Effect, so that the
 * declarations of the published package need no other package.
 */
import type {
  Bytes,
  CallOptions,
  Change,
  Entry,
  FoundNow,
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
} from "@reefkv/network-client/internal/types"
import type { SignalOptions } from "./endedBy.ts"

/** Reading starts with the iteration, and each iteration starts anew. Leaving the loop stops it. */
export interface Scan extends AsyncIterable<Entry> {
  /** Keys and values as text. */
  strings(): AsyncIterable<readonly [key: string, value: string]>
  /** The entries in the arrays in which they arrive. For many entries that is faster than one by one. */
  pages(): AsyncIterable<ReadonlyArray<Entry>>
  /** Reads all entries into an array. */
  toArray(): Promise<Array<Entry>>
}

/** Yields changes until you leave the loop or abort the option `signal`. Each iteration begins at `ready`. */
export interface Watch extends AsyncIterable<Change> {
  /** The revision after which it watches. Changes that are committed after a call of `watch` are never missed. */
  readonly ready: Promise<bigint>
}

/** The data at one moment. Later writes do not change what it reads. */
export interface KvSnapshot {
  get(key: Bytes): Promise<Uint8Array | undefined>
  /**
   * Works like `get`, but without a promise. An embedded store can nearly always answer. If the result is undefined,
   * call `get`.
   */
  getNow(key: Bytes): FoundNow | undefined
  getString(key: Bytes): Promise<string | undefined>
  /** One value or undefined for each key, in the order of the keys. */
  getMany(keys: Iterable<Bytes>): Promise<Array<Uint8Array | undefined>>
  scan(options?: TxnScanOptions): Scan
  /** The timestamp of the data, for `snapshot({ timestamp })` of this or another client. */
  timestamp(): Promise<bigint>
  /**
   * The clock offset: how many milliseconds the database's time is ahead of a system clock that was set back. Ask after
   * `timestamp`. Only the result of `snapshot` has it.
   */
  leadMs?(): Promise<number>
  /**
   * Protects the snapshot's versions from garbage collection until you call `release`. Scans and transactions do not
   * need this call.
   */
  hold?(): { release(): void }
}

/**
 * A condition that a transaction relies on. `timestamp` is the last timestamp at which the condition is known to hold.
 */
export interface CommitLimit {
  readonly timestamp: bigint
  /** Checks the condition again. Returns a later timestamp if the condition still holds, and the old one otherwise. */
  renew(): Promise<bigint>
}

/** Reads see the writes of the transaction itself. All methods fail after its end. */
export interface KvTransaction extends KvSnapshot {
  /** The isolation with which the transaction runs. */
  readonly isolation?: Isolation
  /** Aborted on timeout, or if the client is closed while the function runs. Its reason is the error of the call. */
  readonly signal: AbortSignal
  /** Announces a large write, so that the default time limit grows. A `timeoutMs` of the call or of the client stays as it is. */
  allowTimeFor(keys: number, bytes: number): void
  /** Writes happen at the end of the transaction, all or none. */
  put(key: Bytes, value: Bytes): void
  /** A put of a new key: if the key exists, the transaction fails with the reason `exists`. */
  insert(key: Bytes, value: Bytes): void
  delete(key: Bytes): void
  /**
   * Locks the key until the end of the transaction and returns its newest value. Waits while another transaction holds the lock.
   * From then on all reads of this key return that value, which can be newer than the snapshot.
   */
  getForUpdate(key: Bytes): Promise<Uint8Array | undefined>
  /** Locks several keys, like `getForUpdate`. Read their values afterwards. */
  lock(keys: Iterable<Bytes>): Promise<void>
  /** The transaction commits only up to the timestamp of the limit. If that has passed and cannot be renewed, it runs again. */
  limitCommit(limit: CommitLimit): void
}

/**
 * An ordered map from bytes to bytes. Keys and values can be given as strings, which stand for their UTF-8 bytes. They
 * are returned as `Uint8Array`, or as text by the methods that say so. Every rejection is a KvError.
 */
export interface ByteStore extends AsyncDisposable {
  /** The value, or undefined if the key does not exist. */
  get(key: Bytes, options?: CallOptions): Promise<Uint8Array | undefined>
  /** The value as text. */
  getString(key: Bytes, options?: CallOptions): Promise<string | undefined>
  /** One value or undefined for each key, in the order of the keys. Not a snapshot. */
  getMany(keys: Iterable<Bytes>, options?: CallOptions): Promise<Array<Uint8Array | undefined>>
  /** When this resolves, the value is durable and every later read returns it. */
  put(key: Bytes, value: Bytes, options?: PutOptions): Promise<void>
  /** Puts many entries at once: fast, but not atomic. */
  putMany(entries: Iterable<readonly [Bytes, Bytes]>, options?: PutOptions): Promise<void>
  delete(key: Bytes, options?: WriteOptions): Promise<void>
  deleteMany(keys: Iterable<Bytes>, options?: WriteOptions): Promise<void>
  /** Deletes all keys of the range; not atomic. */
  deleteRange(range: KeyRangeOptions, options?: WriteOptions): Promise<void>
  /** Entries in key order, read page by page during the iteration. */
  scan(options?: ScanOptions): Scan
  /** Writes `value` if the current value is `expected`; undefined means that the key must not exist. */
  compareAndSwap(key: Bytes, expected: Bytes | undefined, value: Bytes, options?: PutOptions): Promise<Swapped>
  /** Seconds until the value expires: Infinity if it does not expire, undefined if there is none. */
  getTtl(key: Bytes, options?: CallOptions): Promise<number | undefined>
  checksum(range?: KeyRangeOptions, options?: CallOptions): Promise<RangeChecksum>
  /**
   * Runs `body` and writes what it has put and deleted, all or nothing. After a conflict with another transaction it runs `body`
   * again, so `body` should have no other effects. If `body` throws, nothing is written.
   *
   * Transactions have keys of their own: they do not see what `put` has written, and `get` does not see what they write.
   */
  transaction<A>(body: (txn: KvTransaction) => A | Promise<A>, options?: TransactionOptions): Promise<A>
  /** The transactional data of this moment, or of an earlier timestamp. */
  snapshot(options?: SnapshotOptions): KvSnapshot
  /**
   * Every change that transactions commit in the range, once and in the order of their commits. It goes on after the loss of a
   * connection, a leader or a store; after a restart, pass the last `revision` as `since`. It does not show what `put` writes.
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
   * Waits up to 5 seconds for running transactions and up to 30 seconds for other writes (6 if its cluster is down), and closes the connections or
   * files. Calls that are still open fail. Can be called several times.
   */
  close(): Promise<void>
}
