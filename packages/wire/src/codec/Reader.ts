/**
 * Reads protobuf's wire format from one byte array.
 *
 * Generated decoders loop `while (reader.pos < end)` over tags and call one method per field. Every method either moves `pos`
 * forward within the input or throws WireError. So decoding always ends, and its memory is bounded by the size of the input.
 * Byte fields are views into the input, not copies: a view that is kept after the request keeps the whole frame in memory.
 */
import { WireError } from "./WireError.ts"

/** Maximum depth of nested messages and of skipped groups. kvproto needs less than ten. */
export const MESSAGE_DEPTH_MAX = 100

/** The value of every absent `bytes` field. Frozen, because it is shared. */
export const EMPTY: Uint8Array = Object.freeze(new Uint8Array(0))

const HIGH_WORD_SAFE_MAX = 0x1fffff // 2^53 - 1 is 0x1fffff_ffffffff
const TWO_TO_32 = 0x1_0000_0000

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true })
const words = new Uint32Array(2)
const unsignedWord = new BigUint64Array(words.buffer)
const signedWord = new BigInt64Array(words.buffer)
const [LOW, HIGH] = new Uint32Array(new BigUint64Array([1n]).buffer)[0] === 1 ? [0, 1] : [1, 0]

export class Reader {
  readonly buffer: Uint8Array
  /** Length of the input. */
  readonly limit: number
  pos = 0
  private depth = 0
  // The two halves of the last 64-bit varint, both unsigned.
  private low = 0
  private high = 0
  /**
   * The cache of `alike`: the read function, the result, and the start and end of the last message that it has read.
   */
  private alikeRead: unknown
  private alikeMessage: unknown
  private alikeStart = 0
  private alikeEnd = 0

  /**
   * The number of messages, strings and byte fields read so far. It is limited because each becomes an object, which
   * can take a hundred times its size in the input.
   */
  private parts = 0
  private readonly partsMax: number

  constructor(buffer: Uint8Array, partsMax = Number.POSITIVE_INFINITY) {
    this.buffer = buffer
    this.partsMax = partsMax
    this.limit = buffer.length
  }

  /** The next field tag: `fieldNumber << 3 | wireType`. */
  tag(): number {
    if (this.pos < this.limit) {
      const byte = this.buffer[this.pos] as number
      if (byte < 0x80) {
        this.pos++
        return byte
      }
    }
    this.varint64()
    if (this.high !== 0) throw this.error("invalid-tag", "a field tag takes more than 32 bits")
    return this.low
  }

  /** The low 32 bits of a varint, as protobuf reads uint32. */
  uint32(): number {
    if (this.pos < this.limit) {
      const byte = this.buffer[this.pos] as number
      if (byte < 0x80) {
        this.pos++
        return byte
      }
    }
    this.varint64()
    return this.low
  }

  /** The low 32 bits of a varint as a signed number, for int32 and enums. */
  int32(): number {
    return this.uint32() | 0
  }

  bool(): boolean {
    if (this.pos < this.limit) {
      const byte = this.buffer[this.pos] as number
      if (byte < 0x80) {
        this.pos++
        return byte !== 0
      }
    }
    this.varint64()
    return this.low !== 0 || this.high !== 0
  }

  /** A uint64 that must fit a JavaScript number exactly. */
  uint53(): number {
    const { buffer, limit } = this
    let pos = this.pos
    // Fast path for varints of up to four bytes (28 bits), which covers most ids, indexes and lengths.
    if (pos + 4 <= limit) {
      let byte = buffer[pos++] as number
      let value = byte & 0x7f
      if (byte < 0x80) {
        this.pos = pos
        return value
      }
      byte = buffer[pos++] as number
      value |= (byte & 0x7f) << 7
      if (byte < 0x80) {
        this.pos = pos
        return value
      }
      byte = buffer[pos++] as number
      value |= (byte & 0x7f) << 14
      if (byte < 0x80) {
        this.pos = pos
        return value
      }
      byte = buffer[pos++] as number
      value |= (byte & 0x7f) << 21
      if (byte < 0x80) {
        this.pos = pos
        return value
      }
    }
    this.varint64()
    if (this.high > HIGH_WORD_SAFE_MAX) throw this.error("unsafe-integer", "unsigned integer above 2^53 - 1")
    return this.high * TWO_TO_32 + this.low
  }

  /** An int64 that must fit a JavaScript number exactly. */
  int53(): number {
    this.varint64()
    const value = (this.high | 0) * TWO_TO_32 + this.low
    if (!Number.isSafeInteger(value)) throw this.error("unsafe-integer", "signed integer outside ±(2^53 - 1)")
    return value
  }

  uint64(): bigint {
    this.varint64()
    words[LOW as 0] = this.low
    words[HIGH as 1] = this.high
    return unsignedWord[0] as bigint
  }

  int64(): bigint {
    this.varint64()
    words[LOW as 0] = this.low
    words[HIGH as 1] = this.high
    return signedWord[0] as bigint
  }

  double(): number {
    if (this.pos + 8 > this.limit) throw this.truncated()
    const view = new DataView(this.buffer.buffer, this.buffer.byteOffset + this.pos, 8)
    this.pos += 8
    return view.getFloat64(0, true)
  }

  /** Reads a little-endian 32-bit number. */
  fixed32(): number {
    if (this.pos + 4 > this.limit) throw this.truncated()
    const value = new DataView(this.buffer.buffer, this.buffer.byteOffset + this.pos, 4).getUint32(0, true)
    this.pos += 4
    return value
  }

  /** A view of the next length-delimited bytes, valid as long as the input is. */
  bytes(): Uint8Array {
    const length = this.partLength()
    if (length === 0) return EMPTY
    const start = this.pos
    if (length > this.limit - start) throw this.truncated()
    this.pos = start + length
    return this.buffer.subarray(start, start + length)
  }

  /** Skips the next length-delimited field, and returns the offset at which its bytes start. They end at `pos`. */
  skipBytes(): number {
    const length = this.partLength()
    this.advance(length)
    return this.pos - length
  }

  string(): string {
    const length = this.partLength()
    if (length === 0) return ""
    const start = this.pos
    if (length > this.limit - start) throw this.truncated()
    this.pos = start + length
    try {
      return utf8.decode(this.buffer.subarray(start, start + length))
    } catch {
      throw new WireError("invalid-utf8", "a string field is not UTF-8", start)
    }
  }

  /** Begins a nested message and returns its end. Call `leave` with that end. */
  enter(): number {
    const length = this.partLength()
    if (length > this.limit - this.pos) throw this.truncated()
    if (++this.depth > MESSAGE_DEPTH_MAX) throw this.error("too-deep", `more than ${MESSAGE_DEPTH_MAX} nested messages`)
    return this.pos + length
  }

  /**
   * Decodes a nested message with `read`. If it has the same bytes as the previous message read through `alike`,
   * returns the previous object instead.
   */
  alike<A>(end: number, read: (reader: Reader, end: number) => A): A {
    const { alikeEnd, alikeStart, buffer, pos: start } = this
    let same = 0
    if (this.alikeRead === read && end - start === alikeEnd - alikeStart) {
      while (start + same < end && buffer[start + same] === buffer[alikeStart + same]) same++
      if (start + same === end) {
        this.pos = end
        // The cast is safe, because the same `read` function created the cached message.
        return this.alikeMessage as A
      }
    }
    const message = read(this, end)
    this.alikeRead = read
    this.alikeMessage = message
    this.alikeStart = start
    this.alikeEnd = end
    return message
  }

  /** Ends the message that `enter` began. Throws if its fields did not end exactly at `end`. */
  leave(end: number): void {
    if (this.pos !== end) throw this.error("length-mismatch", `a nested message should have ended at byte ${end}`)
    this.depth--
  }

  /** Begins a packed list of scalars and returns its end. Call `leavePacked` with that end. */
  enterPacked(): number {
    const length = this.uint53()
    if (length > this.limit - this.pos) throw this.truncated()
    return this.pos + length
  }

  leavePacked(end: number): void {
    if (this.pos !== end) throw this.error("length-mismatch", `a packed list should have ended at byte ${end}`)
  }

  /**
   * Skips a field that the message does not have. Throws if the field number is in `known`: then the message has the field,
   * but with another wire type.
   */
  unknown(tag: number, subject: string, known: readonly number[]): void {
    const number = tag >>> 3
    if (known.includes(number)) {
      throw new WireError("wrong-wire-type", `field ${number} has wire type ${tag & 7}`, this.pos, subject)
    }
    this.skip(tag)
  }

  private skip(tag: number): void {
    const openGroups: number[] = []
    for (;;) {
      const number = tag >>> 3
      if (number === 0) throw this.error("invalid-tag", "field number 0")
      switch (tag & 7) {
        case 0:
          this.varint64()
          break
        case 1:
          this.advance(8)
          break
        case 2:
          this.advance(this.uint53())
          break
        case 3:
          openGroups.push(number)
          if (openGroups.length > MESSAGE_DEPTH_MAX) {
            throw this.error("too-deep", `more than ${MESSAGE_DEPTH_MAX} nested groups`)
          }
          break
        case 4:
          if (openGroups.pop() !== number) throw this.error("invalid-tag", `group ${number} ends but is not open`)
          break
        case 5:
          this.advance(4)
          break
        default:
          throw this.error("invalid-tag", `wire type ${tag & 7} does not exist`)
      }
      if (openGroups.length === 0) return
      tag = this.tag()
    }
  }

  private partLength(): number {
    if (++this.parts > this.partsMax) {
      throw this.error("too-large", `more than ${this.partsMax} messages, strings and byte fields`)
    }
    return this.uint53()
  }

  private advance(length: number): void {
    if (length > this.limit - this.pos) throw this.truncated()
    this.pos += length
  }

  /** Reads a varint of up to ten bytes into `low` and `high`. Bits past the 64th are dropped, as protobuf does. */
  private varint64(): void {
    const { buffer, limit } = this
    const start = this.pos
    let pos = start
    let low = 0
    let high = 0
    for (let shift = 0; shift < 70; shift += 7) {
      if (pos >= limit) throw this.truncated()
      const byte = buffer[pos++] as number
      const bits = byte & 0x7f
      if (shift < 28) low |= bits << shift
      else if (shift === 28) {
        low |= bits << 28
        high = bits >>> 4
      } else high |= bits << (shift - 32) // the tenth byte's shift of 31 keeps one bit
      if (byte < 0x80) {
        this.pos = pos
        this.low = low >>> 0
        this.high = high >>> 0
        return
      }
    }
    throw new WireError("overlong-varint", "a varint takes more than ten bytes", start)
  }

  private truncated(): WireError {
    return this.error("truncated", `the input ends too early (${this.limit} bytes)`)
  }

  private error(reason: ConstructorParameters<typeof WireError>[0], detail: string): WireError {
    return new WireError(reason, detail, this.pos)
  }
}
