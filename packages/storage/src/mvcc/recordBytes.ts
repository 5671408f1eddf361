/**
 * The parts of which lock and write records are made, in TiKV's form: variable-length integers, eight-byte big-endian
 * integers, and byte strings whose length is a signed variable-length integer.
 */
import { getUint64, newBytes, partOfBytes, putUint64, type Reader, WireError } from "@reefkv/wire"

/** Enough for a lock with a wide value. */
const INITIAL_BYTES = 4_096
/** Up to this length, a loop copies faster than `set`, which needs a view. */
const LOOP_BYTES_MAX = 128
/** A variable-length integer of 64 bits takes at most this many bytes. */
const VARINT_BYTES_MAX = 10

/**
 * The buffer of the last finished writer, which the next writer reuses. A buffer that has grown beyond `INITIAL_BYTES`
 * is not kept.
 */
let spare: Uint8Array | undefined

/** Writes one record from its first byte to its last. */
export class RecordWriter {
  private bytes: Uint8Array = spare ?? new Uint8Array(INITIAL_BYTES)
  private length = 0

  constructor() {
    spare = undefined
  }

  byte(value: number): void {
    this.room(1)
    this.bytes[this.length++] = value
  }
  /** Writes the letter that tags the next field. */
  letter(letter: string): void {
    this.byte(letter.charCodeAt(0))
  }
  varint(value: bigint): void {
    this.room(VARINT_BYTES_MAX)
    // Numbers are faster than bigints. Each round writes 28 bits as four bytes.
    let rest = value
    while (rest > 0xfff_ffffn) {
      const bits = Number(rest & 0xfff_ffffn)
      for (let shift = 0; shift < 28; shift += 7) this.bytes[this.length++] = ((bits >>> shift) & 0x7f) | 0x80
      rest >>= 28n
    }
    let last = Number(rest)
    for (; last > 0x7f; last >>>= 7) this.bytes[this.length++] = (last & 0x7f) | 0x80
    this.bytes[this.length++] = last
  }
  fixed64(value: bigint): void {
    this.room(8)
    putUint64(this.bytes, this.length, value)
    this.length += 8
  }
  raw(value: Uint8Array): void {
    this.room(value.length)
    this.bytes.set(value, this.length)
    this.length += value.length
  }
  /**
   * Writes bytes with a length prefix. TiKV encodes the length as a signed (zigzag) varint, which doubles its value.
   */
  sized(value: Uint8Array): void {
    this.varint(BigInt(value.length * 2))
    this.raw(value)
  }
  /** Returns the record, which can be a view into a slab. The writer must not be used afterwards. */
  finish(): Uint8Array {
    const { bytes, length } = this
    if (bytes.length > INITIAL_BYTES) return bytes.slice(0, length)
    const record = newBytes(length)
    if (length > LOOP_BYTES_MAX) record.set(bytes.subarray(0, length))
    else for (let i = 0; i < length; i++) record[i] = bytes[i] as number
    spare = bytes
    return record
  }

  private room(bytes: number): void {
    const needed = this.length + bytes
    if (needed <= this.bytes.length) return
    const larger = new Uint8Array(Math.max(needed, 2 * this.bytes.length))
    larger.set(this.bytes)
    this.bytes = larger
  }
}

/** Reads the next `length` bytes. Throws WireError if the record is too short. */
export const readRaw = (reader: Reader, length: number): Uint8Array => {
  const start = reader.pos
  if (length > reader.limit - start) {
    throw new WireError("truncated", `the record ends too early (${reader.limit} bytes)`, start, "MVCC record")
  }
  reader.pos = start + length
  return partOfBytes(reader.buffer, start, start + length)
}
export const readByte = (reader: Reader): number =>
  reader.pos < reader.limit ? (reader.buffer[reader.pos++] as number) : (readRaw(reader, 1)[0] as number)
export const readLetter = (reader: Reader): string => String.fromCharCode(readByte(reader))
/** Reads bytes whose length is a big-endian integer of two bytes. */
export const readWide = (reader: Reader): Uint8Array => readRaw(reader, (readByte(reader) << 8) | readByte(reader))
export const readSized = (reader: Reader): Uint8Array => readRaw(reader, reader.uint53() / 2)
export const readFixed64 = (reader: Reader): bigint => getUint64(readRaw(reader, 8), 0)

export const unknownLetter = (reader: Reader, letter: string): WireError =>
  new WireError("invalid-tag", `no field ${JSON.stringify(letter)}`, reader.pos - 1, "MVCC record")
