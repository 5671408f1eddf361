/**
 * One step of an operator: a change that the region's leader is asked to make. The functions here tell whether a step is
 * done, whether it may be sent, by how much it raises conf_ver, and its pdpb message. They use the region as last reported.
 */

import { counted, eraftpb, findPeer, isLearner, metapb, pdpb, type StoreId } from "@reefkv/wire"
import { covers, isInJoint, isPending, isVoter, type RegionInfo, versionOf } from "../cluster/RegionInfo.ts"
import type { OperatorStep, ReplicaId } from "../contract/OperatorStep.ts"

export type { OperatorStep, ReplicaId }

const list = (replicas: ReadonlyArray<ReplicaId>): string =>
  replicas.map((replica) => `${replica.peerId} on store ${replica.storeId}`).join(", ")

export const describeStep = (step: OperatorStep): string => {
  switch (step.type) {
    case "transferLeader":
      return `transfer leader from store ${step.fromStoreId} to store ${step.toStoreId}`
    case "addLearner":
      return `add learner ${step.peerId} on store ${step.storeId}`
    case "promoteLearner":
      return `promote learner ${step.peerId} on store ${step.storeId}`
    case "removePeer":
      return `remove peer ${step.peerId} on store ${step.storeId}`
    case "enterJoint":
      return `enter joint state: promote ${list(step.promote) || "none"}; demote ${list(step.demote) || "none"}`
    case "leaveJoint":
      return "leave joint state"
    case "split":
      return step.keys.length > 0 ? `split at ${counted(step.keys.length, "key")}` : "split"
    case "merge":
      return `merge into region ${step.target.id}`
  }
}

const samePeer = (region: RegionInfo, replica: ReplicaId): metapb.Peer | undefined => {
  const peer = findPeer(region.meta, replica.storeId)
  return peer?.id === replica.peerId ? peer : undefined
}

/**
 * True if the region's last heartbeat shows that the step is done. `addLearner` is done only when the learner has its
 * snapshot: until then the leader reports the learner as pending.
 */
export const isStepDone = (step: OperatorStep, region: RegionInfo): boolean => {
  switch (step.type) {
    case "transferLeader":
      return region.leader?.storeId === step.toStoreId
    case "addLearner":
      return samePeer(region, step) !== undefined && !isPending(region, step.peerId)
    case "promoteLearner":
      return samePeer(region, step)?.role === metapb.PeerRole.Voter
    case "removePeer":
      return samePeer(region, step) === undefined
    case "enterJoint":
      // Also true if the region has already left the joint state, which a leader may do without a request.
      return (
        step.promote.every((replica) => {
          const peer = samePeer(region, replica)
          return peer !== undefined && isVoter(peer)
        }) &&
        step.demote.every((replica) => {
          const peer = samePeer(region, replica)
          return peer === undefined || peer.role === metapb.PeerRole.DemotingVoter || isLearner(peer)
        })
      )
    case "leaveJoint":
      return (
        !region.meta.peers.some(isInJoint) &&
        step.promote.every((replica) => samePeer(region, replica)?.role === metapb.PeerRole.Voter) &&
        step.demote.every((replica) => {
          const peer = samePeer(region, replica)
          return peer === undefined || isLearner(peer)
        })
      )
    case "split":
      return (
        Buffer.compare(region.meta.startKey, step.startKey) !== 0 ||
        Buffer.compare(region.meta.endKey, step.endKey) !== 0
      )
    case "merge":
      // A merged region sends no more heartbeats, so `OperatorController.onRegion` detects the end of a merge from the
      // target's heartbeat.
      return false
  }
}

/**
 * True if the leader has applied the step, which may still not be done. A new learner still waits for its snapshot. The
 * source of a merge stays frozen, with its version raised by one, until the target has accepted or refused the merge.
 */
export const hasTakenEffect = (step: OperatorStep, region: RegionInfo): boolean => {
  if (step.type === "merge") return versionOf(region.meta) > versionOf(step.source)
  return step.type === "addLearner" ? samePeer(region, step) !== undefined : isStepDone(step, region)
}

/**
 * Returns why the step must not be sent for the region in its current state, or undefined if it may be sent. Call it
 * only for a step that is not done.
 */
export const checkStep = (step: OperatorStep, region: RegionInfo): string | undefined => {
  switch (step.type) {
    case "transferLeader": {
      const peer = findPeer(region.meta, step.toStoreId)
      return peer === undefined || !isVoter(peer) ? `store ${step.toStoreId} holds no voter` : undefined
    }
    case "addLearner": {
      const peer = findPeer(region.meta, step.storeId)
      return peer !== undefined && peer.id !== step.peerId
        ? `store ${step.storeId} already holds peer ${peer.id}`
        : undefined
    }
    case "promoteLearner":
      return samePeer(region, step) === undefined ? `peer ${step.peerId} is not on store ${step.storeId}` : undefined
    case "removePeer":
      // Never ask a leader to remove itself: it may apply its removal before the other voters know that the removal is
      // committed (docs/internals/decisions, number 9).
      return region.leader?.storeId === step.storeId ? "the leader must not remove itself" : undefined
    case "enterJoint": {
      // Give up if a peer to be demoted has become the leader since the plan was made. A leader rejects its own
      // demotion, so the step could never succeed.
      if (step.demote.some(({ peerId }) => peerId === region.leader?.id)) return "the leader must not be demoted"
      const missing = step.promote.find((replica) => samePeer(region, replica) === undefined)
      return missing === undefined ? undefined : `peer ${missing.peerId} is not on store ${missing.storeId}`
    }
    case "leaveJoint": {
      const leader = region.meta.peers.find((peer) => peer.id === region.leader?.id)
      return leader?.role === metapb.PeerRole.DemotingVoter ? "the leader is being demoted" : undefined
    }
    case "split":
      return undefined
    case "merge":
      if (!covers(region.meta, step.source)) return `region ${region.meta.id} was split`
      return versionOf(region.meta) > versionOf(step.source) + 1 ? "the merge was rolled back" : undefined
  }
}

/** The stores that receive a leader or a replica, or whose replica becomes a voter. They must be alive. */
export const storesNeeded = (step: OperatorStep): ReadonlyArray<StoreId> => {
  switch (step.type) {
    case "transferLeader":
      return [step.toStoreId]
    case "addLearner":
    case "promoteLearner":
      return [step.storeId]
    case "enterJoint":
      return step.promote.map(({ storeId }) => storeId)
    case "merge":
      return step.target.peers.map(({ storeId }) => storeId)
    default:
      return []
  }
}

/** True if the step makes a learner a voter. */
export const promotes = (step: OperatorStep): boolean =>
  step.type === "promoteLearner" || (step.type === "enterJoint" && step.promote.length > 0)

/** By how much the step raises conf_ver. Source: tikv `exec_change_peer_v2`, `apply_leave_joint`. */
export const confVerDelta = (step: OperatorStep): number => {
  switch (step.type) {
    case "addLearner":
    case "promoteLearner":
    case "removePeer":
    case "merge":
      return 1
    case "enterJoint":
    case "leaveJoint":
      return step.promote.length + step.demote.length
    case "transferLeader":
    case "split":
      return 0
  }
}

const change = (changeType: eraftpb.ConfChangeType, role: metapb.PeerRole, replica: ReplicaId): pdpb.ChangePeer =>
  pdpb.ChangePeer.create({
    changeType,
    peer: metapb.Peer.create({ id: replica.peerId, storeId: replica.storeId, role })
  })
const { AddLearnerNode, AddNode, RemoveNode } = eraftpb.ConfChangeType
const { Learner, Voter } = metapb.PeerRole

/** The step as a message to the region's leader. Undefined while the region has no leader. */
export const stepResponse = (step: OperatorStep, region: RegionInfo): pdpb.RegionHeartbeatResponse | undefined => {
  if (region.leader === undefined) return undefined
  const common = {
    regionId: region.meta.id,
    regionEpoch: region.meta.regionEpoch,
    targetPeer: region.leader
  }
  const make = (part: Partial<pdpb.RegionHeartbeatResponse>): pdpb.RegionHeartbeatResponse =>
    pdpb.RegionHeartbeatResponse.create({ ...common, ...part })
  switch (step.type) {
    case "transferLeader": {
      const peer = findPeer(region.meta, step.toStoreId)
      return make({ transferLeader: pdpb.TransferLeader.create({ peer, peers: peer === undefined ? [] : [peer] }) })
    }
    case "addLearner":
      return make({ changePeer: change(AddLearnerNode, Learner, step) })
    case "promoteLearner":
      return make({ changePeer: change(AddNode, Voter, step) })
    case "removePeer":
      return make({ changePeer: change(RemoveNode, samePeer(region, step)?.role ?? Voter, step) })
    case "enterJoint":
      return make({
        changePeerV2: pdpb.ChangePeerV2.create({
          changes: [
            ...step.promote.map((replica) => change(AddNode, Voter, replica)),
            ...step.demote.map((replica) => change(AddLearnerNode, Learner, replica))
          ]
        })
      })
    case "leaveJoint":
      return make({ changePeerV2: pdpb.ChangePeerV2.create({ changes: [] }) })
    case "split":
      return make({ splitRegion: pdpb.SplitRegion.create({ policy: step.policy, keys: [...step.keys] }) })
    case "merge":
      return make({ merge: pdpb.Merge.create({ target: step.target }) })
  }
}
