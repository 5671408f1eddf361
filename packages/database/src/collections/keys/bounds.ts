/**
 * Converts the bounds of a query to a range of row keys or index entries. `list`, `listBy` and `find` share these rules:
 * `from` is inclusive, `to` is exclusive, and a range with `to` has no nulls unless `from` names null.
 */
import { type Range, tuplesWith } from "../../format/layout.ts"
import { within } from "./cursors.ts"

/** Values for the first parts of a key, or for the first fields of an index. */
type Values<Value> = ReadonlyArray<Value | null>

export interface Bounds<Value> {
  readonly prefix: Values<Value>
  /** The beginning of the string that follows `prefix`. */
  readonly startsWith?: (Value & string) | undefined
  /** `from` and `to` include the values of `prefix`. */
  readonly from?: Values<Value> | undefined
  readonly to?: Values<Value> | undefined
}

export interface Ranges {
  /** The range of `prefix` and `startsWith`, without `from` and `to`. */
  readonly prefixed: Range
  /** The range of the whole search, regardless of the cursor. */
  readonly all: Range
  /** The parts of `all` that the bound `to` excludes, because the rows there lack an indexed field. */
  readonly holes: ReadonlyArray<Range>
}

/**
 * Returns the range of the tuples that equal `packed`, except that their last part may be any string that begins with
 * the last part of `packed`. This works by removing the zero byte that ends a packed string. `tuplesWith` then appends
 * the byte 255 as the upper bound, and no character begins with that byte.
 */
export const textsWith = (packed: Uint8Array): Range => tuplesWith(packed.subarray(0, -1))

/**
 * `startOf` returns the byte prefix of the stored keys that begin with some values. `nullsFrom` is the first position
 * at which a stored key can have a null.
 */
export const rangesOf = <Value>(
  startOf: (values: Values<Value>) => Uint8Array,
  { from, prefix, startsWith, to }: Bounds<Value>,
  nullsFrom: number
): Ranges => {
  const prefixed = startsWith === undefined ? tuplesWith(startOf(prefix)) : textsWith(startOf([...prefix, startsWith]))
  const holes: Array<Range> = []
  if (from === undefined && to === undefined) return { prefixed, all: prefixed, holes }
  let all = within(prefixed, {
    start: from === undefined ? prefixed.start : startOf(from),
    end: to === undefined ? prefixed.end : startOf(to)
  })
  // Exclude nulls from a range with an upper bound, because as in SQL, null is not less than any value. Otherwise
  // deleting all rows before a date would also delete the rows without a date.
  for (let at = nullsFrom; to !== undefined && at < to.length; at++) {
    if (from?.[at] === null || to[at] === null || to[at] === undefined) continue
    const nulls = tuplesWith(startOf([...to.slice(0, at), null]))
    // If the range starts below the earlier fields of `to`, these nulls lie inside it, and the scan must skip them. For
    // example, a range from [1, 5] to [2, 5] contains [2, null]. Otherwise the range can start after the nulls.
    if (Buffer.compare(all.start, startOf(to.slice(0, at))) < 0) holes.push(nulls)
    else all = within(all, { start: nulls.end, end: all.end })
  }
  return { prefixed, all, holes }
}
