/**
 * Makes a region leave joint consensus when no operator is left to do so. That happens if the operator timed out, or if
 * the scheduler restarted during the membership change.
 */
import { metapb } from "@reefkv/wire"
import type { ClusterView } from "../cluster/ClusterView.ts"
import { findLeaderHindrance, whyNotLeaderOf } from "../cluster/filters.ts"
import { isInJoint, isVoter, type RegionInfo } from "../cluster/RegionInfo.ts"
import { type Decision, hindered, nothing, Priority, planFor, wanting } from "../operators/Operator.ts"
import type { OperatorStep } from "../operators/OperatorStep.ts"

export const checkJointState = (view: ClusterView, region: RegionInfo): Decision => {
  if (!region.meta.peers.some(isInJoint)) return nothing("not in joint state")
  return wanting({ change: "joint" }, leaveJoint(view, region))
}

const leaveJoint = (view: ClusterView, region: RegionInfo): Decision => {
  const { peers } = region.meta
  const inRole = (role: metapb.PeerRole) =>
    peers.filter((peer) => peer.role === role).map((peer) => ({ storeId: peer.storeId, peerId: peer.id }))
  const leave: OperatorStep = {
    type: "leaveJoint",
    promote: inRole(metapb.PeerRole.IncomingVoter),
    demote: inRole(metapb.PeerRole.DemotingVoter)
  }
  const steps: Array<OperatorStep> = []
  const leader = peers.find((peer) => peer.id === region.leader?.id)
  if (leader?.role === metapb.PeerRole.DemotingVoter) {
    const heir = peers.find((peer) => isVoter(peer) && whyNotLeaderOf(view, region, peer.storeId) === undefined)
    if (heir === undefined) {
      const voters = peers.filter(isVoter).map(({ storeId }) => storeId)
      return hindered(
        findLeaderHindrance(view, region, voters),
        `region ${region.meta.id}: no voter may lead after the joint state`
      )
    }
    steps.push({ type: "transferLeader", fromStoreId: leader.storeId, toStoreId: heir.storeId })
  }
  steps.push(leave)
  return planFor(region, { desc: "leave-joint-state", kind: "replica", priority: Priority.high, steps })
}
