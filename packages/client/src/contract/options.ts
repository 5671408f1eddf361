/** The options and results of calls, which the Effect API and the promise API share. */
import type { Bytes } from "./Bytes.ts"

export interface CallOptions {
  /** Milliseconds until the call fails; default is the client's `timeoutMs`. */
  readonly timeoutMs?: number
  /** The column family; default is `default`. Others depend on the cluster's API version. */
  readonly columnFamily?: string
}

export interface WriteOptions extends CallOptions {
  /**
   * Makes the write atomic with respect to compare-and-swaps of the same key, at additional cost. It does not apply to
   * range deletes.
   */
  readonly atomic?: boolean
}

export interface PutOptions extends WriteOptions {
  /** Seconds until the value expires; without it the value does not expire. The cluster must support TTLs. */
  readonly ttlSeconds?: number
}

/** `[start, end)`; an absent bound is open. `prefix` replaces both and cannot be combined with them. */
export interface KeyRangeOptions {
  readonly start?: Bytes
  readonly end?: Bytes
  readonly prefix?: Bytes
}

export interface ScanOptions extends CallOptions, KeyRangeOptions {
  /** The maximum number of entries. By default there is no limit. */
  readonly limit?: number
  /** Reads in descending key order. */
  readonly reverse?: boolean
  /** Returns empty values; stores do not send them. */
  readonly keysOnly?: boolean
  /** The maximum number of entries per request. `timeoutMs` applies to each page. */
  readonly pageSize?: number
}

export interface ScanBatchOptions extends CallOptions {
  /** The maximum number of entries from each range. */
  readonly eachLimit: number
  readonly reverse?: boolean
  readonly keysOnly?: boolean
}

export type Entry = readonly [key: Uint8Array, value: Uint8Array]

export interface Swapped {
  readonly swapped: boolean
  /** The value before the call, whether it was replaced or not; undefined if there was none. */
  readonly previous: Uint8Array | undefined
}

export interface RangeChecksum {
  /** The xor of the CRC-64/XZ of each key and value; keys are in the form in which the store writes them. */
  readonly checksum: bigint
  readonly totalKvs: number
  readonly totalBytes: number
}

export interface TxnScanOptions extends KeyRangeOptions {
  /** The maximum number of entries. By default there is no limit. */
  readonly limit?: number
  /** Reads in descending key order. */
  readonly reverse?: boolean
  /** Returns empty values; stores do not send them. */
  readonly keysOnly?: boolean
}

/**
 * With `"snapshot"`, a transaction commits if no other transaction has written a key that it writes. With `"serializable"`, all that
 * it has read must be unchanged too, including absent keys and ranges. Such transactions behave as if they ran one at a time.
 */
export type Isolation = "snapshot" | "serializable"

export interface TransactionOptions {
  /** Default: the `isolation` of `open` or `connect`, or else `"serializable"`. */
  readonly isolation?: Isolation | undefined
  /** Milliseconds for the transaction with all its attempts; default is the client's `timeoutMs`. */
  readonly timeoutMs?: number
  /** The maximum number of times that `body` runs. Default: no limit other than `timeoutMs`. */
  readonly attempts?: number
  /**
   * Cancels the transaction. If the signal is aborted while `body` runs, the locks are released, nothing is written,
   * and the call fails with `closed`.
   */
  readonly signal?: AbortSignal | undefined
}

export interface SnapshotOptions {
  /**
   * Reads the data as of this timestamp. Default: now. Pass a timestamp that the database has returned. A timestamp in the
   * future is not a fixed state, because each read also sees the newest commits, and it makes commits slower until it is reached.
   */
  readonly timestamp?: bigint
  /**
   * Reads from any replica of a region, not only from its leader. The data is the same. With a `timestamp` that is a few seconds
   * old, most reads need no leader at all.
   */
  readonly fromReplicas?: boolean
  /** Milliseconds for each call; default is the client's `timeoutMs`. */
  readonly timeoutMs?: number
}

export interface GarbageOptions {
  /** How many milliseconds of history to keep. Snapshots and transactions that are older than this can fail. */
  readonly historyMs: number
  /** Milliseconds for the call; default is the client's `timeoutMs`. */
  readonly timeoutMs?: number
}

/**
 * Which changes of transactional data to watch: a range of keys, or all. On TiKV a change arrives up to `cdc.min-ts-interval` after
 * its commit, one second by default.
 */
export interface WatchOptions extends KeyRangeOptions {
  /**
   * Reports the changes after this revision, which is the `revision` of a change or the timestamp of a snapshot.
   * Default: changes from now on. Changes are available until garbage collection deletes their versions.
   */
  readonly since?: bigint
}

export interface Change {
  readonly type: "put" | "delete"
  readonly key: Uint8Array
  /** The new value, or undefined for a delete. */
  readonly value: Uint8Array | undefined
  /**
   * Pass this as `since` to resume after this change. Only the last change of a transaction has a revision of its own.
   * Resuming from any other change repeats the transaction from its first change.
   */
  readonly revision: bigint
}
