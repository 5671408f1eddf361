/**
 * Formats keys and values as JavaScript source: `["ada", 7]`, `{ at: new Date("…"), cents: 5n }`. The text is the same
 * on every runtime.
 */
import { hex, isBytes } from "@reefkv/wire"
import { kindOf } from "../../format/Copier.ts"

export interface SourceText {
  readonly text: string
  /** True if the text was truncated. */
  readonly isCut: boolean
}

/** An object or array that fits into this many characters stays on one line. */
const lineCharsMax = 72
/**
 * The depth at which formatting stops. ReefKV's library cannot store deeper values, but a value written by other
 * software can be deeper, or contain a cycle.
 */
const depthMax = 300

/** These characters are invisible, or reorder the text around them. */
const invisible = /[\p{Cc}\p{Bidi_Control}\u200b\u2028\u2029\ufeff]/gu
const escaped = (letter: string): string => `\\u${letter.charCodeAt(0).toString(16).padStart(4, "0")}`
const quoted = (text: string): string => JSON.stringify(text).replace(invisible, escaped)

/**
 * Formats a value that has no parts, and returns undefined for a container. Long strings and byte arrays are truncated
 * a little beyond `charsMax`.
 */
const leafText = (value: unknown, charsMax: number): string | undefined => {
  if (typeof value === "string") return quoted(value.slice(0, charsMax))
  if (typeof value === "bigint") return `${value}n`
  if (typeof value !== "object" || value === null) return Object.is(value, -0) ? "-0" : String(value)
  if (isBytes(value)) return `0x${hex(value.subarray(0, charsMax))}`
  if (value instanceof ArrayBuffer) return `ArrayBuffer(${leafText(new Uint8Array(value), charsMax)})`
  if (value instanceof Date) return `new Date(${Number.isNaN(value.getTime()) ? "NaN" : quoted(value.toISOString())})`
  return value instanceof RegExp ? String(value).replace(invisible, escaped) : undefined
}

type Part = readonly [label: string, value: unknown]

const elementsOf = function* (elements: Iterable<unknown>): Generator<Part> {
  for (const element of elements) yield ["", element]
}

const fieldsOf = function* (value: object, names: ReadonlyArray<string>): Generator<Part> {
  for (const name of names)
    yield [`${/^[A-Za-z_$][\w$]*$/.test(name) ? name : quoted(name)}: `, Reflect.get(value, name)]
}

const containerOf = (value: object): readonly [open: string, parts: Iterable<Part>, close: string] => {
  if (Array.isArray(value)) return ["[", elementsOf(value), "]"]
  if (Symbol.iterator in value) return [`new ${kindOf(value)}([`, elementsOf(value as Iterable<unknown>), "])"]
  if (!(value instanceof Error)) return ["{", fieldsOf(value, Object.keys(value)), "}"]
  const hidden = ["cause", "errors", "stack"].filter((name) => Object.hasOwn(value, name))
  return ["Error {", fieldsOf(value, [...new Set(["name", "message", ...Object.keys(value), ...hidden])]), "}"]
}

/**
 * Formats a value and truncates the text at `charsMax`. The work is bounded by `charsMax`, not by the size of the
 * value.
 */
const written = (whole: unknown, charsMax: number, layout: "line" | "indented"): SourceText => {
  let text = ""
  const write = (value: unknown, depth: number): void => {
    const leaf = depth > depthMax ? "…" : leafText(value, charsMax)
    if (leaf !== undefined) {
      text += leaf
      return
    }
    const isBroken = layout === "indented" && written(value, lineCharsMax, "line").isCut
    const [open, parts, close] = containerOf(value as object)
    const padding = close === "}" ? " " : ""
    let count = 0
    text += open
    for (const [label, part] of parts) {
      if (text.length > charsMax) return
      const space = isBroken ? `\n${"  ".repeat(depth + 1)}` : count === 0 ? padding : " "
      text += `${count++ === 0 ? "" : ","}${space}${label}`
      write(part, depth + 1)
    }
    if (count > 0) text += isBroken ? `\n${"  ".repeat(depth)}` : padding
    text += close
  }
  write(whole, 0)
  const isCut = text.length > charsMax
  return { text: isCut ? `${text.slice(0, charsMax).toWellFormed()}…` : text, isCut }
}

/** Formats a value on one line. A truncated text ends with `…`. */
export const sourceLine = (value: unknown, charsMax = Number.POSITIVE_INFINITY): string =>
  written(value, charsMax, "line").text

/** The maximum number of characters that `sourceInFull` shows. */
const fullCharsMax = 200_000

/** Formats a value on several lines, with indentation. */
export const sourceInFull = (value: unknown): SourceText & { readonly charsMax: number } => ({
  ...written(value, fullCharsMax, "indented"),
  charsMax: fullCharsMax
})
