/**
 * A fast CBOR decoder for the types that most rows consist of: objects, arrays, strings, bytes, numbers and dates. The
 * `cbor-x` library builds each string and property name character by character, which is slow for lists. For any other
 * value this decoder gives up, and the library decodes the value from its start and reports any corruption. The tests
 * compare both decoders. Objects of frequent shapes take an even faster path; see objectShapes.ts.
 */
import { argumentFollows, headBytesMax, initialBytes, majorTypes } from "./cborHeads.ts"
import { latin1Of } from "./latin1Of.ts"
import { firstFieldOf, onUnknownShape, type ShapeField, shapeNameBytesMax } from "./objectShapes.ts"

/**
 * The result for a value that the library has to decode. It is a symbol because no decoded value is one, and `typeof`
 * is faster in loops than an equality test.
 */
export const notPlain: unique symbol = Symbol("notPlain")

/**
 * The maximum size of a short value. The strings of a short value are slices of one shared string, so this also bounds
 * the memory that a decoded string keeps alive.
 */
export const plainBytesMax = 1_024
/** The size of the longest value that can be decoded here. */
export const longBytesMax = 32_768
const depthMax = 256
/** The size of the cache of property names. It must be a power of two. */
const namesMax = 1_024

/**
 * Creates the decoder. Its state is inside a function because bundlers turn module-level constants into variables,
 * which V8 checks at each use.
 */
const makeDecoder = () => {
  /**
   * The input buffer. Decoding is synchronous, so one buffer is enough. It has extra bytes, because a CBOR head may be
   * read past the end of the value.
   */
  const bytes = Buffer.alloc(longBytesMax + headBytesMax)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const latin1 = latin1Of(bytes)
  let at = 0
  let end = 0
  /**
   * The whole of a short value as one Latin-1 string. Slicing it is faster than creating each string separately, but
   * each slice keeps the whole string alive.
   */
  let characters: string | undefined

  /**
   * A cache of property names, indexed by a hash of their bytes. Each hash has two slots, so that two names of the same
   * row do not keep evicting each other.
   */
  const names: Array<string> = Array.from({ length: namesMax }, () => "")
  /**
   * For each name's slot, the slot of the name that followed it last time. This predicts the next name, because rows
   * mostly have the same names in the same order.
   */
  const followers = new Uint16Array(namesMax)
  let lastHash = 0

  const decode = (
    source: Uint8Array,
    from = 0,
    to = source.length,
    bytesMax: typeof plainBytesMax | typeof longBytesMax = plainBytesMax
  ): unknown => {
    if (to - from > bytesMax) return notPlain
    bytes.set(to - from === source.length ? source : source.subarray(from, to))
    at = 0
    end = to - from
    characters = undefined
    const value = item(0)
    return at === end ? value : notPlain
  }

  const item = (depth: number): unknown => {
    if (at >= end || depth > depthMax) return notPlain
    const initial = bytes[at++] as number
    const majorType = initial >> 5
    const argument = majorType > majorTypes.map ? -1 : argumentOf(initial)
    if (argument < 0) return special(initial, depth)
    if (majorType === majorTypes.positive) return argument
    if (majorType === majorTypes.negative) return -1 - argument
    if (argument > end - at) return notPlain
    if (majorType === majorTypes.text) {
      at += argument
      return textAt(at - argument, at)
    }
    if (majorType === majorTypes.map) return object(argument, depth + 1)
    if (majorType === majorTypes.array) return array(argument, depth + 1)
    return majorType === majorTypes.bytes ? byteString(argument) : notPlain
  }

  const byteString = (length: number): Uint8Array => {
    at += length
    return new Uint8Array(bytes.subarray(at - length, at))
  }

  /**
   * Reads the argument of a CBOR head, which is a number or a length. Returns -1 for a 64-bit argument and for an
   * indefinite length.
   */
  const argumentOf = (initial: number): number => {
    const bits = initial & 0x1f
    if (bits < argumentFollows) return bits
    if (bits > argumentFollows + 2) return -1
    let argument = 0
    for (let left = 1 << (bits - argumentFollows); left > 0; left--) argument = argument * 256 + (bytes[at++] as number)
    return argument
  }

  const special = (initial: number, depth: number): unknown => {
    switch (initial) {
      case initialBytes.false:
        return false
      case initialBytes.true:
        return true
      case initialBytes.null:
        return null
      case initialBytes.undefined:
        return undefined
      case initialBytes.single:
        at += 4
        return view.getFloat32(at - 4)
      case initialBytes.double:
        at += 8
        return view.getFloat64(at - 8)
      case initialBytes.positive64:
      case initialBytes.negative64:
        at += 8
        return initial === initialBytes.positive64 ? view.getBigUint64(at - 8) : -1n - view.getBigUint64(at - 8)
      case initialBytes.time: {
        const seconds = item(depth + 1)
        return typeof seconds === "number" ? new Date(Math.round(seconds * 1_000)) : notPlain
      }
      default:
        return notPlain
    }
  }

  /** Decodes UTF-8. Invalid UTF-8 is left to the library, because decoders differ in how they handle it. */
  const utf8At = (start: number, to: number): string | typeof notPlain => {
    const found = bytes.toString("utf8", start, to)
    return found.includes("\ufffd") ? notPlain : found
  }

  const textAt = (start: number, to: number): string | typeof notPlain => {
    let bits = 0
    let i = start
    for (const last = to - 4; i <= last; i += 4) bits |= view.getInt32(i, true)
    bits |= view.getInt32(i, true) & ((1 << (8 * (to - i))) - 1)
    if ((bits & 0x80808080) !== 0) return utf8At(start, to)
    if (end > plainBytesMax) return latin1(start, to)
    characters ??= latin1(0, end)
    return characters.slice(start, to)
  }

  const isAt = (known: string, start: number, length: number): boolean => {
    if (known.length !== length) return false
    for (let i = 0; i < length; i++) if (known.charCodeAt(i) !== bytes[start + i]) return false
    return true
  }

  const name = (): string | typeof notPlain => {
    if (at >= end) return notPlain
    const initial = bytes[at++] as number
    const length = initial >> 5 === majorTypes.text ? argumentOf(initial) : -1
    if (length < 0 || length > end - at) return notPlain
    const start = at
    at += length
    const expected = followers[lastHash] as number
    if (isAt(names[expected] as string, start, length)) {
      lastHash = expected
      return names[expected] as string
    }
    let hash = 0
    for (let i = start; i < at; i++) hash = (hash * 31 + (bytes[i] as number)) & (namesMax - 1)
    const other = names[hash ^ 1] as string
    if (isAt(other, start, length)) hash ^= 1
    followers[lastHash] = hash
    lastHash = hash
    const known = names[hash] as string
    if (isAt(known, start, length)) return known
    const found = utf8At(start, at)
    if (found === notPlain || found === "__proto__") return notPlain
    // Cache only short ASCII names: `isAt` works only for ASCII, and long names would make the cache large.
    if (found.length !== length || length > shapeNameBytesMax) return found
    if (known !== "") names[hash ^ 1] = known
    names[hash] = found
    return found
  }

  const isNext = ({ lastMask, length, words }: ShapeField): boolean => {
    if (length > end - at) return false
    const last = length >> 2
    for (let i = 0; i < last; i++) if (view.getInt32(at + 4 * i, true) !== words[i]) return false
    return (view.getInt32(at + 4 * last, true) & lastMask) === words[last]
  }

  /**
   * Decodes the fields along the known shapes, for as long as the names match. At a mismatch it continues with
   * `withFields`, without decoding any byte twice.
   */
  const object = (size: number, depth: number): unknown => {
    let field = firstFieldOf(size)
    while (field !== undefined && !isNext(field)) field = field.alternative
    if (field === undefined) return withFields({}, 0, size, depth)
    const values = new Array<unknown>(size)
    let count = 0
    let matched: ShapeField
    do {
      at += field.length
      const value = item(depth)
      if (typeof value === "symbol") return notPlain
      values[count++] = value
      matched = field
      field = field.next
      while (field !== undefined && !isNext(field)) field = field.alternative
    } while (field !== undefined)
    if (matched.create !== undefined) return matched.create(values)
    const properties: Record<string, unknown> = {}
    for (let i = 0; i < count; i++) properties[matched.names[i] as string] = values[i]
    return withFields(properties, count, size, depth)
  }

  /** Decodes the remaining fields of an object with `size` fields, of which `count` are already in `properties`. */
  const withFields = (properties: Record<string, unknown>, count: number, size: number, depth: number): unknown => {
    for (let i = count; i < size; i++) {
      const key = name()
      if (key === notPlain) return notPlain
      const value = item(depth)
      if (typeof value === "symbol") return notPlain
      properties[key] = value
    }
    onUnknownShape(properties, size)
    return properties
  }

  const array = (length: number, depth: number): unknown => {
    const elements: Array<unknown> = []
    for (let i = 0; i < length; i++) {
      const value = item(depth)
      if (typeof value === "symbol") return notPlain
      elements.push(value)
    }
    return elements
  }

  return decode
}

/** Decodes the bytes from `from` up to `to`, or returns `notPlain`. The result shares no memory with `source`. */
export const decodePlain = makeDecoder()
