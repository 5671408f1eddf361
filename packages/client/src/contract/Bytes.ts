/** Keys and values as arguments: bytes, or a string for its UTF-8 bytes. Results are always bytes. */
import { isBytes } from "@reefkv/wire"
import { invalidArgument } from "./KvError.ts"

export type Bytes = Uint8Array | string

const utf8 = new TextEncoder()
// Set `ignoreBOM`, because by default a decoder strips a leading byte order mark.
const text = new TextDecoder("utf-8", { ignoreBOM: true })

export const toBytes = (value: Bytes): Uint8Array => (typeof value === "string" ? utf8.encode(value) : value)

/** Decodes UTF-8. Invalid bytes become U+FFFD. */
export const toText = (value: Uint8Array): string => text.decode(value)

/**
 * Copies a view. Decoded messages are views into a received frame, so one small value that the caller keeps would hold
 * the responses to a hundred other requests in memory.
 */
export const own = (view: Uint8Array): Uint8Array => new Uint8Array(view)

/**
 * Throws if a string key has a lone surrogate. UTF-8 encodes every lone surrogate as U+FFFD, so different strings would
 * become the same key. The error message begins with `name`.
 */
export const checkWellFormed = (name: string, key: Bytes): void => {
  if (typeof key !== "string" || key.isWellFormed()) return
  throw invalidArgument(
    `${name} has a lone surrogate, which UTF-8 cannot encode; pass bytes, or replace it with toWellFormed()`
  )
}

/**
 * The bytes of a key. Throws KvError if the key is neither a string nor bytes, or is empty. Stores accept the empty
 * key, but in a program it is almost always a variable that was never set.
 */
export const checkedKey = (key: Bytes): Uint8Array => {
  checkWellFormed("a key", key)
  const bytes = toBytes(key)
  if (!isBytes(bytes)) throw invalidArgument(`a key must be a string or bytes, got ${typeof key}`)
  if (bytes.length === 0) throw invalidArgument("the key is empty")
  return bytes
}

/**
 * Like `checkedKey`, but returns a copy. A request is encoded later, and the caller may have reused its buffer by then.
 */
export const toKey = (key: Bytes): Uint8Array => (typeof key === "string" ? checkedKey(key) : own(checkedKey(key)))

/** The bytes of a value, which may be empty. Throws KvError if it is neither a string nor bytes. */
export const checkedValue = (value: Bytes): Uint8Array => {
  const bytes = toBytes(value)
  if (!isBytes(bytes)) throw invalidArgument(`a value must be a string or bytes, got ${typeof value}`)
  return bytes
}

/** As `checkedValue`, but a copy. */
export const toValue = (value: Bytes): Uint8Array =>
  typeof value === "string" ? checkedValue(value) : own(checkedValue(value))
