/**
 * Transactions: several reads and writes that happen together or not at all, on keys anywhere in the cluster.
 *
 * All reads of a transaction see the state at its start, and it commits only if no other transaction has written one of its keys
 * since. With the default isolation, "snapshot", two transactions can still read what the other writes, and both commit ("write
 * skew"). The isolation "serializable" prevents that for all reads, and `getForUpdate` and `lock` for the keys that they lock.
 */
import { Context, type Effect, type Stream } from "effect"
import type { Block, BlockSince } from "../backup/blocks.ts"
import type { Bytes } from "../contract/Bytes.ts"
import type { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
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
} from "../contract/options.ts"

/**
 * The data at one timestamp. If a key is locked by a transaction that may have committed before that, a read waits until it is
 * decided.
 */
export interface Snapshot {
  readonly timestamp: Effect.Effect<bigint, KvError>
  /**
   * The clock offset: how many milliseconds the database's time is ahead of a system clock that was set back. Ask after
   * `timestamp`. Only the result of `snapshot` has it.
   */
  readonly leadMs?: Effect.Effect<number, KvError>
  readonly get: (key: Bytes) => Effect.Effect<Uint8Array | undefined, KvError>
  /** `get` for the most frequent calls. It rejects with KvError. */
  readonly getAsync: (key: Bytes) => Promise<Uint8Array | undefined>
  /** `get` without waiting, for a store in this process. Undefined: not possible now, so call `get`. Throws KvError. */
  readonly getNow: (key: Bytes) => FoundNow | undefined
  /** One value or undefined for each key, in the order of the keys. */
  readonly batchGet: (keys: Iterable<Bytes>) => Effect.Effect<Array<Uint8Array | undefined>, KvError>
  /** Entries in key order, read page by page. */
  readonly scan: (options?: TxnScanOptions) => Stream.Stream<Entry, KvError>
  /**
   * Keeps the versions of a snapshot until `release`, however long the pauses between its reads are. A scan does so by itself, and a
   * transaction has no need for it. `key`: one that the client may read; default is the start of the last scan.
   */
  readonly hold?: (key?: Bytes) => { release(): void }
}

/** Something that the transaction relies on and that can change, with the last timestamp for which it holds. */
export interface CommitLimit {
  readonly timestamp: bigint
  /** Finds out whether it still holds, and returns the new last timestamp; the old one if it does not. */
  readonly renew: Effect.Effect<bigint, KvError>
}

/** Reads see the writes of the transaction itself. All methods fail after its end. */
export interface Transaction extends Snapshot {
  readonly isolation?: Isolation
  /** Aborted on timeout, or if the client is closed while the body runs. Its reason is the error of the call. */
  readonly signal: AbortSignal
  /** Announces a large write, so that the default time limit grows. A `timeoutMs` of the call or of the client stays as it is. */
  readonly allowTimeFor: (keys: number, bytes: number) => void
  /** Writes stay in this process until the transaction commits. */
  readonly put: (key: Bytes, value: Bytes) => void
  /** A put of a new key: if the key exists at the commit, the transaction fails with `exists`. */
  readonly insert: (key: Bytes, value: Bytes) => void
  readonly delete: (key: Bytes) => void
  /**
   * Locks the key until the end of the transaction and returns its newest value. Waits while another transaction holds the lock.
   * From then on all reads of this key return that value, which can be newer than the snapshot.
   */
  readonly getForUpdate: (key: Bytes) => Effect.Effect<Uint8Array | undefined, KvError>
  /** The same for several keys; read them afterwards. */
  readonly lock: (keys: Iterable<Bytes>) => Effect.Effect<void, KvError>
  /** The transaction commits only up to the timestamp of the limit. If that has passed and cannot be renewed, it runs again. */
  readonly limitCommit: (limit: CommitLimit) => void
}

export interface TxnClientService {
  /**
   * Runs `body` and commits what it wrote. After a conflict with another transaction it runs `body` again, so `body` should have
   * no other effects. If `body` fails or is interrupted, nothing is written. At `timeoutMs` a running `body` is interrupted.
   *
   * Fails with `conflict` if there is no time or attempt left. After `undetermined` the transaction may have committed, or may
   * commit later.
   */
  readonly transaction: <A, E, R>(
    body: (txn: Transaction) => Effect.Effect<A, E, R>,
    options?: TransactionOptions
  ) => Effect.Effect<A, E | KvError, R>
  /** `transaction` for a body that returns a promise. Rejects with KvError, or with what `body` throws. */
  readonly transactionAsync: <A>(body: (txn: Transaction) => A | Promise<A>, options?: TransactionOptions) => Promise<A>
  readonly snapshot: (options?: SnapshotOptions) => Snapshot
  /**
   * `getNow` of a new snapshot, for a single read: it needs no timestamp. The value must not be changed, because the store may keep
   * it.
   */
  readonly newestNow: (key: Uint8Array) => FoundNow | undefined
  /**
   * Every change of the range that transactions commit, once and in the order of their commit timestamps. It has no end, and no
   * deadline: after a loss of stores or of the scheduler it goes on where it was. Fails with `too-old` if the stores have deleted
   * changes that the stream has not had, because it began at an old revision or its reader was too slow.
   * Without `since`, it begins when the stream is run.
   */
  readonly watch: (options?: WatchOptions) => Stream.Stream<Change, KvError>
  /**
   * Lets the stores delete versions that are older than `historyMs`, and ends transactions that began before that. Returns the
   * timestamp from which on snapshots can be read. A cluster does that by itself until the first call; from then on the program is
   * in charge, and must call it at intervals. TiKV never does it by itself; see `tikvHistoryMs`.
   */
  readonly collectGarbage: (options: GarbageOptions) => Effect.Effect<bigint, KvError>
  /** For backups: the first part of the range as of the timestamp. */
  readonly readBlock: (range: Range, timestamp: bigint, since?: BlockSince) => Effect.Effect<Block, KvError>
  /** For backups: the commit timestamp of the value that the key has as of the timestamp. Undefined if it has no value. */
  readonly commitTsAt?: (key: Uint8Array, timestamp: bigint) => Effect.Effect<bigint | undefined, KvError>
}

/** The service; `layerClient` in networkClient.ts provides it for a cluster. */
export class TxnClient extends Context.Service<TxnClient, TxnClientService>()("@reefkv/client/TxnClient") {}
