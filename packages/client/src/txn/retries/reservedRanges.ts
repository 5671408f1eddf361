/**
 * Chooses what a rerun reserves if other transactions keep changing what it reads. Each of its locks in a store then
 * also keeps writers out of these ranges, within the lock's region (ReservedRanges.ts in the storage package).
 */
import { compareBytes, compareEnds, keyInRange, mapKey, RESERVED_RANGES_MAX } from "@reefkv/wire"
import { endsWithin, type Range } from "../../contract/keys.ts"
import type { RegionCache } from "../../routing/RegionCache.ts"
import { endId, nextId, rangeOfIds } from "../buffer/RangeSet.ts"
import type { WriteBuffer } from "../buffer/WriteBuffer.ts"
import type { ReadSet } from "../reads/ReadSet.ts"

/** The most regions of one range that get a lock. With the keys that were lost, the rerun lock must stay small. */
const regionsMax = 12

/**
 * Returns a few ranges that cover all reads. The gaps that stay are those between the least similar keys, such as the
 * keys of two collections. Single keys that are `written` need not be covered.
 */
export const rangesAround = ({ counts, keys, ranges }: ReadSet, written?: WriteBuffer): ReadonlyArray<Range> => {
  const ids = [...keys.keys()].filter((id) => written?.canConflictAt(id) !== true)
  const reads = [
    ...ids.map((id) => ({ start: id, end: nextId(id) })),
    ...[...ranges, ...counts.values()].map(({ range }) => ({ start: mapKey(range.start), end: endId(range) }))
  ].sort((a, b) => (a.start < b.start ? -1 : 1))
  const gaps: Array<{ readonly start: string; readonly end: string; readonly shared: number }> = []
  const first = reads[0]?.start
  if (first === undefined) return []
  let last = first
  for (const { end, start } of reads) {
    if (start > last) gaps.push({ start: last, end: start, shared: sharedLength(last, start) })
    if (end > last) last = end
  }
  const kept = new Set(gaps.toSorted((a, b) => a.shared - b.shared).slice(0, RESERVED_RANGES_MAX - 1))
  const inOrder = gaps.filter((gap) => kept.has(gap))
  return [first, ...inOrder.map(({ end }) => end)].map((start, i) => rangeOfIds(start, inOrder[i]?.start ?? last))
}

const sharedLength = (a: string, b: string): number => {
  let length = 0
  while (length < a.length && a[length] === b[length]) length++
  return length
}

export const hasScanned = ({ counts, ranges }: ReadSet, key: Uint8Array): boolean =>
  [...ranges, ...counts.values()].some(({ range }) => keyInRange(key, range.start, range.end))

/** Returns true if each of the `inner` ranges lies within one of the `outer` ones. */
export const coverAll = (outer: ReadonlyArray<Range>, inner: ReadonlyArray<Range>): boolean =>
  inner.every(({ end, start }) =>
    outer.some((one) => compareBytes(one.start, start) <= 0 && compareEnds(end, one.end) <= 0)
  )

/** If the range that has `lostKey` spans regions, returns its first key in each. Each region needs a lock of its own. */
export const keysPerRegion = (
  cache: RegionCache,
  ranges: ReadonlyArray<Range>,
  lostKey: Uint8Array
): Array<Uint8Array> => {
  const range = ranges.find(({ end, start }) => keyInRange(lostKey, start, end))
  const keys: Array<Uint8Array> = []
  for (let key = range?.start; range !== undefined && key !== undefined && keys.length < regionsMax;) {
    keys.push(key)
    const region = cache.locate(key)
    key = region === undefined || endsWithin(range, region) ? undefined : region.end
  }
  return keys.length > 1 ? keys : []
}
