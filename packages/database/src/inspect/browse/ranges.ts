/** Converts the key parts that a user has entered into ranges of stored keys, and scans several ranges with paging. */

import { compareBytes, invalidArgument, type KvError } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { join, keyBytesMax, type Range, restOf, tuplesWith } from "../../format/layout.ts"
import type { Meaning } from "./typedInput.ts"

/** The reads of a snapshot or a transaction of `@reefkv/client`. */
export interface Reads {
  readonly timestamp: Effect.Effect<bigint, KvError>
  readonly leadMs?: Effect.Effect<number, KvError>
  readonly get: (key: Uint8Array) => Effect.Effect<Uint8Array | undefined, KvError>
  readonly scan: (
    options: Range & { readonly limit?: number; readonly reverse?: boolean; readonly keysOnly?: boolean }
  ) => Stream.Stream<readonly [key: Uint8Array, value: Uint8Array], KvError>
}

/** Returns the offset of the database's clock. Tools subtract it from a database time to show a date. */
export const clockOffsetOf = ({ leadMs = Effect.succeed(0), timestamp }: Reads): Effect.Effect<number, KvError> =>
  Effect.andThen(timestamp, leadMs)

export interface Paging {
  /** The `position` of the last row of the previous page. */
  readonly after?: Uint8Array | undefined
  readonly reverse?: boolean
}

/**
 * An entered key part can have several meanings, such as a number or a string. A search follows at most this many
 * combinations of meanings that match rows.
 */
const combinationsMax = 64

export const isIn = ({ end, start }: Range, key: Uint8Array): boolean =>
  compareBytes(key, start) >= 0 && compareBytes(key, end) < 0

/** Reads a value. A key that is too long for the store yields undefined instead of an error. */
export const valueAt = (reads: Reads, key: Uint8Array): Effect.Effect<Uint8Array | undefined, KvError> =>
  key.length > keyBytesMax ? Effect.undefined : reads.get(key)

/** True if `key` is a valid paging position among the tuple keys that begin with `head`. */
export const isPositionIn = (head: Uint8Array, key: Uint8Array): boolean =>
  key.length <= keyBytesMax && isIn(tuplesWith(head), key)

export const countKeys = (reads: Reads, range: Range, limit: number): Effect.Effect<number, KvError> =>
  Stream.runCount(reads.scan({ ...range, limit, keysOnly: true }))

export const firstKeyIn = (reads: Reads, range: Range): Effect.Effect<Uint8Array | undefined, KvError> =>
  Effect.map(Stream.runCollect(reads.scan({ ...range, limit: 1, keysOnly: true })), (found) => found[0]?.[0])

/**
 * Returns, in ascending order, the ranges of the tuple keys that consist of `head` followed by any one meaning of each
 * part.
 */
export const rangesOf = Effect.fnUntraced(function* (
  reads: Reads,
  head: Uint8Array,
  parts: ReadonlyArray<ReadonlyArray<Meaning>>
): Effect.fn.Return<ReadonlyArray<Range>, KvError> {
  const last = parts.at(-1)
  if (last === undefined) return head.length > keyBytesMax ? [] : [tuplesWith(head)]
  let starts = [head]
  for (const meanings of parts.slice(0, -1)) {
    const exact = meanings.flatMap((one) => (one.exact === undefined ? [] : [one.exact]))
    if (exact.length === 0) return yield* invalidArgument("only the last value of a search can end with *")
    const longer = starts.flatMap((start) => exact.map((part) => join(start, part)))
    // Keep only the prefixes that have rows, because the combinations would otherwise multiply with each part.
    starts = yield* Effect.filter(
      longer.filter((start) => start.length <= keyBytesMax),
      (start) => Effect.map(firstKeyIn(reads, tuplesWith(start)), (key) => key !== undefined)
    )
    if (starts.length > combinationsMax)
      return yield* invalidArgument("the search has too many meanings; put texts in quotes")
  }
  return starts
    .flatMap((start) => last.map(({ range }) => ({ start: join(start, range.start), end: join(start, range.end) })))
    .filter(({ start }) => start.length <= keyBytesMax)
    .sort((a, b) => compareBytes(a.start, b.start))
})

export const scanRanges = (
  reads: Reads,
  ranges: ReadonlyArray<Range>,
  { after, reverse = false }: Paging
): ReturnType<Reads["scan"]> => {
  const left = ranges.flatMap((range) => {
    if (after === undefined) return [range]
    if (isIn(range, after)) return [restOf(range, after, reverse)]
    return compareBytes(after, range.start) < 0 === reverse ? [] : [range]
  })
  return Stream.flatMap(Stream.fromIterable(reverse ? left.toReversed() : left), (range) =>
    reads.scan({ ...range, reverse })
  )
}
