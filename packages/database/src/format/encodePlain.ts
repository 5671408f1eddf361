/**
 * A fast CBOR encoder that validates and encodes in one pass. It handles what most rows are: short values made of plain
 * objects, arrays, strings, numbers and dates. Its speed decides how long `putMany` blocks the event loop, because that
 * call encodes all its rows synchronously. For any other value this encoder gives up, and `Copier` and the CBOR library
 * start again and report errors. Both encoders produce the same bytes, which the tests check.
 */
import { kindOf } from "./Copier.ts"
import { argumentFollows, headBytesMax, initialBytes, majorTypes } from "./cborHeads.ts"
import { plainBytesMax } from "./decodePlain.ts"

export const plainDepthMax = 8

/**
 * True for a property name that needs the slow path. `Copier` refuses `__proto__`, and the library treats `constructor`
 * and `toJSON` specially.
 */
const isSpecialName = (name: string): boolean => name === "__proto__" || name === "constructor" || name === "toJSON"

const chunkBytes = 8 * 1024

/** The output buffer; results are views of it. It has extra bytes, because a CBOR head may be written past `end`. */
let chunk = Buffer.alloc(0)
let at = 0
let end = 0
/** Guards against reentry: a Proxy's trap can start encoding another value. */
let isEncoding = false

/** Returns undefined if the library has to encode the value. */
export const encodePlain = (value: unknown): Uint8Array | undefined => {
  if (isEncoding) return undefined
  if (at + plainBytesMax + headBytesMax > chunk.length) {
    chunk = Buffer.alloc(chunkBytes)
    at = 0
  }
  const start = at
  end = start + plainBytesMax
  let isPlain = false
  isEncoding = true
  try {
    isPlain = item(value, 0) && at <= end
  } finally {
    isEncoding = false
    if (!isPlain) at = start
  }
  return isPlain ? chunk.subarray(start, at) : undefined
}

const item = (value: unknown, depth: number): boolean => {
  if (at >= end) return false
  if (typeof value === "string") return text(value)
  if (typeof value === "number") return number(value)
  if (typeof value === "boolean") chunk[at++] = value ? initialBytes.true : initialBytes.false
  else if (value === null) chunk[at++] = initialBytes.null
  else if (value === undefined) chunk[at++] = initialBytes.undefined
  else return typeof value === "object" && depth < plainDepthMax && container(value, depth + 1)
  return true
}

/** Writes a CBOR head. `argument` must fit into 32 bits. */
const head = (majorType: number, argument: number): void => {
  const initial = majorType << 5
  if (argument < argumentFollows) {
    chunk[at++] = initial | argument
    return
  }
  const size = argument < 0x100 ? 0 : argument < 0x10000 ? 1 : 2
  chunk[at++] = initial | (argumentFollows + size)
  for (let left = 1 << size; left > 0; left--) chunk[at++] = argument >>> (8 * left - 8)
}

const number = (value: number): boolean => {
  if (Object.is(value, -0) || Number.isNaN(value)) return false
  if (value >>> 0 === value) head(majorTypes.positive, value)
  else if (value >> 0 === value) head(majorTypes.negative, ~value)
  // Leave the remaining integers up to 2^32 to the library, which encodes them by its own rule.
  else if (Number.isInteger(value) && Math.abs(value) <= 2 ** 32) return false
  else {
    chunk[at++] = initialBytes.double
    at = chunk.writeDoubleBE(value, at)
  }
  return true
}

const text = (value: string): boolean => {
  const { length } = value
  const start = at
  if (start + length >= end) return false
  head(majorTypes.text, length)
  const bytes = chunk
  const first = at
  let bits = 0
  for (let i = 0; i < length; i++) {
    const code = value.charCodeAt(i)
    bytes[first + i] = code
    bits |= code
  }
  at += length
  if (bits < 0x80) return true
  const byteLength = Buffer.byteLength(value)
  if (start + byteLength >= end || !value.isWellFormed()) return false
  at = start
  head(majorTypes.text, byteLength)
  at += chunk.write(value, at)
  return true
}

/**
 * Returns a property's getter. Unlike `getOwnPropertyDescriptor`, it allocates nothing. The cast is needed because
 * TypeScript does not declare it.
 */
const { __lookupGetter__: getterOf } = Object.prototype as { __lookupGetter__(name: PropertyKey): unknown }

/**
 * Encodes a property, but leaves a getter to `Copier`. The getter would otherwise run twice if a later part of the
 * value needs the slow path.
 */
const property = (owner: object, name: string | number, depth: number): boolean =>
  getterOf.call(owner, name) === undefined && item((owner as Record<string, unknown>)[name], depth)

/** True for a date that is stored exactly. `Copier` refuses one that has properties, or would lose its milliseconds. */
export const isPlainDate = (value: object): value is Date => {
  if (Object.getPrototypeOf(value) !== Date.prototype) return false
  if (Reflect.ownKeys(value).length > 0 || kindOf(value) !== "Date") return false
  const ms = (value as Date).getTime()
  return Math.round((ms / 1_000) * 1_000) === ms
}

const date = (value: object): boolean => {
  if (!isPlainDate(value)) return false
  const seconds = value.getTime() / 1_000
  // Leave whole seconds to the library, which encodes them by its own rule.
  if (Number.isInteger(seconds)) return false
  chunk[at++] = initialBytes.time
  return number(seconds)
}

const container = (value: object, depth: number): boolean => {
  const prototype: unknown = Object.getPrototypeOf(value)
  if (prototype === Date.prototype) return date(value)
  const isArray = Array.isArray(value)
  if (prototype !== (isArray ? Array.prototype : Object.prototype)) return false
  if ((isArray && value.length > end - at) || Object.getOwnPropertySymbols(value).length > 0) return false
  const names = Object.keys(value)
  if (isArray) {
    const { length } = value
    if (names.length !== length) return false
    head(majorTypes.array, length)
    for (let i = 0; i < length; i++) if (!(i in value && property(value, i, depth))) return false
    return true
  }
  // Always write the object's size in 16 bits, as the library does.
  chunk[at++] = initialBytes.map16
  chunk[at++] = names.length >> 8
  chunk[at++] = names.length
  for (const name of names) {
    if (isSpecialName(name) || !text(name) || !property(value, name, depth)) return false
  }
  return true
}
