/** Converts the range of a raw request to stored form, which the engine's keys and the bounds of regions use. */
import {
  compareBytes,
  type KeyRange,
  keyspaceEnd,
  keyspacePrefix,
  type kvrpcpb,
  splitKeyspace,
  toRegionBound
} from "@reefkv/wire"
import type { StorageConfig } from "../command/StorageConfig.ts"
import { checkBoundSizes } from "../command/sizeLimits.ts"
import type { Refused } from "../region/Walk.ts"
import { checkKeyspace } from "./checks.ts"

/**
 * Returns a request's range in stored form, or the reason for refusing it. An empty `end` means no upper bound. An
 * empty range is valid. Clients cut ranges at the bounds of regions, and without API V2 such a bound can be a
 * transaction's encoded key, which is longer than any raw key. `mayBeEncoded` allows that length.
 */
export const storedRange = (
  config: StorageConfig,
  context: kvrpcpb.Context | undefined,
  range: KeyRange,
  mayBeEncoded = config.apiVersion !== "V2"
): KeyRange | Refused => {
  const { start, end } = range
  const tooLarge = checkBoundSizes(config, start, end, mayBeEncoded)
  if (tooLarge !== undefined) return { refused: tooLarge }
  if (end.length > 0 && compareBytes(start, end) > 0)
    return { refused: "invalid range: the start key is after the end key" }
  if (config.apiVersion !== "V2") return range
  const within = keyspaceRange(context, start, end)
  if ("refused" in within) return within
  return { start: toRegionBound("V2", "raw", within.start), end: toRegionBound("V2", "raw", within.end) }
}

/**
 * Checks that a range of API V2 lies within one keyspace. An empty bound is replaced by the start or the end of that
 * keyspace.
 */
const keyspaceRange = (
  context: kvrpcpb.Context | undefined,
  start: Uint8Array,
  end: Uint8Array
): KeyRange | Refused => {
  const split = splitKeyspace(start.length > 0 ? start : end)
  const refusal = checkKeyspace(context, start.length > 0 ? start : end)
  if (refusal !== undefined || split === undefined) return { refused: refusal ?? "invalid key mode" }
  const low = keyspacePrefix("raw", split.keyspaceId)
  const high = keyspaceEnd("raw", split.keyspaceId)
  if (end.length > 0 && compareBytes(end, high) > 0)
    return { refused: "invalid key mode: the range leaves its keyspace" }
  return { start: start.length > 0 ? start : low, end: end.length > 0 ? end : high }
}

/**
 * Converts all ranges of a request. In a reverse request, `startKey` is the exclusive upper bound and `endKey` is the
 * lower bound.
 */
export const storedRanges = (
  config: StorageConfig,
  context: kvrpcpb.Context | undefined,
  ranges: ReadonlyArray<kvrpcpb.KeyRange>,
  reverse: boolean
): ReadonlyArray<KeyRange> | Refused => {
  const stored: Array<KeyRange> = []
  for (const { startKey, endKey } of ranges) {
    const [start, end] = reverse ? [endKey, startKey] : [startKey, endKey]
    const range = storedRange(config, context, { start, end })
    if ("refused" in range) return range
    stored.push(range)
  }
  return stored
}
