/**
 * Implements the Engine on RocksDB, a log-structured store: writes go to a memtable, and background threads write and
 * compact sorted files. A write therefore costs the same however large the store is.
 *
 * The engine differs from plain RocksDB in these ways:
 *
 * - One RocksDB column family holds all our column families (Rows.ts), so that a crash leaves them at the same batch.
 * - A range delete only stores a tombstone, and the rows are deleted later (RangeTombstones.ts, Sweeper.ts).
 * - Writes are collected in our own memtables, each of which is committed to RocksDB as a whole on one of its threads
 *   (RocksdbMemTables.ts). RocksDB's write stalls therefore never block the calling thread.
 * - Our own journal makes writes durable, instead of RocksDB's write-ahead log (RocksdbJournal.ts).
 * - Our own Bloom filter answers most lookups of keys without versions (VersionFilter.ts).
 * - Scans remember where they have skipped many deleted rows (Gaps.ts).
 * - RocksDB's snapshot is taken lazily, just before the next commit (Snapshots.ts).
 *
 * After a failure on a background thread, RocksDB refuses writes. Each write then tries once to resume RocksDB, and
 * fails with the cause if it persists. RocksDB can resume after a full disk; other I/O errors need a restart. Each step
 * of the reclaimer checks for a background read error, and reports it.
 */

import { statfsSync } from "node:fs"
import { join } from "node:path"
import {
  BlockPool,
  CachedReads,
  closedError,
  type EngineError,
  type EngineService,
  type FlushFailure,
  fittingVolume,
  isBytes,
  LayeredView,
  MemTable,
  type Reclaim,
  SizeEstimate,
  type Syncing,
  sizeSource,
  VersionFilter,
  type WriteBatch,
  type WriteOp,
  Writes
} from "@reefkv/engine"
import { Effect, Exit, Semaphore } from "effect"
import type { Binding } from "./binding.ts"
import { Flusher } from "./Flusher.ts"
import { filterSourceOf } from "./filterSourceOf.ts"
import { Gaps } from "./Gaps.ts"
import { kind } from "./kind.ts"
import { MemTableCommit } from "./MemTableCommit.ts"
import { lowerMergePriority } from "./mergePriority.ts"
import { defaults, memtableShare, type RocksdbOptions } from "./options.ts"
import { Reclaimer } from "./Reclaimer.ts"
import { RocksdbJournal, replayJournal } from "./RocksdbJournal.ts"
import { isRangeDelete, RocksdbMemTables } from "./RocksdbMemTables.ts"
import { RocksdbView, type State } from "./RocksdbView.ts"
import { Rows } from "./Rows.ts"
import { fatalReadOf, isDefect, isSyncFailure, toEngineError } from "./rocksdbError.ts"
import { Snapshots } from "./Snapshots.ts"
import { rangesOf, sweepLimits } from "./Sweeper.ts"
import { dataFolder } from "./storeDirectory.ts"
import { readTombstones } from "./tombstoneRecords.ts"

export interface RocksdbEngineHandle extends EngineService, Syncing {
  /** One step of reclaiming disk space. */
  readonly reclaim: Reclaim
  /** Waits for a running write and sync, and closes the files. A second close does nothing. */
  readonly close: Effect.Effect<void>
}

/**
 * A journal file is full at this fraction of the size of RocksDB's own memtable, shortly before RocksDB would flush
 * anyway. Flushing earlier would be costly: after every four flushed files, however small, RocksDB compacts them with
 * up to 256 MiB of older files.
 */
const journalShare = 7 / 8
/**
 * The smallest size at which a journal file is full. While RocksDB's files are small, compactions are cheap, so the
 * journal is flushed early to keep it small too.
 */
const journalBytesMin = 4 * 1024 * 1024
/** Above this number of range tombstones, writes help to sweep, because each read and write searches them. */
const rangesMax = 2048

/** Opens the files of a directory whose lock the caller holds. Throws EngineError. */
export const openRocksdbEngine = (binding: Binding, options: RocksdbOptions): RocksdbEngineHandle =>
  new RocksdbEngineState(binding, options).service()

class RocksdbEngineState {
  private readonly directory: string
  private readonly rows: Rows
  private readonly filter: VersionFilter
  private readonly gaps: Gaps
  private readonly memtables: RocksdbMemTables
  private readonly journal: RocksdbJournal
  private readonly latest: LayeredView
  private readonly cached: CachedReads
  private readonly snapshots: Snapshots
  private readonly sizes: SizeEstimate
  private readonly flusher: Flusher
  private readonly reclaimer: Reclaimer
  /** Held by a step of the reclaimer, and by the close. */
  private readonly mutex = Semaphore.makeUnsafe(1)
  /** The latest state of RocksDB, without our memtables. */
  private state: State
  /** The number of the last batch that was committed to RocksDB. */
  private lastBatch: number
  private readonly threaded: boolean
  private closeFailure: EngineError | undefined
  /** The listener for a fatal read error. It is reset to undefined after it has been called. */
  private onFatalRead: ((error: EngineError) => void) | undefined
  private closed = false
  private hasClosedFiles = false

  constructor(binding: Binding, options: RocksdbOptions) {
    this.directory = options.directory
    this.threaded = options.syncThread ?? defaults.syncThread
    this.gaps = new Gaps(options.slowSeekMs ?? defaults.slowSeekMs)
    const { blocks, bsize } = statfsSync(options.directory)
    // The journal holds the writes of both memtables, so their size must fit the volume.
    const wantedBytes = options.writeBufferBytes ?? defaults.writeBufferBytes
    const bothMemTablesBytes = fittingVolume(blocks * bsize, wantedBytes, defaults.writeBufferBytes)
    const writeBufferBytes = Math.ceil(bothMemTablesBytes * (1 - memtableShare))
    this.rows = new Rows(binding, {
      path: join(options.directory, dataFolder),
      cacheBytes: options.cacheBytes ?? defaults.cacheBytes,
      writeBufferBytes
    })
    try {
      this.filter = new VersionFilter(filterSourceOf(this.rows), options.filterBytes ?? defaults.filterBytes)
      this.state = { tombstones: readTombstones(this.rows), pin: undefined }
      const tableBytes = options.tableBytes ?? bothMemTablesBytes * memtableShare
      const pool = new BlockPool(tableBytes)
      const first = new MemTable(new Writes(pool))
      const recovered = replayJournal(options.directory, this.rows, first)
      this.lastBatch = recovered.lastBatch
      this.memtables = new RocksdbMemTables({
        tableBytes,
        pool,
        first,
        // In an existing store, let the first memtable grow as large as RocksDB's own memtable. It holds what was
        // replayed after a crash, and the store's first read should not have to wait for RocksDB.
        firstBytes: this.rows.isEmpty() ? tableBytes : (tableBytes * (1 - memtableShare)) / memtableShare,
        commitOf: (memtable, sweeps, onEnd) => this.commitOf(memtable, sweeps, onEnd),
        latest: () => this.latest,
        onWritten: (ops) => this.onWritten(ops),
        isDelayed: () => this.rows.stalled
      })
      const openStates = () => {
        this.checkRead()
        return this.memtables.states
      }
      const shortcuts = { filter: this.filter, gaps: this.gaps }
      this.latest = new LayeredView(openStates, new RocksdbView(this.rows, () => this.state, shortcuts))
      this.cached = new CachedReads(this.latest, () => this.checkRead(), {
        versionBytes: options.versionCacheBytes ?? defaults.versionCacheBytes,
        rowBytes: options.rowCacheBytes ?? defaults.rowCacheBytes
      })
      this.snapshots = new Snapshots({
        rows: this.rows,
        latest: () => this.state,
        memtables: this.memtables,
        refusal: () => this.closedRefusal()
      })
      const liveBytes = (this.rows.isEmpty() ? 0 : this.rows.liveBytes()) + first.bytes
      this.sizes = new SizeEstimate(sizeSource(this.latest), liveBytes, { hasRawFamilies: true })
      lowerMergePriority()
      this.flusher = new Flusher(this.rows, this.threaded)
      this.reclaimer = new Reclaimer({
        rows: this.rows,
        sweep: () =>
          rangesOf(this.state.tombstones) > 0 || this.memtables.deletesRanges
            ? Effect.suspend(() => this.memtables.sweep())
            : undefined,
        flush: Effect.suspend(() => this.journal.trim),
        journalBytes: () => this.journal.sizeBytes
      })
      this.journal = new RocksdbJournal({
        directory: options.directory,
        recovered,
        flush: this.flush,
        fullBytes: () => Math.min(writeBufferBytes * journalShare, Math.max(journalBytesMin, this.rows.fileBytes()))
      })
    } catch (cause) {
      this.rows.close()
      throw cause
    }
  }

  service(): RocksdbEngineHandle {
    return {
      kind,
      hasRawFamilies: true,
      latest: this.cached,
      snapshot: this.snapshots.snapshot,
      write: (batch, { isBulk, sync }) => {
        const write = Effect.suspend(() => this.write(batch, sync))
        return isBulk === true ? Effect.andThen(this.memtables.bulkTurn, write) : write
      },
      sync: this.sync,
      setReserve: (bytes) => {
        this.reclaimer.reserveBytes = bytes
      },
      reclaim: this.alone(() =>
        this.closed ? Effect.succeed("idle") : Effect.ensuring(this.reclaimer.step, this.reportFatalRead)
      ),
      onFatalRead: (listener) => {
        this.onFatalRead = listener
      },
      approximateSize: (range) => {
        this.checkRead()
        return this.sizes.estimate(range)
      },
      stats: () => this.stats(),
      syncFailure: () => this.journal.failed ?? this.flusher.syncFailure ?? this.closeFailure,
      close: this.alone(() => this.close())
    }
  }

  private alone<A, E>(work: () => Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.uninterruptible(this.mutex.withPermits(1)(Effect.suspend(work)))
  }

  /**
   * Reports a read error on RocksDB's background threads to the listener. It runs after successful steps too, because
   * RocksDB's automatic compactions can also fail.
   */
  private readonly reportFatalRead: Effect.Effect<void> = Effect.sync(() => {
    const { onFatalRead, rows } = this
    if (onFatalRead === undefined) return
    const error = fatalReadOf(rows.failure, rows.path)
    if (error === undefined) return
    this.onFatalRead = undefined
    onFatalRead(error)
  })

  private closedRefusal(): EngineError | undefined {
    return this.closed ? closedError("engine", this.rows.path) : undefined
  }
  private checkRead(): void {
    if (this.closed) throw closedError("engine", this.rows.path)
  }

  private write(batch: WriteBatch, sync: boolean): Effect.Effect<void, EngineError> {
    const refusal = this.closedRefusal()
    if (refusal !== undefined) return Effect.fail(refusal)
    if (this.latest.scanning > 0 || this.cached.scanning > 0)
      throw new Error("Engine.write inside a scan of the latest state")
    const ops = batch.takeOps()
    // Validate all operations first, because a memtable cannot undo part of a batch.
    if (!ops.every(hasBytes)) throw new TypeError("keys and values are bytes")
    try {
      if (this.rows.failure !== undefined) this.rows.resume()
    } catch (cause) {
      return this.failed(cause)
    }
    const written = this.memtables.admit(() => {
      try {
        this.journal.append(ops)
      } catch (cause) {
        return this.failed(cause)
      }
      this.memtables.write(ops)
      this.journal.trimIfFull()
      return Effect.void
    })
    return sync ? Effect.andThen(written, this.sync) : written
  }

  private commitOf(
    memtable: MemTable,
    sweeps: boolean,
    onEnd: (failure: FlushFailure | undefined) => void
  ): MemTableCommit {
    const { tombstones } = this.state
    const { keepsUp, since } = this.reclaimer
    const helpOps = keepsUp && rangesOf(tombstones) <= rangesMax ? 0 : memtable.operations
    const lastBatch = this.lastBatch + memtable.batches
    return new MemTableCommit({
      rows: this.rows,
      filter: this.filter,
      memtable,
      lastBatch,
      tombstones,
      sweepOps: helpOps + (sweeps ? sweepLimits.opsPerStep : 0),
      swept: since,
      threaded: this.threaded,
      beforeCommit: () => this.snapshots.beforeCommit(),
      onCommitted: (after) => {
        this.state = { tombstones: after, pin: undefined }
        this.lastBatch = lastBatch
        this.gaps.onCommitted(memtable)
        onEnd(undefined)
      },
      onFailed: (cause) => onEnd(this.failed(cause))
    })
  }

  private onWritten(ops: ReadonlyArray<WriteOp>): void {
    const { since } = this.reclaimer
    const deletedBefore = this.sizes.deletedBytes
    this.sizes.note(ops)
    // Do not count range deletes here. They are counted with their true size when they are swept.
    if (!ops.some(isRangeDelete)) since.deletedBytes += this.sizes.deletedBytes - deletedBefore
    this.cached.onWrite(ops)
    for (const op of ops) {
      if (op.cf === "lock" || op.cf === "raft") continue
      if (op.type === "put") since.puts++
      else if (op.type === "delete") since.deletes++
    }
  }

  private failed(cause: unknown): Effect.Effect<never, EngineError> {
    return isDefect(cause) ? Effect.die(cause) : Effect.fail(toEngineError(cause, "writing", this.rows.path))
  }

  private readonly sync: Effect.Effect<void, EngineError> = Effect.suspend(() => {
    const refusal = this.closedRefusal()
    return refusal === undefined ? this.journal.sync(!this.threaded) : Effect.fail(refusal)
  })

  private readonly flush: Effect.Effect<void, EngineError> = Effect.suspend(() =>
    Effect.flatMap(this.memtables.flush(), () =>
      this.hasClosedFiles ? Effect.fail(closedError("engine", this.rows.path)) : this.flusher.flush
    )
  )

  private stats() {
    this.checkRead()
    const device = statfsSync(this.directory)
    return {
      kind,
      sizeBytes: this.rows.fileBytes() + this.journal.sizeBytes,
      reclaimableBytes: this.reclaimer.reclaimableBytes,
      reclaimedBytes: this.reclaimer.reclaimedBytes,
      capacityBytes: device.blocks * device.bsize,
      availableBytes: device.bavail * device.bsize,
      openSnapshots: this.snapshots.openSnapshots
    }
  }

  private close(): Effect.Effect<void> {
    if (this.closed) return Effect.void
    this.closed = true
    this.memtables.close()
    const closeFiles = Effect.callback<void, EngineError>((resume) =>
      this.flusher.close(() => {
        this.hasClosedFiles = true
        this.snapshots.close()
        resume(
          Effect.try({
            try: () => this.rows.close(),
            catch: (cause) => toEngineError(cause, "closing", this.rows.path)
          })
        )
      })
    )
    const removeJournal = Effect.try({
      try: () => this.journal.remove(),
      catch: (cause) => toEngineError(cause, "closing", this.rows.path)
    })
    const succeeds = (step: Effect.Effect<void, EngineError>) =>
      Effect.catch(Effect.as(step, true), (error) => {
        if (isSyncFailure(error)) this.closeFailure ??= error
        return Effect.as(Effect.logWarning(error.message), false)
      })
    // If RocksDB cannot write its files, the journal stays, and the next open replays it.
    return succeeds(this.flush).pipe(
      Effect.ensuring(this.journal.close),
      Effect.onExit((flushed) =>
        succeeds(Exit.isSuccess(flushed) && flushed.value ? Effect.andThen(closeFiles, removeJournal) : closeFiles)
      ),
      Effect.asVoid
    )
  }
}

const hasBytes = (op: WriteOp): boolean => {
  if (op.type === "put") return isBytes(op.key) && isBytes(op.value)
  return op.type === "delete" ? isBytes(op.key) : isBytes(op.start) && (op.type === "deleteFrom" || isBytes(op.end))
}
