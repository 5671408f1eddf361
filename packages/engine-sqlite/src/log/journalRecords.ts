/**
 * The bytes of a journal file of the raft log. The file is used again and again, and its records are written over those of
 * before:
 *
 *   head     twice, at byte 0 and at byte 512: "RKVl" · u32 format version · 32 characters pair id of the store ·
 *            f64 number of the first record · u32 CRC-32 of these
 *   records  from byte 1024 on, each at a multiple of eight:
 *            u32 CRC-32 of the head · u32 length of the change · u32 CRC-32 of what follows it ·
 *            f64 number · f64 number of the last durable record · f64 first row · change (logChange.ts)
 *
 * The head's CRC-32 is different each time, so a record from before is not taken for a new one, nor are bytes that a client
 * has put into an entry.
 *
 * A crash can leave an unfinished record at the end. A corrupt record looks the same, but mostly a record after it says that
 * it was durable. Then entries that were acknowledged are lost, and the store must not open.
 */
import { crc32 } from "@reefkv/checksum"
import { damagedFile, EngineError } from "@reefkv/engine"
import type { ByteWriter } from "../ByteWriter.ts"
import { type LogChange, readChange, writeChange } from "./logChange.ts"

const magic = "RKVl"
/** Since version 2 `raft.db` can depend on the entries of records whose other changes it has already. */
const version = 2
const headBytes = 52
const secondHeadAt = 512
export const recordsAt = 1024
const recordHeadBytes = 36
export const alignment = 8
/** Where the next record begins after one that ends at byte `end`. */
export const aligned = (end: number): number => Math.ceil(end / alignment) * alignment

/** The common mark of the records of one use of a file, and the number of the first one. */
export interface JournalHead {
  readonly salt: number
  readonly first: number
}

export interface JournalRecord {
  readonly number: number
  /** The row of `raft_entry` for the first entry of the change. */
  readonly seq: number
  readonly change: LogChange
}

/** The first bytes of a file whose first record will be `first`. */
export const headOf = (pairId: string, first: number): { readonly bytes: Uint8Array; readonly head: JournalHead } => {
  const bytes = Buffer.alloc(recordsAt)
  bytes.write(magic, 0, "latin1")
  bytes.writeUInt32LE(version, 4)
  bytes.write(pairId, 8, "latin1")
  bytes.writeDoubleLE(first, 40)
  const salt = crc32(bytes.subarray(0, headBytes - 4))
  bytes.writeUInt32LE(salt, headBytes - 4)
  bytes.copyWithin(secondHeadAt, 0, headBytes)
  return { bytes, head: { salt, first } }
}

/** Undefined if both heads are incomplete: then the file was never synced. Throws EngineError for another store or version. */
export const readHead = (bytes: Buffer, pairId: string, path: string): JournalHead | undefined => {
  let found: JournalHead | undefined
  for (const at of [0, secondHeadAt]) {
    const head = bytes.subarray(at, at + headBytes)
    if (head.length < headBytes || head.toString("latin1", 0, 4) !== magic) continue
    const salt = head.readUInt32LE(headBytes - 4)
    if (crc32(head.subarray(0, headBytes - 4)) !== salt) continue
    const format = head.readUInt32LE(4)
    if (format > version) {
      throw new EngineError({
        reason: "newer-version",
        message: `the log's journal has format version ${format}, this program knows versions up to ${version}; use the newer program`,
        path
      })
    }
    const owner = head.toString("latin1", 8, 40)
    if (owner !== pairId) {
      throw new EngineError({
        reason: "other-store",
        message: `the log's journal belongs to store ${owner}, raft.db to store ${pairId}; put back the file that was here`,
        path
      })
    }
    const first = head.readDoubleLE(40)
    // After a crash only one of them may be the new one.
    if (found === undefined || first > found.first) found = { salt, first }
  }
  return found
}

/** Writes one record. `synced`: the last durable one. */
export const writeRecord = (
  out: ByteWriter,
  { salt }: JournalHead,
  { change, number, seq }: JournalRecord,
  synced: number
): void => {
  out.reset()
  out.uint32(salt)
  out.skip(8)
  out.float64(number)
  out.float64(synced)
  out.float64(seq)
  writeChange(out, change)
  out.setUint32(4, out.length - recordHeadBytes)
  out.setUint32(8, crc32(out.written(12)))
}

/** The record at byte `at`, and where the next one begins; undefined if there is no complete one. */
export const readRecord = (
  bytes: Buffer,
  at: number,
  { salt }: JournalHead
): { readonly record: JournalRecord; readonly next: number } | undefined => {
  const end = endOf(bytes, at, salt)
  if (end === undefined) return undefined
  const change = readChange(bytes.subarray(at + recordHeadBytes, end))
  const record = { number: bytes.readDoubleLE(at + 12), seq: bytes.readDoubleLE(at + 28), change }
  return { record, next: aligned(end) }
}

const endOf = (bytes: Buffer, at: number, salt: number): number | undefined => {
  if (at + recordHeadBytes > bytes.length || bytes.readUInt32LE(at) !== salt) return undefined
  const end = at + recordHeadBytes + bytes.readUInt32LE(at + 4)
  return end <= bytes.length && crc32(bytes.subarray(at + 12, end)) === bytes.readUInt32LE(at + 8) ? end : undefined
}

/** All records of a file. Throws EngineError if a durable one is corrupt. */
export const readRecords = (bytes: Buffer, head: JournalHead, path: string): ReadonlyArray<JournalRecord> => {
  const records: Array<JournalRecord> = []
  let at = recordsAt
  for (;;) {
    const found = readRecord(bytes, at, head)
    const number = head.first + records.length
    if (found === undefined || found.record.number !== number) {
      if (wasDurable(bytes, at, head.salt, number)) throw damagedFile("a record of the log's journal", path)
      return records
    }
    records.push(found.record)
    at = found.next
  }
}

/** True if a record after byte `at` says that record `number` was durable. */
const wasDurable = (bytes: Buffer, at: number, salt: number, number: number): boolean => {
  const mark = Buffer.alloc(4)
  mark.writeUInt32LE(salt)
  // Most of a file can be behind its last record, and the runtime searches it much faster than a loop.
  for (let later = bytes.indexOf(mark, at); later >= 0; later = bytes.indexOf(mark, later + 1)) {
    if (later % alignment !== 0 || endOf(bytes, later, salt) === undefined) continue
    if (bytes.readDoubleLE(later + 20) >= number) return true
  }
  return false
}
