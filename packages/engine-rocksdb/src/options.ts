/** Options of a RocksDB engine, with defaults and their reasons. */

export interface RocksdbOptions {
  /** The data directory; created if absent. */
  readonly directory: string
  /**
   * Cache of uncompressed blocks, shared by all RocksDB engines of the process: the last one that is opened sets it. Default
   * 12 MiB.
   */
  readonly cacheBytes?: number
  /** Memory for the filter of keys that have versions (`VersionFilter.ts`). Each byte serves up to two keys. Default 6 MiB. */
  readonly filterBytes?: number
  /**
   * Memory for writes that are not in a file yet; up to `writeBuffersMax` times as much while files are written slower than
   * data arrives. Default 48 MiB. With half of it, files are merged twice as often; after a crash the engine replays about
   * this much of its journal.
   */
  readonly writeBufferBytes?: number
  /** Writes are collected in a memtable of this size before RocksDB gets them (`RocksdbMemTables.ts`). Default: a quarter of `writeBufferBytes`. */
  readonly tableBytes?: number
  /** Memory for locks and versions that transactional reads need (`CachedReads`). Default 18 MiB. */
  readonly versionCacheBytes?: number
  /** Memory for single rows that `latest` has read, so that the next reads need no call to RocksDB. Default 12 MiB. */
  readonly rowCacheBytes?: number
  /** After a seek that takes this long, later scans skip the range that it has passed (`Gaps.ts`). Default 0.5, about ten ordinary seeks. */
  readonly slowSeekMs?: number
  /**
   * Syncs and commits wait on a thread, so that the calling thread is not blocked. False for callers on simulated time,
   * which must have the result in the same event-loop tick. Default true.
   */
  readonly syncThread?: boolean
}

const mib = 1024 * 1024

/** How a store divides its memory for caches and memtables (`[storage] cache-size`). The raft log has a share of its own. */
export const sharesOf = (bytes: number) => ({
  cacheBytes: bytes / 8,
  filterBytes: bytes / 16,
  rowCacheBytes: bytes / 8,
  writeBufferBytes: bytes / 2,
  versionCacheBytes: (bytes * 3) / 16
})

export const defaults = {
  // As in the configuration of a store.
  ...sharesOf(96 * mib),
  slowSeekMs: 0.5,
  syncThread: true
} as const

/** The share of `writeBufferBytes` for our memtable. RocksDB's own memtable has the rest. */
export const memtableShare = 1 / 4
/** RocksDB stops writes when it has this many full memtables. */
export const writeBuffersMax = 4
/** Threads of RocksDB that write memtables to files and merge files. */
export const backgroundThreads = 2
