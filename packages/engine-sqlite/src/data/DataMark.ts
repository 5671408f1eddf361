/**
 * Syncs the data journal, and updates the mark in `data.db` which says that the file needs its journal
 * (journal/JournalMark.ts). The worker thread may be writing to `data.db` at the same time.
 */
import type { EngineError } from "@reefkv/engine"
import { Effect } from "effect"
import { isSyncFailure } from "../file/WriteAheadLog.ts"
import type { Journal } from "../journal/Journal.ts"
import { type DurableRecords, JournalMark } from "../journal/JournalMark.ts"
import type { SqliteMemTables } from "../table/SqliteMemTables.ts"
import { failureOf, type Work } from "../worker/workerProtocol.ts"
import type { DataFile } from "./DataFile.ts"

export interface DataMarkOptions {
  readonly path: string
  readonly file: () => DataFile
  readonly mayWrite: () => boolean
  /** If true, no mark is written before the first call of `start`. */
  readonly isDeferred: boolean
  /** If false, the worker writes every mark after the first call of `start`. */
  readonly mayBlock: boolean
  readonly journal: Journal
  readonly memtables: Pick<SqliteMemTables, "active" | "frozen">
  /** Called for a failed sync. */
  readonly toError: (cause: unknown) => EngineError
}

export class DataMark {
  private readonly options: DataMarkOptions
  private readonly mark: JournalMark
  private durable: DurableRecords = { last: 0, firstOfFile: 0 }
  /** The last mark that was sent to the worker. */
  private sent = 0
  private isDeferred: boolean
  private isStarted = false
  /**
   * True if a reader has blocked the checkpoint of the mark. The mark is then only in the write-ahead log, and the
   * worker must retry the checkpoint.
   */
  private isHeldBack = false

  constructor(options: DataMarkOptions) {
    const { file, memtables, path } = options
    this.options = options
    this.isDeferred = options.isDeferred
    this.mark = new JournalMark({
      path,
      connection: () => {
        file().endRead()
        return file().opened.db
      },
      contained: () => (memtables.frozen ?? memtables.active).firstBatch - 1,
      mayCheckpointHere: () => true,
      checkpointLater: () => this.request({ type: "checkpoint" })
    })
  }

  /** See `Journal.sync`. */
  sync(here: boolean): Effect.Effect<void, EngineError> {
    const { journal, toError } = this.options
    const { appended } = journal
    const update = (): void => {
      if (appended.last > this.durable.last) this.durable = appended
      this.update()
    }
    return Effect.andThen(journal.sync(here), Effect.try({ try: update, catch: toError }))
  }

  /** Writes the mark that was deferred. Later calls do nothing. */
  readonly start: Effect.Effect<void, EngineError> = Effect.suspend(() => {
    this.isStarted = true
    if (!this.isDeferred) return Effect.void
    this.isDeferred = false
    return Effect.try({ try: () => this.update(), catch: this.options.toError })
  })

  /**
   * Retries the checkpoint of the mark if a snapshot or an external database viewer has blocked it. Call it regularly
   * after `start`.
   */
  readonly repeatCheckpoint: Effect.Effect<void, EngineError> = Effect.try({
    try: () => {
      this.update()
      if (this.isHeldBack && !this.options.file().worker.busy) this.checkpoint()
    },
    catch: (cause) => this.options.toError(cause)
  })

  /**
   * Updates the mark after a draft has replaced `data.db`, because the draft can have an older mark. Throws if a sync
   * fails.
   */
  onNewFile(): void {
    this.mark.forget()
    this.update()
  }

  private update(): void {
    const { durable, mark, options } = this
    if (this.isDeferred || !mark.isDue(durable) || !options.mayWrite()) return
    if (options.file().worker.busy) {
      // A flush holds the write lock until it ends, so let the worker write the mark in the flush's transaction.
      if (this.sent < durable.firstOfFile) this.send()
    } else if (options.mayBlock || !this.isStarted) mark.update(durable)
    else {
      if (mark.handOverCheckpoint()) this.isHeldBack = true
      mark.refresh()
      if (mark.isDue(durable)) this.send()
    }
  }

  private send(): void {
    this.sent = this.durable.last
    this.request({ type: "mark", record: this.sent })
  }

  private checkpoint(): void {
    if (!this.options.mayWrite()) return
    this.isHeldBack = false
    // End this thread's read transaction. If it began before the mark was committed, it would block the checkpoint.
    this.options.file().endRead()
    this.request({ type: "checkpoint" })
  }

  private request(work: Work): void {
    this.options.file().worker.request(work, (answer) => {
      const failure = failureOf(answer)
      if (isSyncFailure(failure)) this.options.toError(failure)
      if (answer.type !== "done" || answer.hasMore !== true) return
      this.isHeldBack = true
      if (work.type === "mark") this.checkpoint()
    })
  }
}
