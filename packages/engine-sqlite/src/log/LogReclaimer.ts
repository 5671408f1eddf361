/**
 * Chooses the steps by which the Raft log reclaims disk space. Without these steps, a journal file is reused only once
 * appends have filled it, and nothing shrinks while there are no appends. With these steps, the journal stays about as
 * large as a few seconds of appends, and `raft.db` about as large as its entries.
 */
import type { EngineError, Reclaim } from "@reefkv/engine"
import { Effect } from "effect"
import {
  awaitsCheckpoint,
  isLogOversized,
  isWorthShrinking,
  shrink,
  sizeOf,
  spaceLimits,
  spaceOf,
  truncateLog,
  vacuum
} from "../file/fileSpace.ts"
import { withFileErrors } from "../file/sqliteError.ts"
import type { LogFlush } from "./LogFlush.ts"
import type { LogJournal } from "./LogJournal.ts"
import type { LogWorker } from "./LogWorker.ts"
import type { RaftFile } from "./RaftFile.ts"

const mib = 1024 * 1024
/** The journal switches files at this size, or later if many groups would have to be written. */
const changeBytes = 4 * mib
const changeBytesPerGroup = 4096
/** A journal file may keep twice the space that the appends of this many idle steps have taken, plus `spareBytes`. */
const recentSteps = 10
const spareBytes = mib
/**
 * The number of idle steps to wait before moving the older journal file: the minimum if few of its entries are still
 * needed, and otherwise the maximum. Waiting lets log GC, which can take a minute, compact the entries first.
 */
const moveStepsMin = 3
const moveStepsMax = 90
/** The limits on the work of one step. The steps run on the calling thread, and take a few milliseconds each. */
const stepBytes = mib
const truncateStepBytes = 8 * mib
const deadRowsPerStep = 1_024
const vacuumBytesMax = 2 * mib

export interface LogReclaimerParts {
  readonly file: RaftFile
  readonly journal: LogJournal
  readonly flush: LogFlush
  readonly worker: Pick<LogWorker, "busy">
  readonly mayBlock: boolean
}

export class LogReclaimer {
  private readonly parts: LogReclaimerParts
  reclaimedBytes = 0
  /** `LogJournal.appendedBytes` at the last idle steps. */
  private readonly appended = [0]
  private stepsSinceChange = 0
  private isShrinking = false
  private isClosed = false

  constructor(parts: LogReclaimerParts) {
    this.parts = parts
  }

  get reclaimableBytes(): number {
    const { file, flush, journal } = this.parts
    return spaceOf(file.db).freeBytes + (flush.neededOfOlder() === undefined ? journal.diskBytesOfFiles.other : 0)
  }

  /** True if a step may write to `raft.db` before the journal has switched files. */
  get hasFileWork(): boolean {
    const { file } = this.parts
    return file.hasDeadRows || isWorthShrinking(spaceOf(file.db))
  }

  readonly step: Reclaim = Effect.callback((resume) => {
    const step = (): void => resume(this.stepNow())
    if (this.parts.mayBlock) step()
    else this.parts.journal.afterSync(step)
  })

  private stepNow(): Reclaim {
    const { flush, journal, worker } = this.parts
    if (this.isClosed || journal.failed !== undefined) return Effect.succeed("idle")
    try {
      const before = this.diskBytes()
      const hasWorked = !worker.busy && (this.stepJournal() || this.stepFile())
      if (!hasWorked) {
        this.stepsSinceChange++
        if (this.appended.push(journal.appendedBytes) > recentSteps) this.appended.shift()
      }
      const count = Effect.sync(() => {
        this.reclaimedBytes += Math.max(0, before - this.diskBytes())
      })
      const checkpoint = hasWorked || (!worker.busy && this.isCheckpointDue()) ? this.checkpoint() : Effect.void
      const done = withFileErrors(Effect.andThen(checkpoint, count), "giving space back", this.parts.file.path)
      return Effect.as(done, hasWorked ? ("worked" as const) : ("idle" as const))
    } catch (cause) {
      return Effect.fail(flush.errorOf(cause, "giving space back"))
    }
  }

  /** Stops reclaiming. A step that is still waiting for the worker then ends without touching the file. */
  close(): void {
    this.isClosed = true
  }

  /**
   * Shrinks `raft.db` for up to `ms` while the log closes, after the journal was moved and synced. A step that throws
   * has changed nothing.
   */
  finish(ms: number): void {
    for (const untilMs = performance.now() + ms; performance.now() < untilMs && this.stepFile(););
  }

  private stepJournal(): boolean {
    const { file, flush, journal } = this.parts
    const recentBytes = journal.appendedBytes - this.appended[0]!
    const bytesMax = 2 * recentBytes + spareBytes
    const needed = flush.neededOfOlder()
    if (needed !== undefined) {
      const steps = needed === 0 ? 0 : needed < 1 / 8 ? moveStepsMin : moveStepsMax
      if (this.stepsSinceChange < steps) return false
      flush.moveOlder(stepBytes)
      return true
    }
    const { current, other } = journal.diskBytesOfFiles
    if (other > bytesMax) {
      journal.truncateOther(Math.max(recentBytes, other - truncateStepBytes))
      return true
    }
    // Rows of `raft.db` can be deleted only after a move has written the marks of their groups.
    const hasRowsToDelete =
      file.hasCompactedRows && this.stepsSinceChange >= recentSteps && sizeOf(file.path) > spaceLimits.worthBytes
    const isFull = journal.length >= Math.max(changeBytes, flush.changedGroups * changeBytesPerGroup)
    if (this.stepsSinceChange === 0 || !(isFull || current > bytesMax || hasRowsToDelete)) return false
    flush.startNext()
    this.stepsSinceChange = 0
    return true
  }

  private stepFile(): boolean {
    const { file } = this.parts
    if (file.hasDeadRows) {
      file.deleteDead(deadRowsPerStep)
      return true
    }
    // Do not shrink a file with digest mismatches, because moving pages would overwrite rows that a salvage could
    // recover.
    if (file.digests.mismatches.size > 0) return false
    const space = spaceOf(file.db)
    this.isShrinking = isWorthShrinking(space) || (this.isShrinking && space.freeBytes > 0)
    if (!this.isShrinking) return false
    if (space.usedBytes <= vacuumBytesMax) vacuum(file.db)
    else if (space.isIncremental) shrink(file.db, stepBytes)
    else return false
    return true
  }

  private isCheckpointDue(): boolean {
    const { db, path } = this.parts.file
    const space = spaceOf(db)
    return isLogOversized(path, space) || awaitsCheckpoint(path, space)
  }

  private isLogOversized(): boolean {
    const { db, path } = this.parts.file
    return isLogOversized(path, spaceOf(db))
  }

  /** The worker copies and syncs the pages first, so truncating the log leaves little work for this thread. */
  private checkpoint(): Effect.Effect<void, EngineError> {
    const { file, flush, mayBlock } = this.parts
    if (!mayBlock) return flush.checkpoint(this.isLogOversized())
    return Effect.andThen(
      flush.checkpoint(false),
      Effect.try({
        try: () => {
          if (!this.isClosed && this.isLogOversized()) truncateLog(file.db)
        },
        catch: (cause) => flush.errorOf(cause, "giving space back")
      })
    )
  }

  private diskBytes(): number {
    const { file, journal } = this.parts
    return sizeOf(file.path) + sizeOf(`${file.path}-wal`) + journal.diskBytes
  }
}
