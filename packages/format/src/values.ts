/**
 * Values are CBOR (RFC 8949). Dates, maps, sets, bigints and typed arrays have their standard tags. Three kinds have a form that
 * tells them from their neighbours here, and that a reader without this knowledge takes for bytes or for a plain error:
 *
 *    Buffer        tag 64 (an array of bytes) on a byte string
 *    ArrayBuffer   tag 55799 (which has no meaning of its own) on a byte string
 *    Error         tag 27 on [name, message, { stack, cause, … }, its enumerable properties]
 */

import { isBytes } from "@reefkv/wire"
import { KvError } from "@reefkv/wire/internal/KvError"
import * as cbor from "cbor-x/decode"
import { Encoder } from "cbor-x/encode"
import { Copier, type Limits, noLimits, tags } from "./Copier.ts"
import { decodePlain, longBytesMax, notPlain, plainBytesMax } from "./decodePlain.ts"
import { encodePlain, isPlainDate, plainDepthMax } from "./encodePlain.ts"

// Records are an extension that only this library reads. A copy of bytes does not keep the whole received message alive.
const options = { useRecords: false, mapsAsObjects: true, tagUint8Array: false, copyBuffers: true }
const encoder = new Encoder(options)
/** The other one writes -0 as the integer 0. */
const floatEncoder = new Encoder({ ...options, alwaysUseFloat: true })

/** For the package's own records, which have only plain objects, arrays, numbers, bigints and text, and to measure values. */
export const encodeValue = (value: unknown): Uint8Array => encoder.encode(value)

/** For a value of a program. Throws Unstorable if `decodeValue` would return something else. */
export const encodeExactly = (value: unknown, limits?: Limits): Uint8Array => {
  const fitsPlain = limits === undefined || (limits.depthMax >= plainDepthMax && limits.bytesMax >= plainBytesMax)
  const plain = fitsPlain ? encodePlain(value) : undefined
  if (plain !== undefined) return plain
  const copier = new Copier(limits)
  const copy = copier.copy(value)
  return (copier.hasNegativeZero ? floatEncoder : encoder).encode(copy)
}

/** The library makes a DataView for each new source, which takes longer than to decode a short value. Its results are copies. */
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

/** The value as a read would return it. */
export const copyOf = (value: unknown): unknown => {
  if (typeof value !== "object" || value === null) return value
  return isPlainDate(value) ? new Date(value.getTime()) : decodeValue(encodeExactly(value, noLimits))
}

const byteOrderMark = Uint8Array.of(0xef, 0xbb, 0xbf)

/** The library makes byte strings of the class of its source, so that must not be a Buffer. */
const sourceOf = (bytes: Uint8Array, mayHaveMark: boolean): Uint8Array => {
  if (bytes.constructor === Uint8Array && !mayHaveMark) return bytes
  const source = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)
  // The library gives long strings, and nothing else, by `subarray` to a TextDecoder that drops one byte order mark at the start.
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

// The library's types demand a class and an encoder too. It is a part of the package's bundle, so other users of it are not affected.
const addDecoder = cbor.addExtension as (extension: { tag: number; decode: (item: never) => unknown }) => void
addDecoder({
  tag: tags.buffer,
  decode: (bytes: Uint8Array) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
})
addDecoder({ tag: tags.arrayBuffer, decode: (item: unknown) => (isBytes(item) ? item.buffer : item) })
addDecoder({ tag: tags.object, decode: errorOrRegExp })
