/** Paths and keys of users in messages. */
import { shown, shownLengthMax } from "@reefkv/wire/internal"

export { shown, textOf } from "@reefkv/wire/internal"

/** Both ends of a longer path are shown. */
const pathPartsMax = 16

/** `links.0.url` */
export const shownPath = (path: ReadonlyArray<unknown>): string => {
  const half = pathPartsMax / 2
  const parts = path.length > pathPartsMax ? [...path.slice(0, half), "…", ...path.slice(-half)] : path
  return parts.map((part) => (typeof part === "string" && part.length <= shownLengthMax ? part : shown(part))).join(".")
}

const partsShownMax = 32

/** `[1, "EUR"]`, for messages. */
export const describeKey = (key: ReadonlyArray<unknown>): string =>
  `[${Array.from(key.slice(0, partsShownMax), shownPart).join(", ")}]`

const shownPart = (part: unknown): string => {
  const text = shown(part)
  return text === "[object Object]" ? "{…}" : text
}
