/**
 * A cursor is a mark, and then a sort key in base64url: a key, or the values of an index and a key. The mark is a checksum of the sort key
 * and of the list's scope. It finds mistakes, and is no signature.
 *
 * The cursors of release 0.4 have no mark. The bits of the mark are written as `.` and `~`, which a base64 decoder skips and a URL
 * leaves alone, so that release can continue at our cursors too.
 */
import { keyBytesMax, type Range, restOf } from "@reefkv/format"
import { errorIn } from "../../common/errors.ts"

export interface Scope {
  readonly kind: "keys" | "index" | "any" | "sorted"
  /** What the stored keys or entries begin with, whatever `from` and `to` are. */
  readonly starts: ReadonlyArray<Uint8Array>
  readonly reverse: boolean
}

const markBits = 24
/** A sort key has at most the bytes of an entry and of a key, and base64 makes four characters of three bytes. */
const cursorLengthMax = markBits + 3 * keyBytesMax

/** FNV-1a. The first bit is the direction itself. */
const markOf = ({ kind, reverse, starts }: Scope, sortKey: Uint8Array): string => {
  let hash = 0x811c9dc5
  const add = (number: number): void => {
    hash = Math.imul(hash ^ number, 0x01000193)
  }
  add(kind.charCodeAt(0))
  for (const bytes of [...starts, sortKey]) {
    add(bytes.length)
    for (const byte of bytes) add(byte)
  }
  hash ^= hash >>> (markBits - 1)
  let mark = reverse ? "~" : "."
  for (let bit = 0; bit < markBits - 1; bit++) mark += (hash >>> bit) & 1 ? "~" : "."
  return mark
}

const textOf = (sortKey: Uint8Array): string => Buffer.from(sortKey).toString("base64url")

export const cursorOf = (scope: Scope, sortKey: Uint8Array): string => markOf(scope, sortKey) + textOf(sortKey)

/** Undefined if the list starts at its first row. `fits` checks the parts of the sort key, and its prefix. */
export const sortKeyOfCursor = (
  collection: string,
  scope: Scope,
  cursor: unknown,
  fits: (sortKey: Uint8Array) => boolean
): Uint8Array | undefined => {
  if (cursor === undefined || cursor === null || cursor === "") return undefined
  if (typeof cursor !== "string") {
    throw errorIn(collection, `the cursor must be a string that an earlier list returned, got ${typeof cursor}`)
  }
  // Sort values have no size limit, and no release has made their cursors without a mark.
  const isSorted = scope.kind === "sorted"
  if (isSorted || cursor.length <= cursorLengthMax) {
    const sortKey = Buffer.from(/^[.~]/.test(cursor) ? cursor.slice(markBits) : cursor, "base64url")
    if ((cursor === cursorOf(scope, sortKey) || (!isSorted && cursor === textOf(sortKey))) && fits(sortKey))
      return sortKey
  }
  throw errorIn(
    collection,
    `the cursor belongs to another list, or is damaged. The collection, the index, the ${isSorted ? "sort" : "direction"}, and the prefix or the values must stay the same`
  )
}

/** The keys that are in both ranges. */
export const within = (a: Range, b: Range): Range => {
  const start = Buffer.compare(a.start, b.start) > 0 ? a.start : b.start
  const end = Buffer.compare(a.end, b.end) < 0 ? a.end : b.end
  return { start, end: Buffer.compare(start, end) > 0 ? start : end }
}

/** What is left of the range after `last`, which can be outside of it: the bounds may have moved since the cursor was made. */
export const rangeAfter = (range: Range, last: Uint8Array, reverse: boolean): Range =>
  within(range, restOf(range, last, reverse))
