/** Formats users' values for error messages. These functions never throw, whatever the value is. */
import { isBytes } from "../keys/bytes.ts"

/** Longer values are truncated to this many characters, so that a message cannot grow to megabytes. */
export const shownLengthMax = 200

/** Formats a value as it would appear in source code, such as `"EUR"` or `5n`. */
export const shown = (value: unknown): string => {
  const text = written(value)
  return text.length > shownLengthMax ? `${text.slice(0, shownLengthMax).toWellFormed()}…` : text
}

const written = (value: unknown): string => {
  if (typeof value === "string") return JSON.stringify(value.slice(0, shownLengthMax))
  if (typeof value === "bigint") return `${value}n`
  if (isBytes(value)) return `0x${value.subarray(0, shownLengthMax).toHex()}`
  // An array is not passed to `String`, which would recurse into all nested arrays.
  return Array.isArray(value) ? "an array" : textOf(value)
}

/**
 * Describes only the type of a value. Use it if the value may be secret, or if its text would look valid, as the text
 * of a `URL` object does where a string is expected.
 */
export const shownType = (value: unknown): string => {
  const tag = tagOf(value).slice("[object ".length, -1)
  if (tag === "Uint8Array") return "bytes"
  return typeof value === "object" && value !== null
    ? `an object of type ${tag}`
    : value === null
      ? "null"
      : typeof value
}

/** Converts a value like `String`, but does not throw for an object without a prototype. */
export const textOf = (value: unknown): string => {
  try {
    return String(value)
  } catch {
    return tagOf(value)
  }
}

/**
 * Returns the `[object …]` tag of a value. The `catch` is for a revoked proxy, for which even
 * `Object.prototype.toString` throws.
 */
const tagOf = (value: unknown): string => {
  try {
    return Object.prototype.toString.call(value)
  } catch {
    return "[object Object]"
  }
}
