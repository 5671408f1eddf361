/**
 * Moves the Raft log from its journal to `raft.db`. Only the older of the two journal files is moved, so each entry has
 * been followed by a whole file of appends. By then most entries are compacted, and need not be written at all.
 *
 * 1. Once the current file is full, each append also moves a part of the older file (`step`).
 * 2. The last part also writes the groups' current state. Their newest entries are still only in the current file.
 * 3. Another thread makes these commits durable (LogWorker.ts).
 * 4. The older file is reused for new appends.
 *
 * If the current file reaches twice its full size before step 4, appends wait. A failed step is retried, unless a sync
 * has failed. After a failed sync the journal may hold the only copy on disk, so it is never reused, and appends are
 * refused.
 */

import type { EngineError } from "@reefkv/engine"
import { WriteGate } from "@reefkv/engine"
import { Effect } from "effect"
import { toEngineError } from "../file/sqliteError.ts"
import { isSyncFailure } from "../file/WriteAheadLog.ts"
import type { GroupIndex } from "./GroupIndex.ts"
import type { JournalPart, LogJournal } from "./LogJournal.ts"
import type { LogWorker } from "./LogWorker.ts"
import type { RaftFile } from "./RaftFile.ts"

/**
 * Each append moves `stepBytes`, plus `bytesPerAppended` times its own size. This rate ensures that the older file is
 * moved before the current file has doubled.
 */
const stepBytes = 64 * 1024
const bytesPerAppended = 4
/** `moveAll` moves the files in pieces of this size. */
const pieceBytes = 4 * 1024 * 1024
/** Rows that are deleted with each step. */
const deadRowsPerStep = 1_024
/** Inspecting a group takes as long as reading this many bytes of a file. */
const skippedBytesPerGroup = 256
/** The largest file, as a multiple of the size at which it is full. */
const fileGrowthMax = 2

/** The current state of all groups. */
export interface LogGroups {
  readonly groups: ReadonlyMap<number, GroupIndex>
  readonly nextSeq: number
}

/** A file of the journal that receives no more records. */
interface Move {
  readonly part: JournalPart
  /** The number of the file's last record, and the row number after its last entry. */
  readonly lastMoved: number
  readonly nextSeq: number
  /** The records before this byte are moved; undefined before the first step. */
  at: number | undefined
  /** In the state `written`, the file's entries are committed to `raft.db`, but not yet durable there. */
  state: "moving" | "written" | "syncing"
}

export class LogFlush {
  private readonly log: LogGroups
  private readonly file: RaftFile
  private readonly journal: LogJournal
  private readonly worker: LogWorker
  private readonly fileBytes: number
  private readonly gate = new WriteGate(() => !this.mustWait())
  /** Groups that have changed since they were written. */
  private readonly changed = new Set<number>()
  /** The move of the older file that is in progress, or undefined if that file can be reused. */
  private older: Move | undefined
  private isClosed = false
  private failure: EngineError | undefined
  syncFailure: EngineError | undefined

  /** A file of the journal is full at `fileBytes`. */
  constructor(log: LogGroups, file: RaftFile, journal: LogJournal, worker: LogWorker, fileBytes: number) {
    this.log = log
    this.file = file
    this.journal = journal
    this.worker = worker
    this.fileBytes = fileBytes
    worker.onCheckpointed = () => this.gate.letIn()
  }

  /** Runs `append` now, or when the journal has space for it. */
  admit(append: () => Effect.Effect<void, EngineError>): Effect.Effect<void, EngineError> {
    return this.gate.admit(append)
  }
  /** Runs the waiting appends, which fail because the log is closed. */
  close(): void {
    this.isClosed = true
    this.gate.letIn()
  }
  private mustWait(): boolean {
    return !this.isClosed && (this.older?.state === "syncing" || this.worker.holdsFile) && this.isFull
  }
  private get isFull(): boolean {
    return this.journal.length >= this.fileBytes * fileGrowthMax
  }

  /**
   * Returns the error that keeps the journal from accepting a record, or undefined. A failed move is retried first,
   * because disk space may have been freed.
   */
  refusal(): EngineError | undefined {
    if (this.syncFailure !== undefined) return this.syncFailure
    if (!this.isFull || this.failure === undefined) return undefined
    this.step(0)
    return this.failure
  }

  /** Must be called for each group that an append, a compaction or a destruction changes. */
  onChange(groupId: number): void {
    this.changed.add(groupId)
  }

  /**
   * Does the next part of the move. Call it after each append. A failure is not thrown: `refusal` reports it once the
   * journal is full.
   */
  step(appendedBytes: number): void {
    if (this.worker.holdsFile) return
    this.failure = undefined
    try {
      this.file.deleteDead(deadRowsPerStep)
      if (this.journal.length < this.fileBytes) return
      const { older } = this
      if (older === undefined) this.startNext()
      if (older?.state === "moving") this.moveNext(older, stepBytes + appendedBytes * bytesPerAppended)
      if (older?.state === "written") this.makeDurable(older)
    } catch (cause) {
      this.fail(cause, "moving the raft log to raft.db")
    }
  }

  private fail(cause: unknown, what: string): void {
    this.failure = this.errorOf(cause, what)
  }

  /**
   * Converts a failure of `raft.db` to an EngineError, and records a failed sync. Every failure of `raft.db` must go
   * through this method.
   */
  errorOf(cause: unknown, what: string): EngineError {
    const error = toEngineError(cause, what, this.file.path)
    if (isSyncFailure(cause)) this.syncFailure ??= error
    return error
  }

  get changedGroups(): number {
    return this.changed.size
  }

  /**
   * Returns the fraction of the older file that a move would have to write, or undefined if the file can already be
   * reused.
   */
  neededOfOlder(): number | undefined {
    const { file, log, older } = this
    if (older === undefined) return undefined
    if (older.at !== undefined) return 0
    let bytes = 0
    for (const group of log.groups.values()) bytes += group.bytesIn(file.nextSeq, older.nextSeq)
    return bytes / older.part.length
  }

  /** Moves about `bytes` of the older file now, without waiting for the current file to fill. Throws on failure. */
  moveOlder(bytes: number): void {
    const { older } = this
    if (older?.state === "moving") this.moveNext(older, bytes)
    if (older?.state === "written") this.makeDurable(older)
  }

  /**
   * Checkpoints `raft.db`, unless both the file and its write-ahead log are small. With `truncates`, also truncates the
   * write-ahead log.
   */
  checkpoint(truncates: boolean): Effect.Effect<void, EngineError> {
    return Effect.callback<void, EngineError>((resume) => {
      this.worker.checkpoint((failure) => {
        resume(failure === undefined ? Effect.void : Effect.fail(this.errorOf(failure, "syncing raft.db")))
      }, truncates)
    })
  }

  /**
   * Switches appends to the other journal file, which must have been moved completely. If this method throws, the
   * current file stays in use.
   */
  startNext(): void {
    const move = this.moveOfCurrent()
    this.journal.startNext()
    this.older = move
    this.worker.beforeFirstWrite((failure) => this.errorOf(failure, "syncing raft.db"))
  }

  private moveOfCurrent(): Move {
    const { journal, log } = this
    return { part: journal.part, lastMoved: journal.last, nextSeq: log.nextSeq, at: undefined, state: "moving" }
  }

  /** Moves about `bytes` of records to `raft.db`, in one transaction. */
  private moveNext(move: Move, bytes: number): void {
    const { changed, file, journal, log } = this
    const { lastMoved, nextSeq, part } = move
    // Skip ahead to the next record that is still needed, because many obsolete records may come first. That search
    // visits every group, so it is done only if it is cheaper than reading.
    const maySkip = log.groups.size * skippedBytesPerGroup < bytes
    const { next, records } = part.read(
      move.at === undefined || maySkip ? Math.max(move.at ?? 0, this.firstNeeded(move)) : move.at,
      bytes
    )
    if (next < part.length) {
      file.write(records, log.groups)
      move.at = next
      return
    }
    // Sync the journal first, because the group states written to `raft.db` refer to entries in the current journal
    // file.
    if (lastMoved < journal.last) journal.syncNow()
    file.write(records, log.groups, { changed, last: journal.last, lastMoved, nextSeq })
    changed.clear()
    move.state = "written"
  }

  /** Returns the offset of the first record that has an entry which is neither compacted nor replaced. */
  private firstNeeded({ nextSeq, part }: Move): number {
    let seq = nextSeq
    for (const group of this.log.groups.values()) seq = Math.min(seq, group.seqFrom(this.file.nextSeq) ?? seq)
    return seq === nextSeq ? part.length : part.placeOf(seq)
  }

  private makeDurable(move: Move): void {
    move.state = "syncing"
    this.worker.makeDurable((failure) => {
      if (failure === undefined) this.older = undefined
      else {
        move.state = "written"
        this.fail(failure, "syncing raft.db")
      }
      this.gate.letIn()
    })
  }

  /** Moves everything, and makes it durable: then the journal can be deleted. Throws EngineError. */
  moveAll(): void {
    if (this.syncFailure !== undefined) throw this.syncFailure
    if (this.changed.size === 0 && this.journal.last === this.file.lastMoved) return
    for (const move of [this.older, this.moveOfCurrent()])
      while (move?.state === "moving") this.moveNext(move, pieceBytes)
    this.file.sync()
  }
}
