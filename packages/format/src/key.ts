/**
 * Keys are tuples, stored in the encoding of FoundationDB's tuple layer: it keeps their order, and has libraries in many
 * languages. Source: apple/foundationdb, design/tuple.md.
 *
 * A JavaScript number is always stored as a double. The library would store whole numbers as integers, and these sort
 * before all fractions.
 */
import { isBytes } from "@reefkv/wire"
import { pack, type TupleItem, unpack } from "fdb-tuple"
import { packShort, unpackShort } from "./packShort.ts"

/** The order within a part: numeric, by code point, or by byte; false sorts before true. */
export type KeyPart = number | string | bigint | boolean | Uint8Array

/** Constructors stand for the types of key parts: `[Number, String]`. */
export type KeyPartType =
  | NumberConstructor
  | StringConstructor
  | BigIntConstructor
  | BooleanConstructor
  | Uint8ArrayConstructor

type PartOf<T extends KeyPartType> = T extends NumberConstructor
  ? number
  : T extends StringConstructor
    ? string
    : T extends BigIntConstructor
      ? bigint
      : T extends BooleanConstructor
        ? boolean
        : Uint8Array

/** `[Number, String]` gives `[number, string]`. */
export type KeyOf<Types extends ReadonlyArray<KeyPartType>> = {
  -readonly [Index in keyof Types]: PartOf<Types[Index]>
}

/** The key, or its first parts: `[number, string]` gives `[] | [number] | [number, string]`. */
export type PrefixOf<Key extends ReadonlyArray<KeyPart>> = Key extends readonly [
  ...infer Head extends ReadonlyArray<KeyPart>,
  KeyPart
]
  ? Key | PrefixOf<Head>
  : Key

const names = new Map<unknown, string>([
  [Number, "number"],
  [String, "string"],
  [BigInt, "bigint"],
  [Boolean, "boolean"],
  [Uint8Array, "bytes"]
])

/** `"number"`, `"string"`, `"bigint"`, `"boolean"` or `"bytes"`; undefined for anything that is no type of a key part. */
export const typeName = (type: unknown): string | undefined => names.get(type)

const typeOf = (part: unknown): string => (isBytes(part) ? "bytes" : typeof part)

/** What is wrong with a part, or undefined. */
export const problemOf = (part: unknown, expected: string | undefined = typeOf(part)): string | undefined => {
  if (typeOf(part) !== expected) return `expected a ${expected}, got ${part === null ? "null" : typeOf(part)}`
  switch (typeof part) {
    case "number":
      return Number.isNaN(part) ? "NaN has no order" : undefined
    case "string":
      // Encoders replace them all by the same character, so different keys would become one.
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
  // Adding 0 makes 0 of -0: they are equal, so they must be one key.
  if (typeof part === "number") return { type: "double", value: part + 0 }
  if (isBytes(part)) return Buffer.from(part.buffer, part.byteOffset, part.byteLength)
  return part
}

/** The bytes of a tuple are those of its parts in a row, so a prefix of the tuple gives a prefix of the bytes. */
export const packKey = (parts: ReadonlyArray<KeyPart>): Uint8Array => packShort(parts) ?? packAny(parts)

/** The same, always with the library. */
export const packAny = (parts: ReadonlyArray<KeyPart>): Uint8Array => new Uint8Array(pack(parts.map(itemOf)))

/** The inverse of `packKey`, for parts of the given types, which begin at `start`. */
export const unpackKey = (bytes: Uint8Array, types: ReadonlyArray<string>, start = 0): Array<KeyPart> =>
  unpackShort(bytes, start, types) ?? unpackAny(bytes.subarray(start), types)

/** The same, always with the library. */
export const unpackAny = (bytes: Uint8Array, types: ReadonlyArray<string>): Array<KeyPart> =>
  unpack(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)).map((item, index): KeyPart => {
    if (isBytes(item)) return new Uint8Array(item)
    // The library returns small integers as numbers.
    if (typeof item === "number") return types[index] === "bigint" ? BigInt(item) : item
    if (typeof item === "string" || typeof item === "bigint" || typeof item === "boolean") return item
    throw new Error(`part ${index} of a stored key is no type of this package`)
  })

/** The number of parts; undefined if the bytes are no tuple. */
export const tupleLength = (bytes: Uint8Array): number | undefined => {
  try {
    return unpack(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)).length
  } catch {
    return undefined
  }
}
