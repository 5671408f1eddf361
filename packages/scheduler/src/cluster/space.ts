/**
 * How full the stores' disks are once the moves that are under way have taken effect, and which moves that allows.
 *
 * The model is PD's region score (`regionScoreV2` in pd `pkg/core/store.go`): sizes decide while there is space, free space
 * decides beyond `lowSpaceRatio`, and a move is judged by the scores that it would leave. PD blends the two into one curve. Here
 * they are separate rules, so that disks with ample space play no part in the balance:
 *
 * - A store above `lowSpaceRatio` gives replicas away, to stores that stay below it.
 * - Any other optional move must leave its target a margin below `lowSpaceRatio`.
 *
 * So no optional move turns its target into a store that gives replicas away, and a store that has given just enough away gets
 * none back. Other files can still move a disk across the limit and back, so a store that had to give replicas away is
 * judged by its recent peak (Evacuations.ts).
 */
import type { ClusterView } from "./ClusterView.ts"
import type { RegionInfo } from "./RegionInfo.ts"
import { isDiskFull, type StoreInfo, usedRatioOf } from "./StoreInfo.ts"
import { hasDisk, marginRatio, type SpaceChange } from "./spaceFacts.ts"
import type { Hindrance } from "./wanted.ts"

/** A replica may take this many times the estimated space, for example because its rows compress badly. */
const estimateErrorMax = 2

/** What the balancer does for a store that is low on space. `settling`: the moves so far, or the engine, are about to free enough. */
export type Relief = "moving" | "settling" | "no-replicas" | Hindrance

/**
 * Stores do not name their disks, and containers hide which machine they are on. So all stores that report nearly the same figures
 * count as being on one disk. For separate disks that only delays some moves by `spaceSettleMs`.
 */
const mayShareDisk = ({ stats: a }: StoreInfo, { stats: b }: StoreInfo): boolean =>
  a !== undefined &&
  b !== undefined &&
  a.capacity === b.capacity &&
  a.isInMemory === b.isInMemory &&
  Math.abs(a.available - b.available) <= marginRatio * a.capacity

/** The bytes by which moves change the store's disk, and that its last report may not show. */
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
 * The used share of the disk with a replica of the region and all others that arrive. Space that is about to be freed
 * does not count as free.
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

/** True if the store keeps its margin with a replica of the region. */
export const hasSpaceFor = (view: ClusterView, store: StoreInfo, region: RegionInfo): boolean => {
  // A scheduler that has just started has no disk reports yet, so this store's disk may be full.
  if (!hasDisk(store)) return store.stats !== undefined
  // A small cluster on a large disk that other files have nearly filled must still be balanced.
  const margin = Math.min(marginRatio, view.space().storeBytes / store.stats!.capacity)
  return mostUsedRatio(view, store, region, view.recentPeakOf(store)) <= view.config.lowSpaceRatio - margin
}

/**
 * True if `target` may take the region's replica from `source`, which needs space. The target must stay emptier than
 * the source by the margin, which also rules out a store on the same disk. An in-memory store is never a target,
 * because the size that it reports is nominal. A source with a full disk may exit, so it also gives replicas to a
 * target that may have to give them away again.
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
