/**
 * Encodes and validates cursors. A cursor is a mark followed by a sort key in base64url. The sort key is a row key, or
 * the values of an index followed by a row key. The mark is a checksum of the sort key and of the list's scope. It
 * detects mistakes, but is not a signature.
 *
 * The cursors of release 0.4 have no mark. The bits of the mark are written as `.` and `~`, which a base64 decoder
 * skips and which need no escaping in a URL. Release 0.4 can therefore read the current cursors too.
 */

import { errorIn } from "../../errors/errors.ts"
import { join, keyBytesMax, type Range, restOf } from "../../format/layout.ts"

export interface Scope {
  readonly kind: "keys" | "index" | "any" | "sorted"
  /** The byte prefixes of the list's stored keys or index entries. They do not depend on `from` and `to`. */
  readonly starts: ReadonlyArray<Uint8Array>
  readonly reverse: boolean
}

const markBits = 24
/**
 * The length of the longest valid cursor. A sort key is at most as long as an index entry plus a row key, and base64
 * needs four characters for three bytes.
 */
const cursorLengthMax = markBits + 3 * keyBytesMax

/** Computes the mark of a cursor. Its first bit is the list's direction, and the other bits are an FNV-1a hash. */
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

/**
 * Validates a cursor and returns its sort key. Returns undefined if no cursor is given, so that the list starts at its
 * first row. `fits` checks the parts and the prefix of the sort key.
 */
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
  // The cursor of a sorted list has no length limit, because sort values have none. It must have a mark, because no
  // release has created such cursors without a mark.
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

/**
 * Returns the part of the range after `last`. `last` can be outside the range, because the bounds may have changed
 * since the cursor was made.
 */
export const rangeAfter = (range: Range, last: Uint8Array, reverse: boolean): Range =>
  within(range, restOf(range, last, reverse))

/** Returns the part of the range after a cursor. `head` precedes the cursor's sort key in the stored keys. */
export const rangeAfterCursor = (
  range: Range,
  head: Uint8Array,
  after: Uint8Array | undefined,
  reverse: boolean
): Range => (after === undefined ? range : rangeAfter(range, join(head, after), reverse))
