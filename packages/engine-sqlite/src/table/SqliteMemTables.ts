/**
 * The memtables in front of the SQLite file.
 *
 * - The worker writes a frozen memtable to the file (MemTableFlush.ts), and then copies the write-ahead log into the file.
 * - Meanwhile the next memtable may grow to half of `tableBytes`. Each piece that the worker has written admits some more writes. So
 *   a write waits for a few pieces, not for a whole memtable.
 * - After a failed flush, writes continue until the active memtable is full, because the journal keeps them.
 */
import type { EngineError, ReadView, WriteOp } from "@reefkv/engine"
import { type FlushFailure, MemTableStack } from "@reefkv/engine/internal"
import { BlockPool, Writes } from "@reefkv/engine/table"
import { Effect } from "effect"
import { isUnreadablePage } from "../corruption.ts"
import type { FileWorker } from "../FileWorker.ts"
import { failureOf } from "../workerProtocol.ts"
import type { JournalMemTable } from "./Journal.ts"
import { flushMemTable, makePieceBuffers } from "./MemTableFlush.ts"
import { NumberedMemTable } from "./NumberedMemTable.ts"
import { readOps } from "./opsCodec.ts"

/**
 * Sizes of the active memtable, in `tableBytes`, up to which writes are admitted during a flush: before its first piece
 * is in the file, before its last one, and after that. The worker reports no progress before the first piece, because
 * it runs the checkpoint of the previous memtable, and after the last piece, because it commits. Without spare room,
 * all writes would stall during these two phases.
 */
const sizeFirst = 0.05
const sizeWritten = 0.45
export const sizeMax = 0.5
/**
 * A memtable from the journal counts as full from this size on. A program that never closes its embedded store would otherwise read a
 * large journal at each start.
 */
const sizeRecovered = 1 / 32
/** A flush that meets an unreadable page is repeated at once, because its failure stops the store. */
const flushAttemptsMax = 3

export interface SqliteMemTablesOptions {
  readonly worker: Pick<FileWorker, "request" | "prepare">
  readonly tableBytes: number
  /** The first memtable is full at this share of `tableBytes`. Default 1. */
  readonly firstShare?: number
  /** Number of the last batch in the file. */
  readonly lastBatch: number
  /** Called for each failure of the worker. */
  readonly toError: (cause: Error) => EngineError
  /** The memtables together with the files. */
  readonly latest: () => ReadView
  readonly onWritten: (ops: ReadonlyArray<WriteOp>) => void
  /** Called when the frozen memtable is in the file, before it is dropped. */
  readonly onFlushed: () => void
  /** A hook that can delay a flush. It must call `start` once. */
  readonly beforeFlush?: (memtable: NumberedMemTable, start: () => void) => void
  /** True if the file may have a part of this memtable without the rest. Default: never. */
  readonly mayCommitPart?: (memtable: NumberedMemTable) => boolean
  /** Called after each request that may have run a checkpoint. */
  readonly onCheckpointed: () => void
}

export class SqliteMemTables extends MemTableStack<NumberedMemTable> {
  private readonly options: SqliteMemTablesOptions
  /** The last batch of `flushEarly`. Such a memtable leaves the memory that it has not used to the next one. */
  private earlyBatch = -1
  /** The share of the frozen memtable that the worker has written. */
  private progress = 0
  private isUnlimited = false
  private pauses = 0
  /** The buffers of the last flush, if it succeeded. After a failure the worker may still read them. */
  private spareBuffers: ReadonlyArray<SharedArrayBuffer> | undefined

  /** `journal` has the memtables after a crash, the newest first. They are copied, and must not be kept: they hold whole files. */
  constructor(options: SqliteMemTablesOptions, journal: ReadonlyArray<JournalMemTable> = []) {
    const { firstShare = 1, lastBatch, tableBytes } = options
    const pool = new BlockPool(tableBytes)
    const memtables = journal.map(({ batches, firstBatch, isOdd }) => {
      const memtable = new NumberedMemTable(firstBatch, isOdd, new Writes(pool))
      for (const ops of batches) memtable.write(readOps(ops))
      return memtable
    })
    memtables[0] ??= new NumberedMemTable(lastBatch + 1, false, new Writes(pool))
    super(pool, memtables, memtables[0].bytes >= sizeRecovered * tableBytes ? 0 : firstShare * tableBytes)
    this.options = options
  }

  /** Like `flush`, for a memtable that is small but can take long, because it deletes much. */
  flushEarly(): Effect.Effect<void, EngineError> {
    this.earlyBatch = this.active.lastBatch
    return this.flush()
  }

  /** No further flush starts until each call has had its `resume`. */
  pause(): void {
    this.pauses++
    this.isPaused = true
  }
  resume(): void {
    this.isPaused = --this.pauses > 0
    this.advance()
    this.gate.letIn()
  }

  /** For a file that cannot take the frozen memtable: the active one takes all further writes, so none waits for a flush. */
  liftLimit(): void {
    this.isUnlimited = true
  }

  protected hasRoom(): boolean {
    if (this.isUnlimited) return true
    const { active, frozen } = this
    const { tableBytes } = this.options
    if (frozen === undefined || !this.isFlushing) {
      if (this.failure !== undefined) return active.bytes < this.fullBytes
      return !this.isPaused || active.bytes < tableBytes * (1 + sizeFirst)
    }
    const size = this.progress < 1 ? sizeFirst + (sizeWritten - sizeFirst) * this.progress : sizeMax
    const unused = frozen.lastBatch === this.earlyBatch ? Math.max(0, tableBytes - frozen.bytes) : 0
    return active.bytes < Math.min(tableBytes, size * tableBytes + unused)
  }

  protected onWritten(ops: ReadonlyArray<WriteOp>): void {
    if (this.active.bytes >= this.fullBytes / 2) this.options.worker.prepare()
    this.options.onWritten(ops)
  }

  protected latest(): ReadView {
    return this.options.latest()
  }

  protected successorOf({ isOdd, lastBatch }: NumberedMemTable, writes: Writes) {
    return { memtable: new NumberedMemTable(lastBatch + 1, !isOdd, writes), fullBytes: this.options.tableBytes }
  }

  protected startFlush(memtable: NumberedMemTable, onEnd: (failure: FlushFailure | undefined) => void): void {
    const { beforeFlush } = this.options
    this.progress = 0
    if (beforeFlush === undefined) this.flushNow(memtable, onEnd)
    else beforeFlush(memtable, () => this.flushNow(memtable, onEnd))
  }

  private flushNow(memtable: NumberedMemTable, onEnd: (failure: FlushFailure | undefined) => void, attempt = 1): void {
    const { mayCommitPart, onCheckpointed, onFlushed, toError, worker } = this.options
    const buffers = this.spareBuffers ?? makePieceBuffers()
    this.spareBuffers = undefined
    flushMemTable({
      buffers,
      worker,
      memtable,
      mayCommitPart: () => mayCommitPart?.(memtable) ?? false,
      onProgress: (share) => {
        this.progress = share
        onCheckpointed()
        this.gate.letIn()
      },
      onEnd: (cause) => {
        if (isUnreadablePage(cause) && attempt < flushAttemptsMax) return this.flushNow(memtable, onEnd, attempt + 1)
        if (cause !== undefined) return onEnd(Effect.fail(toError(cause)))
        this.spareBuffers = buffers
        onFlushed()
        worker.request({ type: "checkpoint" }, (answer) => {
          // The memtable is durable in the write-ahead log, and the next checkpoint copies it again. Only a failed sync stops the engine.
          const failure = failureOf(answer)
          if (failure !== undefined && !isUnreadablePage(failure)) toError(failure)
          onCheckpointed()
        })
        onEnd(undefined)
      }
    })
  }
}
