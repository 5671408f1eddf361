/** Moves a replica back to a permanent store, after an extra one had to take more than its share (cluster/extras.ts). */
import type { ClusterView } from "../cluster/ClusterView.ts"
import { exceedsShare, isExtraAt } from "../cluster/extras.ts"
import { isHealthy, replicaTargets } from "../cluster/filters.ts"
import { rolesWithout } from "../cluster/locations.ts"
import type { RegionInfo } from "../cluster/RegionInfo.ts"
import { type Decision, Priority } from "../operators/Operator.ts"
import { type PlanWords, planReplace } from "../operators/plans.ts"

const words: PlanWords = { desc: "move-to-permanent-store", kind: "replica", priority: Priority.high }

/** Undefined if the extra stores are within their share, or no permanent store can take a replica now. */
export const restoreShare = (view: ClusterView, region: RegionInfo): Decision | undefined => {
  if (!isHealthy(region)) return undefined
  for (const { storeId } of region.meta.peers) {
    if (!isExtraAt(view, storeId)) continue
    const others = rolesWithout(region, storeId)
    if (!exceedsShare(view, others, storeId)) continue
    const [target] = replicaTargets(view, region, others, rolesWithout(region).get(storeId), "permanent")
    if (target !== undefined) return planReplace(view, region, storeId, target.meta.id, words)
  }
  return undefined
}
