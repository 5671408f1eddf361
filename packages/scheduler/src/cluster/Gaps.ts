/**
 * Remembers which stores can have the keys that no known region covers. The first heartbeat after a split replaces the
 * parent, and the other parts are missing until their leaders report. A part without a leader stays missing. It has the
 * peers of the parent, because the scheduler changes only regions that it knows.
 */
import { compareEnds, type metapb } from "@reefkv/wire"
import { keyBeforeEnd, type RegionTree } from "./RegionTree.ts"

/**
 * The most regions that are remembered as they were before a split. If such a region is forgotten while a part of it has
 * not reported yet, the scheduler cannot tell which stores have that part's keys.
 */
const parentsMax = 1_024

type Range = Pick<metapb.Region, "startKey" | "endKey">

const allKeys: Range = { startKey: new Uint8Array(0), endKey: new Uint8Array(0) }

/** True if some key of `range` is in none of `ranges`, which are ordered by start key. */
const hasGap = (range: Range, ranges: ReadonlyArray<Range>): boolean => {
  let reached = range.startKey
  for (const { endKey, startKey } of ranges) {
    if (Buffer.compare(startKey, reached) > 0) return true
    if (compareEnds(endKey, range.endKey) >= 0) return false
    if (keyBeforeEnd(reached, endKey)) reached = endKey
  }
  return true
}

export class Gaps {
  private readonly tree: RegionTree
  private replaced: Array<metapb.Region> = []

  constructor(tree: RegionTree) {
    this.tree = tree
  }

  /** Records a region that has been replaced by a region with only some of its keys. */
  add(parent: metapb.Region): void {
    this.replaced.push(parent)
    if (this.replaced.length > parentsMax && this.parents().length > parentsMax) this.replaced.shift()
  }

  /** Returns the replaced regions of which a part is still missing, oldest first. */
  parents(): ReadonlyArray<metapb.Region> {
    this.replaced = this.replaced.filter((parent) => hasGap(parent, this.knownIn(parent)))
    return this.replaced
  }

  /** True if some keys belong neither to a known region nor to a parent, as after the loss of the scheduler's data. */
  hasUnknown(): boolean {
    const ranges = [...this.knownIn(allKeys), ...this.parents()]
    ranges.sort((a, b) => Buffer.compare(a.startKey, b.startKey))
    return hasGap(allKeys, ranges)
  }

  private knownIn({ endKey, startKey }: Range): ReadonlyArray<Range> {
    return this.tree.overlaps(startKey, endKey).map(({ meta }) => meta)
  }
}
