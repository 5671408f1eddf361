/**
 * The journal: every batch is written here before it is in a table in memory, and read when the store is opened after a
 * crash. So a killed process loses nothing, and a sync makes all earlier batches durable.
 *
 * There are at most two tables, and each has a file of its own, which starts again with the next table:
 *
 *   head     "RKVj" · u32 format version · 32 characters pair id of the store · u32 CRC-32 of these
 *   record   u32 length of the operations · u32 CRC-32 of all that follows · f64 number of the batch · operations
 *
 * The SQLite file has the number of the last batch that it contains. `readJournal` returns the batches after it, and ends at
 * the first one that is missing or incomplete. So it does not matter which file reached the disk first, and records of tables
 * that were written to the SQLite file are ignored.
 *
 * After a crash the batches become tables in memory again, and the files go on: writing them to SQLite first would take seconds.
 */
import {
  closeSync,
  constants,
  existsSync,
  fdatasyncSync,
  ftruncateSync,
  openSync,
  readFileSync,
  rmSync,
  statSync
} from "node:fs"
import { dirname } from "node:path"
import { crc32 } from "@reefkv/checksum"
import { EngineError, syncPath, type WriteOp } from "@reefkv/engine"
import { Effect } from "effect"
import { journalPaths, writeAll } from "../journalFiles.ts"
import { LogSync } from "../LogSync.ts"
import type { MemTable } from "./MemTable.ts"
import { OpsWriter } from "./opsCodec.ts"

const magic = "RKVj"
const version = 1
const headBytes = 44
const recordHeadBytes = 16
/** A sync that callers wait for has at most about this much to write, because `syncAhead` has written the rest. */
const unsyncedBytesMax = 4 * 1024 * 1024

/** True if a journal has batches, so that the store may have data that the SQLite file does not have. */
export const hasJournal = (path: string): boolean =>
  journalPaths(path).some((file) => existsSync(file) && statSync(file).size > headBytes)
export const removeJournal = (path: string): void => {
  for (const file of journalPaths(path)) rmSync(file, { force: true })
}

const headOf = (pairId: string): Buffer => {
  const head = Buffer.alloc(headBytes)
  head.write(magic, 0, "latin1")
  head.writeUInt32LE(version, 4)
  head.write(pairId, 8, "latin1")
  head.writeUInt32LE(crc32(head.subarray(0, headBytes - 4)), headBytes - 4)
  return head
}

class JournalFile {
  private readonly fd: number
  private readonly log: LogSync
  private length: number
  /** Names the table whose batches the file has. */
  private firstBatch: number | undefined
  private unsyncedBytes = 0

  /** Removes everything but the batches of `kept`. */
  constructor(path: string, head: Uint8Array, kept: JournalTable | undefined) {
    const existed = existsSync(path)
    this.fd = openSync(path, constants.O_WRONLY | constants.O_CREAT)
    this.firstBatch = kept?.firstBatch
    this.length = kept?.end ?? headBytes
    if (kept === undefined) writeAll(this.fd, head, 0)
    if (existed) {
      ftruncateSync(this.fd, this.length)
      // New batches get the numbers of the removed ones, which therefore must not return after a power loss.
      fdatasyncSync(this.fd)
    }
    this.log = new LogSync(path, "syncing the journal; the engine has stopped writing")
  }

  get failed(): EngineError | undefined {
    return this.log.failed
  }
  get sizeBytes(): number {
    return this.length
  }
  fail(cause: unknown): EngineError {
    return this.log.fail(cause)
  }

  append(table: MemTable, record: Uint8Array): void {
    if (this.firstBatch !== table.firstBatch) {
      ftruncateSync(this.fd, headBytes)
      this.length = headBytes
      this.firstBatch = table.firstBatch
    }
    try {
      writeAll(this.fd, record, this.length)
    } catch (cause) {
      ftruncateSync(this.fd, this.length)
      throw cause
    }
    this.length += record.length
    this.unsyncedBytes += record.length
  }

  syncAhead(): void {
    if (this.unsyncedBytes < unsyncedBytesMax || this.log.busy) return
    this.unsyncedBytes = 0
    // `failed` reports a failure.
    this.log.start(() => undefined)
  }

  /** With `here` on the calling thread. */
  sync(here: boolean): Effect.Effect<void, EngineError> {
    return Effect.suspend(() => {
      if (this.log.failed !== undefined) return Effect.fail(this.log.failed)
      if (this.unsyncedBytes === 0 && !this.log.busy) return Effect.void
      // This sync covers all records up to now. Later ones need another one.
      this.unsyncedBytes = 0
      return here ? this.log.syncHere : this.log.sync
    })
  }

  close(last: () => void): void {
    closeSync(this.fd)
    this.log.close(last)
  }
}

export class Journal {
  private readonly files: readonly [JournalFile, JournalFile]
  private readonly directory: string
  private readonly writer = new OpsWriter()
  private areNamesSynced = false

  /** Creates the files, or continues them after the batches of `kept`, a result of `readJournal`. */
  constructor(path: string, pairId: string, kept: ReadonlyArray<JournalTable> = []) {
    this.directory = dirname(path)
    const [first, second] = journalPaths(path)
    const head = headOf(pairId)
    const even = kept.find(({ isOdd }) => !isOdd)
    const odd = kept.find(({ isOdd }) => isOdd)
    this.files = [new JournalFile(first, head, even), new JournalFile(second, head, odd)]
  }

  /** The first failed sync. After it the disk may have lost acknowledged data. */
  get failed(): EngineError | undefined {
    return this.files[0].failed ?? this.files[1].failed
  }
  get sizeBytes(): number {
    return this.files[0].sizeBytes + this.files[1].sizeBytes
  }

  /** Adds the next batch of `table`, which is written to the table afterwards. If it throws, nothing is added. */
  append(table: MemTable, batch: ReadonlyArray<WriteOp>): void {
    const { writer } = this
    writer.reset()
    writer.skip(recordHeadBytes)
    for (let i = 0; i < batch.length; i++) writer.write(batch[i]!)
    writer.setUint32(0, writer.length - recordHeadBytes)
    writer.setFloat64(8, table.lastBatch + 1)
    writer.setUint32(4, crc32(writer.written(8)))
    this.files[table.isOdd ? 1 : 0].append(table, writer.written())
  }
  /** Starts a sync on a thread if much is not synced. */
  syncAhead(): void {
    for (const file of this.files) file.syncAhead()
  }
  /** Makes everything that was appended durable. */
  sync(here: boolean): Effect.Effect<void, EngineError> {
    const error = this.syncNames()
    return error === undefined ? Effect.andThen(this.files[0].sync(here), this.files[1].sync(here)) : Effect.fail(error)
  }
  /** Makes the batches of one table durable, on the calling thread. After false, `failed` has the reason. */
  syncTable({ isOdd }: MemTable): boolean {
    return this.syncNames() === undefined && Effect.runSync(Effect.isSuccess(this.files[isOdd ? 1 : 0].sync(true)))
  }
  private syncNames(): EngineError | undefined {
    try {
      if (!this.areNamesSynced) syncPath(this.directory)
      this.areNamesSynced = true
      return undefined
    } catch (cause) {
      return this.files[0].fail(cause)
    }
  }
  /** Closes the files after all running syncs, then calls `last`. */
  close(last: () => void): void {
    this.files[0].close(() => this.files[1].close(last))
  }
}

interface Record {
  readonly number: number
  readonly ops: Uint8Array
  /** The position after the record. */
  readonly end: number
}

/** The complete records at the beginning of a file. */
const recordsOf = (path: string, pairId: string): ReadonlyArray<Record> => {
  if (!existsSync(path)) return []
  const bytes = readFileSync(path)
  // A file without a complete head has never been synced.
  const isHead =
    bytes.length >= headBytes && bytes.readUInt32LE(headBytes - 4) === crc32(bytes.subarray(0, headBytes - 4))
  if (!isHead || bytes.toString("latin1", 0, 4) !== magic) return []
  const found = bytes.readUInt32LE(4)
  if (found > version) {
    throw new EngineError({
      reason: "newer-version",
      message: `the journal has format version ${found}, this program knows versions up to ${version}; use the newer program`,
      path
    })
  }
  const owner = bytes.toString("latin1", 8, 40)
  if (owner !== pairId) {
    throw new EngineError({
      reason: "other-store",
      message: `the journal belongs to store ${owner}, data.db to store ${pairId}; put back the file that was here`,
      path
    })
  }
  const records: Array<Record> = []
  let at = headBytes
  while (at + recordHeadBytes <= bytes.length) {
    const end = at + recordHeadBytes + bytes.readUInt32LE(at)
    if (end > bytes.length || crc32(bytes.subarray(at + 8, end)) !== bytes.readUInt32LE(at + 4)) break
    records.push({ number: bytes.readDoubleLE(at + 8), ops: bytes.subarray(at + recordHeadBytes, end), end })
    at = end
  }
  return records
}

/** The batches of a table in one of the files, as in opsCodec.ts, and the position after them. */
export interface JournalTable {
  readonly isOdd: boolean
  readonly firstBatch: number
  readonly batches: ReadonlyArray<Uint8Array>
  readonly end: number
}

/** The tables after batch `last`, the newest first. Throws EngineError for a journal of another store or version. */
export const readJournal = (path: string, pairId: string, last: number): ReadonlyArray<JournalTable> => {
  const files = journalPaths(path).map((file) => recordsOf(file, pairId).filter(({ number }) => number > last))
  const tables: Array<JournalTable> = []
  for (let firstBatch = last + 1; ; ) {
    const file = files.find((records) => records[0]?.number === firstBatch)
    if (file === undefined) return tables
    const gap = file.findIndex(({ number }, i) => number !== firstBatch + i)
    const records = gap < 0 ? file : file.slice(0, gap)
    tables.unshift({
      isOdd: file === files[1],
      firstBatch,
      batches: records.map(({ ops }) => ops),
      end: records.at(-1)!.end
    })
    firstBatch += records.length
  }
}
