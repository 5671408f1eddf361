/**
 * The bytes of a journal file, and the rule by which it is read after a crash. Numbers are little-endian, and the parts
 * in brackets are only in files that are overwritten:
 *
 *   head     4 characters magic · u32 format version · 32 characters pair id of the store ·
 *            [f64 number of the first record] · u32 CRC-32 of these
 *   record   [u32 CRC-32 of the head] · u32 length of the content · u32 CRC-32 of all that follows ·
 *            f64 number · [f64 number of the last durable record] · content
 *
 * A file is reused many times. Either it is truncated, and the records follow the head without a gap. Or it is
 * overwritten, which keeps its space allocated. Then the head is at byte 0 and again at byte 512, and records begin at
 * multiples of eight from byte 1024 on. The head's CRC-32 is different each time, so an old record is not mistaken for
 * a new one, nor are bytes that a client has put into one.
 *
 * The records of a file end before the first one that is incomplete or does not have the next number: a crash leaves
 * such a record. A corrupt record looks the same, unless a record after it says that it was durable. Then the store
 * must not open.
 */
import { crc32 } from "@reefkv/checksum"
import { damagedFile, EngineError } from "@reefkv/engine"
import type { ByteWriter } from "./ByteWriter.ts"

export interface RecordFormatOptions {
  readonly magic: string
  /** The newest version that this program reads, and the one that it writes. */
  readonly version: number
  /** For messages: what the journal is called, and the SQLite file that it belongs to. */
  readonly title: string
  readonly database: string
  readonly isOverwritten: boolean
  /** Bytes at the start of each content that its length does not count. */
  readonly fixedBytes: number
}

/** Identifies one use of a journal file. Each reuse of the file writes a new head. */
export interface JournalHead {
  /** The salt that all its records share. */
  readonly salt: number
  /** The number of its first record, if the head has it. */
  readonly first: number | undefined
}

export interface StoredRecord {
  readonly number: number
  /** A view of the bytes that were read. */
  readonly content: Buffer
  /** Where the next record begins. */
  readonly next: number
}

const versionAt = 4
const pairIdAt = 8
const pairIdEnd = 40
const sectorBytes = 512

export class RecordFormat {
  readonly options: RecordFormatOptions
  readonly recordsAt: number
  readonly alignment: number
  private readonly headBytes: number
  private readonly headsAt: ReadonlyArray<number>
  /** Positions in a record. */
  private readonly lengthAt: number
  private readonly sumAt: number
  private readonly numberAt: number
  private readonly durableAt: number
  private readonly contentAt: number

  constructor(options: RecordFormatOptions) {
    const { isOverwritten } = options
    this.options = options
    this.headBytes = pairIdEnd + (isOverwritten ? 8 : 0) + 4
    this.headsAt = isOverwritten ? [0, sectorBytes] : [0]
    this.recordsAt = isOverwritten ? 2 * sectorBytes : this.headBytes
    this.alignment = isOverwritten ? 8 : 1
    this.lengthAt = isOverwritten ? 4 : 0
    this.sumAt = this.lengthAt + 4
    this.numberAt = this.sumAt + 4
    this.durableAt = this.numberAt + 8
    this.contentAt = this.durableAt + (isOverwritten ? 8 : 0)
  }

  /** Where the next record begins after one that ends at byte `end`. */
  aligned(end: number): number {
    return Math.ceil(end / this.alignment) * this.alignment
  }

  /** The first bytes of a file whose first record will be `first`. */
  headOf(pairId: string, first: number): { readonly bytes: Uint8Array; readonly head: JournalHead } {
    const { headBytes, options } = this
    const bytes = Buffer.alloc(this.recordsAt)
    bytes.write(options.magic, 0, "latin1")
    bytes.writeUInt32LE(options.version, versionAt)
    bytes.write(pairId, pairIdAt, "latin1")
    if (options.isOverwritten) bytes.writeDoubleLE(first, pairIdEnd)
    const salt = crc32(bytes.subarray(0, headBytes - 4))
    bytes.writeUInt32LE(salt, headBytes - 4)
    for (const at of this.headsAt) bytes.copyWithin(at, 0, headBytes)
    return { bytes, head: { salt, first: options.isOverwritten ? first : undefined } }
  }

  /** Undefined without a complete head: then the file was never synced. Throws EngineError for another store or version. */
  readHead(bytes: Buffer, pairId: string, path: string): JournalHead | undefined {
    const { headBytes, options } = this
    let found: JournalHead | undefined
    for (const at of this.headsAt) {
      const head = bytes.subarray(at, at + headBytes)
      if (head.length < headBytes || head.toString("latin1", 0, versionAt) !== options.magic) continue
      const salt = head.readUInt32LE(headBytes - 4)
      if (crc32(head.subarray(0, headBytes - 4)) !== salt) continue
      this.assertOurs(head, pairId, path)
      const first = options.isOverwritten ? head.readDoubleLE(pairIdEnd) : undefined
      // After a crash, the two copies of the head can differ. Use the newer one.
      if (found === undefined || (first ?? 0) > (found.first ?? 0)) found = { salt, first }
    }
    return found
  }

  private assertOurs(head: Buffer, pairId: string, path: string): void {
    const { database, title, version } = this.options
    const found = head.readUInt32LE(versionAt)
    if (found > version) {
      throw new EngineError({
        reason: "newer-version",
        message: `${title} has format version ${found}, this program knows versions up to ${version}; use the newer program`,
        path
      })
    }
    const owner = head.toString("latin1", pairIdAt, pairIdEnd)
    if (owner !== pairId) {
      throw new EngineError({
        reason: "other-store",
        message: `${title} belongs to store ${owner}, ${database} to store ${pairId}; put back the file that was here`,
        path
      })
    }
  }

  /** Empties `out` for the content of a record. */
  begin(out: ByteWriter): void {
    out.reset()
    out.skip(this.contentAt)
  }

  /** Completes the record whose content was written since `begin`. `durable` is the number of the last durable one. */
  finish(out: ByteWriter, { salt }: JournalHead, number: number, durable: number): void {
    if (this.options.isOverwritten) {
      out.setUint32(0, salt)
      out.setFloat64(this.durableAt, durable)
    }
    out.setUint32(this.lengthAt, out.length - this.contentAt - this.options.fixedBytes)
    out.setFloat64(this.numberAt, number)
    out.setUint32(this.sumAt, crc32(out.written(this.numberAt)))
  }

  /** The record at byte `at`; undefined if there is no complete one. */
  readRecord(bytes: Buffer, at: number, { salt }: JournalHead): StoredRecord | undefined {
    const { fixedBytes, isOverwritten } = this.options
    const contentAt = at + this.contentAt
    if (contentAt > bytes.length || (isOverwritten && bytes.readUInt32LE(at) !== salt)) return undefined
    const end = contentAt + fixedBytes + bytes.readUInt32LE(at + this.lengthAt)
    if (end > bytes.length) return undefined
    if (crc32(bytes.subarray(at + this.numberAt, end)) !== bytes.readUInt32LE(at + this.sumAt)) return undefined
    const number = bytes.readDoubleLE(at + this.numberAt)
    return { number, content: bytes.subarray(contentAt, end), next: this.aligned(end) }
  }

  /** All records of a file. Throws EngineError if a durable one is corrupt. */
  readRecords(bytes: Buffer, head: JournalHead, path: string): ReadonlyArray<StoredRecord> {
    const records: Array<StoredRecord> = []
    for (let at = this.recordsAt, expected = head.first; ; ) {
      const record = this.readRecord(bytes, at, head)
      if (record === undefined || record.number !== (expected ?? record.number)) {
        if (expected !== undefined && this.wasDurable(bytes, at, head, expected)) throw this.damagedRecord(path)
        return records
      }
      records.push(record)
      at = record.next
      expected = record.number + 1
    }
  }

  /** The intact records of a damaged file, whose head may be lost too. `isCut`: a record after these may have existed. */
  salvageRecords(bytes: Buffer): { readonly records: ReadonlyArray<StoredRecord>; readonly isCut: boolean } {
    const records: Array<StoredRecord> = []
    let salt: number | undefined
    let end = this.recordsAt
    for (let at = end; at + this.contentAt <= bytes.length; ) {
      // Checking the number first avoids a checksum at nearly every position, and skips the records from earlier uses
      // of the file.
      const number = bytes.readDoubleLE(at + this.numberAt)
      const isLater = Number.isSafeInteger(number) && number > (records.at(-1)?.number ?? 0)
      const record = isLater
        ? this.readRecord(bytes, at, { salt: bytes.readUInt32LE(at), first: undefined })
        : undefined
      if (record !== undefined) {
        records.push(record)
        salt = bytes.readUInt32LE(at)
        end = record.next
      }
      at = record?.next ?? at + this.alignment
    }
    const rest = bytes.subarray(end)
    if (salt === undefined) return { records, isCut: rest.some((byte) => byte !== 0) }
    return { records, isCut: rest.length >= 4 && rest.readUInt32LE(0) === salt }
  }

  /** True if a record after byte `at` says that record `number` was durable. */
  private wasDurable(bytes: Buffer, at: number, head: JournalHead, number: number): boolean {
    if (!this.options.isOverwritten) return false
    const mark = Buffer.alloc(4)
    mark.writeUInt32LE(head.salt)
    // Most of a file can lie after its last record, and the runtime searches it much faster than a loop.
    for (let later = bytes.indexOf(mark, at); later >= 0; later = bytes.indexOf(mark, later + 1)) {
      if (later % this.alignment !== 0 || this.readRecord(bytes, later, head) === undefined) continue
      if (bytes.readDoubleLE(later + this.durableAt) >= number) return true
    }
    return false
  }

  damagedRecord(path: string): EngineError {
    return damagedFile(`a record of ${this.options.title}`, path)
  }
}
