/**
 * Writes protobuf's wire format into one reused buffer, from the end towards the beginning.
 *
 * In the format, the length of a nested message precedes its bytes. When writing backwards, the message is already
 * complete when its length is needed, so no second pass is necessary. Generated encoders therefore write fields, list
 * elements and map entries in reverse order, and each value before its tag.
 *
 * A number that does not fit its field throws WireError, instead of being sent truncated.
 */
import { WireError } from "./WireError.ts"

const INITIAL_BYTES = 4 * 1024
/** If a large message has grown the buffer above this, the next `reset` replaces it by a small one. */
const RETAINED_BYTES_MAX = 4 * 1024 * 1024
/**
 * The maximum size of a message. A small request can ask for the same large value thousands of times, and encoding the
 * reply must fail before memory runs out.
 */
const MESSAGE_BYTES_MAX = 2 ** 30
/** Strings up to this length are copied byte by byte, which is faster than TextEncoder if they are ASCII. */
const SHORT_STRING_MAX = 48
/** Byte fields up to this length are copied by a loop, which is faster than `set`. */
const SHORT_BYTES_MAX = 24

const UINT64_MAX = 0xffff_ffff_ffff_ffffn
const INT64_MAX = 0x7fff_ffff_ffff_ffffn
const TWO_TO_32 = 0x1_0000_0000

const utf8 = new TextEncoder()
const words = new Uint32Array(2)
const unsignedWord = new BigUint64Array(words.buffer)
const [LOW, HIGH] = new Uint32Array(new BigUint64Array([1n]).buffer)[0] === 1 ? [0, 1] : [1, 0]

export class Writer {
  private buffer: Uint8Array = new Uint8Array(INITIAL_BYTES)
  /** Index of the first written byte. The message so far is from here to the end of the buffer. */
  private pos = INITIAL_BYTES
  /** The last message that `alike` has written, and the marks before and after it. */
  private alikeMessage: unknown
  private alikeFrom = 0
  private alikeTo = 0

  /** Discards the content and starts a new message. */
  reset(): void {
    if (this.buffer.length > RETAINED_BYTES_MAX) this.buffer = new Uint8Array(INITIAL_BYTES)
    this.pos = this.buffer.length
    this.alikeMessage = undefined
  }

  /**
   * If `bytes` lie in the current buffer and that buffer is too large to be reused, releases the buffer and returns
   * true. The bytes then stay valid.
   */
  givesUp(bytes: Uint8Array): boolean {
    if (this.buffer.length <= RETAINED_BYTES_MAX || bytes.buffer !== this.buffer.buffer) return false
    this.reset()
    return true
  }

  /** A copy of the written bytes. */
  finish(): Uint8Array {
    return this.buffer.slice(this.pos)
  }

  /** The number of bytes written so far, for `since` and `lengthSince`. */
  mark(): number {
    return this.buffer.length - this.pos
  }

  /** The bytes written since `mark`, as a view that is valid until the next write. */
  since(mark: number): Uint8Array {
    return this.buffer.subarray(this.pos, this.buffer.length - mark)
  }

  /** Writes the number of bytes written since `mark`. */
  lengthSince(mark: number): void {
    this.varint32(this.buffer.length - this.pos - mark)
  }

  /**
   * Encodes a nested message with `write`. If it is the same object as the previous message written through `alike`,
   * copies the previous bytes instead.
   */
  alike<A>(message: A, write: (message: A, writer: Writer) => void): void {
    if (this.alikeMessage === message) {
      const length = this.alikeTo - this.alikeFrom
      const pos = this.room(length)
      const end = this.buffer.length
      this.buffer.copyWithin(pos, end - this.alikeTo, end - this.alikeFrom)
      return
    }
    const from = this.mark()
    write(message, this)
    this.alikeMessage = message
    this.alikeFrom = from
    this.alikeTo = this.mark()
  }

  tag(tag: number): void {
    this.varint32(tag)
  }

  uint32(value: number): void {
    if (value >>> 0 !== value) throw outOfRange("uint32", value)
    this.varint32(value)
  }

  /** int32 and enum values. A negative one takes ten bytes, as protobuf requires. */
  int32(value: number): void {
    if ((value | 0) !== value) throw outOfRange("int32", value)
    if (value >= 0) this.varint32(value)
    else this.varint64(value >>> 0, 0xffffffff)
  }

  bool(value: boolean): void {
    this.varint32(value ? 1 : 0)
  }

  uint53(value: number): void {
    if (value >>> 0 === value) this.varint32(value)
    else {
      if (!(Number.isSafeInteger(value) && value >= 0)) throw outOfRange("uint64", value)
      this.varint64(value >>> 0, Math.floor(value / TWO_TO_32))
    }
  }

  int53(value: number): void {
    if (value >>> 0 === value) this.varint32(value)
    else {
      if (!Number.isSafeInteger(value)) throw outOfRange("int64", value)
      this.varint64(value >>> 0, Math.floor(value / TWO_TO_32) >>> 0)
    }
  }

  uint64(value: bigint): void {
    if (value < 0n || value > UINT64_MAX) throw outOfRange("uint64", value)
    unsignedWord[0] = value
    this.varint64(words[LOW as 0] as number, words[HIGH as 1] as number)
  }

  int64(value: bigint): void {
    if (value > INT64_MAX || value < -INT64_MAX - 1n) throw outOfRange("int64", value)
    unsignedWord[0] = value
    this.varint64(words[LOW as 0] as number, words[HIGH as 1] as number)
  }

  double(value: number): void {
    const pos = this.room(8)
    new DataView(this.buffer.buffer, this.buffer.byteOffset + pos, 8).setFloat64(0, value, true)
  }

  /** Writes a little-endian 32-bit number. */
  fixed32(value: number): void {
    if (value >>> 0 !== value) throw outOfRange("fixed32", value)
    const pos = this.room(4)
    new DataView(this.buffer.buffer, this.buffer.byteOffset + pos, 4).setUint32(0, value, true)
  }

  /** Writes the bytes with a length prefix. */
  bytes(value: Uint8Array): void {
    const length = value.length
    const pos = this.room(length)
    const buffer = this.buffer
    if (length <= SHORT_BYTES_MAX) for (let i = 0; i < length; i++) buffer[pos + i] = value[i] as number
    else buffer.set(value, pos)
    this.varint32(length)
  }

  /** Writes bytes that are already encoded, without a length prefix. */
  raw(bytes: Uint8Array): void {
    const pos = this.room(bytes.length)
    this.buffer.set(bytes, pos)
  }

  /** Writes the string as UTF-8, with a length prefix. */
  string(value: string): void {
    const length = value.length
    if (length > SHORT_STRING_MAX) {
      this.bytes(utf8.encode(value))
      return
    }
    const before = this.mark()
    const pos = this.room(length)
    const buffer = this.buffer
    for (let i = 0; i < length; i++) {
      const code = value.charCodeAt(i)
      if (code >= 0x80) {
        this.pos = buffer.length - before
        this.bytes(utf8.encode(value))
        return
      }
      buffer[pos + i] = code
    }
    this.varint32(length)
  }

  private varint32(value: number): void {
    if (value < 0x80) {
      if (this.pos < 1) this.grow(1)
      this.buffer[--this.pos] = value
      return
    }
    const size = value < 0x4000 ? 2 : value < 0x20_0000 ? 3 : value < 0x1000_0000 ? 4 : 5
    let pos = this.room(size)
    const buffer = this.buffer
    while (value >= 0x80) {
      buffer[pos++] = (value & 0x7f) | 0x80
      value >>>= 7
    }
    buffer[pos] = value
  }

  private varint64(low: number, high: number): void {
    if (high === 0) {
      this.varint32(low)
      return
    }
    const size = Math.ceil((64 - Math.clz32(high)) / 7)
    let pos = this.room(size)
    const buffer = this.buffer
    for (let i = 1; i < size; i++) {
      buffer[pos++] = (low & 0x7f) | 0x80
      low = ((low >>> 7) | (high << 25)) >>> 0
      high >>>= 7
    }
    buffer[pos] = low
  }

  /** Reserves `size` bytes before the written ones and returns their start. */
  private room(size: number): number {
    if (this.pos < size) this.grow(size)
    this.pos -= size
    return this.pos
  }

  private grow(size: number): void {
    const written = this.buffer.length - this.pos
    if (written + size > MESSAGE_BYTES_MAX) {
      throw new WireError("too-large", `the message has more than ${MESSAGE_BYTES_MAX} bytes`, -1)
    }
    let capacity = this.buffer.length * 2
    while (capacity < written + size) capacity *= 2
    const buffer = new Uint8Array(capacity)
    buffer.set(this.buffer.subarray(this.pos), capacity - written)
    this.buffer = buffer
    this.pos = capacity - written
  }
}

function outOfRange(type: string, value: number | bigint): WireError {
  return new WireError("out-of-range", `${value} does not fit ${type}`, -1)
}
