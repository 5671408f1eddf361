/** Decodes rows. What another program has written, or what is damaged, is shown as bytes. */
import { compareBytes, fromHex, hex } from "@reefkv/wire"
import { type KeyPart, packKey, unpackKey } from "../key.ts"
import { decodeRow, join } from "../layout.ts"
import { decodeValue } from "../values.ts"
import { sourceLine } from "./sourceText.ts"

export interface StoredRow {
  readonly storedKey: Uint8Array
  /** For `after`: the stored key, or the entry of the index that has led to the row. */
  readonly position: Uint8Array
  readonly key: ReadonlyArray<KeyPart>
  /** What `rowAt` takes: the key as a program writes it, or `packed:` and its bytes if that text would not lead to the row. */
  readonly id: string
  readonly value: unknown
  /** The value cannot be decoded, so `value` has the stored bytes. */
  readonly isDamaged: boolean
  /** Infinity if the row does not expire. */
  readonly expiresMs: number
  /** How many migrations the value has behind it. */
  readonly version: number
  /** The size of the stored value. */
  readonly bytes: number
}

/** Where the rows of a collection are, and the types of their keys. Counters have keys of any types, so they have none. */
export interface RowSpace {
  readonly head: Uint8Array
  readonly key: ReadonlyArray<string>
}

/** The keys and values of other programs can be anything. */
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

/** An id is part of a URL, where one character can take nine. */
const idCharsMax = 800

/** Without the types of a key, small bigints are unpacked as numbers. Numbers are stored as doubles, so the first byte tells them apart. */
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
