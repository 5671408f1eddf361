/**
 * Estimates how full the stores' disks will be once the running moves have taken effect, and decides which further
 * moves are allowed.
 *
 * The model is PD's region score (`regionScoreV2` in pd `pkg/core/store.go`): region sizes decide while there is space,
 * free space decides beyond `lowSpaceRatio`, and a move is judged by the scores after it. PD blends sizes and free
 * space into one curve. Here they are separate rules, so that disks with ample space do not affect the balance:
 *
 * - A store above `lowSpaceRatio` sheds replicas to stores that stay below that limit.
 * - Any other optional move must leave its target a margin below `lowSpaceRatio`.
 * - A store above the limit gets only a replica that a region needs, and that no store below the limit can take.
 *
 * As a result, no optional move forces its target to shed replicas, and a store that has shed just enough replicas gets
 * none back. Other programs' files can still push a disk across the limit and back. A store that had to shed replicas
 * is therefore judged by its recent peak of disk usage (Evacuations.ts).
 */
import type { ClusterView } from "./ClusterView.ts"
import type { RegionInfo } from "./RegionInfo.ts"
import { isDiskFull, type StoreInfo, usedRatioOf } from "./StoreInfo.ts"
import { hasDisk, marginRatio, type SpaceChange } from "./spaceFacts.ts"
import type { Hindrance } from "./wanted.ts"

/** A replica may take this many times the estimated space, for example because its rows compress badly. */
const estimateErrorMax = 2
/** The free space that a store above `lowSpaceRatio` keeps at least. Source: PD `StoreInfo.IsLowSpace`. */
const spareBytesMin = 8 * 1024 ** 3

/**
 * What the balancer does for a store that is low on space. `settling` means that no more moves are needed, because
 * earlier moves or the storage engine are about to free enough space.
 */
export type Relief = "moving" | "settling" | "no-replicas" | Hindrance

/**
 * True if the two stores report nearly the same capacity and free space, and so are assumed to share a disk. This is a
 * guess, because stores do not identify their disks, and containers hide which machine they are on. A wrong guess only
 * delays some moves by `spaceSettleMs`.
 */
const mayShareDisk = ({ stats: a }: StoreInfo, { stats: b }: StoreInfo): boolean =>
  a !== undefined &&
  b !== undefined &&
  a.capacity === b.capacity &&
  a.isInMemory === b.isInMemory &&
  Math.abs(a.available - b.available) <= marginRatio * a.capacity

/**
 * Estimates the bytes that running and recent moves add to the store's disk or remove from it. The store's last report
 * may not show these bytes yet.
 */
const unsettledBytes = (view: ClusterView, store: StoreInfo, direction: keyof SpaceChange): number => {
  const { amplification, changes } = view.space()
  let bytes = 0
  for (const [storeId, change] of changes) {
    const other = view.store(storeId)
    if (other !== undefined && mayShareDisk(store, other)) bytes += change[direction]
  }
  return bytes * amplification
}

/** The used share of the disk without the space that is about to be freed. */
const leastUsedRatio = (view: ClusterView, store: StoreInfo): number => {
  const { capacity = 0, reclaimableSize = 0 } = store.stats ?? {}
  return usedRatioOf(store) - (reclaimableSize + unsettledBytes(view, store, "leavingBytes")) / capacity
}

/**
 * Estimates the used ratio of the disk after the store has received a replica of the region and all other replicas that
 * are on their way. Space that is about to be freed does not count as free.
 */
const mostUsedRatio = (view: ClusterView, store: StoreInfo, region: RegionInfo, peakRatio: number): number => {
  const replicaBytes = estimateErrorMax * view.space().amplification * region.approximateBytes
  const arrivingRatio = (replicaBytes + unsettledBytes(view, store, "arrivingBytes")) / store.stats!.capacity
  return Math.max(usedRatioOf(store), peakRatio) + arrivingRatio
}

export const isLowOnSpace = (store: StoreInfo, lowSpaceRatio: number): boolean => usedRatioOf(store) > lowSpaceRatio

/** True if the store is low on space, and will still be after the replicas that are leaving it have been deleted. */
export const needsSpace = (view: ClusterView, store: StoreInfo): boolean =>
  hasDisk(store) &&
  isLowOnSpace(store, view.config.lowSpaceRatio) &&
  leastUsedRatio(view, store) > view.config.lowSpaceRatio

/** True if the store's disk would stay a margin below `lowSpaceRatio` after receiving a replica of the region. */
export const hasSpaceFor = (view: ClusterView, store: StoreInfo, region: RegionInfo): boolean => {
  // A scheduler that has just started has no disk reports yet, so this store's disk may be full.
  if (!hasDisk(store)) return store.stats !== undefined
  // Limit the margin to the mean size of a store. A small cluster must still be balanced on a large disk that other
  // files have nearly filled.
  const margin = Math.min(marginRatio, view.space().storeBytes / store.stats!.capacity)
  return mostUsedRatio(view, store, region, view.recentPeakOf(store)) <= view.config.lowSpaceRatio - margin
}

/**
 * True if a store that is low on space can still hold a replica that the region needs. That is the case on a large disk
 * that other files fill. After all replicas have arrived, the disk must have `spareBytesMin` free, and as much as the
 * store's own files take. So replicas use at most half of the space that the other files leave. PD limits the number of
 * regions instead, which would leave the rest of a larger database with one copy.
 */
export const hasSpareSpaceFor = (view: ClusterView, store: StoreInfo, region: RegionInfo): boolean => {
  if (!hasDisk(store)) return false
  const { available, capacity, usedSize } = store.stats!
  const freeBytes = capacity * (1 - mostUsedRatio(view, store, region, 0))
  const ownBytes = usedSize + (available - freeBytes)
  return freeBytes >= Math.max(spareBytesMin, ownBytes)
}

/**
 * True if `target` may take the region's replica from `source`, which is low on space. The target must stay emptier
 * than the source by `marginRatio`, which also rules out a store on the same disk. An in-memory store is never a
 * target, because the size that it reports is nominal. If the source's disk is full, the target's recent peak of disk
 * usage is ignored: the source may exit, which is worse than having to move the replica again.
 */
export const canRelieve = (
  view: ClusterView,
  source: StoreInfo,
  target: StoreInfo,
  region: RegionInfo,
  peakRatio: number = isDiskFull(source) ? 0 : view.recentPeakOf(target)
): boolean =>
  hasDisk(target) &&
  mostUsedRatio(view, target, region, peakRatio) <=
    Math.min(view.config.lowSpaceRatio, leastUsedRatio(view, source) - marginRatio)
