/**
 * The Engine on one SQLite file, `data.db`: a table per column family, and in front of them tables in memory, which receive
 * all writes (table/TableStack.ts). A worker thread writes a full table to the file in key order. A page
 * of the file is then written once for the keys of many batches, and not once for each scattered key.
 *
 * A write returns when it is in a journal (table/Journal.ts) and in memory. It is durable after a `sync` of the journal, or
 * when its table is in the file. Batches are numbered, and the file has the number of its last one. So after a crash the first
 * batches are there, each as a whole, and only the last ones may be missing. After a failed sync the disk may have lost
 * acknowledged data, so the engine refuses further writes with reason "io".
 */
import { existsSync, mkdirSync, statfsSync, statSync } from "node:fs"
import { dirname, join } from "node:path"
import { makeDirectory, syncDirectory, syncFile } from "@reefkv/disk"
import {
  type EngineError,
  type EngineService,
  SizeEstimate,
  type WriteBatch,
  type WriteOp,
  writeDirectoryMarker
} from "@reefkv/engine"
import { CachedReads } from "@reefkv/engine/cache"
import type { Database, Statement } from "better-sqlite3"
import { Effect } from "effect"
import { FileWorker } from "./FileWorker.ts"
import { removeJournal } from "./journal/JournalFiles.ts"
import { kind } from "./kind.ts"
import { OpenFile } from "./OpenFile.ts"
import { defaults, pageBytes, type SqliteOptions } from "./options.ts"
import { ReaderPool } from "./ReaderPool.ts"
import { RowCounter } from "./RowCounter.ts"
import { closedError, SqliteView } from "./SqliteView.ts"
import { toEngineError } from "./sqliteError.ts"
import { readInfo } from "./statements/info.ts"
import { dataRole, filePath } from "./storeFile.ts"
import { Journal, type JournalTable } from "./table/Journal.ts"
import { LayeredView } from "./table/LayeredView.ts"
import { TableStack } from "./table/TableStack.ts"
import { isSyncFailure } from "./WriteAheadLog.ts"
import { failureOf } from "./workerProtocol.ts"

export interface SqliteEngineHandle extends EngineService {
  /** Writes everything that was written until now to the file, where other programs can read it. */
  readonly flush: Effect.Effect<void, EngineError>
  /** Writes everything to the file and closes it. A second close does nothing. */
  readonly close: Effect.Effect<void>
}

/** Opens `data.db` in a directory whose lock the caller holds. `tables` are those of its journal. Throws EngineError. */
export const openSqliteEngine = (options: SqliteOptions, tables: ReadonlyArray<JournalTable>): SqliteEngineHandle => {
  const path = filePath(options.directory, dataRole)
  try {
    return new SqliteEngineState(path, options, tables).service()
  } catch (cause) {
    throw toEngineError(cause, "opening data.db", path)
  }
}

/** Opens the journal. After a crash it has tables that are not in the file. */
const recover = (db: Database, path: string, tables: ReadonlyArray<JournalTable>) => {
  const { pairId = "", progress } = readInfo(db)
  return { lastBatch: progress.lastBatch, pairId, journal: new Journal(path, pairId, tables) }
}

class SqliteEngineState {
  private readonly path: string
  private readonly directory: string
  private readonly opened: OpenFile
  private readonly db: Database
  private readonly begin: Statement<[]>
  private readonly commit: Statement<[]>
  private readonly file: SqliteView
  private readonly view: LayeredView
  private readonly cached: CachedReads
  private readonly readers: ReaderPool
  private readonly worker: FileWorker
  /** Has a thread of its own, because a copy takes long, and SQLite does not copy inside a transaction. */
  private readonly copier: FileWorker
  private readonly tables: TableStack
  private readonly journal: Journal
  private readonly counter: RowCounter
  private readonly sizes: SizeEstimate
  private readonly syncHere: boolean
  /** True while the connection has an open read transaction. */
  private isReading = false
  /** Why the file cannot be written any more. */
  private fileFailure: EngineError | undefined
  /** Copies that are requested. They get no journal, so the file must have whole tables meanwhile. */
  private copies = 0
  private closed = false

  constructor(path: string, options: SqliteOptions, recovered: ReadonlyArray<JournalTable>) {
    this.path = path
    this.directory = options.directory
    this.opened = new OpenFile(path, dataRole, options.cacheBytes ?? defaults.cacheBytes)
    const { db } = this.opened
    this.db = db
    let found: ReturnType<typeof recover>
    try {
      found = recover(db, path, recovered)
    } catch (cause) {
      this.opened.close({ checkpoint: false })
      throw cause
    }
    this.journal = found.journal
    this.syncHere = !(options.syncThread ?? defaults.syncThread)
    this.begin = db.prepare("BEGIN")
    this.commit = db.prepare("COMMIT")
    const makeWorker = () =>
      new FileWorker(
        path,
        db,
        options.checkpointWorker ?? defaults.checkpointWorker,
        () => this.endRead(),
        options.workerCacheBytes ?? defaults.workerCacheBytes
      )
    this.worker = makeWorker()
    this.copier = makeWorker()
    this.tables = new TableStack(
      {
        worker: this.worker,
        tableBytes: options.tableBytes ?? defaults.tableBytes,
        firstShare: options.isStaggered ? shareOf(found.pairId) : 1,
        lastBatch: found.lastBatch,
        toError: (cause) => this.onFlushFailed(cause),
        onFlushed: () => this.onFlushed(),
        mayCommitPart: (table) => this.copies === 0 && this.journal.syncTable(table),
        // The log can only be used again from its beginning if no transaction reads from it.
        onCheckpointed: () => this.endRead()
      },
      recovered
    )
    const tables = () => this.tables.states
    this.file = new SqliteView(db, path, () => this.beginRead())
    this.view = new LayeredView(tables, this.file, () => this.assertOpen())
    this.cached = new CachedReads(this.view, () => this.assertOpen(), {
      versionBytes: options.versionCacheBytes ?? defaults.versionCacheBytes,
      rowBytes: options.rowCacheBytes ?? defaults.rowCacheBytes
    })
    this.readers = new ReaderPool({
      path,
      cacheBytes: options.snapshotCacheBytes ?? defaults.snapshotCacheBytes,
      max: options.snapshotConnectionsMax ?? defaults.snapshotConnectionsMax,
      refusal: () => this.closedRefusal(),
      viewOf: (file) => {
        const { release, states } = this.tables.snapshot()
        const view = new LayeredView(
          () => states,
          file,
          () => undefined
        )
        return { view, release }
      }
    })
    this.counter = new RowCounter(db, tables)
    this.sizes = new SizeEstimate(this.counter, this.usedBytes(), { hasRawFamilies: true })
  }

  service(): SqliteEngineHandle {
    return {
      kind,
      hasRawFamilies: true,
      latest: this.cached,
      snapshot: this.readers.snapshot,
      write: (batch, { sync }) => Effect.suspend(() => this.write(batch, sync)),
      sync: Effect.suspend(() => this.sync()),
      skip: (cf, range, count) => this.estimate(() => this.counter.skip(cf, range, count)),
      approximateSize: (range) => this.estimate(() => this.sizes.estimate(range)),
      splitKeys: (range, pieceBytes, maxKeys) => this.estimate(() => this.sizes.splitKeys(range, pieceBytes, maxKeys)),
      checkpoint: (target) => Effect.suspend(() => this.copyTo(target)),
      stats: () => this.stats(),
      flush: Effect.suspend(() => this.flush()),
      close: Effect.suspend(() => this.close())
    }
  }

  private closedRefusal(): EngineError | undefined {
    return this.closed ? closedError("engine", this.path) : undefined
  }
  private writeRefusal(): EngineError | undefined {
    return this.closedRefusal() ?? this.journal.failed ?? this.fileFailure
  }
  private assertOpen(): void {
    if (this.closed) throw closedError("engine", this.path)
  }

  /**
   * Reads of `latest` share one read transaction until the file has a new table, because a transaction per read costs twice
   * as much. Whether it sees the table that the worker is writing does not matter: that one is also in memory.
   */
  private beginRead(): void {
    this.assertOpen()
    if (this.isReading) return
    this.begin.run()
    this.isReading = true
  }
  private endRead(): void {
    if (!this.isReading) return
    this.isReading = false
    this.file.onTransactionEnd()
    this.commit.run()
  }

  private write(batch: WriteBatch, sync: boolean): Effect.Effect<void, EngineError> {
    const refusal = this.writeRefusal()
    if (refusal !== undefined) return Effect.fail(refusal)
    if (this.view.scanning > 0 || this.cached.scanning > 0)
      throw new Error("Engine.write inside a scan of the latest state")
    const ops = batch.takeOps()
    return this.tables.admit(() => this.writeNow(ops, sync))
  }

  private writeNow(ops: ReadonlyArray<WriteOp>, sync: boolean): Effect.Effect<void, EngineError> {
    const refusal = this.writeRefusal()
    if (refusal !== undefined) return Effect.fail(refusal)
    try {
      this.journal.append(this.tables.newest, ops)
    } catch (cause) {
      return Effect.fail(toEngineError(cause, "writing", this.path))
    }
    this.tables.write(ops)
    this.cached.onWrite(ops)
    this.sizes.note(ops)
    if (sync) return this.journal.sync(true)
    if (!this.syncHere) this.journal.syncAhead()
    return Effect.void
  }

  private sync(): Effect.Effect<void, EngineError> {
    const refusal = this.writeRefusal()
    return refusal === undefined ? this.journal.sync(this.syncHere) : Effect.fail(refusal)
  }

  private onFlushed(): void {
    this.endRead()
    this.readers.onNewState()
  }

  private onFlushFailed(cause: Error): EngineError {
    const error = toEngineError(cause, "writing to data.db", this.path)
    if (isSyncFailure(cause) || error.reason === "corrupt") this.fileFailure ??= error
    return error
  }

  private flush(): Effect.Effect<void, EngineError> {
    const refusal = this.writeRefusal()
    if (refusal !== undefined) return Effect.fail(refusal)
    return Effect.callback<void, EngineError>((resume) => {
      this.tables.flush((failure) => resume(failure === undefined ? Effect.void : Effect.fail(failure)))
    })
  }

  private estimate<A>(call: () => A): A {
    this.beginRead()
    try {
      return call()
    } catch (cause) {
      throw toEngineError(cause, "estimating sizes", this.path)
    }
  }

  private copyTo(target: string): Effect.Effect<void, EngineError> {
    const refusal = this.closedRefusal()
    if (refusal !== undefined) return Effect.fail(refusal)
    const file = join(target, dataRole.name)
    try {
      makeDirectory(dirname(target))
      mkdirSync(target)
    } catch (cause) {
      return Effect.fail(toEngineError(cause, "making the directory of the copy", target))
    }
    const copy = Effect.callback<void, EngineError>((resume) => {
      this.copier.request({ type: "copy", to: file }, (answer) => {
        try {
          if (answer.type === "failed") throw failureOf(answer)
          syncFile(file)
          // First the name of the data, then the marker.
          syncDirectory(target)
          writeDirectoryMarker(target, kind)
          syncDirectory(dirname(target))
          resume(Effect.void)
        } catch (cause) {
          resume(Effect.fail(toEngineError(cause, "copying data.db", file)))
        }
      })
    })
    this.copies++
    return Effect.ensuring(
      Effect.andThen(this.flush(), copy),
      Effect.sync(() => this.copies--)
    )
  }

  private usedBytes(): number {
    const pragma = (name: string) => Number(this.db.pragma(name, { simple: true }))
    const inMemory = this.tables.tables.reduce((sum, { bytes }) => sum + bytes, 0)
    return (pragma("page_count") - pragma("freelist_count")) * pageBytes + inMemory
  }

  private stats() {
    this.assertOpen()
    const device = statfsSync(this.directory)
    return {
      kind,
      sizeBytes: sizeOf(this.path) + sizeOf(`${this.path}-wal`) + this.journal.sizeBytes,
      capacityBytes: device.blocks * device.bsize,
      availableBytes: device.bavail * device.bsize,
      openSnapshots: this.readers.openSnapshots
    }
  }

  private close(): Effect.Effect<void> {
    if (this.closed) return Effect.void
    const refusal = this.writeRefusal()
    this.closed = true
    return Effect.callback<void>((resume) => {
      const closeFiles = (isWritten: boolean) => {
        const isSound = this.fileFailure === undefined
        this.readers.close()
        this.opened.close({ checkpoint: isSound })
        // If the tables could not be written, the journal has them.
        if (isWritten && isSound) removeJournal(this.path)
        resume(Effect.void)
      }
      this.tables.close()
      this.worker.startNoThread()
      const closeAll = (isWritten: boolean) =>
        this.copier.close(() => this.worker.close(() => this.journal.close(() => closeFiles(isWritten))))
      if (refusal === undefined) this.tables.flush((failure) => closeAll(failure === undefined))
      else closeAll(false)
    })
  }
}

/** Between 0 and 1, by the random id of a store. */
const shareOf = (pairId: string): number => ((Number.parseInt(pairId.slice(0, 2), 16) || 0) + 32) / (255 + 32)

const sizeOf = (path: string): number => (existsSync(path) ? statSync(path).size : 0)
