import type { KeyRange } from "@reefkv/engine"
import { formatRegion, type metapb, rangesOverlap } from "@reefkv/wire"

/** Ranges that no peer of this store owns any more, and whose data a worker is still deleting. */
export class GarbageRanges {
  private readonly ranges = new Set<KeyRange>()

  get size(): number {
    return this.ranges.size
  }
  add(range: KeyRange): void {
    this.ranges.add(range)
  }
  delete(range: KeyRange): void {
    this.ranges.delete(range)
  }
  /**
   * Returns a reason to reject a snapshot of `region` if it overlaps a range that is being deleted, because the worker
   * would delete the new data too.
   */
  refusal(region: metapb.Region): string | undefined {
    for (const { start, end } of this.ranges) {
      if (rangesOverlap(region.startKey, region.endKey, start, end)) {
        return `${formatRegion(region)} overlaps the range of a removed peer, whose data is still being deleted`
      }
    }
    return undefined
  }
}
