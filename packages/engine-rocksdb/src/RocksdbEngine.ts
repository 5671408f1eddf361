/**
 * The Engine on RocksDB, a log-structured store: writes go to a table in memory, and background
 * threads write sorted files and merge them. So a write costs the same however large the store is.
 *
 * Where it differs from what RocksDB offers:
 *
 * - One family of RocksDB holds all column families (Rows.ts), so that a crash leaves them at the same batch.
 * - Range deletes are records, and the rows are deleted later (GoneRanges.ts, Sweeper.ts).
 * - A snapshot is taken by the next write (Snapshots.ts).
 * - While RocksDB delays writes, a write waits on one of its threads, and later writes wait for it in the order of their
 *   calls. The calling thread is never blocked by a stall.
 * - After a failure of a background thread RocksDB refuses writes. Each write then tries once to continue, and fails with the
 *   cause if that remains.
 */
import { mkdirSync, statfsSync } from "node:fs"
import { dirname, join } from "node:path"
import { makeDirectory, syncDirectory } from "@reefkv/disk"
import {
  type EngineError,
  type EngineService,
  type Reclaim,
  SizeEstimate,
  type WriteBatch,
  type WriteOp,
  writeDirectoryMarker
} from "@reefkv/engine"
import { CachedReads } from "@reefkv/engine/cache"
import { Effect, Semaphore } from "effect"
import type { Binding } from "./binding.ts"
import { Flusher } from "./Flusher.ts"
import { notePut } from "./GoneRanges.ts"
import { type Gone, readGone, stageGone } from "./goneRecords.ts"
import { kind } from "./kind.ts"
import { Later } from "./Later.ts"
import { sizeSource } from "./measure.ts"
import { lowerMergePriority } from "./mergePriority.ts"
import { defaults, type RocksdbOptions } from "./options.ts"
import { Reclaimer } from "./Reclaimer.ts"
import { RocksdbView } from "./RocksdbView.ts"
import { Rows, type Stage } from "./Rows.ts"
import { closedError, isDefect, toEngineError } from "./rocksdbError.ts"
import { Snapshots } from "./Snapshots.ts"
import { rangesOf, sweep } from "./Sweeper.ts"
import { spaceOf } from "./spaces.ts"
import { dataFolder } from "./storeDirectory.ts"

export interface RocksdbEngineHandle extends EngineService {
  /** One step of giving disk space back. */
  readonly reclaim: Reclaim
  /** Waits for a running write and sync, and closes the files. A second close does nothing. */
  readonly close: Effect.Effect<void>
}

/** A commit can meet a checkpoint that changes RocksDB's tables; then it is repeated, at most this often. */
const commitsMax = 5
/**
 * A sync is welcome when the table in memory has this share of its size, shortly before RocksDB writes it anyway. After every four
 * files RocksDB merges them with up to 256 MiB of older ones, however small they are.
 */
const syncShare = 7 / 8
/** While the files are small, so are their merges. Then an earlier sync keeps the raft log small too. */
const syncBytesMin = 4 * 1024 * 1024
/** A step of its own sweeps as much as a write with so many operations: about 10 ms. */
const sweepOps = 1024
/** With more gone ranges writes help to sweep, because each write and read searches them. */
const rangesMax = 2048
/** What a row takes in that table besides its key and its value. */
const rowBytes = 32

/** Opens the files of a directory whose lock the caller holds. Throws EngineError. */
export const openRocksdbEngine = (binding: Binding, options: RocksdbOptions): RocksdbEngineHandle =>
  new RocksdbEngineState(binding, options).service()

class RocksdbEngineState {
  private readonly directory: string
  private readonly rows: Rows
  private readonly latest: RocksdbView
  private readonly cached: CachedReads
  private readonly snapshots: Snapshots
  private readonly sizes: SizeEstimate
  private readonly flusher: Flusher
  private readonly reclaimer: Reclaimer
  /** Held by a step of the reclaimer, and by the close. */
  private readonly turn = Semaphore.makeUnsafe(1)
  private gone: Gone
  private unsynced = false
  /** What the writes since the last sync take in RocksDB's table in memory. */
  private unsyncedBytes = 0
  private readonly syncBytes: number
  private readonly threaded: boolean
  private closed = false
  /** True while a write waits on a thread of RocksDB; `held` are the writes behind it. */
  private waiting = false
  private readonly held: Array<() => void> = []

  constructor(binding: Binding, options: RocksdbOptions) {
    this.directory = options.directory
    this.threaded = options.syncThread ?? defaults.syncThread
    const writeBufferBytes = options.writeBufferBytes ?? defaults.writeBufferBytes
    this.syncBytes = writeBufferBytes * syncShare
    this.rows = new Rows(binding, {
      path: join(options.directory, dataFolder),
      cacheBytes: options.cacheBytes ?? defaults.cacheBytes,
      writeBufferBytes
    })
    try {
      this.gone = readGone(this.rows)
      this.latest = new RocksdbView(this.rows, () => {
        this.checkRead()
        return this.snapshots.state
      })
      this.cached = new CachedReads(this.latest, () => this.checkRead(), {
        versionBytes: options.versionCacheBytes ?? defaults.versionCacheBytes,
        rowBytes: options.rowCacheBytes ?? defaults.rowCacheBytes
      })
      this.snapshots = new Snapshots(
        this.rows,
        () => this.gone,
        () => this.closedRefusal()
      )
      this.sizes = new SizeEstimate(sizeSource(this.latest), this.rows.isEmpty() ? 0 : this.rows.liveBytes(), {
        hasRawFamilies: true
      })
      lowerMergePriority()
      this.flusher = new Flusher(this.rows, this.threaded)
      this.reclaimer = new Reclaimer({
        rows: this.rows,
        sweep: () =>
          rangesOf(this.gone) === 0 ? undefined : Effect.suspend(() => this.inTurn(() => this.writeNow(noOps))),
        sync: this.syncWrites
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
      write: (batch, { sync }) => Effect.suspend(() => this.write(batch, sync)),
      sync: Effect.suspend(() => this.sync()),
      prefersLaterSync: () =>
        this.unsynced && this.unsyncedBytes < Math.min(this.syncBytes, Math.max(syncBytesMin, this.rows.fileBytes())),
      setReserve: (bytes) => {
        this.reclaimer.reserveBytes = bytes
      },
      reclaim: this.alone(() => (this.closed ? Effect.succeed("idle") : this.reclaimer.step)),
      approximateSize: (range) => {
        this.checkRead()
        return this.sizes.estimate(range)
      },
      splitKeys: (range, pieceBytes, maxKeys) => {
        this.checkRead()
        return this.sizes.splitKeys(range, pieceBytes, maxKeys)
      },
      checkpoint: (target) => Effect.suspend(() => this.copyTo(target)),
      stats: () => this.stats(),
      close: this.alone(() => this.close())
    }
  }

  private alone<A, E>(work: () => Effect.Effect<A, E>): Effect.Effect<A, E> {
    return Effect.uninterruptible(this.turn.withPermits(1)(Effect.suspend(work)))
  }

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
    const written = this.inTurn(() => this.writeNow(ops))
    return sync ? Effect.andThen(written, this.syncWrites) : written
  }

  /** Runs `write` now, or after the writes before it if one of them waits. */
  private inTurn(write: () => Effect.Effect<void, EngineError>): Effect.Effect<void, EngineError> {
    if (!this.waiting && this.held.length === 0) return write()
    const result = new Later<EngineError>()
    this.held.push(() => result.end(write()))
    return result.wait
  }

  private writeNow(ops: ReadonlyArray<WriteOp>): Effect.Effect<void, EngineError> {
    const refusal = this.closedRefusal()
    if (refusal !== undefined) return Effect.fail(refusal)
    try {
      if (this.rows.failure !== undefined) this.rows.resume()
      if (this.threaded && this.rows.stalled) return this.writeLater(ops)
      this.snapshots.beforeWrite()
      for (let left = commitsMax; ; left--) {
        const { gone, stage } = this.stage(ops)
        try {
          stage.commit()
          this.onWritten(ops, gone)
          return Effect.void
        } catch (cause) {
          stage.abort()
          if (left === 1 || !isConflict(cause)) throw cause
        }
      }
    } catch (cause) {
      return this.failed(cause)
    }
  }

  /** The same on a thread of RocksDB, which may wait there until RocksDB accepts the write. */
  private writeLater(ops: ReadonlyArray<WriteOp>): Effect.Effect<void, EngineError> {
    const result = new Later<EngineError>()
    const end = (written: Effect.Effect<void, EngineError>) => {
      this.snapshots.afterDelayedWrite()
      this.waiting = false
      result.end(written)
      while (!this.waiting && this.held.length > 0) this.held.shift()!()
    }
    const attempt = (left: number): void => {
      const { gone, stage } = this.stage(ops)
      stage.commitLater((cause) => {
        if (cause === undefined) {
          this.onWritten(ops, gone)
          end(Effect.void)
          return
        }
        stage.abort()
        if (left === 1 || !isConflict(cause)) end(this.failed(cause))
        else attemptOrEnd(left - 1)
      })
    }
    const attemptOrEnd = (left: number): void => {
      try {
        attempt(left)
      } catch (cause) {
        end(this.failed(cause))
      }
    }
    this.snapshots.beforeDelayedWrite()
    this.waiting = true
    attemptOrEnd(commitsMax)
    return result.wait
  }

  /** Puts the operations into a stage, and returns the gone ranges after them. */
  private stage(ops: ReadonlyArray<WriteOp>): { readonly stage: Stage; readonly gone: Gone } {
    const stage = this.rows.stage()
    try {
      this.rows.setStamp(this.gone.number)
      const { keepsUp, since } = this.reclaimer
      let { gone } = this
      if (ops === noOps) gone = sweep(this.rows, stage, gone, sweepOps, since)
      else if (!keepsUp || rangesOf(gone) > rangesMax) gone = sweep(this.rows, stage, gone, ops.length, since)
      for (let i = 0; i < ops.length; i++) gone = this.stageOp(stage, ops[i]!, gone)
      if (gone !== this.gone) stageGone(stage, this.gone, gone)
      return { stage, gone }
    } catch (cause) {
      stage.abort()
      throw cause
    }
  }

  private stageOp(stage: Stage, op: WriteOp, gone: Gone): Gone {
    const space = spaceOf[op.cf]
    const ranges = gone.families[op.cf]
    if (op.type === "put") {
      const range = ranges.list.length === 0 ? undefined : ranges.at(op.key)
      if (range !== undefined) notePut(range, op.key)
      stage.put(space, op.key, op.value)
      return gone
    }
    if (op.type === "delete") {
      stage.delete(space, op.key)
      return gone
    }
    const number = gone.number + 1
    this.rows.setStamp(number)
    const end = op.type === "deleteRange" ? op.end : noEnd
    return { number, families: { ...gone.families, [op.cf]: ranges.with(op.start, end, number) } }
  }

  private onWritten(ops: ReadonlyArray<WriteOp>, gone: Gone): void {
    const { since } = this.reclaimer
    const deletedBefore = this.sizes.deletedBytes
    this.sizes.note(ops)
    // Ranges count when they are swept, with their true size.
    if (gone.number === this.gone.number) since.deletedBytes += this.sizes.deletedBytes - deletedBefore
    this.gone = gone
    this.cached.onWrite(ops)
    for (const op of ops) {
      this.unsyncedBytes += rowBytes + (op.type === "put" ? op.key.length + op.value.length : 0)
      if (op.cf === "lock" || op.cf === "raft") continue
      if (op.type === "put") since.puts++
      else if (op.type === "delete") since.deletes++
    }
    this.unsynced = true
  }

  private failed(cause: unknown): Effect.Effect<never, EngineError> {
    return isDefect(cause) ? Effect.die(cause) : Effect.fail(toEngineError(cause, "writing", this.rows.path))
  }

  private readonly syncWrites = Effect.suspend(() => this.sync())

  private sync(): Effect.Effect<void, EngineError> {
    const refusal = this.closedRefusal()
    if (refusal !== undefined) return Effect.fail(refusal)
    if (!this.unsynced && !this.flusher.busy) return Effect.void
    // This flush covers all writes up to now. Later writes need another one.
    this.unsynced = false
    this.unsyncedBytes = 0
    return Effect.tapError(this.flusher.flush, () =>
      Effect.sync(() => {
        this.unsynced = true
      })
    )
  }

  private copyTo(target: string): Effect.Effect<void, EngineError> {
    const refusal = this.closedRefusal()
    if (refusal !== undefined) return Effect.fail(refusal)
    return Effect.callback<void, EngineError>((resume) => {
      const fail = (cause: unknown) => resume(Effect.fail(toEngineError(cause, "copying the data", target)))
      try {
        makeDirectory(dirname(target))
        mkdirSync(target)
        this.rows.copyTo(join(target, dataFolder), (cause) => {
          if (cause !== undefined) return fail(cause)
          try {
            // First the name of the data, then the marker.
            syncDirectory(target)
            writeDirectoryMarker(target, kind)
            syncDirectory(dirname(target))
            resume(Effect.void)
          } catch (error) {
            fail(error)
          }
        })
      } catch (cause) {
        fail(cause)
      }
    })
  }

  private stats() {
    this.checkRead()
    const device = statfsSync(this.directory)
    return {
      kind,
      sizeBytes: this.rows.sizeBytes(),
      reclaimableBytes: this.reclaimer.reclaimableBytes,
      reclaimedBytes: this.reclaimer.reclaimedBytes,
      capacityBytes: device.blocks * device.bsize,
      availableBytes: device.bavail * device.bsize,
      openSnapshots: this.snapshots.openSnapshots
    }
  }

  private close(): Effect.Effect<void> {
    if (this.closed) return Effect.void
    return Effect.callback<void>((resume) => {
      const close = () => {
        this.closed = true
        this.flusher.close(() => {
          this.snapshots.close()
          try {
            this.rows.close()
            resume(Effect.void)
          } catch (cause) {
            // As after a crash, only writes without a sync are lost.
            resume(Effect.logWarning(toEngineError(cause, "closing", this.rows.path).message))
          }
        })
      }
      if (this.waiting) this.held.unshift(close)
      else close()
    })
  }
}

/** The write of a step that only sweeps. */
const noOps: ReadonlyArray<WriteOp> = []
const noEnd = new Uint8Array(0)

const isConflict = (cause: unknown): boolean =>
  typeof cause === "object" &&
  cause !== null &&
  "code" in cause &&
  (cause.code === "ERR_TRY_AGAIN" || cause.code === "ERR_BUSY")
