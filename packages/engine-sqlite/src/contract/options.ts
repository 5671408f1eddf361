/** The name and the options of a SQLite store, with defaults and their reasons. */

/** The engine's name in the configuration, in the marker of a data directory and in statistics. */
export const kind = "sqlite"

export interface SqliteOptions {
  /** The directory of `data.db` and `raft.db`; created if absent. */
  readonly directory: string
  /**
   * The size at which a memtable is full, counting keys, values and 32 bytes per operation. While a full memtable is
   * flushed to the file, a second memtable receives the writes, up to half of this size. Default 36 MiB; at most 1 GiB,
   * and less on a small volume.
   */
  readonly tableBytes?: number
  /**
   * If true, the first memtable has a different size on each store. Replicas receive the same writes, and would
   * otherwise all flush at the same time, which would slow down every quorum. Default false.
   */
  readonly isStaggered?: boolean
  /** Page cache of the connection for `latest` reads. Default 3 MiB. */
  readonly cacheBytes?: number
  /** Memory for verified blocks, so that the next reads need no call to SQLite. Default 22.5 MiB. */
  readonly blockCacheBytes?: number
  /**
   * Page cache of the raft log. Default 768 KiB, which is enough: appends write at the end of the file, and recent entries
   * are read from the cache of `entryCacheBytes`.
   */
  readonly raftCacheBytes?: number
  /** Page cache of each snapshot connection. Default 768 KiB, since there may be `snapshotConnectionsMax` of them. */
  readonly snapshotCacheBytes?: number
  /**
   * Maximum number of connections for snapshots. New snapshots share a connection until the next memtable is flushed.
   * If all connections are in use, a snapshot that needs a newer state of the file waits. Default 32.
   */
  readonly snapshotConnectionsMax?: number
  /**
   * The size at which a file of the Raft log's journal is full. The entries of the journal's other file are then moved
   * to `raft.db`, unless they have been compacted. Default 64 MiB, because Raft logs are usually compacted before that
   * size; less on a small volume.
   */
  readonly logJournalBytes?: number
  /**
   * Flush memtables and run checkpoints on a worker thread. If false, or if the thread cannot start, this work runs on
   * the calling thread. Default true.
   */
  readonly checkpointWorker?: boolean
  /** Called if a worker thread cannot start, or ends before its file is closed. Default: a warning in the log. */
  readonly onThreadLost?: (message: string) => void
  /**
   * Sync on the runtime's thread pool, so that the calling thread is not blocked. Callers on simulated time set this to
   * false, because they need the result in the same event-loop tick. Default true.
   */
  readonly syncThread?: boolean
  /**
   * Allow small writes and rare maintenance steps to sync on the calling thread, which is cheaper than waking another
   * thread. If false, the calling thread syncs only while the store opens or closes, and when a copy replaces
   * `data.db`. Default true, and false in a server.
   */
  readonly blockingSyncs?: boolean
  /**
   * The approximate time that a close may spend reclaiming disk space. Default 0; the Effect layers take their default
   * from `layerOptions`.
   */
  readonly reclaimAtCloseMs?: number
  /**
   * If true, `data.db` is marked as needing its journal only at the first step of `reclaim`, which saves three syncs in
   * the first write. Until then, missing journals are detected by the mark in the store's Raft log. Default false; the
   * Effect layers take their default from `layerOptions`.
   */
  readonly defersMark?: boolean
  /** Memory for recent log entries, which are read again for replication and apply. Default 4.5 MiB. */
  readonly entryCacheBytes?: number
  /**
   * Memory for locks and versions that transactional reads need (`CachedReads`). They get up to as much again while
   * `blockCacheBytes` is not used up. Default 9 MiB.
   */
  readonly versionCacheBytes?: number
  /** Page cache of the worker thread, which reads and writes pages in key order. Default 1.5 MiB. */
  readonly workerCacheBytes?: number
}

export const mib = 1024 * 1024

/** SQLite's page size. It is small because each random write rewrites a whole page. */
export const pageBytes = 4096

/**
 * The largest memtable that `sharesOf` chooses. A larger memtable would take too long to replay after a crash, and to
 * flush at shutdown.
 */
const tableBytesMax = 256 * mib

/** How a store divides its memory for caches and memtables (`[storage] cache-size`). The shares add up to at most all of it. */
export const sharesOf = (bytes: number) => ({
  // This page cache is for the inner pages of SQLite's B-tree. Its leaves are the blocks, which have their own cache.
  cacheBytes: bytes / 32,
  blockCacheBytes: (bytes * 15) / 64,
  versionCacheBytes: (bytes * 3) / 32,
  // During a flush, the next memtable takes up to half of this size in addition. Each flush changes most blocks of a
  // large tree, so fewer and larger memtables are much cheaper.
  tableBytes: Math.min((bytes * 3) / 8, tableBytesMax),
  entryCacheBytes: (bytes * 3) / 64,
  workerCacheBytes: bytes / 64,
  raftCacheBytes: bytes / 128,
  snapshotCacheBytes: bytes / 128
})

/** The default of `[storage] cache-size` in a store's configuration. */
export const usualCacheBytes = 96 * mib

export const defaults = {
  ...sharesOf(usualCacheBytes),
  snapshotConnectionsMax: 32,
  logJournalBytes: 64 * mib,
  checkpointWorker: true,
  syncThread: true
} as const

/** Returns the size to which a write-ahead log is truncated when it restarts, for a volume of `capacityBytes`. */
export const walBytesOf = (capacityBytes: number): number =>
  Math.ceil(Math.min(256 * mib, capacityBytes / 32 || 256 * mib))

/**
 * True if syncs may block the calling thread. They always may without `syncThread`, because callers on simulated time
 * cannot wait for another thread.
 */
export const mayBlock = ({ blockingSyncs = true, syncThread = defaults.syncThread }: SqliteOptions): boolean =>
  blockingSyncs || !syncThread

export const layerOptions = {
  /** This is long enough that a short-lived program reclaims its disk space within a few runs. */
  reclaimAtCloseMs: 250,
  defersMark: true
} as const

/** A write waits this long for a write of another process, such as a SQLite tool, before it fails with "locked". */
export const busyTimeoutMs = 1000
