/**
 * Decodes what most rows are: short values of objects, arrays, text, bytes, numbers and dates. `cbor-x` builds each string and each
 * property name character by character, which is slow for lists. The library decodes all other values from their start, and reports
 * damage. The tests compare both.
 */
import { argumentFollows, headBytesMax, initialBytes, majorTypes } from "./cborHeads.ts"

/** The result for a value that the library has to decode. */
export const notPlain: unique symbol = Symbol("notPlain")

/** This also bounds the depth of the recursion. */
export const plainBytesMax = 1_024

/** Decoding is synchronous, so one buffer is enough. The longest head may be read past the end. */
const bytes = Buffer.alloc(plainBytesMax + headBytesMax)
const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
let at = 0
let end = 0
/** All bytes as characters. A slice of this is quicker to make than a new string, and keeps at most `plainBytesMax` bytes alive. */
let characters: string | undefined

/** A power of two. */
const namesMax = 1_024
/** A cache of property names, by a hash of their bytes. A hash has two places, or two names of a row could replace each other. */
const names: Array<string> = Array.from({ length: namesMax }, () => "")
/** For each hash, that of the name which came next the last time. Rows mostly have the same names in the same order. */
const followers = new Uint16Array(namesMax)
let lastHash = 0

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
  const initial = bytes[at++] as number
  const majorType = initial >> 5
  const argument = majorType > majorTypes.map ? -1 : argumentOf(initial)
  if (argument < 0) return special(initial)
  if (majorType === majorTypes.positive) return argument
  if (majorType === majorTypes.negative) return -1 - argument
  if (argument > end - at) return notPlain
  if (majorType === majorTypes.text) return text(argument)
  if (majorType === majorTypes.map) return object(argument)
  if (majorType === majorTypes.array) return array(argument)
  return majorType === majorTypes.bytes ? byteString(argument) : notPlain
}

const byteString = (length: number): Uint8Array => {
  at += length
  return new Uint8Array(bytes.subarray(at - length, at))
}

/** A number or a length. -1 if it has 64 bits, or for an indefinite length. */
const argumentOf = (initial: number): number => {
  const bits = initial & 0x1f
  if (bits < argumentFollows) return bits
  if (bits > argumentFollows + 2) return -1
  let argument = 0
  for (let left = 1 << (bits - argumentFollows); left > 0; left--) argument = argument * 256 + (bytes[at++] as number)
  return argument
}

const special = (initial: number): unknown => {
  switch (initial) {
    case initialBytes.false:
      return false
    case initialBytes.true:
      return true
    case initialBytes.null:
      return null
    case initialBytes.undefined:
      return undefined
    case initialBytes.double:
      at += 8
      return view.getFloat64(at - 8)
    case initialBytes.positive64:
    case initialBytes.negative64:
      at += 8
      return initial === initialBytes.positive64 ? view.getBigUint64(at - 8) : -1n - view.getBigUint64(at - 8)
    case initialBytes.time: {
      const seconds = item()
      return typeof seconds === "number" ? new Date(Math.round(seconds * 1_000)) : notPlain
    }
    default:
      return notPlain
  }
}

/** Decoders differ in what they make of invalid UTF-8. */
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
  const found = utf8From(start)
  if (found === notPlain || found === "__proto__") return notPlain
  // The comparison above works only for ASCII.
  if (found.length !== length) return found
  if (known !== "") names[hash ^ 1] = known
  names[hash] = found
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
