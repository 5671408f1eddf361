/** The regions whose replicas `balance-region` considers for a move. */
import type { ClusterView } from "../cluster/ClusterView.ts"
import { isInJoint, isVoter, type RegionInfo } from "../cluster/RegionInfo.ts"
import type { IdSet } from "../cluster/Regions.ts"
import { votersAmong } from "../cluster/replicaCounts.ts"
import type { StoreInfo } from "../cluster/StoreInfo.ts"

/** The maximum number of regions that a run considers in each set of a source store. */
const triesMax = 16

export const sampleRegions = (view: ClusterView, set: IdSet): ReadonlyArray<RegionInfo> => {
  const first = view.random(Math.max(1, set.size))
  const ids = Array.from({ length: Math.min(triesMax, set.size) }, (_, tried) => set.at((first + tried) % set.size)!)
  return ids.flatMap((id) => view.region(id) ?? [])
}

/** Why the balancer may not move a replica of the region. Regions with missing or down replicas are repaired by the checkers. */
export const whyNotMovable = (
  view: ClusterView,
  region: RegionInfo,
  source: StoreInfo,
  pendingAllowed: boolean
): string | undefined => {
  if (view.hasOperator(region.meta.id)) return "has an operator"
  if (!region.reported || region.leader === undefined) return "has no leader that reported"
  if (region.downPeers.length > 0) return "has down replicas"
  if (region.meta.peers.some(isInJoint)) return "is in joint state"
  const { maxReplicas } = view.config
  const { peers } = region.meta
  if (peers.length !== maxReplicas || peers.filter(isVoter).length !== votersAmong(maxReplicas)) {
    return "has too few or too many replicas"
  }
  if (region.pendingPeers.some((peer) => !pendingAllowed || peer.storeId !== source.meta.id))
    return "has pending replicas"
  return undefined
}
