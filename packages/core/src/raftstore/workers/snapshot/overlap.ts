/**
 * A snapshot is rejected if the range of its region overlaps another region of this store. The sender receives the reason, and
 * its leader sends a snapshot again later.
 *
 * Usually the other region is the parent, which has not applied its split here yet, and the overlap ends when it does. It can
 * also be a peer that was removed while this store was cut off: the stale-peer check destroys it. The source of a merge
 * may overlap the snapshot of its target, which replaces it (peer/mergeSource.ts).
 */
import type { KeyRange } from "@reefkv/engine"
import { formatRegion, type metapb, type RegionId, rangesOverlap } from "@reefkv/wire"

export interface ReservedRange {
  readonly regionId: RegionId
  readonly range: KeyRange
}

/**
 * The reason to reject a snapshot of `region`, or undefined. `present`: initialised regions of this store, at least those that
 * overlap `region`. `reserved`: ranges of the snapshots that this store is receiving or applying.
 */
export const refuseOverlap = (
  region: metapb.Region,
  present: Iterable<metapb.Region>,
  reserved: Iterable<ReservedRange>
): string | undefined => {
  for (const other of present) {
    if (other.id !== region.id && rangesOverlap(region.startKey, region.endKey, other.startKey, other.endKey)) {
      return `${formatRegion(region)} overlaps ${formatRegion(other)}, which is on this store`
    }
  }
  for (const { regionId, range } of reserved) {
    if (regionId !== region.id && rangesOverlap(region.startKey, region.endKey, range.start, range.end)) {
      return `${formatRegion(region)} overlaps a snapshot under way for region ${regionId}`
    }
  }
  return undefined
}
