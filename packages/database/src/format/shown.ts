/** Formats users' keys and property paths for error messages. */
import { shown, shownLengthMax } from "@reefkv/wire"

export { shown, textOf } from "@reefkv/wire"

/** The maximum number of path parts shown. A longer path is shortened in the middle. */
const pathPartsMax = 16

/** Formats a property path, such as `links.0.url`. */
export const shownPath = (path: ReadonlyArray<unknown>): string => {
  const half = pathPartsMax / 2
  const parts = path.length > pathPartsMax ? [...path.slice(0, half), "…", ...path.slice(-half)] : path
  return parts.map((part) => (typeof part === "string" && part.length <= shownLengthMax ? part : shown(part))).join(".")
}

const partsShownMax = 32

/** Formats a key for an error message, such as `[1, "EUR"]`. */
export const describeKey = (key: ReadonlyArray<unknown>): string =>
  `[${Array.from(key.slice(0, partsShownMax), shownPart).join(", ")}]`

const shownPart = (part: unknown): string => {
  const text = shown(part)
  return text === "[object Object]" ? "{…}" : text
}
