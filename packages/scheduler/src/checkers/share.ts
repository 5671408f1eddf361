/**
 * Moves a replica back to a permanent store when extra stores hold more than their allowed share of a region's replicas
 * (cluster/extras.ts).
 */
import { findPeer } from "@reefkv/wire"
import type { ClusterView } from "../cluster/ClusterView.ts"
import { exceedsShare, isExtra, isExtraAt } from "../cluster/extras.ts"
import { findTargetHindrance, isHealthy, replicaTargets, whyNotAlive } from "../cluster/filters.ts"
import { rolesWithout } from "../cluster/locations.ts"
import type { RegionInfo } from "../cluster/RegionInfo.ts"
import type { StoreInfo } from "../cluster/StoreInfo.ts"
import { type Decision, hindered, Priority, wanting } from "../operators/Operator.ts"
import { type PlanWords, planReplace } from "../operators/plans.ts"

const words: PlanWords = { desc: "move-to-permanent-store", kind: "replica", priority: Priority.high }

/**
 * Plans the move, or reports what prevents it. Returns undefined if the extra stores are within their share, or if
 * every running permanent store already has a replica.
 */
export const restoreShare = (view: ClusterView, region: RegionInfo): Decision | undefined => {
  if (!isHealthy(region)) return undefined
  let waiting: Decision | undefined
  for (const { storeId } of region.meta.peers) {
    if (!isExtraAt(view, storeId)) continue
    const others = rolesWithout(region, storeId)
    if (!exceedsShare(view, others, storeId)) continue
    const [target] = replicaTargets(view, region, others, rolesWithout(region).get(storeId), "permanent")
    const wanted = { change: "placement", storeId } as const
    if (target !== undefined) return wanting(wanted, planReplace(view, region, storeId, target.meta.id, words))
    const isHeir = (store: StoreInfo): boolean =>
      !isExtra(store.meta) &&
      whyNotAlive(view, store) === undefined &&
      findPeer(region.meta, store.meta.id) === undefined
    if (!view.stores.some(isHeir)) continue
    const what = `no permanent store for the replica of region ${region.meta.id} on store ${storeId}`
    waiting = wanting(wanted, hindered(findTargetHindrance(view, region, storeId), what))
  }
  return waiting
}
