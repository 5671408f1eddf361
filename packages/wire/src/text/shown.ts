/** Users' values in messages. No function here throws, whatever it gets. */
import { isBytes } from "../keys/bytes.ts"

/** Longer values are cut: a message must not take megabytes. */
export const shownLengthMax = 200

/** As a program would write the value: `"EUR"`, `5n`. */
export const shown = (value: unknown): string => {
  const text = written(value)
  return text.length > shownLengthMax ? `${text.slice(0, shownLengthMax).toWellFormed()}…` : text
}

const written = (value: unknown): string => {
  if (typeof value === "string") return JSON.stringify(value.slice(0, shownLengthMax))
  if (typeof value === "bigint") return `${value}n`
  if (isBytes(value)) return `0x${Buffer.from(value.subarray(0, shownLengthMax)).toString("hex")}`
  // `String` would descend into all arrays in it.
  return Array.isArray(value) ? "an array" : textOf(value)
}

/** The type alone, for a value that may be secret, or whose text would look right, as that of a URL does. */
export const shownType = (value: unknown): string => {
  const tag = tagOf(value).slice("[object ".length, -1)
  if (tag === "Uint8Array") return "bytes"
  return typeof value === "object" && value !== null
    ? `an object of type ${tag}`
    : value === null
      ? "null"
      : typeof value
}

/** `String`, which throws for an object without a prototype. */
export const textOf = (value: unknown): string => {
  try {
    return String(value)
  } catch {
    return tagOf(value)
  }
}

/** Even this throws for a revoked proxy. */
const tagOf = (value: unknown): string => {
  try {
    return Object.prototype.toString.call(value)
  } catch {
    return "[object Object]"
  }
}
