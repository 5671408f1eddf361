/** Compares values in memory, with the same order and equality as an index. */

import { isBytes } from "@reefkv/wire"
import { kindOf } from "../../format/Copier.ts"
import { foldCase } from "../../format/foldCase.ts"
import { type KeyPart, problemOf } from "../../format/key.ts"

/** The comparable form of a value. A date becomes its milliseconds, and a missing value becomes null. */
export type Part = KeyPart | null

/** Returns the comparable form of a value, or undefined if the value cannot be ordered. */
export const partOf = (value: unknown): Part | undefined => {
  // Adding 0 turns -0 into 0.
  if (typeof value === "number") return Number.isNaN(value) ? undefined : value + 0
  if (typeof value === "string") return value.isWellFormed() ? value : undefined
  if (value === undefined || value === null) return null
  if (isDate(value)) return partOf(value.getTime())
  return problemOf(value) === undefined ? (value as KeyPart) : undefined
}

/** Returns the part as a case-insensitive index stores it. Folding a folded part changes nothing. */
export const foldedPart = (part: Part): Part => (typeof part === "string" ? foldCase(part) : part)

const isDate = (value: unknown): value is Date =>
  value instanceof Date || (typeof value === "object" && value !== null && kindOf(value) === "Date")

export const typeNameOf = (value: unknown): string =>
  value === null ? "null" : typeof value === "object" ? kindOf(value) : typeof value

/** Explains why a value cannot be ordered. Call it only if `partOf` has returned undefined for the value. */
export const whyUnordered = (value: unknown): string => {
  if (isDate(value)) return "an invalid date has no order"
  if (typeof value === "number" || typeof value === "string" || typeof value === "bigint") return `${problemOf(value)}`
  return `a value of type ${typeNameOf(value)} has no order; use numbers, strings, bigints, booleans, dates or bytes`
}

/** The order of the types in a tuple. */
export const ranks = { null: 0, bytes: 1, string: 2, bigint: 3, number: 4, boolean: 5 } as const

export const rankOf = (part: Part): number => {
  if (typeof part === "object") return part === null ? ranks.null : ranks.bytes
  return ranks[typeof part as "string" | "bigint" | "number" | "boolean"]
}

/** Compares bytes lexicographically. For short keys, a loop is faster than `Buffer.compare`. */
export const compareBytes = (a: Uint8Array, b: Uint8Array): number => {
  const length = Math.min(a.length, b.length)
  for (let i = 0; i < length; i++) if (a[i] !== b[i]) return a[i]! - b[i]!
  return a.length - b.length
}

/** Compares strings by code point. The operator `<` compares UTF-16 units, and so would put an emoji before U+FFFF. */
export const compareStrings = (a: string, b: string): number => {
  const length = Math.min(a.length, b.length)
  for (let i = 0; i < length; i++) if (a.charCodeAt(i) !== b.charCodeAt(i)) return a.codePointAt(i)! - b.codePointAt(i)!
  return a.length - b.length
}

export const compareParts = (a: Part, b: Part): number => {
  if (a === b) return 0
  if (typeof a === "number" && typeof b === "number") return a < b ? -1 : 1
  if (typeof a === "string" && typeof b === "string") return compareStrings(a, b)
  const byType = rankOf(a) - rankOf(b)
  if (byType !== 0) return byType
  if (typeof a === "object") return compareBytes(a as Uint8Array, b as Uint8Array)
  return a < (b as typeof a) ? -1 : 1
}

const textOfBytes = (bytes: Uint8Array): string =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1")

/** Returns a Map key for a list of parts. Two lists of the same length get the same key if their parts are equal. */
export const idOf = (parts: ReadonlyArray<Part>): unknown => {
  const only = parts[0]
  // Bytes are prefixed with a lone surrogate. No string part contains one, so a string cannot get the same id as bytes.
  if (parts.length === 1) return typeof only === "object" && only !== null ? `\ud800${textOfBytes(only)}` : only
  let id = ""
  for (const part of parts) {
    const text = typeof part === "object" && part !== null ? textOfBytes(part) : String(part)
    id += `${rankOf(part)}${text.length}:${text}`
  }
  return id
}

/** Returns a copy that keeps no other memory alive. The original string or byte array can be a view of a whole row. */
export const detached = <Value>(value: Value): Value => {
  if (typeof value === "string") return Buffer.from(value).toString() as Value
  if (typeof value !== "object" || value === null) return value
  // Use the `slice` of Uint8Array, because the `slice` of a Buffer returns a view instead of a copy.
  if (isBytes(value)) return Uint8Array.prototype.slice.call(value) as Value
  return isDate(value) ? (new Date(value.getTime()) as Value) : value
}

/** Returns the approximate size of a part in bytes, for the limit `keptBytesMax`. */
export const sizeOf = (part: Part): number => {
  if (typeof part === "string") return part.length
  return typeof part === "object" && part !== null ? part.length : 8
}

/** The most rows that a sort keeps in memory, and the most groups of a `groupBy`. */
export const keptMax = 100_000
/** The most bytes of keys and values that a sort or a `groupBy` keeps in memory. */
export const keptBytesMax = 64 * 2 ** 20
