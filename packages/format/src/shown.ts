/** Users' values in messages. Neither function throws, whatever it gets. */
import { isBytes } from "@reefkv/wire"

/** Longer values are cut: a message must not take megabytes. */
const lengthMax = 200

/** As a program would write the value: `"EUR"`, `5n`. */
export const shown = (value: unknown): string => {
  const text = written(value)
  return text.length > lengthMax ? `${text.slice(0, lengthMax).toWellFormed()}…` : text
}

const written = (value: unknown): string => {
  if (typeof value === "string") return JSON.stringify(value.slice(0, lengthMax))
  if (typeof value === "bigint") return `${value}n`
  if (isBytes(value)) return `0x${Buffer.from(value.subarray(0, lengthMax)).toString("hex")}`
  // `String` would descend into all arrays in it.
  return Array.isArray(value) ? "an array" : textOf(value)
}

/** `String`, which throws for an object without a prototype. */
export const textOf = (value: unknown): string => {
  try {
    return String(value)
  } catch {
    return Object.prototype.toString.call(value)
  }
}

/** Both ends of a longer path are shown. */
const pathPartsMax = 16

/** `links.0.url` */
export const shownPath = (path: ReadonlyArray<unknown>): string => {
  const half = pathPartsMax / 2
  const parts = path.length > pathPartsMax ? [...path.slice(0, half), "…", ...path.slice(-half)] : path
  return parts.map((part) => (typeof part === "string" && part.length <= lengthMax ? part : shown(part))).join(".")
}

const partsShownMax = 32

/** `[1, "EUR"]`, for messages. */
export const describeKey = (key: ReadonlyArray<unknown>): string =>
  `[${Array.from(key.slice(0, partsShownMax), shown).join(", ")}]`
