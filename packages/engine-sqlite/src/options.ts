/** Options of a SQLite store, with defaults and their reasons. */

export interface SqliteOptions {
  /** The directory of `data.db` and `raft.db`; created if absent. */
  readonly directory: string
  /**
   * The size at which a memtable is full, counting keys, values and 32 bytes per operation. A full memtable is written
   * to the file, while a second one receives writes and grows to half of this size meanwhile. Default 36 MiB; at most 1
   * GiB, and less on a small volume.
   */
  readonly tableBytes?: number
  /**
   * The first memtable has a different size on each store. Replicas receive the same writes, and would otherwise all
   * write their memtables at the same time, so that no quorum is fast. Default false.
   */
  readonly isStaggered?: boolean
  /** Page cache of the connection for `latest` reads. Default 4.5 MiB. */
  readonly cacheBytes?: number
  /** Memory for single rows that `latest` has read, so that the next reads need no call to SQLite. Default 12 MiB. */
  readonly rowCacheBytes?: number
  /**
   * Page cache of the raft log. Default 768 KiB, which is enough: appends write at the end of the file, and recent entries
   * are read from the cache of `entryCacheBytes`.
   */
  readonly raftCacheBytes?: number
  /** Page cache of each snapshot connection. Default 768 KiB, since there may be `snapshotConnectionsMax` of them. */
  readonly snapshotCacheBytes?: number
  /**
   * Maximum number of connections for snapshots. Snapshots share one until a memtable reaches the file. If all are in use, a
   * snapshot of a new state of the file waits. Default 32.
   */
  readonly snapshotConnectionsMax?: number
  /**
   * When a file of the raft log's journal has this size, the entries of the other file are written to `raft.db`, unless they are
   * compacted by then. Default 64 MiB: raft logs are compacted before that. Less on a small volume.
   */
  readonly logJournalBytes?: number
  /**
   * Write memtables and checkpoints on a worker thread. If false, or if the thread cannot start, that happens on the calling
   * thread. Default true.
   */
  readonly checkpointWorker?: boolean
  /**
   * Sync on a thread of the runtime's pool, so that the calling thread is not blocked. False for callers on simulated time,
   * which must wait for the result in the same event-loop tick. Default true.
   */
  readonly syncThread?: boolean
  /**
   * Small writes and rare steps may sync on the calling thread, which is cheaper than waking another one. If false, that happens only
   * while the store opens or closes, and when a copy replaces `data.db`. Default true, and false in a server.
   */
  readonly blockingSyncs?: boolean
  /** A close gives disk space back for about this long, if any is due. Default 0; the layers have `layerOptions`. */
  readonly reclaimAtCloseMs?: number
  /**
   * `data.db` records that it needs its journal only from the first step of `reclaim` on, which saves the first write three syncs.
   * Until then, the mark of a store's Raft log reveals missing journals. Default false; the layers have `layerOptions`.
   */
  readonly defersMark?: boolean
  /** Memory for recent log entries, which are read again for replication and apply. Default 4.5 MiB. */
  readonly entryCacheBytes?: number
  /** Memory for locks and versions that transactional reads need (`CachedReads`). Default 18 MiB. */
  readonly versionCacheBytes?: number
  /** Page cache of the worker thread, which reads and writes pages in key order. Default 1.5 MiB. */
  readonly workerCacheBytes?: number
}

const mib = 1024 * 1024

/** A random write writes whole pages, so small pages make it cheap. */
export const pageBytes = 4096

/** A larger memtable takes too long to be read after a crash, and to be written at a stop. */
const tableBytesMax = 256 * mib

/** How a store divides its memory for caches and memtables (`[storage] cache-size`). The shares add up to at most all of it. */
export const sharesOf = (bytes: number) => ({
  // The operating system caches the file too.
  cacheBytes: (bytes * 3) / 64,
  rowCacheBytes: bytes / 8,
  versionCacheBytes: (bytes * 3) / 16,
  // During a flush, the next memtable needs another half of this size. Each memtable changes most pages of a large
  // index, so fewer and larger memtables are much cheaper.
  tableBytes: Math.min((bytes * 3) / 8, tableBytesMax),
  entryCacheBytes: (bytes * 3) / 64,
  workerCacheBytes: bytes / 64,
  raftCacheBytes: bytes / 128,
  snapshotCacheBytes: bytes / 128
})

/** As in the configuration of a store. */
export const usualCacheBytes = 96 * mib

export const defaults = {
  ...sharesOf(usualCacheBytes),
  snapshotConnectionsMax: 32,
  logJournalBytes: 64 * mib,
  checkpointWorker: true,
  syncThread: true
} as const

/** A write-ahead log that has grown is truncated to this size when it is reused from its beginning. */
export const walBytesOf = (capacityBytes: number): number =>
  Math.ceil(Math.min(256 * mib, capacityBytes / 32 || 256 * mib))

/** Callers on simulated time cannot wait for another thread, whatever `blockingSyncs` says. */
export const mayBlock = ({ blockingSyncs = true, syncThread = defaults.syncThread }: SqliteOptions): boolean =>
  blockingSyncs || !syncThread

export const layerOptions = {
  /** Long enough for a program that only ever runs for a moment to get its space back in a few runs. */
  reclaimAtCloseMs: 250,
  defersMark: true
} as const

/** A write waits this long for a write of another process, such as a SQLite tool, before it fails with "locked". */
export const busyTimeoutMs = 1000
