/** Keys and values of rows as text and as JSON. */
import { inspect } from "node:util"
import { hex, isBytes } from "@reefkv/wire"
import { kindOf } from "../Copier.ts"
import type { KeyPart } from "../key.ts"

/** Longer texts are cut. JSON has everything. */
const charsMax = 2_000
const inspectOptions = { depth: 8, breakLength: Number.POSITIVE_INFINITY, compact: true, maxArrayLength: 200 }

/** On one line, as a program would write it. */
export const valueText = (value: unknown): string => {
  const text = isBytes(value) ? `0x${hex(value.subarray(0, charsMax))}` : inspect(value, inspectOptions)
  return text.length > charsMax ? `${text.slice(0, charsMax).toWellFormed()}…` : text
}

/** Bigints and numbers that JSON lacks become strings, bytes `0x…`, maps and sets arrays. */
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

/** The fields of a plain object, for the columns of a table. Any other value is one cell with the empty name. */
export const cellsOf = (
  value: unknown,
  textOf: (part: unknown) => string = valueText
): ReadonlyArray<readonly [name: string, text: string]> =>
  typeof value === "object" && value !== null && kindOf(value) === "Object"
    ? Object.entries(value).map(([name, part]) => [name, textOf(part)])
    : [["", textOf(value)]]

/** A part of a key from the command line. Undefined if the text is not of that type. */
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

/** ISO 8601. Undefined for Infinity, and for any other number that is no date. */
export const timeText = (ms: number): string | undefined => new Date(ms).toJSON() ?? undefined
