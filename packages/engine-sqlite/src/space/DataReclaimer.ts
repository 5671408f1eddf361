/**
 * Decides the steps by which the engine reclaims disk space:
 *
 * 1. A memtable is written before it is full, if that frees pages of the file or much of the journal.
 * 2. The file shrinks: at once if it has little data, otherwise by moving pages from its end, or by a copy (DraftSteps.ts).
 * 3. The write-ahead log and the journal are truncated.
 *
 * The engine and the log free space in small steps, with pauses seven times as long. The read-back of a copy has no pauses.
 *
 * - The engine flushes a memtable early if it deletes much data, mostly overwrites keys, or is a minute old.
 * - When a fifth of a file is free, `incremental_vacuum` moves 4 MiB per step. `VACUUM` rewrites only small files,
 *   because it blocks writes and needs twice the data's size in free space.
 * - A file without `auto_vacuum`, or with very many free pages, is copied to `data.db.next` in steps. If the disk has
 *   no room for the copy above its reserve, new data reuses the free pages instead.
 */
import { statfsSync } from "node:fs"
import { dirname } from "node:path"
import { isPresent } from "@reefkv/disk/internal"
import type { EngineError, Reclaim } from "@reefkv/engine"
import { Effect } from "effect"
import type { FileWorker } from "../FileWorker.ts"
import { toEngineError } from "../sqliteError.ts"
import type { Journal } from "../table/Journal.ts"
import type { SqliteMemTables } from "../table/SqliteMemTables.ts"
import { type Done, failureOf, type Work } from "../workerProtocol.ts"
import { Backoff } from "./Backoff.ts"
import { draftPath } from "./Draft.ts"
import { type CheckResult, type CopyResult, DraftSteps, type DraftStepsParts } from "./DraftSteps.ts"
import {
  awaitsCheckpoint,
  type FileSpace,
  isLogOversized,
  isWorthShrinking,
  sizeOf,
  sizeWithLog,
  spaceOf,
  worthBytes
} from "./fileSpace.ts"

const mib = 1024 * 1024
/** These limits select how a file shrinks. Tests lower them, to exercise each method with little data. */
export const shrinkLimits = {
  /** A file with at most this much data is rewritten in one step. */
  vacuumBytesMax: 8 * mib,
  /** With more free pages, a copy takes less time than SQLite's searches among them. */
  searchedBytesMax: 1024 * mib
}
const shrinkStepBytes = 4 * mib
/** A copy is also quicker if little data is left. */
const isCopyQuicker = ({ freeBytes, usedBytes }: FileSpace): boolean =>
  freeBytes > Math.min(shrinkLimits.searchedBytesMax, Math.max(64 * mib, 2 * usedBytes))
/** A smaller store keeps its memtable, and needs no thread. */
const smallBytes = 4 * mib
/** A memtable is written after at most this many idle steps, because a small value may have replaced a large one. */
const memtableStepsMax = 60
/** A memtable with this many writes per key is cheap to write. */
const writesPerKeyMax = 4

export interface DataReclaimerParts extends DraftStepsParts {
  readonly worker: Pick<FileWorker, "request">
  readonly memtables: SqliteMemTables
  readonly journal: Journal
  /** Estimated bytes that all writes since the start have deleted. */
  readonly deletedBytes: () => number
  readonly checkPages: Effect.Effect<void, EngineError>
  /** False once damage or a failure forbids reclaiming space. */
  readonly mayContinue: () => boolean
  readonly toError: (cause: Error) => EngineError
}

export class DataReclaimer {
  private readonly parts: DataReclaimerParts
  reserveBytes = 0
  awaitsFlush = false
  readonly draft: DraftSteps
  private readonly backoff = new Backoff()
  private freedBytes = 0
  /**
   * The active memtable at the last step: its first batch, the number of steps since its first write, and
   * `deletedBytes` before that write.
   */
  private memtable: { readonly firstBatch: number; steps: number; readonly deletedBefore: number }
  private deletedAtStep = 0
  private isShrinking = false
  /** The last step that no flush has kept from running has advanced the read-back, and the draft still waits. */
  private hasChecked = false

  constructor(parts: DataReclaimerParts) {
    this.parts = parts
    this.draft = new DraftSteps(parts, (work) => this.request(work))
    const { firstBatch, isEmpty } = parts.memtables.active
    // It is not known what a memtable from the journal has deleted.
    this.memtable = { firstBatch, steps: isEmpty ? 0 : memtableStepsMax, deletedBefore: 0 }
  }

  get reclaimedBytes(): number {
    return this.freedBytes + this.draft.reclaimedBytes
  }

  get isCheckingCopy(): boolean {
    // Without a thread the check runs on the event loop, and must leave most of the time to the clients.
    return this.hasChecked && this.parts.mayContinue() && this.parts.file().worker.threaded
  }

  /** The used and free space of the file, as the worker has left it. */
  space(): FileSpace {
    const file = this.parts.file()
    file.endRead()
    return spaceOf(file.opened.db)
  }

  /** Must not be interrupted, nor run twice at a time. */
  readonly step: Reclaim = Effect.suspend(() => {
    const { file, isCopied, journal, path, memtables } = this.parts
    if (memtables.isFlushing) return Effect.succeed("idle" as const)
    this.hasChecked = false
    // Programs delete the directory of a store that is still open.
    if (isCopied() || file().isLost()) return Effect.succeed("idle" as const)
    this.freedBytes += journal.keepOnly(memtables.all)
    const space = this.space()
    const { bavail, bsize } = statfsSync(dirname(path))
    const roomBytes = bavail * bsize - this.reserveBytes
    const isShort = roomBytes < this.reserveBytes
    if (this.isMemTableDue(space, isShort)) {
      // Shrink the file in this step too. Under steady deletes, flushes would otherwise take every step.
      return Effect.flatMap(this.flushEarly(), () => Effect.as(this.shrinkFile(roomBytes, isShort), "worked" as const))
    }
    return this.shrinkFile(roomBytes, isShort)
  }).pipe(Effect.catchDefect((cause) => Effect.fail(toEngineError(cause, "giving space back", this.parts.path))))

  private flushEarly(): Effect.Effect<void, EngineError> {
    this.awaitsFlush = true
    return Effect.ensuring(
      this.parts.memtables.flushEarly(),
      Effect.sync(() => {
        this.awaitsFlush = false
      })
    )
  }

  private isMemTableDue({ usedBytes }: FileSpace, isShort: boolean): boolean {
    const { deletedBytes, journal, memtables } = this.parts
    const { active } = memtables
    if (active.firstBatch !== this.memtable.firstBatch)
      this.memtable = { firstBatch: active.firstBatch, steps: 0, deletedBefore: this.deletedAtStep }
    this.deletedAtStep = deletedBytes()
    if (memtables.frozen !== undefined) return true
    // Steps that do work follow each other closely, so the first step that sees a memtable never flushes it.
    if (active.isEmpty || this.memtable.steps++ === 0) return false
    const deleted = this.deletedAtStep - this.memtable.deletedBefore
    if (deleted > (isShort ? worthBytes : Math.max(worthBytes, usedBytes / 8))) return true
    if (journal.sizeBytes > smallBytes && active.operations > writesPerKeyMax * active.keys) return true
    return this.memtable.steps > memtableStepsMax && usedBytes + journal.sizeBytes > smallBytes
  }

  private shrinkFile(roomBytes: number, isShort: boolean): Reclaim {
    const { path, memtables } = this.parts
    // The worker has a transaction open.
    if (memtables.isFlushing) return Effect.succeed("idle")
    const space = this.space()
    const due = this.workFor(space, roomBytes, isShort)
    const work = due?.type === "copyNext" && this.backoff.skipsStep() ? undefined : due
    this.isShrinking = work?.type === "shrink"
    if (work?.type === "copyNext") {
      if (isPresent(draftPath(path))) return this.copyNext()
      // The copy would look intact without the rows that a damaged page has lost.
      return Effect.flatMap(this.parts.checkPages, () =>
        memtables.isFlushing ? Effect.succeed("idle" as const) : this.copyNext()
      )
    }
    if (work === undefined && !isLogOversized(path, space) && !awaitsCheckpoint(path, space))
      return Effect.succeed("idle")
    return Effect.gen({ self: this }, function* () {
      const before = sizeWithLog(path)
      if (work !== undefined) yield* work.type === "dropDraft" ? this.draft.drop : this.request(work)
      // A flush that has begun meanwhile has a transaction open. `awaitsCheckpoint` makes a later step catch up.
      if (!memtables.isFlushing) yield* this.request({ type: "checkpoint" })
      if (!memtables.isFlushing && (work?.type !== "shrink" || isShort)) yield* this.request({ type: "truncateLog" })
      this.freedBytes += Math.max(0, before - sizeWithLog(path))
      return work === undefined ? ("idle" as const) : ("worked" as const)
    })
  }

  private workFor(space: FileSpace, roomBytes: number, isShort: boolean): Work | undefined {
    const { freeBytes, isIncremental, usedBytes } = space
    const draftBytes = sizeOf(draftPath(this.parts.path))
    // The copy may not take space that writes could use before the disk counts as full.
    const hasRoom = roomBytes + draftBytes > usedBytes * 1.25
    if (draftBytes > 0 && hasRoom) return { type: "copyNext" }
    if (draftBytes > 0) return { type: "dropDraft" }
    // While a snapshot blocks the checkpoint, further steps would free nothing and only fill the write-ahead log.
    if (sizeOf(`${this.parts.path}-wal`) > 4 * shrinkStepBytes && this.parts.file().readers.openSnapshots > 0)
      return undefined
    const isDue = isWorthShrinking(space) || freeBytes > (this.isShrinking ? 0 : isShort ? worthBytes : Infinity)
    if (!isDue) return undefined
    if (usedBytes <= shrinkLimits.vacuumBytesMax && (!isIncremental || freeBytes > usedBytes)) return { type: "vacuum" }
    if ((!isIncremental || isCopyQuicker(space)) && hasRoom && isWorthShrinking(space)) return { type: "copyNext" }
    return isIncremental ? { type: "shrink", bytes: shrinkStepBytes } : undefined
  }

  private copyNext(): Reclaim {
    const { mayContinue, memtables } = this.parts
    const copy: Effect.Effect<CopyResult, EngineError> = Effect.suspend(() => {
      memtables.pause()
      return Effect.ensuring(
        this.draft.copy([]),
        Effect.sync(() => memtables.resume())
      )
    })
    return Effect.gen({ self: this }, function* () {
      let result: CopyResult | CheckResult = yield* copy
      if (result === "unchecked") result = yield* this.draft.check()
      // This step may be the last of a short program, so it saves the position of the check, or uses its result.
      if ((result === "checking" || result === "checked") && !memtables.isFlushing && mayContinue())
        result = yield* copy
      this.hasChecked = result === "checking" || result === "checked" || result === "unchecked"
      if (result === "discarded") this.backoff.onFailure()
      if (result === "replaced") this.backoff.reset()
      return result === "in-use" ? ("idle" as const) : ("worked" as const)
    }).pipe(
      Effect.tapError(({ reason }) =>
        Effect.sync(() => {
          // Neither another program nor damage of `data.db` is a failure of the copy.
          if (reason !== "locked" && mayContinue()) this.backoff.onFailure()
        })
      )
    )
  }

  /** An older read transaction would block the work's checkpoint. */
  private request(work: Work): Effect.Effect<Done, EngineError> {
    return Effect.callback<Done, EngineError>((resume) => {
      const file = this.parts.file()
      file.endRead()
      this.parts.worker.request(work, (answer) => {
        file.endRead()
        if (answer.type === "done") resume(Effect.succeed(answer))
        else resume(Effect.fail(this.parts.toError(failureOf(answer)!)))
      })
    })
  }
}
