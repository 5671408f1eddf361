/** Keys and values of rows as text and as JSON. */
import { inspect } from "node:util"
import { hex, isBytes } from "@reefkv/wire"
import { kindOf } from "../../format/Copier.ts"
import type { KeyPart } from "../../format/key.ts"

/** The length at which `valueText` truncates. JSON output is never truncated. */
const charsMax = 2_000
const inspectOptions = { depth: 8, breakLength: Number.POSITIVE_INFINITY, compact: true, maxArrayLength: 200 }

/** Formats a value on one line, in JavaScript syntax. */
export const valueText = (value: unknown): string => {
  const text = isBytes(value) ? `0x${hex(value.subarray(0, charsMax))}` : inspect(value, inspectOptions)
  return text.length > charsMax ? `${text.slice(0, charsMax).toWellFormed()}…` : text
}

/**
 * Converts a value to JSON-compatible data. Bigints and non-finite numbers become strings, bytes become `0x…` strings,
 * and maps and sets become arrays.
 */
export const jsonOf = (value: unknown): unknown => {
  if (typeof value === "bigint" || (typeof value === "number" && !Number.isFinite(value))) return String(value)
  if (typeof value !== "object" || value === null) return value ?? null
  if (isBytes(value)) return `0x${hex(value)}`
  if (value instanceof ArrayBuffer) return jsonOf(new Uint8Array(value))
  if (value instanceof Date) return value.toJSON()
  if (value instanceof RegExp) return String(value)
  if (Symbol.iterator in value) return Array.from(value as Iterable<unknown>, jsonOf)
  const fields = value instanceof Error ? { ...value, name: value.name, message: value.message } : value
  return Object.fromEntries(Object.entries(fields).map(([name, part]) => [name, jsonOf(part)]))
}

/** Returns the fields of a plain object as table cells. Any other value becomes a single cell with an empty name. */
export const cellsOf = (
  value: unknown,
  textOf: (part: unknown) => string = valueText
): ReadonlyArray<readonly [name: string, text: string]> =>
  typeof value === "object" && value !== null && kindOf(value) === "Object"
    ? Object.entries(value).map(([name, part]) => [name, textOf(part)])
    : [["", textOf(value)]]

/** Parses a key part that was given on the command line. Returns undefined if the text is not valid for `type`. */
export const parsePart = (text: string, type: string): KeyPart | undefined => {
  switch (type) {
    case "number":
      return text.trim() === "" || Number.isNaN(Number(text)) ? undefined : Number(text)
    case "bigint":
      return /^-?\d+n?$/.test(text) ? BigInt(text.replace("n", "")) : undefined
    case "boolean":
      return text === "true" || text === "false" ? text === "true" : undefined
    case "bytes":
      return /^0x([0-9a-f]{2})*$/i.test(text) ? new Uint8Array(Buffer.from(text.slice(2), "hex")) : undefined
    default:
      return text
  }
}

/** Formats a time in ISO 8601. Returns undefined for Infinity, and for any other number that is not a valid date. */
export const timeText = (ms: number): string | undefined => new Date(ms).toJSON() ?? undefined
