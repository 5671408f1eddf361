/**
 * Decides the steps by which the engine reclaims disk space. RocksDB merges files only when more are written, so
 * deleted rows would keep their space in a store that writes little.
 *
 * 1. The rows under range tombstones are deleted (Sweeper.ts).
 * 2. When a large part of the rows is deleted or replaced, a pass merges the files, one file of the lowest level at a
 *    time.
 * 3. Long values are in blob files, which stay until none of their values is needed. When much of them is garbage, a
 *    pass moves the rest, if the disk has room for that.
 */
import { statfsSync } from "node:fs"
import type { EngineError, Reclaim } from "@reefkv/engine"
import { successor } from "@reefkv/engine/tree"
import { Effect } from "effect"
import { blobsOf, fileEndsOf, rowsInFiles } from "./fileFacts.ts"
import type { Rows } from "./Rows.ts"
import { toEngineError } from "./rocksdbError.ts"

/** Reclaiming less than this is not worth a pass. */
const worthBytes = 4 * 1024 * 1024
/**
 * Both are in idle steps: the interval for counting the deletions in the files, and the time without writes after which
 * a store counts as quiet.
 */
const lookSteps = 60
const quietSteps = 30
/**
 * Sweeping yields to a pass after this many steps. If it is still not finished, it is not keeping up, and writes must
 * help.
 */
const sweepStepsMax = 4096

/** A pass begins when this share of the rows is dead. */
const usualShare = 1 / 4

const hasDeletions = (rows: Rows, share: number): boolean => {
  const { deletions, entries } = rowsInFiles(rows)
  // A deleted row has two entries in the files: its value and its deletion.
  return deletions > (entries - deletions) * share
}

export interface ReclaimerParts {
  readonly rows: Rows
  /** Undefined without range tombstones. */
  readonly sweep: () => Effect.Effect<void, EngineError> | undefined
  /** Makes RocksDB write all batches until now to its files. */
  readonly flush: Effect.Effect<void, EngineError>
  /** The journal keeps deleted rows too, until that flush. */
  readonly journalBytes: () => number
}

export class Reclaimer {
  private readonly parts: ReclaimerParts
  reserveBytes = 0
  private freedBytes = 0
  private lastFileBytes: number
  /** The writes since the last pass. Locks do not count, and the bytes are estimated. */
  readonly since = { puts: 0, deletes: 0, deletedBytes: 0 }
  /** False while writes have to sweep. */
  keepsUp = false
  /** The last pass has left many deletions in the lowest level, because a snapshot still needed their rows. */
  private hasLeftDeletions = false
  private sweepSteps = 0
  private idleSteps = 0
  private quiet = { writes: 0, steps: 0 }
  private pass: { readonly movesBlobs: boolean; from: Uint8Array | undefined } | undefined

  constructor(parts: ReclaimerParts) {
    this.parts = parts
    this.lastFileBytes = parts.rows.fileBytes()
  }

  get reclaimedBytes(): number {
    this.countFreedBytes()
    return this.freedBytes
  }

  /** Counts every shrinking of the files, because RocksDB may merge them on its own before a pass does. */
  private countFreedBytes(): void {
    const fileBytes = this.parts.rows.fileBytes()
    this.freedBytes += Math.max(0, this.lastFileBytes - fileBytes)
    this.lastFileBytes = fileBytes
  }

  get reclaimableBytes(): number {
    const { rows } = this.parts
    return Math.min(rows.fileBytes(), Math.round(this.since.deletedBytes) + blobsOf(rows).garbageBytes)
  }

  /** Must not run twice at a time. */
  readonly step: Reclaim = Effect.suspend(() => {
    // Without writes, the reader would keep the files that RocksDB has merged on its own, and count as a snapshot.
    this.parts.rows.dropReader()
    this.countFreedBytes()
    const work = this.pass === undefined ? (this.sweepStep() ?? this.startPass()) : this.mergeNext(this.pass)
    return work === undefined ? Effect.succeed("idle" as const) : Effect.as(work, "worked" as const)
  }).pipe(Effect.catchDefect((cause) => Effect.fail(toEngineError(cause, "giving space back", this.parts.rows.path))))

  private sweepStep(): Effect.Effect<void, EngineError> | undefined {
    const sweep = this.parts.sweep()
    this.sweepSteps = sweep === undefined ? 0 : this.sweepSteps + 1
    this.keepsUp = this.sweepSteps < sweepStepsMax
    return sweep !== undefined && this.sweepSteps % sweepStepsMax === 0 ? (this.startPass() ?? sweep) : sweep
  }

  private startPass(): Effect.Effect<void, EngineError> | undefined {
    const { flush, rows } = this.parts
    const { bavail, bsize } = statfsSync(rows.path)
    const availableBytes = bavail * bsize
    // A pass rewrites much, so it waits for more garbage on a disk that has room.
    const share = availableBytes < 2 * this.reserveBytes ? 1 / 32 : usualShare
    const { garbageBytes, liveBytes } = blobsOf(rows)
    const hasDeadRows = this.hasDeadRows(share)
    // Only a pass that moves blobs rewrites a file of the lowest level by itself, and so drops the deletions in it.
    const dropsLeft = hasDeadRows && this.hasLeftDeletions && rows.property("rocksdb.num-snapshots") === 0
    const movesBlobs =
      (dropsLeft || garbageBytes > Math.max(worthBytes, 2 * share * liveBytes)) &&
      availableBytes - this.reserveBytes / 2 > liveBytes
    if (!(hasDeadRows || movesBlobs)) return undefined
    Object.assign(this.since, { puts: 0, deletes: 0, deletedBytes: 0 })
    this.pass = { movesBlobs, from: undefined }
    return flush
  }

  private hasDeadRows(share: number): boolean {
    const { rows } = this.parts
    const { deletedBytes, deletes, puts } = this.since
    const writes = puts + deletes
    this.quiet = { writes, steps: writes - this.quiet.writes < 100 ? this.quiet.steps + 1 : 0 }
    const looks = this.idleSteps++ % lookSteps === 0
    const fileBytes = rows.fileBytes() + this.parts.journalBytes()
    if (fileBytes < worthBytes) return false
    if (deletedBytes > Math.max(worthBytes, fileBytes * share)) return true
    const replacing = this.quiet.steps > quietSteps ? writes : deletes
    if (replacing > 0 && replacing > (rows.property("rocksdb.estimate-num-keys") + replacing) * share) return true
    // Deletions of an earlier process, and those that a snapshot has kept during the last pass.
    return looks && hasDeletions(rows, share)
  }

  private mergeNext(pass: NonNullable<Reclaimer["pass"]>): Effect.Effect<void, EngineError> {
    const { rows } = this.parts
    const { from, movesBlobs } = pass
    const ends = fileEndsOf(rows).filter((end) => from === undefined || Buffer.compare(end, from) >= 0)
    const last = ends.length > 1 ? ends[0] : undefined
    return Effect.callback<void, EngineError>((resume) => {
      rows.mergeLater({ first: from, last, movesBlobs }, (cause) => {
        pass.from = last && successor(last)
        if (last === undefined || cause !== undefined) this.pass = undefined
        if (last === undefined && cause === undefined) this.hasLeftDeletions = hasDeletions(rows, usualShare)
        resume(cause === undefined ? Effect.void : Effect.fail(toEngineError(cause, "merging files", rows.path)))
      })
    })
  }
}
