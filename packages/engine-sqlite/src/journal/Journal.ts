/**
 * The journal of the data. Every batch is appended here before it goes into a memtable, and the journal is replayed
 * when the store is opened after a crash. A killed process therefore loses nothing, and a sync makes all earlier
 * batches durable.
 *
 * There are at most two memtables, and each has its own journal file, which is reused by a later memtable. A record
 * (journal/RecordFormat.ts) contains the number of a batch and its operations (opsCodec.ts).
 *
 * The SQLite file records the number of the last batch that it contains. `readJournal` returns the following batches,
 * and stops at the first batch that is missing or incomplete. It therefore does not matter which journal file reached
 * the disk first, and records of flushed memtables are ignored.
 *
 * After a crash the batches are loaded into memtables again, and the journal files stay in use. Flushing the batches to
 * SQLite first would delay the start by seconds.
 */
import { isPresent } from "@reefkv/base"
import type { EngineError, WriteOp } from "@reefkv/engine"
import { Effect } from "effect"
import {
  hasRecords,
  incompleteJournal,
  JournalFiles,
  journalPath,
  readJournalFiles,
  type Side,
  sides
} from "./JournalFiles.ts"
import type { DurableRecords } from "./JournalMark.ts"
import { OpsWriter } from "./opsCodec.ts"
import type { RecordFile } from "./RecordFile.ts"
import { type JournalHead, RecordFormat } from "./RecordFormat.ts"

export const format = new RecordFormat({
  magic: "RKVj",
  version: 1,
  title: "the journal",
  database: "the data",
  isOverwritten: false,
  fixedBytes: 0
})
/**
 * `syncAhead` starts a background sync at this many unsynced bytes. A sync that callers wait for therefore has at most
 * about this much to write.
 */
const unsyncedBytesMax = 4 * 1024 * 1024

export const hasJournal = (path: string): boolean => hasRecords(path, format)

/**
 * The batches of one journal file. The SQLite engine has one segment per memtable; the RocksDB engine's segments are
 * longer.
 */
export interface JournalSegment {
  readonly firstBatch: number
  readonly lastBatch: number
  readonly isOdd: boolean
}

interface MemTableFile {
  readonly file: RecordFile
  /** The first batch of the memtable that uses this file, or undefined if the file is unused. */
  firstBatch: number | undefined
  unsyncedBytes: number
}

export class Journal {
  private readonly files: JournalFiles
  private readonly even: MemTableFile
  private readonly odd: MemTableFile
  private readonly writer = new OpsWriter()
  private lastBatch: number

  /** Creates the files, or continues them after the batches of `kept`, a result of `readJournal`. */
  constructor(path: string, pairId: string, kept: ReadonlyArray<JournalMemTable> = []) {
    this.lastBatch = kept[0] === undefined ? 0 : kept[0].firstBatch + kept[0].batches.length - 1
    const syncing = "syncing the journal; the engine has stopped writing"
    this.files = new JournalFiles(path, { format, pairId, keepsSpace: false, syncing })
    const open = (side: Side): MemTableFile => {
      const memtable = kept.find(({ isOdd }) => isOdd === (side === 1))
      const existed = isPresent(journalPath(path, side))
      const file = this.files.open(side, (opened) => {
        if (memtable === undefined) opened.start(0)
        else opened.resume(memtable.bytes, memtable.head)
        // Sync an existing file at once. New batches reuse the numbers of the records that were just removed, so those
        // records must not reappear after a power loss.
        const error = existed ? opened.log.syncNow() : undefined
        if (error !== undefined) throw error
      })
      // The name of a recovered file may not be durable yet, so the first sync must not skip that file.
      return { file, firstBatch: memtable?.firstBatch, unsyncedBytes: memtable === undefined ? 0 : 1 }
    }
    try {
      this.even = open(0)
      this.odd = open(1)
    } catch (cause) {
      this.files.close(() => undefined)
      throw cause
    }
  }

  /** The first failed sync. After it the disk may have lost acknowledged data. */
  get failed(): EngineError | undefined {
    return this.files.failed
  }
  get sizeBytes(): number {
    return this.files.sizeBytes
  }

  /** The batches that a sync would cover if it started now. */
  get appended(): DurableRecords {
    return { last: this.lastBatch, firstOfFile: Math.max(this.even.firstBatch ?? 0, this.odd.firstBatch ?? 0) }
  }

  /** Adds the next batch of `memtable`, which is written to the memtable afterwards. If it throws, nothing is added. */
  append(memtable: JournalSegment, batch: ReadonlyArray<WriteOp>): void {
    const { writer } = this
    format.begin(writer)
    for (let i = 0; i < batch.length; i++) writer.write(batch[i]!)
    const own = memtable.isOdd ? this.odd : this.even
    if (own.firstBatch !== memtable.firstBatch) {
      own.file.start(memtable.firstBatch)
      own.firstBatch = memtable.firstBatch
    }
    own.file.append(writer, memtable.lastBatch + 1)
    own.unsyncedBytes += writer.length
    this.lastBatch = memtable.lastBatch + 1
  }
  /**
   * Empties every journal file that does not belong to one of `memtables`. The batches of the emptied files must be
   * durable in the SQLite file. Returns the number of bytes freed.
   */
  keepOnly(memtables: ReadonlyArray<JournalSegment>): number {
    const before = this.sizeBytes
    for (const own of [this.even, this.odd]) {
      if (own.firstBatch === undefined || memtables.some(({ firstBatch }) => firstBatch === own.firstBatch)) continue
      own.file.start(0)
      own.firstBatch = undefined
    }
    return before - this.sizeBytes
  }
  /** Starts a background sync once a file's unsynced bytes reach the bound `unsyncedBytesMax`. */
  syncAhead(): void {
    syncAhead(this.even)
    syncAhead(this.odd)
  }
  /** Makes all appended batches durable. If `here` is true, the sync runs on the calling thread. */
  sync(here: boolean): Effect.Effect<void, EngineError> {
    const error = here ? this.files.syncNames() : this.files.failed
    return error === undefined ? Effect.andThen(sync(this.even, here), sync(this.odd, here)) : Effect.fail(error)
  }
  /**
   * Makes the batches of one memtable durable, on the calling thread. Returns false on failure; `failed` then has the
   * error.
   */
  syncMemTable({ isOdd }: JournalSegment): boolean {
    if (this.files.syncNames() !== undefined) return false
    return Effect.runSync(Effect.isSuccess(sync(isOdd ? this.odd : this.even, true)))
  }
  /** Like `syncMemTable`, but on the runtime's thread pool. After `done` is called, check `failed` for the result. */
  syncMemTableLater({ isOdd }: JournalSegment, done: () => void): void {
    const own = isOdd ? this.odd : this.even
    own.unsyncedBytes = 0
    own.file.log.start(done)
  }
  /** Closes the files after all running syncs, then calls `last`. */
  close(last: () => void): void {
    this.files.close(last)
  }
}

const syncAhead = (own: MemTableFile): void => {
  if (own.unsyncedBytes < unsyncedBytesMax || own.file.log.busy) return
  own.unsyncedBytes = 0
  // The callback can ignore an error, because `failed` reports it.
  own.file.log.start(() => undefined)
}

const sync = (own: MemTableFile, here: boolean): Effect.Effect<void, EngineError> =>
  Effect.suspend(() => {
    const { log } = own.file
    if (log.failed !== undefined) return Effect.fail(log.failed)
    if (own.unsyncedBytes === 0 && !log.busy) return Effect.void
    // Reset the count in the same step that starts the sync. A fiber can yield or be interrupted between two steps, and
    // another caller would then find nothing to wait for.
    return Effect.callback<void, EngineError>((resume) => {
      const done = (error: EngineError | undefined) => resume(error === undefined ? Effect.void : Effect.fail(error))
      if (log.closed === undefined) own.unsyncedBytes = 0
      if (here) done(log.syncNow())
      else log.start(done)
    })
  })

/** The batches of one memtable, as read from its journal file. Each batch is encoded as in opsCodec.ts. */
export interface JournalMemTable {
  readonly isOdd: boolean
  readonly firstBatch: number
  readonly batches: ReadonlyArray<Uint8Array>
  /** The file up to the end of the last batch. */
  readonly bytes: Uint8Array
  readonly head: JournalHead
}

/**
 * Reads the memtables after batch `last` from the journal, newest first. The SQLite file depends on the batches up to
 * `needed`. Throws EngineError if such a batch is missing, or if the journal belongs to another store or format
 * version.
 */
export const readJournal = (path: string, pairId: string, last: number, needed = 0): ReadonlyArray<JournalMemTable> => {
  const files = readJournalFiles(path, format, pairId, last).map((file) => ({
    ...file,
    records: file.records.filter(({ number }) => number > last)
  }))
  // A journal file is reused only after its batches are durable in the SQLite file. If both files have new batches, no
  // batch before the older file's first one can therefore be missing.
  const firsts = files.flatMap(({ records }) => records[0]?.number ?? [])
  const durable = firsts.length === 2 ? Math.max(needed, Math.min(...firsts) - 1) : needed
  const memtables: Array<JournalMemTable> = []
  for (let firstBatch = last + 1; ;) {
    const file = files.find(({ records }) => records[0]?.number === firstBatch)
    if (file === undefined && firstBatch <= durable) throw incompleteJournal(path, format, firstBatch)
    if (file === undefined) break
    const { bytes, head, records, side } = file
    const batches = records.map(({ content }) => content)
    memtables.unshift({ isOdd: side === 1, firstBatch, batches, bytes: bytes.subarray(0, records.at(-1)!.next), head })
    firstBatch += records.length
  }
  // Both journal files must exist, because both are durably created before any batch is durable. A missing file may
  // have held later batches.
  if (needed > last && !sides.every((side) => isPresent(journalPath(path, side)))) throw incompleteJournal(path, format)
  return memtables
}
