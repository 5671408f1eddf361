/**
 * Chooses the steps by which the engine reclaims disk space. RocksDB compacts its files only when more files are
 * written, so deleted rows would keep their space in a store that writes little.
 *
 * 1. The rows under range tombstones are deleted (Sweeper.ts).
 * 2. When a large part of the rows is deleted or replaced, a compaction pass merges the files, one file of the lowest
 *    level at a time.
 * 3. Long values are in blob files, which stay until none of their values is needed. When the blob files contain much
 *    garbage, a pass relocates their live values, if the disk has enough free space.
 */
import { statfsSync } from "node:fs"
import type { EngineError, Reclaim } from "@reefkv/engine"
import { successor } from "@reefkv/engine"
import { Effect } from "effect"
import { blobsOf, fileEndsOf, rowsInFiles } from "./fileFacts.ts"
import type { Rows } from "./Rows.ts"
import { toEngineError } from "./rocksdbError.ts"

/** Reclaiming less than this is not worth a pass. Tests lower the limit. */
export const passLimits = { worthBytes: 4 * 1024 * 1024 }
/**
 * Two intervals, both in idle steps. The deletions in the files are counted every `lookSteps`. A store counts as quiet
 * after `quietSteps` with hardly any writes.
 */
const lookSteps = 60
const quietSteps = 30
/**
 * After this many consecutive sweep steps, a compaction pass may run. The sweep then also counts as falling behind, so
 * writes must help with it.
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
  /** Returns one step of the sweep, or undefined if there are no range tombstones. */
  readonly sweep: () => Effect.Effect<void, EngineError> | undefined
  /** Makes RocksDB flush all batches written so far to its files. */
  readonly flush: Effect.Effect<void, EngineError>
  /** Returns the size of the journal, which also keeps deleted rows until the next `flush`. */
  readonly journalBytes: () => number
}

export class Reclaimer {
  private readonly parts: ReclaimerParts
  reserveBytes = 0
  private freedBytes = 0
  private lastFileBytes: number
  /** The writes since the last pass. Locks do not count, and the bytes are estimated. */
  readonly since = { puts: 0, deletes: 0, deletedBytes: 0 }
  /** True if the background sweep keeps up. While it is false, writes must help to sweep. */
  keepsUp = false
  /** True if the last pass has left many deletions in the lowest level, because a snapshot still needed their rows. */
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

  /**
   * Adds any decrease in the size of the files to `freedBytes`. This also covers RocksDB's automatic compactions, which
   * may come before a pass.
   */
  private countFreedBytes(): void {
    const fileBytes = this.parts.rows.fileBytes()
    this.freedBytes += Math.max(0, this.lastFileBytes - fileBytes)
    this.lastFileBytes = fileBytes
  }

  get reclaimableBytes(): number {
    const { rows } = this.parts
    return Math.min(rows.fileBytes(), Math.round(this.since.deletedBytes) + blobsOf(rows).garbageBytes)
  }

  /** Runs one step of reclaiming space. Two steps must not overlap. */
  readonly step: Reclaim = Effect.suspend(() => {
    // Release the shared reader. In a store without writes it would stay open, keep the files that RocksDB has
    // compacted from being deleted, and count as a snapshot.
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
    // A pass rewrites much data, so require more garbage for it unless the disk is nearly full.
    const share = availableBytes < 2 * this.reserveBytes ? 1 / 32 : usualShare
    const { garbageBytes, liveBytes } = blobsOf(rows)
    const hasDeadRows = this.hasDeadRows(share)
    // To drop the deletions that the last pass has left, use a pass that moves blobs. Only such a pass rewrites a file
    // of the lowest level on its own.
    const dropsLeft = hasDeadRows && this.hasLeftDeletions && rows.property("rocksdb.num-snapshots") === 0
    const movesBlobs =
      (dropsLeft || garbageBytes > Math.max(passLimits.worthBytes, 2 * share * liveBytes)) &&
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
    if (fileBytes < passLimits.worthBytes) return false
    if (deletedBytes > Math.max(passLimits.worthBytes, fileBytes * share)) return true
    const replacing = this.quiet.steps > quietSteps ? writes : deletes
    if (replacing > 0 && replacing > (rows.property("rocksdb.estimate-num-keys") + replacing) * share) return true
    // Occasionally count the deletions in the files. This finds deletions made by an earlier process, and deletions
    // that a snapshot kept alive during the last pass.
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
