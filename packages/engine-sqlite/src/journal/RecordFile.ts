/** One open file of a journal: appends records, reads them again, and syncs. */

import { closeSync, constants, ftruncateSync, openSync, readSync, writeSync } from "node:fs"
import { ensureFile } from "@reefkv/base"
import { damagedFile } from "@reefkv/engine"
import type { ByteWriter } from "./ByteWriter.ts"
import type { FileNames } from "./FileNames.ts"
import { LogSync } from "./LogSync.ts"
import type { JournalHead, RecordFormat, StoredRecord } from "./RecordFormat.ts"

export interface RecordFileOptions {
  readonly format: RecordFormat
  readonly pairId: string
  /**
   * If true, the file keeps preallocated space after its last record, and is not truncated on reuse. This makes syncs
   * faster, because a sync of a growing file also waits for the file system's journal. Requires a format whose old
   * records are overwritten in place.
   */
  readonly keepsSpace: boolean
  /** The first part of the message after a failed sync. */
  readonly syncing: string
}

/** The space that is preallocated at once: the file's current size, within these bounds. */
const spaceBytesMin = 64 * 1024
const spaceBytesMax = 4 * 1024 * 1024
/** Written repeatedly to preallocate space. */
const zeros = new Uint8Array(spaceBytesMin)

export class RecordFile {
  readonly log: LogSync
  private readonly path: string
  private readonly options: RecordFileOptions
  private readonly fd: number
  private head: JournalHead = { salt: 0, first: undefined }
  /** Where the next record begins. */
  length = 0
  private allocated = 0

  /** Creates the file if it is absent. Call `start` or `resume` next. */
  constructor(path: string, options: RecordFileOptions, names?: FileNames) {
    this.path = path
    this.options = options
    ensureFile(path)
    this.fd = openSync(path, constants.O_RDWR)
    try {
      this.log = new LogSync(path, options.syncing, names)
    } catch (cause) {
      closeSync(this.fd)
      throw cause
    }
  }

  /** Drops all records; the next one will be `first`. The file's current records must be durable in the SQLite file. */
  start(first: number): void {
    const { format, keepsSpace, pairId } = this.options
    const { bytes, head } = format.headOf(pairId, first)
    this.write(bytes, 0)
    if (!keepsSpace) ftruncateSync(this.fd, bytes.length)
    this.head = head
    this.length = bytes.length
    this.log.written = first - 1
    this.log.synced = first - 1
  }

  /**
   * Continues appending after `bytes`, the valid prefix of the file that recovery has read. The prefix is written
   * again, because after a failed sync in the previous process it exists only in the OS page cache, and no sync would
   * write it.
   */
  resume(bytes: Uint8Array, head: JournalHead): void {
    this.write(bytes, 0)
    ftruncateSync(this.fd, bytes.length)
    this.head = head
    this.length = bytes.length
  }

  /**
   * Appends a record. `out` must contain the space that `RecordFormat.begin` reserved, followed by the content. If
   * `append` throws, nothing is added.
   */
  append(out: ByteWriter, number: number): void {
    const { format, keepsSpace } = this.options
    format.finish(out, this.head, number, this.log.synced)
    const end = this.length + out.length
    const { allocated } = this
    if (keepsSpace && end > this.allocated) this.allocate(end)
    try {
      this.write(out.written(), this.length)
    } catch (cause) {
      // Truncate the partial record. On a full disk it has used up the last free space, which smaller writes and
      // SQLite's own files need.
      this.allocated = allocated
      ftruncateSync(this.fd, this.diskBytes)
      throw cause
    }
    this.length = format.aligned(end)
    this.log.written = number
  }

  get diskBytes(): number {
    return Math.max(this.length, this.allocated)
  }

  /** Frees the space from about `bytes` on. The file's current records must be durable in the SQLite file. */
  truncate(bytes: number): void {
    const kept = Math.max(spaceBytesMin, Math.floor(bytes))
    if (kept >= this.diskBytes) return
    ftruncateSync(this.fd, kept)
    this.allocated = kept
    this.length = Math.min(this.length, kept)
  }

  private allocate(end: number): void {
    const count = Math.min(spaceBytesMax, Math.max(spaceBytesMin, this.allocated))
    try {
      for (let at = 0; at < count; at += zeros.length) this.write(zeros, end + at)
      this.allocated = end + count
    } catch {
      // The disk may be full. Appends work without preallocated space, and report the error if their record does not
      // fit.
    }
  }

  private write(bytes: Uint8Array, at: number): void {
    for (let done = 0; done < bytes.length;) done += writeSync(this.fd, bytes, done, bytes.length - done, at + done)
  }

  /**
   * Returns about `bytes` of records from offset `at`, and the offset of the next record. Throws if the first record is
   * corrupt.
   */
  read(at: number, bytes: number): { readonly records: ReadonlyArray<StoredRecord>; readonly next: number } {
    const { format } = this.options
    const piece = this.bytes(at, Math.min(this.length, at + bytes))
    const records: Array<StoredRecord> = []
    let from = 0
    for (let found = format.readRecord(piece, 0, this.head); found; found = format.readRecord(piece, from, this.head)) {
      records.push(found)
      from = found.next
    }
    if (records.length > 0 || at === this.length) return { records, next: at + from }
    // No record was parsed: the first record is either larger than `bytes`, or corrupt.
    if (at + bytes < this.length) return this.read(at, bytes * 4)
    throw format.damagedRecord(this.path)
  }

  /** The record that begins at byte `at` and ends by byte `end`. Throws if it is corrupt. */
  readOne(at: number, end: number): StoredRecord {
    const { format } = this.options
    const found = format.readRecord(this.bytes(at, end), 0, this.head)
    if (found === undefined) throw format.damagedRecord(this.path)
    return found
  }

  private bytes(from: number, to: number): Buffer {
    const { alignment, options } = this.options.format
    const bytes = Buffer.alloc(to - from)
    for (let done = 0; done < bytes.length;) {
      const count = readSync(this.fd, bytes, done, bytes.length - done, from + done)
      // The file may end after the last record, before the position of the next one.
      if (count === 0 && bytes.length - done < alignment) break
      if (count === 0) throw damagedFile(`the end of ${options.title}`, this.path)
      done += count
    }
    return bytes
  }

  /** Closes the file after all running syncs, then calls `last`. */
  close(last: () => void): void {
    closeSync(this.fd)
    this.log.close(last)
  }
}
