/**
 * Values are stored as CBOR (RFC 8949). Dates, maps, sets, bigints and typed arrays use their standard tags. Three more
 * types get a tagged form, by which this package restores their exact type. Other CBOR readers see plain bytes or a
 * plain error:
 *
 *     Buffer        tag 64 (an array of bytes) on a byte string
 *     ArrayBuffer   tag 55799 (which has no meaning of its own) on a byte string
 *     Error         tag 27 on [name, message, { stack, cause, … }, its enumerable properties]
 */

import { isBytes, KvError } from "@reefkv/wire"
import * as cbor from "cbor-x/decode"
import { Encoder } from "cbor-x/encode"
import { Copier, type Limits, noLimits, tags } from "./Copier.ts"
import { decodePlain, longBytesMax, notPlain, plainBytesMax } from "./decodePlain.ts"
import { encodePlain, isPlainDate, plainDepthMax } from "./encodePlain.ts"

// Records are disabled because they are an extension that only cbor-x reads. Byte strings are copied so that they do
// not keep the whole received message alive.
const options = { useRecords: false, mapsAsObjects: true, tagUint8Array: false, copyBuffers: true }
const encoder = new Encoder(options)
/** The encoder for values that contain -0, which `encoder` would write as the integer 0. */
const floatEncoder = new Encoder({ ...options, alwaysUseFloat: true })

/**
 * Encodes without validation. Use it to measure a value, and for this package's own records, which contain only plain
 * objects, arrays, numbers, bigints and strings.
 */
export const encodeValue = (value: unknown): Uint8Array => encoder.encode(value)

/** Encodes a user's value. Throws Unstorable if the value would not survive a round trip through `decodeValue`. */
export const encodeExactly = (value: unknown, limits?: Limits): Uint8Array => {
  const fitsPlain = limits === undefined || (limits.depthMax >= plainDepthMax && limits.bytesMax >= plainBytesMax)
  const plain = fitsPlain ? encodePlain(value) : undefined
  if (plain !== undefined) return plain
  const copier = new Copier(limits)
  const copy = copier.copy(value)
  return (copier.hasNegativeZero ? floatEncoder : encoder).encode(copy)
}

/**
 * A reusable input buffer for short values. The library creates a DataView for each new source array, which takes
 * longer than decoding a short value. Reuse is safe because the library copies what it returns.
 */
const shortValue = new Uint8Array(plainBytesMax)
// The library's types lack the second argument.
const decodeUpTo: (source: Uint8Array, end: number) => unknown = encoder.decode.bind(encoder)

export const decodeValue = (bytes: Uint8Array): unknown => decodeValueAt(bytes, 0, bytes.length)

/** Decodes the value that a larger buffer holds from `start` up to `end`. */
export const decodeValueAt = (source: Uint8Array, start: number, end: number): unknown => {
  try {
    const plain = decodePlain(source, start, end, longBytesMax)
    if (plain !== notPlain) return plain
    const bytes = end - start === source.length ? source : source.subarray(start, end)
    const mayHaveMark = bytes.includes(byteOrderMark[0] as number)
    if (mayHaveMark || bytes.length > shortValue.length) return encoder.decode(sourceOf(bytes, mayHaveMark))
    shortValue.set(bytes)
    return decodeUpTo(shortValue, bytes.length)
  } catch (error) {
    throw new KvError({ reason: "refused", message: `a stored value cannot be read: ${String(error)}` })
  }
}

/** Returns a deep copy of the value, exactly as storing and reading it would. */
export const copyOf = (value: unknown): unknown => {
  if (typeof value !== "object" || value === null) return value
  return isPlainDate(value) ? new Date(value.getTime()) : decodeValue(encodeExactly(value, noLimits))
}

const byteOrderMark = Uint8Array.of(0xef, 0xbb, 0xbf)

/**
 * Prepares bytes for the library's decoder. The result is a plain Uint8Array, because the library gives decoded byte
 * strings the class of its source, and they must not be Buffers.
 */
const sourceOf = (bytes: Uint8Array, mayHaveMark: boolean): Uint8Array => {
  if (bytes.constructor === Uint8Array && !mayHaveMark) return bytes
  const source = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)
  // Preserve a leading byte order mark. The library passes long strings, and nothing else, through `subarray` to a
  // TextDecoder, which drops one such mark. The replaced `subarray` adds a second mark for it to drop.
  return mayHaveMark ? Object.assign(source, { subarray: withSecondMark }) : source
}

function withSecondMark(this: Uint8Array, start: number, end: number): Uint8Array {
  const text = Uint8Array.prototype.subarray.call(this, start, end)
  return byteOrderMark.every((byte, i) => text[i] === byte) ? Buffer.concat([byteOrderMark, text]) : text
}

const errorClasses = new Map<unknown, ErrorConstructor>(
  [EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError].map((one) => [one.name, one])
)

const errorOrRegExp = ([name, text, third = {}, properties]: [string, string, string | object, object?]): unknown => {
  if (typeof third === "string") return new RegExp(text, third)
  const error = name === "AggregateError" ? new AggregateError([]) : new (errorClasses.get(name) ?? Error)()
  for (const [key, value] of Object.entries({ ...(error.name === name ? {} : { name }), message: text, ...third })) {
    Object.defineProperty(error, key, { value, writable: true, configurable: true, enumerable: false })
  }
  for (const [key, value] of Object.entries(properties ?? {})) {
    Object.defineProperty(error, key, { value, writable: true, configurable: true, enumerable: true })
  }
  return error
}

// The cast is needed because the library's types also demand a class and an encoder. The extensions are global, but
// affect no other user of the library, because this package bundles its own copy.
const addDecoder = cbor.addExtension as (extension: { tag: number; decode: (item: never) => unknown }) => void
addDecoder({
  tag: tags.buffer,
  decode: (bytes: Uint8Array) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
})
addDecoder({ tag: tags.arrayBuffer, decode: (item: unknown) => (isBytes(item) ? item.buffer : item) })
addDecoder({ tag: tags.object, decode: errorOrRegExp })
