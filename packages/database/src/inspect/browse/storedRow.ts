/** Decodes rows for display. A key or value that is corrupt, or that other software has written, is shown as bytes. */
import { compareBytes, fromHex, hex } from "@reefkv/wire"
import { type KeyPart, packKey, unpackKey } from "../../format/key.ts"
import { decodeRow, join } from "../../format/layout.ts"
import { decodeValue } from "../../format/values.ts"
import { sourceLine } from "./sourceText.ts"

export interface StoredRow {
  readonly storedKey: Uint8Array
  /** The paging position to pass as `after`: the stored key, or the index entry through which the row was found. */
  readonly position: Uint8Array
  readonly key: ReadonlyArray<KeyPart>
  /**
   * The id to pass to `rowAt`. It is the key in JavaScript syntax, or `packed:` followed by the key's bytes in hex if
   * that syntax would not identify the row.
   */
  readonly id: string
  readonly value: unknown
  /** True if the value cannot be decoded. `value` then contains the stored bytes. */
  readonly isDamaged: boolean
  /** Infinity if the row does not expire. */
  readonly expiresMs: number
  /** The number of migrations that have been applied to the value. */
  readonly version: number
  /** The size of the stored value. */
  readonly bytes: number
}

/**
 * The key prefix of a collection's rows, and the types of its key parts. For counters the list of types is empty,
 * because their keys can have any types.
 */
export interface RowSpace {
  readonly head: Uint8Array
  readonly key: ReadonlyArray<string>
}

/**
 * Runs `decode`, and returns undefined if it throws. Keys and values written by other software can contain anything.
 */
export const unlessForeign = <A>(decode: () => A): A | undefined => {
  try {
    return decode()
  } catch {
    return undefined
  }
}

export const packedIdStart = "packed:"

/** The stored key that an id with `packed:` names. */
export const packedIn = (head: Uint8Array, id: string): Uint8Array | undefined => {
  const digits = id.startsWith(packedIdStart) ? id.slice(packedIdStart.length) : "-"
  return /^([0-9a-f]{2})*$/i.test(digits) ? join(head, fromHex(digits)) : undefined
}

/**
 * The maximum length of an id in JavaScript syntax. An id is part of a URL, where one character can take nine after
 * percent-encoding.
 */
const idCharsMax = 800

/**
 * Restores the bigints in a key that was unpacked without types, which turns small bigints into numbers. A real number
 * is stored as a double, so the first byte of each packed part distinguishes the two.
 */
const withBigints = (parts: ReadonlyArray<KeyPart>, packed: Uint8Array): ReadonlyArray<KeyPart> => {
  let at = 0
  return parts.map((part) => {
    const exact = Number.isInteger(part) && packKey([part])[0] !== packed[at] ? BigInt(part as number) : part
    at += packKey([exact]).length
    return exact
  })
}

const keyOf = (packed: Uint8Array, types: ReadonlyArray<string>): Pick<StoredRow, "id" | "key"> => {
  const parts = unlessForeign(() => unpackKey(packed, types))
  const key = parts === undefined ? [packed] : types.length === 0 ? withBigints(parts, packed) : parts
  const text = sourceLine(key)
  const hasTypes =
    types.length === 0 || key.map((part) => (typeof part === "object" ? "bytes" : typeof part)).join() === types.join()
  const leadsHere = hasTypes && !key.some(Number.isNaN) && compareBytes(packKey(key), packed) === 0
  return { key, id: leadsHere && text.length <= idCharsMax ? text : `${packedIdStart}${hex(packed)}` }
}

export const storedRow = (
  { head, key: types }: RowSpace,
  storedKey: Uint8Array,
  bytes: Uint8Array,
  position = storedKey
): StoredRow => {
  const { encoded, expiresMs, version } = decodeRow(bytes)
  const hasTime = !Number.isNaN(expiresMs)
  const decoded = hasTime ? unlessForeign(() => [decodeValue(encoded)]) : undefined
  return {
    storedKey,
    position,
    ...keyOf(storedKey.subarray(head.length), types),
    value: decoded === undefined ? bytes : decoded[0],
    isDamaged: decoded === undefined,
    expiresMs: hasTime ? expiresMs : Number.POSITIVE_INFINITY,
    version,
    bytes: bytes.length
  }
}
