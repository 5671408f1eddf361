/**
 * The plans that checkers, balancers and requests use: replace, add or remove one replica, transfer the leader. Each
 * returns a plan, or the reason why there is none.
 */
import { findPeer, metapb, type StoreId } from "@reefkv/wire"
import type { ClusterView } from "../cluster/ClusterView.ts"
import { exceedsShare } from "../cluster/extras.ts"
import { findLeaderHindrance, mayLead } from "../cluster/filters.ts"
import { type Role, rolesWithout } from "../cluster/locations.ts"
import type { RegionInfo } from "../cluster/RegionInfo.ts"
import { buildSteps, noLeaderReason, type TargetReplicas } from "./build.ts"
import { type Decision, hindered, nothing, type OperatorPlan, planFor } from "./Operator.ts"

export type PlanWords = Pick<OperatorPlan, "desc" | "kind" | "priority">

/**
 * Returns the roles of the region's present replicas by store. Callers modify the map to describe the target of a plan.
 */
export const presentRoles = (region: RegionInfo): Map<StoreId, Role> => rolesWithout(region)

export const planTarget = (
  view: ClusterView,
  region: RegionInfo,
  target: TargetReplicas,
  words: PlanWords
): Decision => {
  const built = buildSteps(region, target, {
    useJointConsensus: view.config.useJointConsensus,
    mayLead: mayLead(view, region)
  })
  if (built._tag === "Steps") return planFor(region, { ...words, steps: built.steps })
  const reason = `region ${region.meta.id}: ${built.reason}`
  if (built.reason !== noLeaderReason) return nothing(reason)
  const voters = [...target.roles].flatMap(([storeId, role]) => (role === "voter" ? [storeId] : []))
  return hindered(findLeaderHindrance(view, region, voters), reason)
}

/** Plans to move a replica from one store to another. With `leads`, the new replica also becomes the leader. */
export const planReplace = (
  view: ClusterView,
  region: RegionInfo,
  fromStoreId: StoreId,
  toStoreId: StoreId,
  words: PlanWords,
  options: { readonly leads: boolean } = { leads: false }
): Decision => {
  const roles = presentRoles(region)
  const role = roles.get(fromStoreId) ?? "voter"
  roles.delete(fromStoreId)
  const fitsOnlyInstead = !exceedsShare(view, roles, toStoreId) && exceedsShare(view, presentRoles(region), toStoreId)
  roles.set(toStoreId, role)
  const decision = planTarget(view, region, { roles, leaderStoreId: options.leads ? toStoreId : undefined }, words)
  // Without a joint change, the old and the new replica are both voters for a moment. Refuse that if it would put too
  // many voters on extra stores, because the quorum would then depend on an extra store.
  const bothVote = decision._tag === "Plan" && decision.plan.steps.some(({ type }) => type === "promoteLearner")
  return fitsOnlyInstead && bothVote
    ? hindered({
        reason: `region ${region.meta.id} would have too many voters on extra nodes during the move`,
        obstacles: ["extra"]
      })
    : decision
}

export const planAdd = (
  view: ClusterView,
  region: RegionInfo,
  storeId: StoreId,
  role: "voter" | "learner",
  words: PlanWords
): Decision => planTarget(view, region, { roles: presentRoles(region).set(storeId, role) }, words)

export const planRemove = (view: ClusterView, region: RegionInfo, storeId: StoreId, words: PlanWords): Decision => {
  const roles = presentRoles(region)
  roles.delete(storeId)
  return planTarget(view, region, { roles }, words)
}

/** Transfers the leader. The caller has checked the target with `whyNotLeaderOf`. */
export const planTransfer = (region: RegionInfo, toStoreId: StoreId, words: PlanWords): Decision => {
  if (region.leader === undefined) return nothing(`region ${region.meta.id} has no known leader`)
  const peer = findPeer(region.meta, toStoreId)
  if (peer === undefined || peer.role !== metapb.PeerRole.Voter) {
    return nothing(`store ${toStoreId} holds no voter of region ${region.meta.id}`)
  }
  return planFor(region, {
    ...words,
    steps: [{ type: "transferLeader", fromStoreId: region.leader.storeId, toStoreId }]
  })
}
