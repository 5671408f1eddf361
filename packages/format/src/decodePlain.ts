/**
 * Decodes what most rows are: short values of objects, arrays, text, bytes, numbers and dates. `cbor-x` makes each string and each name
 * of a property from its single characters, which would be a quarter of the time of a list. The library does all other values, and
 * reports damage. The tests compare both.
 */

/** The result for a value that the library has to decode. */
export const notPlain: unique symbol = Symbol("notPlain")

/** This also bounds the depth of the recursion. */
export const plainBytesMax = 1_024

/** The first three bits of an item. The one that is left out is a byte string. */
const kinds = { positive: 0, negative: 1, text: 3, array: 4, map: 5 } as const
/** First bytes that hold no number or length. */
const heads = {
  positive64: 0x1b,
  negative64: 0x3b,
  time: 0xc1,
  false: 0xf4,
  true: 0xf5,
  null: 0xf6,
  undefined: 0xf7,
  double: 0xfb
} as const
/** From this value on, the last five bits say that 1, 2 or 4 bytes follow. */
const argumentFollows = 24

/** Decoding is synchronous, so one buffer is enough. The longest head may be read past the end. */
const bytes = Buffer.alloc(plainBytesMax + 9)
const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
let at = 0
let end = 0
/** All bytes as characters. A slice of this is quicker to make than a new string, and keeps at most `plainBytesMax` bytes alive. */
let characters: string | undefined

/** Recent names, by a hash of their bytes. */
const names: Array<string> = Array.from({ length: 1_024 }, () => "")

export const decodePlain = (encoded: Uint8Array): unknown => {
  if (encoded.length > plainBytesMax) return notPlain
  bytes.set(encoded)
  at = 0
  end = encoded.length
  characters = undefined
  const value = item()
  return at === end ? value : notPlain
}

const item = (): unknown => {
  if (at >= end) return notPlain
  const head = bytes[at++] as number
  const kind = head >> 5
  const argument = kind > kinds.map ? -1 : argumentOf(head)
  if (argument < 0) return special(head)
  if (kind === kinds.positive) return argument
  if (kind === kinds.negative) return -1 - argument
  if (argument > end - at) return notPlain
  if (kind === kinds.text) return text(argument)
  if (kind === kinds.map) return object(argument)
  if (kind === kinds.array) return array(argument)
  at += argument
  return new Uint8Array(bytes.subarray(at - argument, at))
}

/** A number or a length. -1 if it has 64 bits, or is left open. */
const argumentOf = (head: number): number => {
  const bits = head & 0x1f
  if (bits < argumentFollows) return bits
  if (bits > argumentFollows + 2) return -1
  let argument = 0
  for (let left = 1 << (bits - argumentFollows); left > 0; left--) argument = argument * 256 + (bytes[at++] as number)
  return argument
}

const special = (head: number): unknown => {
  switch (head) {
    case heads.false:
      return false
    case heads.true:
      return true
    case heads.null:
      return null
    case heads.undefined:
      return undefined
    case heads.double:
      at += 8
      return view.getFloat64(at - 8)
    case heads.positive64:
    case heads.negative64:
      at += 8
      return head === heads.positive64 ? view.getBigUint64(at - 8) : -1n - view.getBigUint64(at - 8)
    case heads.time: {
      const seconds = item()
      return typeof seconds === "number" ? new Date(Math.round(seconds * 1_000)) : notPlain
    }
    default:
      return notPlain
  }
}

/** Decoders differ in what they make of bytes that are no UTF-8. */
const utf8From = (start: number): string | typeof notPlain => {
  const found = bytes.toString("utf8", start, at)
  return found.includes("\ufffd") ? notPlain : found
}

const text = (length: number): string | typeof notPlain => {
  const start = at
  at += length
  let bits = 0
  for (let i = start; i < at; i++) bits |= bytes[i] as number
  if (bits >= 0x80) return utf8From(start)
  characters ??= bytes.toString("latin1", 0, end)
  return characters.slice(start, at)
}

const name = (): string | typeof notPlain => {
  if (at >= end) return notPlain
  const head = bytes[at++] as number
  const length = head >> 5 === kinds.text ? argumentOf(head) : -1
  if (length < 0 || length > end - at) return notPlain
  const start = at
  at += length
  let hash = 0
  for (let i = start; i < at; i++) hash = (hash * 31 + (bytes[i] as number)) & (names.length - 1)
  const known = names[hash] as string
  let same = 0
  while (same < length && known.charCodeAt(same) === bytes[start + same]) same++
  if (same === length && known.length === length) return known
  const found = utf8From(start)
  if (found === notPlain || found === "__proto__") return notPlain
  // Only in ASCII is each character its byte.
  if (found.length === length) names[hash] = found
  return found
}

const object = (size: number): unknown => {
  const properties: Record<string, unknown> = {}
  for (let i = 0; i < size; i++) {
    const key = name()
    if (key === notPlain) return notPlain
    const value = item()
    if (value === notPlain) return notPlain
    properties[key] = value
  }
  return properties
}

const array = (length: number): unknown => {
  const elements: Array<unknown> = []
  for (let i = 0; i < length; i++) {
    const value = item()
    if (value === notPlain) return notPlain
    elements.push(value)
  }
  return elements
}
