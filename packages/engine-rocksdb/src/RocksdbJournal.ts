/**
 * The journal in front of RocksDB, in the same format as the SQLite engine's journal. A sync of the engine only syncs
 * the journal, which takes milliseconds. Without the journal, RocksDB would have to flush all memtables, which takes
 * seconds.
 *
 * The two journal files are used alternately. When one file is full, the other receives the next batches, and RocksDB
 * flushes in the background. After that flush the full file is emptied. Each commit stores the number of its last batch
 * in RocksDB, so that an open replays only the later batches.
 */
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { isPresent, syncDirectory } from "@reefkv/base"
import type { MemTable } from "@reefkv/engine"
import { damagedFile, type EngineError, hasJournalMark, setJournalMark, type WriteOp } from "@reefkv/engine"
import {
  Journal,
  type JournalMemTable,
  type JournalSegment,
  journalPath,
  readJournal,
  readOps,
  removeJournal
} from "@reefkv/engine-sqlite"
import { Effect, Exit, Semaphore } from "effect"
import { missingBatches, readDurableBatch, writeDurableBatch } from "./durableBatch.ts"
import type { Rows, Stage } from "./Rows.ts"
import { ownSpace } from "./spaces.ts"
import { dataFolder } from "./storeDirectory.ts"

const lastBatchKey = Buffer.from("batch")
const numberBytes = 6
const idCharacters = 32
/** The memory overhead of a row in RocksDB's memtable, in addition to its key and value. */
const rowBytes = 32

export const stageLastBatch = (stage: Stage, lastBatch: number): void => {
  const value = Buffer.alloc(numberBytes)
  value.writeUIntBE(lastBatch, 0, numberBytes)
  stage.put(ownSpace, lastBatchKey, value)
}

export const readLastBatch = (rows: Rows): number => {
  const stored = rows.get(ownSpace, lastBatchKey, undefined)
  return stored === undefined ? 0 : Buffer.from(stored).readUIntBE(0, numberBytes)
}

export interface Recovered {
  /** The number of the last batch that RocksDB has. */
  readonly lastBatch: number
  readonly storeId: string
  /** The journal's batches after `lastBatch`, by file, newest file first. */
  readonly files: ReadonlyArray<JournalMemTable>
}

/** Writes the batches that only the journal has into `memtable`. Changes no file. Throws EngineError. */
export const replayJournal = (directory: string, rows: Rows, memtable: MemTable): Recovered => {
  const path = join(directory, dataFolder)
  const missing = [journalPath(path, 0), journalPath(path, 1)].find((file) => !isPresent(file))
  if (missing !== undefined && hasJournalMark(directory)) throw damagedFile("the journal (a file is missing)", missing)
  const lastBatch = readLastBatch(rows)
  const storeId = identityOf(path)
  const files = readJournal(path, storeId, lastBatch)
  const found = files.reduce((sum, { batches }) => sum + batches.length, lastBatch)
  const durable = readDurableBatch(directory)
  if (found < durable) throw missingBatches(directory, found, durable)
  for (const { batches } of files.toReversed()) for (const batch of batches) memtable.write(readOps(batch))
  return { lastBatch, storeId, files }
}

/**
 * Returns the store's id, from the UUID that RocksDB writes to the file IDENTITY when it opens a database. An open
 * for reading does not restore that file if it is lost (outdatedManifest.ts).
 */
const identityOf = (path: string): string => {
  const file = join(path, "IDENTITY")
  const identity = isPresent(file) ? readFileSync(file, "latin1") : ""
  return identity.trim().replaceAll("-", "").padEnd(idCharacters, "0").slice(0, idCharacters)
}

interface Segment extends JournalSegment {
  lastBatch: number
  /** The approximate size of the segment's batches in RocksDB's memtable. */
  bytes: number
}

export interface RocksdbJournalOptions {
  readonly directory: string
  readonly recovered: Recovered
  /** Makes RocksDB flush all batches written so far to its files. */
  readonly flush: Effect.Effect<void, EngineError>
  /** The size at which a file is full. */
  readonly fullBytes: () => number
}

export class RocksdbJournal {
  private readonly options: RocksdbJournalOptions
  private readonly path: string
  private readonly journal: Journal
  private current: Segment
  /** The segment in the other journal file. It is undefined once RocksDB has flushed that segment's batches. */
  private previous: Segment | undefined
  private fullBytes: number
  /** The last batch that this process has recorded as durable. */
  private durable = 0
  private isTrimming = false
  private isClosed = false
  private readonly mutex = Semaphore.makeUnsafe(1)

  constructor(options: RocksdbJournalOptions) {
    const { files, lastBatch, storeId } = options.recovered
    this.options = options
    this.path = join(options.directory, dataFolder)
    const [current, previous] = files.map(({ batches, bytes, firstBatch, isOdd }) => ({
      firstBatch,
      isOdd,
      lastBatch: firstBatch + batches.length - 1,
      bytes: bytes.length
    }))
    this.current = current ?? { firstBatch: lastBatch + 1, isOdd: false, lastBatch, bytes: 0 }
    this.previous = previous
    this.fullBytes = options.fullBytes()
    this.journal = new Journal(this.path, storeId, files)
    try {
      // Sync the directory first, because the mark promises that the journal files exist.
      syncDirectory(options.directory)
      setJournalMark(options.directory, true)
    } catch (cause) {
      this.journal.close(() => undefined)
      throw cause
    }
  }

  /** The first failed sync. */
  get failed(): EngineError | undefined {
    return this.journal.failed
  }

  get sizeBytes(): number {
    return this.journal.sizeBytes
  }

  /** Adds a batch, which the caller then writes to the memtable. If this throws, nothing is added. */
  append(ops: ReadonlyArray<WriteOp>): void {
    const { current, journal } = this
    if (journal.failed !== undefined) throw journal.failed
    journal.append(current, ops)
    current.lastBatch++
    for (const op of ops) {
      const rowLength = op.type === "put" ? op.key.length + op.value.length : op.type === "delete" ? op.key.length : 0
      current.bytes += rowBytes + rowLength
    }
    journal.syncAhead()
  }

  /** Starts `trim` in the background if the current file is full. The memtable must have all appended batches. */
  trimIfFull(): void {
    if (this.isTrimming || this.isClosed || this.current.bytes < this.fullBytes) return
    this.isTrimming = true
    // A failure needs no handling here: the journal keeps its batches, and the next write retries. If the cause
    // persists, that write also reports it, because RocksDB refuses writes after a failed flush, and the memtables
    // accept no writes after a failed commit.
    Effect.runFork(this.trim).addObserver((exit) => {
      this.isTrimming = false
      if (Exit.isSuccess(exit)) this.trimIfFull()
    })
  }

  /** Flushes RocksDB, and empties the journal file that is then no longer needed. */
  readonly trim: Effect.Effect<void, EngineError> = this.mutex.withPermit(
    Effect.suspend(() => {
      const { firstBatch, isOdd, lastBatch } = this.current
      if (this.previous === undefined && lastBatch >= firstBatch) {
        this.previous = this.current
        this.current = { firstBatch: lastBatch + 1, isOdd: !isOdd, lastBatch, bytes: 0 }
      }
      return Effect.map(this.options.flush, () => {
        if (this.isClosed) return
        this.noteDurable(lastBatch)
        this.journal.keepOnly([this.current])
        this.previous = undefined
        this.fullBytes = this.options.fullBytes()
      })
    })
  )

  sync(here: boolean): Effect.Effect<void, EngineError> {
    const { lastBatch } = this.current
    return Effect.map(this.journal.sync(here), () => {
      if (!this.isClosed) this.noteDurable(lastBatch)
    })
  }

  private noteDurable(batch: number): void {
    if (batch > this.durable && writeDurableBatch(this.options.directory, batch)) this.durable = batch
  }

  /** Closes the files after all running syncs. */
  readonly close: Effect.Effect<void> = Effect.callback<void>((resume) => {
    this.isClosed = true
    this.journal.close(() => resume(Effect.void))
  })

  /**
   * Deletes the journal, so that RocksDB's files are all of the data. Call it after the close, and only if RocksDB's
   * files contain all batches.
   */
  remove(): void {
    this.noteDurable(this.current.lastBatch)
    setJournalMark(this.options.directory, false)
    removeJournal(this.path)
  }
}
