/**
 * The journal of the Raft log, which consists of two files. Each change is appended to the current file as one record,
 * and is durable after one sync. `LogFlush` moves the entries that are still needed from the other file to `raft.db`,
 * and then switches appends to that file.
 */
import type { EngineError } from "@reefkv/engine"
import { Effect } from "effect"
import { ByteWriter } from "../journal/ByteWriter.ts"
import {
  hasRecords,
  incompleteJournal,
  JournalFiles,
  readJournalFiles,
  removeJournal,
  type Side
} from "../journal/JournalFiles.ts"
import type { DurableRecords } from "../journal/JournalMark.ts"
import type { RecordFile } from "../journal/RecordFile.ts"
import { decodeRecord, encodeRecord, type JournalRecord, logFormat } from "./journalRecords.ts"
import type { LogChange } from "./logChange.ts"

/** The records of a journal file since it was last reused. Finds entries by their row numbers. */
export class JournalPart {
  readonly file: RecordFile
  /** For each record that has entries: the row number of its first entry, and its offset in the file. */
  private readonly rows: Array<number> = []
  private readonly places: Array<number> = []

  constructor(file: RecordFile) {
    this.file = file
  }

  /** Where the next record begins. */
  get length(): number {
    return this.file.length
  }

  noteEntries(seq: number, place: number): void {
    this.rows.push(seq)
    this.places.push(place)
  }

  /**
   * Returns about `bytes` of records from offset `at`, and the offset of the next record. Throws if a record is
   * corrupt.
   */
  read(at: number, bytes: number): { readonly records: ReadonlyArray<JournalRecord>; readonly next: number } {
    const { next, records } = this.file.read(at, bytes)
    return { records: records.map(decodeRecord), next }
  }

  /** True if the row is in this file or in a newer one. */
  beginsBy(seq: number): boolean {
    return this.rows.length > 0 && this.rows[0]! <= seq
  }
  /** Returns the offset of the record that contains row `seq`. */
  placeOf(seq: number): number {
    return this.places[this.positionOf(seq)]!
  }
  /** Reads the record that contains row `seq`. */
  recordOf(seq: number): JournalRecord {
    const at = this.positionOf(seq)
    return decodeRecord(this.file.readOne(this.places[at]!, this.places[at + 1] ?? this.length))
  }

  private positionOf(seq: number): number {
    let low = 0
    let high = this.rows.length
    while (high - low > 1) {
      const middle = (low + high) >> 1
      if (this.rows[middle]! <= seq) low = middle
      else high = middle
    }
    return low
  }
}

export interface LogJournalOptions {
  /** The path of `raft.db`. */
  readonly path: string
  readonly pairId: string
  /** The number of the last record that `raft.db` contains. */
  readonly last: number
  readonly keepsSpace: boolean
}

export class LogJournal {
  private readonly files: JournalFiles
  private current: JournalPart
  private other: JournalPart | undefined
  private readonly writer = new ByteWriter()
  /** Number of the last record. */
  last: number
  /** The number of the first record in the file that contains record `last`. */
  private firstOfFile: number
  /** The bytes appended since the journal was opened. */
  appendedBytes = 0

  /** Replaces the existing files, whose records must be durable in `raft.db`. */
  constructor({ keepsSpace, last, pairId, path }: LogJournalOptions) {
    this.last = last
    this.firstOfFile = last + 1
    removeJournal(path)
    const syncing = "syncing; the raft log has stopped"
    this.files = new JournalFiles(path, { format: logFormat, pairId, keepsSpace, syncing })
    this.current = new JournalPart(this.create(0))
  }

  private create(side: Side): RecordFile {
    return this.files.open(side, (file) => file.start(this.last + 1))
  }

  get failed(): EngineError | undefined {
    return this.files.failed
  }
  /** The records that a sync would cover if it started now. */
  get appended(): DurableRecords {
    return { last: this.last, firstOfFile: this.firstOfFile }
  }
  /** The end of the current file. */
  get length(): number {
    return this.current.length
  }
  get sizeBytes(): number {
    return this.files.sizeBytes
  }

  /** The disk space of each file, including the preallocated space after its records. */
  get diskBytesOfFiles(): { readonly current: number; readonly other: number } {
    return { current: this.current.file.diskBytes, other: this.other?.file.diskBytes ?? 0 }
  }
  get diskBytes(): number {
    const { current, other } = this.diskBytesOfFiles
    return current + other
  }

  /** Truncates the file that is not in use to about `bytes`. Its records must be durable in `raft.db`. */
  truncateOther(bytes: number): void {
    this.other?.file.truncate(bytes)
  }

  /**
   * Appends a change as one record. `seq` is the row number of its first entry. If `append` throws, nothing is added.
   */
  append(change: LogChange, seq: number): void {
    const { current, writer } = this
    const place = current.length
    encodeRecord(writer, seq, change)
    current.file.append(writer, this.last + 1)
    if (change.appends.some(({ entries }) => entries.length > 0)) current.noteEntries(seq, place)
    this.last++
    if (place === logFormat.recordsAt) this.firstOfFile = this.last
    this.appendedBytes += current.length - place
  }

  /** Makes all records durable. `how` names the member of `LogSync` that does the sync. */
  sync(how: "sync" | "syncHere" | "syncSmall"): Effect.Effect<void, EngineError> {
    const error = how === "sync" ? this.files.failed : this.files.syncNames()
    return error === undefined ? this.current.file.log[how] : Effect.fail(error)
  }
  /** Syncs on the calling thread, unless all records are durable already. Throws EngineError. */
  syncNow(): void {
    const { log } = this.current.file
    const error = log.synced === log.written ? this.files.failed : (this.files.syncNames() ?? log.syncNow())
    if (error !== undefined) throw error
  }
  /**
   * Runs `work` between two appends. If appends do not overlap, all records are durable then, so `syncNow` does not
   * block.
   */
  afterSync(work: () => void): void {
    this.current.file.log.afterSync(work)
  }

  /** The current file. */
  get part(): JournalPart {
    return this.current
  }
  recordOf(seq: number): JournalRecord {
    const { current, other } = this
    return (other === undefined || current.beginsBy(seq) ? current : other).recordOf(seq)
  }

  /**
   * Continues in the other file, whose records must be durable in `raft.db`. First syncs the current file, because a
   * sync of later records does not cover it. Throws EngineError.
   */
  startNext(): void {
    this.syncNow()
    this.other?.file.start(this.last + 1)
    const next = new JournalPart(this.other?.file ?? this.create(1))
    this.other = this.current
    this.current = next
  }

  /** Closes the files after all running syncs, then calls `last`. */
  close(last: () => void): void {
    this.files.close(last)
  }
}

/**
 * Reads the journal's records after record `last`, in order. The records up to `needed` are known to have been durable.
 * Throws EngineError if a durable record is missing, or if the journal belongs to another store.
 */
export const readLogJournal = (
  path: string,
  pairId: string,
  last: number,
  needed: number
): ReadonlyArray<JournalRecord> => {
  const files = readJournalFiles(path, logFormat, pairId, last)
  // A file is started only after all earlier records are durable, so its head proves that those records must exist.
  const durable = Math.max(needed, ...files.map(({ head }) => (head.first ?? 0) - 1))
  const found = files.flatMap(({ records }) => records.filter(({ number }) => number > last))
  found.sort((a, b) => a.number - b.number)
  const missing = found.findIndex(({ number }, i) => number !== last + 1 + i)
  if (missing < 0 && last + found.length >= durable) return found.map(decodeRecord)
  const number = last + 1 + (missing < 0 ? found.length : missing)
  throw incompleteJournal(path, logFormat, number)
}

export const hasLogJournal = (path: string): boolean => hasRecords(path, logFormat)
