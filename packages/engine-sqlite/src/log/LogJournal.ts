/**
 * The journal of the raft log. Each change is one record at the end of a file, and durable after one sync. `LogFlush` moves
 * what is still needed of the other file to `raft.db`, and then continues there.
 *
 * A file is not truncated, so that its space remains allocated: a sync of a file that grows also waits for the journal of
 * the file system.
 */
import { close, closeSync, existsSync, ftruncateSync, openSync, readFileSync, readSync, rmSync } from "node:fs"
import { dirname } from "node:path"
import { damagedFile, type EngineError, syncPath } from "@reefkv/engine"
import { Effect } from "effect"
import { ByteWriter } from "../ByteWriter.ts"
import { journalPaths, writeAll } from "../journalFiles.ts"
import { LogSync } from "../LogSync.ts"
import {
  aligned,
  alignment,
  headOf,
  type JournalHead,
  type JournalRecord,
  readHead,
  readRecord,
  readRecords,
  recordsAt,
  writeRecord
} from "./journalRecords.ts"
import type { LogChange } from "./logChange.ts"

/** Space that is allocated at once: as much as the file has, within these bounds. */
const spaceBytesMin = 64 * 1024
const spaceBytesMax = 4 * 1024 * 1024

/** Written again and again to allocate space. */
const zeros = new Uint8Array(spaceBytesMin)

/** One of the two files, for reading. */
export type JournalPart = Pick<JournalFile, "length" | "read" | "placeOf">

class JournalFile {
  private readonly path: string
  private readonly fd: number
  private readonly keepsSpace: boolean
  readonly log: LogSync
  private head: JournalHead = { salt: 0, first: 0 }
  /** Where the next record begins. */
  length = 0
  private allocated = 0
  /** The first row and the place of each record with entries. */
  private rows: Array<number> = []
  private places: Array<number> = []

  constructor(path: string, keepsSpace: boolean) {
    this.path = path
    this.keepsSpace = keepsSpace
    this.fd = openSync(path, "w+")
    this.log = new LogSync(path, "syncing; the raft log has stopped")
  }

  /** Starts the file again. What it has must be durable in `raft.db`. */
  start(pairId: string, first: number): void {
    const { bytes, head } = headOf(pairId, first)
    if (!this.keepsSpace) ftruncateSync(this.fd, 0)
    writeAll(this.fd, bytes, 0)
    this.head = head
    this.log.written = first - 1
    this.log.synced = first - 1
    this.length = recordsAt
    this.rows = []
    this.places = []
  }

  /** If it throws, nothing is added. */
  append(writer: ByteWriter, record: JournalRecord, hasEntries: boolean): void {
    writeRecord(writer, this.head, record, this.log.synced)
    const end = this.length + writer.length
    if (this.keepsSpace && end > this.allocated) this.allocate(end)
    writeAll(this.fd, writer.written(), this.length)
    if (hasEntries) {
      this.rows.push(record.seq)
      this.places.push(this.length)
    }
    this.length = aligned(end)
    this.log.written = record.number
  }

  private allocate(end: number): void {
    const count = Math.min(spaceBytesMax, Math.max(spaceBytesMin, this.allocated))
    try {
      for (let at = 0; at < count; at += zeros.length) writeAll(this.fd, zeros, end + at)
      this.allocated = end + count
    } catch {
      // The disk may be full. Records can be written without the space, and report the error if there is none for them.
    }
  }

  /** The records from byte `at` on, of about `bytes`, and where the next one begins. Throws if one is corrupt. */
  read(at: number, bytes: number): { readonly records: ReadonlyArray<JournalRecord>; readonly next: number } {
    const piece = this.bytes(at, Math.min(this.length, at + bytes))
    const records: Array<JournalRecord> = []
    let from = 0
    for (let found = readRecord(piece, 0, this.head); found !== undefined; found = readRecord(piece, from, this.head)) {
      records.push(found.record)
      from = found.next
    }
    if (records.length > 0 || at === this.length) return { records, next: at + from }
    // Either the first record is larger, or it is corrupt.
    if (at + bytes < this.length) return this.read(at, bytes * 4)
    throw damagedFile("a record of the log's journal", this.path)
  }

  /** True if the row is in this file or in a newer one. */
  beginsBy(seq: number): boolean {
    return this.rows.length > 0 && this.rows[0]! <= seq
  }
  /** Where the record with this row begins. */
  placeOf(seq: number): number {
    return this.places[this.positionOf(seq)]!
  }
  /** The record with this row. */
  recordOf(seq: number): JournalRecord {
    const at = this.positionOf(seq)
    const found = readRecord(this.bytes(this.places[at]!, this.places[at + 1] ?? this.length), 0, this.head)
    if (found === undefined) throw damagedFile("a record of the log's journal", this.path)
    return found.record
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

  private bytes(from: number, to: number): Buffer {
    const bytes = Buffer.alloc(to - from)
    for (let done = 0; done < bytes.length; ) {
      const count = readSync(this.fd, bytes, done, bytes.length - done, from + done)
      // Behind the last record there may be no byte up to the place of the next one.
      if (count === 0 && bytes.length - done < alignment) break
      if (count === 0) throw damagedFile("the end of the log's journal", this.path)
      done += count
    }
    return bytes
  }

  close(last: () => void): void {
    closeSync(this.fd)
    this.log.close(last)
  }
}

export interface LogJournalOptions {
  /** That of `raft.db`. */
  readonly path: string
  readonly pairId: string
  /** The number of the last record that `raft.db` has. */
  readonly last: number
  readonly keepsSpace: boolean
}

export class LogJournal {
  private readonly options: LogJournalOptions
  private current: JournalFile
  private other: JournalFile | undefined
  private readonly writer = new ByteWriter()
  private areNamesSynced = false
  /** Number of the last record. */
  last: number

  /** Replaces the files of before, whose records must be durable in `raft.db`. */
  constructor(options: LogJournalOptions) {
    this.options = options
    this.last = options.last
    removeLogJournal(options.path)
    this.current = this.open(0)
  }

  private open(which: 0 | 1): JournalFile {
    const { keepsSpace, pairId, path } = this.options
    const file = new JournalFile(journalPaths(path)[which], keepsSpace)
    try {
      file.start(pairId, this.last + 1)
    } catch (cause) {
      file.close(() => undefined)
      throw cause
    }
    return file
  }

  get failed(): EngineError | undefined {
    return this.current.log.failed ?? this.other?.log.failed
  }
  /** The end of the current file. */
  get length(): number {
    return this.current.length
  }
  get sizeBytes(): number {
    return this.current.length + (this.other?.length ?? 0)
  }

  /** `seq`: the row for the first entry. If it throws, nothing is added. */
  append(change: LogChange, seq: number): void {
    const { writer } = this
    const number = this.last + 1
    const hasEntries = change.appends.some(({ entries }) => entries.length > 0)
    this.current.append(writer, { number, seq, change }, hasEntries)
    this.last = number
  }

  /** Makes all records durable. `how` is a sync of `LogSync`. */
  sync(how: "sync" | "syncHere" | "syncSmall"): Effect.Effect<void, EngineError> {
    const error = this.syncNames()
    return error === undefined ? this.current.log[how] : Effect.fail(error)
  }
  /** The same on the calling thread. Throws EngineError. */
  syncNow(): void {
    const error = this.syncNames() ?? this.current.log.syncNow()
    if (error !== undefined) throw error
  }
  private syncNames(): EngineError | undefined {
    try {
      if (!this.areNamesSynced) syncPath(dirname(this.options.path))
      this.areNamesSynced = true
      return undefined
    } catch (cause) {
      return this.current.log.fail(cause)
    }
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
   * Continues in the other file, whose records must be durable in `raft.db`. First makes this one durable: a sync of later
   * records does not cover it. Throws EngineError.
   */
  startNext(): void {
    this.syncNow()
    const next = this.other ?? this.open(1)
    if (next === this.other) next.start(this.options.pairId, this.last + 1)
    else this.areNamesSynced = false
    this.other = this.current
    this.current = next
  }

  /** Closes the files after all running syncs, then calls `last`. */
  close(last: () => void): void {
    const { other } = this
    this.current.close(() => (other === undefined ? last() : other.close(last)))
  }
}

export const removeLogJournal = (path: string): void => {
  for (const file of journalPaths(path).filter(existsSync)) {
    // The system frees the space when the last descriptor is closed. That takes 80 ms for a full file, so another thread does it.
    const fd = process.platform === "win32" ? undefined : openSync(file, "r")
    try {
      rmSync(file)
    } finally {
      if (fd !== undefined) close(fd, () => undefined)
    }
  }
}

/**
 * The changes after record `last`, in their order. Those up to `needed` are known to be durable. Throws EngineError if one is
 * missing or the journal is another store's.
 */
export const readLogJournal = (
  path: string,
  pairId: string,
  last: number,
  needed: number
): ReadonlyArray<JournalRecord> => {
  const found: Array<JournalRecord> = []
  let durable = needed
  for (const file of journalPaths(path)) {
    const bytes = existsSync(file) ? readFileSync(file) : undefined
    const head = bytes && readHead(bytes, pairId, file)
    if (head === undefined) continue
    // A file is started when all records before its first one are durable.
    durable = Math.max(durable, head.first - 1)
    for (const record of readRecords(bytes!, head, file)) if (record.number > last) found.push(record)
  }
  found.sort((a, b) => a.number - b.number)
  const missing = found.findIndex(({ number }, i) => number !== last + 1 + i)
  if (missing < 0 && last + found.length >= durable) return found
  const number = last + 1 + (missing < 0 ? found.length : missing)
  throw damagedFile(`the log's journal (record ${number} is missing)`, path)
}

/** True if a journal has records, so that the store may have entries that `raft.db` does not have. */
export const hasLogJournal = (path: string): boolean =>
  journalPaths(path).some((file) => {
    if (!existsSync(file)) return false
    const bytes = readFileSync(file)
    return bytes.length > recordsAt && bytes.readUInt32LE(recordsAt) !== 0
  })
