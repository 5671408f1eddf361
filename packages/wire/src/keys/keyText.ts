/**
 * Parses and formats keys for command lines, logs and the dashboard.
 *
 * A user can write a key as text, with the escapes `\n`, `\\`, `\xHH` and `\ooo` that logs use, or as hex after `0x`. A
 * key is shown as plain text if it is valid UTF-8 without control characters, and with escapes otherwise. Both forms
 * are accepted as input.
 */
import { equalBytes, parsePrintable, printable } from "./bytes.ts"
import { splitKeyspace } from "./codec.ts"
import { decodeMemcomparable, isMemcomparable } from "./memcomparable.ts"

const utf8 = new TextDecoder("utf-8", { ignoreBOM: true })
const encoder = new TextEncoder()
/** The character that a decoder substitutes for invalid UTF-8. Valid text may contain it too. */
const replacement = "\ufffd"

/** Decodes UTF-8, or returns undefined if the bytes are not valid UTF-8. */
export const textIfUtf8 = (bytes: Uint8Array): string | undefined => {
  const text = utf8.decode(bytes)
  return text.includes(replacement) && !equalBytes(encoder.encode(text), bytes) ? undefined : text
}

/** True if the key is printable ASCII without a backslash, as most keys are. */
const isPlain = (key: Uint8Array): boolean => {
  for (const byte of key) if (byte < 0x20 || byte > 0x7e || byte === 0x5c) return false
  return true
}

/**
 * Formats a key on one line. A key that contains a backslash or begins with `0x` is escaped too, because it would
 * otherwise parse as a different key.
 */
export const keyText = (key: Uint8Array): string => {
  if (key[0] === 0x30 && (key[1] === 0x78 || key[1] === 0x58)) return `\\060${keyText(key.subarray(1))}`
  if (isPlain(key)) return utf8.decode(key)
  const text = textIfUtf8(key)
  return text === undefined || /[\p{Cc}\\]/u.test(text) ? printable(key) : text
}

/** Parses a key that a user has written. Throws a WireError or an Error with a message for the user. */
export const parseKeyText = (text: string): Uint8Array => {
  if (!/^0x/i.test(text)) return parsePrintable(text)
  const digits = text.slice(2)
  if (!/^(?:[0-9a-fA-F]{2})*$/.test(digits)) throw new Error(`${text} is not hex: an even number of digits after 0x`)
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16))
}

/**
 * Formats a region bound as the user's key. The API version is not known here, so it is guessed from the bound's form:
 * a memcomparable bound is decoded, and a V2 prefix of the default keyspace is removed. An empty bound stays empty.
 */
export const boundText = (bound: Uint8Array): string => requestKeyText(plainBound(bound))

/**
 * Like `boundText`, but keeps the V2 prefix. When these texts are parsed as keys, they sort in the same order as the
 * cluster's regions.
 */
export const fullBoundText = (bound: Uint8Array): string => keyText(plainBound(bound))

/** Formats the key of a request to a store. A V2 prefix of the default keyspace is removed. */
export const requestKeyText = (key: Uint8Array): string => {
  const inKeyspace = splitKeyspace(key)
  return keyText(inKeyspace?.keyspaceId === 0 && inKeyspace.key.length > 0 ? inKeyspace.key : key)
}

const plainBound = (bound: Uint8Array): Uint8Array =>
  bound.length > 0 && isMemcomparable(bound) ? decodeMemcomparable(bound) : bound
