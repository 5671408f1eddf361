/** What a view of the cluster knows about disk space, for the estimates of space.ts. */
import type { StoreId } from "@reefkv/wire"
import { isTombstone, type StoreInfo } from "./StoreInfo.ts"

/**
 * The upper limit for `amplification`. The files of a nearly empty store are many times as large as its regions, but
 * that ratio does not predict the size of another replica.
 */
const amplificationMax = 4
/** The margin below `lowSpaceRatio`, as a share of a disk. */
export const marginRatio = 0.05
/**
 * How long a finished move still counts in the estimates of disk usage. A store deletes a replica in the background,
 * and reports the freed space only later.
 */
export const spaceSettleMs = 120_000

/** The sizes of the regions that running and recent operators add to a store, and remove from it. */
export interface SpaceChange {
  arrivingBytes: number
  leavingBytes: number
}

export interface SpaceFacts {
  readonly changes: ReadonlyMap<StoreId, SpaceChange>
  /** Bytes on disk per byte of a region. */
  readonly amplification: number
  /** The mean size on disk of the stores that have data. */
  readonly storeBytes: number
}

export const hasDisk = ({ stats }: StoreInfo): boolean => stats !== undefined && stats.capacity > 0 && !stats.isInMemory

export const spaceFactsOf = (
  stores: ReadonlyArray<StoreInfo>,
  regionBytesOf: (storeId: StoreId) => number,
  changes: SpaceFacts["changes"]
): SpaceFacts => {
  let onDisk = 0
  let inRegions = 0
  let count = 0
  for (const store of stores) {
    const { meta, stats } = store
    if (stats === undefined || isTombstone(store) || !hasDisk(store) || regionBytesOf(meta.id) === 0) continue
    onDisk += Math.max(0, (stats.usedSize || stats.capacity - stats.available) - stats.reclaimableSize)
    inRegions += regionBytesOf(meta.id)
    count++
  }
  if (count === 0) return { changes, amplification: 0, storeBytes: 0 }
  const amplification = Math.min(amplificationMax, onDisk / inRegions)
  return { changes, amplification, storeBytes: (amplification * inRegions) / count }
}
