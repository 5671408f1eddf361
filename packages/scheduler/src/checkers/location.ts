/**
 * Moves a replica that shares a zone or a host with another replica of its region, if some store is better isolated
 * from the region's other replicas. Each move lowers the region's `crowding` score (cluster/locations.ts), so replicas
 * cannot move forever. A region is changed only if all its replicas are healthy.
 */

import { findPeer, isLearner } from "@reefkv/wire"
import type { ClusterView } from "../cluster/ClusterView.ts"
import { exceedsShare, isExtra } from "../cluster/extras.ts"
import { findTargetHindrance, isHealthy, replacementTargets, whyNotAlive, whyNotAllAlive } from "../cluster/filters.ts"
import { crowding, rolesWithout, whyNotIsolated } from "../cluster/locations.ts"
import type { RegionInfo } from "../cluster/RegionInfo.ts"
import type { StoreInfo } from "../cluster/StoreInfo.ts"
import type { Hindrance } from "../cluster/wanted.ts"
import { type Decision, hindered, nothing, Priority, wanting } from "../operators/Operator.ts"
import { type PlanWords, planReplace, planTarget } from "../operators/plans.ts"

const words: PlanWords = { desc: "move-to-better-location", kind: "replica", priority: Priority.normal }

/**
 * False for an extra store that has repeatedly missed heartbeats, which makes it a bad target. An extra store loses its
 * replicas within seconds whenever its heartbeats stop, whereas a permanent store keeps them until it counts as down.
 */
const keepsReplicas = (view: ClusterView, { meta }: StoreInfo): boolean =>
  !(isExtra(meta) && view.isUnreliable(meta.id))

/**
 * Plans a move to a better location, or reports what prevents the move. Returns undefined if no running store is a
 * better location for a replica and `isolationLevel` is satisfied.
 */
export const improveLocation = (view: ClusterView, region: RegionInfo): Decision | undefined => {
  const crowded = region.meta.peers
    .map((peer) => {
      const role = isLearner(peer) ? ("learner" as const) : ("voter" as const)
      const others = rolesWithout(region, peer.storeId)
      return { storeId: peer.storeId, role, others, now: crowding(view, others, peer.storeId, role) }
    })
    .filter(({ now }) => now > 0)
  if (crowded.length === 0) return undefined
  if (!isHealthy(region) || whyNotAllAlive(view, region) !== undefined) {
    return nothing(`region ${region.meta.id} stays in its places until all its replicas are well`)
  }
  const leads = (storeId: number): number => Number(storeId === region.leader?.storeId)
  crowded.sort((a, b) => b.now - a.now || leads(a.storeId) - leads(b.storeId))
  for (const { now, others, role, storeId } of crowded) {
    const target = replacementTargets(view, region, storeId).find((store) => keepsReplicas(view, store))?.meta.id
    if (target !== undefined && crowding(view, others, target, role) < now) {
      return wanting({ change: "placement" }, planReplace(view, region, storeId, target, words))
    }
    if (role === "learner") continue
    // If a learner is in a better location than this voter, swap their roles.
    const voters = new Map([...others].filter(([, other]) => other === "voter"))
    const amongVoters = (id: number): number => crowding(view, voters, id, "voter")
    const heir = [...others.keys()].find((id) => !voters.has(id) && amongVoters(id) < amongVoters(storeId))
    if (heir !== undefined) {
      const roles = others.set(heir, "voter").set(storeId, "learner")
      return wanting({ change: "placement" }, planTarget(view, region, { roles }, words))
    }
  }
  for (const { now, others, role, storeId } of crowded) {
    const isBetter = (store: StoreInfo): boolean =>
      whyNotAlive(view, store) === undefined &&
      keepsReplicas(view, store) &&
      findPeer(region.meta, store.meta.id) === undefined &&
      !exceedsShare(view, others, store.meta.id) &&
      crowding(view, others, store.meta.id, role) < now
    const violation = whyNotIsolated(view, others, storeId)
    if (violation === undefined && !view.stores.some(isBetter)) continue
    const what = `no better place for the replica of region ${region.meta.id} on store ${storeId}`
    const { obstacles, reason } = findTargetHindrance(view, region, storeId)
    const hindrance: Hindrance =
      violation === undefined
        ? { obstacles, reason }
        : {
            obstacles: obstacles.map((one) => (one === "no-store" ? "isolation" : one)),
            reason: `it ${violation}; ${reason}`
          }
    return wanting({ change: "placement" }, hindered(hindrance, what))
  }
  return undefined
}
