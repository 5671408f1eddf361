/** Options of a RocksDB engine, with defaults and their reasons. */

export interface RocksdbOptions {
  /** The data directory; created if absent. */
  readonly directory: string
  /**
   * The size of the cache of uncompressed blocks. All RocksDB engines of the process share this cache, and the engine
   * that was opened last sets its size. Default 12 MiB.
   */
  readonly cacheBytes?: number
  /** Memory for the filter of keys that have versions (`VersionFilter.ts`). Each byte serves up to two keys. Default 6 MiB. */
  readonly filterBytes?: number
  /**
   * Memory for writes that are not in a file yet. Up to `writeBuffersMax` times as much is used while data arrives
   * faster than files are written. After a crash the engine replays about this much of its journal. Default 48 MiB;
   * half of that would make compactions twice as frequent.
   */
  readonly writeBufferBytes?: number
  /** Writes are collected in a memtable of this size before RocksDB gets them (`RocksdbMemTables.ts`). Default: a quarter of `writeBufferBytes`. */
  readonly tableBytes?: number
  /** Memory for locks and versions that transactional reads need (`CachedReads`). Default 18 MiB. */
  readonly versionCacheBytes?: number
  /** Memory for single rows that `latest` has read, so that the next reads need no call to RocksDB. Default 12 MiB. */
  readonly rowCacheBytes?: number
  /**
   * If a seek takes at least this many milliseconds, later scans skip the empty range that it has crossed (`Gaps.ts`).
   * Default 0.5, which is about ten ordinary seeks.
   */
  readonly slowSeekMs?: number
  /**
   * Run syncs and commits on another thread, so that the calling thread is not blocked. Callers on simulated time set
   * this to false, because they need the result in the same event-loop tick. Default true.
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
  // 96 MiB is the default of `[storage] cache-size`.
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
