/** The size of a range over several trees, computed from the sums in their nodes instead of a scan. */
import type { KeyRange, RangeEstimate } from "@reefkv/engine"
import { compareBytes, type Tree, type TreeSums } from "@reefkv/engine"

const endOf = (range: KeyRange): Uint8Array | undefined => (range.end.length === 0 ? undefined : range.end)

const sumsBelow = (trees: ReadonlyArray<Tree>, key: Uint8Array | undefined): TreeSums => {
  const sums = { count: 0, bytes: 0 }
  for (const tree of trees) tree.addBelow(key, sums)
  return sums
}

/** The exact size of a range, in logarithmic time. */
export const rangeSums = (trees: ReadonlyArray<Tree>, range: KeyRange): RangeEstimate => {
  const end = endOf(range)
  if (end !== undefined && compareBytes(range.start, end) >= 0) return { bytes: 0, keys: 0 }
  const low = sumsBelow(trees, range.start)
  const high = sumsBelow(trees, end)
  return { bytes: high.bytes - low.bytes, keys: high.count - low.count }
}
