/**
 * Keys are tuples, stored in the encoding of FoundationDB's tuple layer, which preserves their order and has libraries
 * in many languages. Source: apple/foundationdb, design/tuple.md.
 *
 * A JavaScript number is always stored as a double. The tuple library would otherwise store whole numbers as integers,
 * which sort before all fractions.
 */
import { isBytes } from "@reefkv/wire"
import { pack, type TupleItem, unpack } from "fdb-tuple"
import { packShort, unpackShort } from "./packShort.ts"

/**
 * One part of a key. Numbers sort numerically, strings by code point, and bytes by their values. False sorts before
 * true.
 */
export type KeyPart = number | string | bigint | boolean | Uint8Array

export type Key = ReadonlyArray<KeyPart>

/** The type of a key part, written as its constructor: `[Number, String]`. */
export type KeyPartType =
  NumberConstructor | StringConstructor | BigIntConstructor | BooleanConstructor | Uint8ArrayConstructor

type PartOf<T extends KeyPartType> = T extends NumberConstructor
  ? number
  : T extends StringConstructor
    ? string
    : T extends BigIntConstructor
      ? bigint
      : T extends BooleanConstructor
        ? boolean
        : Uint8Array

/** The TypeScript type of a key: `[Number, String]` gives `[number, string]`. */
export type KeyOf<Types extends ReadonlyArray<KeyPartType>> = {
  -readonly [Index in keyof Types]: PartOf<Types[Index]>
}

/** Any prefix of a key, including the whole key: `[number, string]` gives `[] | [number] | [number, string]`. */
export type PrefixOf<Parts extends ReadonlyArray<KeyPart>> = Parts extends readonly [
  ...infer Head extends ReadonlyArray<KeyPart>,
  KeyPart
]
  ? Parts | PrefixOf<Head>
  : Parts

const names = new Map<unknown, string>([
  [Number, "number"],
  [String, "string"],
  [BigInt, "bigint"],
  [Boolean, "boolean"],
  [Uint8Array, "bytes"]
])

/**
 * Returns the name of a key part's type: `"number"`, `"string"`, `"bigint"`, `"boolean"` or `"bytes"`. Returns
 * undefined if `type` is not a `KeyPartType`.
 */
export const typeName = (type: unknown): string | undefined => names.get(type)

const typeOf = (part: unknown): string => (isBytes(part) ? "bytes" : typeof part)

/** Validates a key part. Returns a description of the problem, or undefined if the part is valid. */
export const problemOf = (part: unknown, expected: string | undefined = typeOf(part)): string | undefined => {
  if (typeOf(part) !== expected) return `expected a ${expected}, got ${part === null ? "null" : typeOf(part)}`
  switch (typeof part) {
    case "number":
      return Number.isNaN(part) ? "NaN has no order" : undefined
    case "string":
      // UTF-8 encoders replace every lone surrogate by the same character, so different keys would collide.
      return part.isWellFormed() ? undefined : "the string has a lone surrogate"
    case "bigint":
      return part > -BIGINT_BOUND && part < BIGINT_BOUND ? undefined : "the bigint has more than 255 bytes"
    case "boolean":
      return undefined
    default:
      if (isBytes(part)) return undefined
      return `a key part must be a number, string, bigint, boolean or Uint8Array, got ${part === null ? "null" : typeof part}`
  }
}
const BIGINT_BOUND = 2n ** 2040n

const itemOf = (part: KeyPart): TupleItem => {
  // Adding 0 turns -0 into 0. The two are equal, so they must be the same key.
  if (typeof part === "number") return { type: "double", value: part + 0 }
  if (isBytes(part)) return Buffer.from(part.buffer, part.byteOffset, part.byteLength)
  return part
}

/** Encodes a key. The encoded parts are simply concatenated, so a prefix of the tuple gives a prefix of the bytes. */
export const packKey = (parts: ReadonlyArray<KeyPart>): Uint8Array => packShort(parts) ?? packAny(parts)

/** Like `packKey`, but always uses the tuple library instead of the fast path. */
export const packAny = (parts: ReadonlyArray<KeyPart>): Uint8Array => new Uint8Array(pack(parts.map(itemOf)))

/** The inverse of `packKey`. Decodes the bytes from `start` on into parts of the given types. */
export const unpackKey = (bytes: Uint8Array, types: ReadonlyArray<string>, start = 0): Array<KeyPart> =>
  unpackShort(bytes, start, types) ?? unpackAny(bytes.subarray(start), types)

/** Like `unpackKey`, but always uses the tuple library instead of the fast path. */
export const unpackAny = (bytes: Uint8Array, types: ReadonlyArray<string>): Array<KeyPart> =>
  unpack(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)).map((item, index): KeyPart => {
    if (isBytes(item)) return new Uint8Array(item)
    // The library returns small integers as numbers.
    if (typeof item === "number") return types[index] === "bigint" ? BigInt(item) : item
    if (typeof item === "string" || typeof item === "bigint" || typeof item === "boolean") return item
    throw new Error(`part ${index} of a stored key is no type of this package`)
  })

/** Returns the number of parts in an encoded tuple, or undefined if the bytes are not a valid tuple. */
export const tupleLength = (bytes: Uint8Array): number | undefined => {
  try {
    return unpack(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)).length
  } catch {
    return undefined
  }
}
