/** The interface of the reads of transactional keys. */
import type { Effect, Stream } from "effect"
import type { Block, BlockSince } from "../../backup/blocks.ts"
import type { Bytes } from "../../contract/Bytes.ts"
import type { KvError } from "../../contract/KvError.ts"
import type { Range } from "../../contract/keys.ts"
import type { Entry, SnapshotOptions, TxnScanOptions } from "../../contract/options.ts"
import type { Reader, ViewReader } from "./Reader.ts"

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
  /** `get` for the function of `transactionAsync`. It rejects with KvError. */
  readonly getAsync: (key: Bytes) => Promise<Uint8Array | undefined>
  /** One value or undefined for each key, in the order of the keys. */
  readonly batchGet: (keys: Iterable<Bytes>) => Effect.Effect<Array<Uint8Array | undefined>, KvError>
  /** Entries in key order, read page by page. */
  readonly scan: (options?: TxnScanOptions) => Stream.Stream<Entry, KvError>
  /**
   * Protects the snapshot from garbage collection until `release` is called, however long the pauses between its reads
   * are. Scans and transactions are protected automatically. `key` must be a key that the client has the right to read.
   * It defaults to the key of the last read.
   */
  readonly hold?: (key?: Bytes) => { release(): void }
  /** The operation behind all these reads. ReefKV's own packages also call it directly. */
  readonly reader: ViewReader
}

/** The reads of a client that belong to no transaction. */
export interface TxnReads {
  readonly snapshot: (options?: SnapshotOptions) => Snapshot
  /** Reads each request like a new snapshot, if possible without obtaining a timestamp. */
  readonly newest: Reader
  /** Reads the first block of the range as of the timestamp. Backups use this. */
  readonly readBlock: (range: Range, timestamp: bigint, since?: BlockSince) => Effect.Effect<Block, KvError>
  /**
   * Returns the commit timestamp of the key's value as of `timestamp`, or undefined if the key has no value. Backups
   * use this.
   */
  readonly commitTsAt?: (key: Uint8Array, timestamp: bigint) => Effect.Effect<bigint | undefined, KvError>
}
