/**
 * A fast path for packing and unpacking the parts that most keys have: numbers, short strings and timestamps. It takes
 * a tenth of the time of the `fdb-tuple` library, with which a get would spend most of its time on its key. The library
 * handles all other keys, and the tests compare both implementations.
 */
import { latin1Of } from "./latin1Of.ts"

const numberCode = 0x21
const numberBytes = 9
const stringCode = 0x02
const utf8BytesMax = 3
/** The type code of the integer 0. The code of a positive integer is this number plus the integer's length in bytes. */
const zeroCode = 0x14
/** The fast path handles bigints below this bound, which covers the timestamps in the keys of messages. */
const bigintBound = 2n ** 63n

/** Packing is synchronous, so one buffer is enough. */
const bytes = Buffer.alloc(512)
const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
const latin1 = latin1Of(bytes)

/**
 * Writes a string as UTF-8, and returns the number of bytes. For short ASCII strings, the loop is faster than a call
 * into the runtime.
 */
const writeText = (text: string, at: number): number => {
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i)
    if (code > 0x7f) return bytes.write(text, at)
    bytes[at + i] = code
  }
  return text.length
}

/** Writes a bigint's type code and its bytes without leading zeros. Returns the number of bytes written. */
const writeBigint = (value: bigint, at: number): number => {
  view.setBigUint64(at + 1, value)
  let zeros = 0
  while (zeros < 8 && bytes[at + 1 + zeros] === 0) zeros++
  for (let i = zeros; i < 8; i++) bytes[at + 1 + i - zeros] = bytes[at + 1 + i] as number
  bytes[at] = zeroCode + 8 - zeros
  return numberBytes - zeros
}

/** Packs a key, or returns undefined if the library has to pack it. */
export const packShort = (parts: ReadonlyArray<unknown>): Uint8Array | undefined => {
  let length = 0
  for (const part of parts) {
    if (typeof part === "number") {
      if (length + numberBytes > bytes.length) return undefined
      bytes[length] = numberCode
      // Adding 0 turns -0 into 0. The two are equal, so they must be the same key.
      view.setFloat64(length + 1, part + 0)
      length += numberBytes
      // Make the bytes sort like the numbers: invert all bits of a negative number, and only the sign bit of any other.
      if (part < 0) for (let i = length - 8; i < length; i++) bytes[i] = ~(bytes[i] as number)
      else bytes[length - 8] = (bytes[length - 8] as number) ^ 0x80
    } else if (typeof part === "string" && !part.includes("\0")) {
      if (length + 2 + utf8BytesMax * part.length > bytes.length) return undefined
      bytes[length] = stringCode
      length += 1 + writeText(part, length + 1)
      bytes[length++] = 0
    } else if (typeof part === "bigint" && part >= 0n && part < bigintBound) {
      if (length + numberBytes > bytes.length) return undefined
      length += writeBigint(part, length)
    } else return undefined
  }
  const packed = new Uint8Array(length)
  // For so few bytes, a loop is faster than a copy by the runtime.
  for (let i = 0; i < length; i++) packed[i] = bytes[i] as number
  return packed
}

/** The inverse of `packShort` for the bytes from `start` on. Undefined if the library has to unpack them. */
export const unpackShort = (
  packed: Uint8Array,
  start: number,
  types: ReadonlyArray<string> = []
): Array<number | string | bigint> | undefined => {
  const parts: Array<number | string | bigint> = []
  for (let at = start; at < packed.length;) {
    if (packed[at] === numberCode && at + numberBytes <= packed.length) {
      const isNegative = (packed[at + 1] as number) < 0x80
      for (let i = 0; i < 8; i++) bytes[i] = (packed[at + 1 + i] as number) ^ (isNegative ? 0xff : i === 0 ? 0x80 : 0)
      parts.push(view.getFloat64(0))
      at += numberBytes
    } else if (packed[at] === stringCode) {
      const first = ++at
      const limit = Math.min(packed.length, first + bytes.length)
      let bits = 0
      for (; at < limit; at++) {
        const byte = packed[at] as number
        if (byte === 0) break
        bytes[at - first] = byte
        bits |= byte
      }
      // A zero followed by 0xff is an escaped zero inside the string. Leave such strings, and long strings, to the
      // library.
      if (at === limit || (++at < packed.length && packed[at] === 0xff)) return undefined
      const text = bits < 0x80 ? latin1(0, at - 1 - first) : bytes.toString("utf8", 0, at - 1 - first)
      // Return a single part directly, because the first `push` would allocate space for 17 elements.
      if (parts.length === 0 && at === packed.length) return [text]
      parts.push(text)
    } else if (types[parts.length] === "bigint") {
      const size = (packed[at++] as number) - zeroCode
      if (size < 0 || size > 8 || at + size > packed.length) return undefined
      for (let i = 0; i < 8; i++) bytes[i] = i < 8 - size ? 0 : (packed[at++] as number)
      parts.push(view.getBigUint64(0))
    } else return undefined
  }
  return parts
}
