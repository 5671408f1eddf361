/** Checks the keys and ranges of requests against the bounds of a region. All keys are in stored form. */
import type { RegionError } from "@reefkv/core"
import { compareBytes, compareEnds, type KeyRange, keyInRange, type metapb } from "@reefkv/wire"

/**
 * Returns KeyNotInRegion for the first key outside the region. The router's own check is not enough for point reads,
 * because it also accepts the region's end key.
 */
export const keyOutside = (keys: ReadonlyArray<Uint8Array>, region: metapb.Region): RegionError | undefined => {
  const { endKey, startKey } = region
  for (let at = 0; at < keys.length; at++) {
    const key = keys[at]!
    if (!keyInRange(key, startKey, endKey)) return { _tag: "KeyNotInRegion", key, region }
  }
  return undefined
}

/**
 * Returns the part of `[start, end)` that lies in the region. The bound at which the scan begins must be in the region,
 * or the result is KeyNotInRegion. The other bound may lie outside, because clients scan from region to region.
 */
export const clipToRegion = (region: metapb.Region, range: KeyRange, reverse: boolean): KeyRange | RegionError => {
  const { start, end } = range
  const outside = reverse
    ? end.length > 0 && (compareBytes(end, region.startKey) <= 0 || compareEnds(end, region.endKey) > 0)
    : start.length > 0 && !keyInRange(start, region.startKey, region.endKey)
  if (outside) return { _tag: "KeyNotInRegion", key: reverse ? end : start, region }
  return {
    start: compareBytes(start, region.startKey) < 0 ? region.startKey : start,
    end: compareEnds(end, region.endKey) > 0 ? region.endKey : end
  }
}
