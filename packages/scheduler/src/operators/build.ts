/**
 * Builds the steps from a region's present replicas to its target replicas, always in this order:
 *
 * 1. Add new replicas as learners, and wait for their snapshots.
 * 2. Transfer the leader, if its replica will be removed or demoted.
 * 3. Change the voters: by joint consensus if more than one voter changes, and otherwise by a simple conf change.
 * 4. Remove the replicas that are not in the target.
 *
 * At every step the region tolerates at least as many failed stores as at the start or at the end, whichever is less. A
 * region that grows from one voter to three never has two.
 *
 * A leader must not be demoted by its own change. If only a new replica can be the next leader, that replica is
 * promoted first. The leadership is then transferred to it, and the other voters change last.
 *
 * Without joint consensus, each replacement is finished before the next starts, so that the region has at most one
 * extra voter. Added voters are promoted in direct succession. Source: PD `operator.Builder`.
 */
import { isLearner, type metapb, type StoreId } from "@reefkv/wire"
import { isInJoint, isPending, isVoter, type RegionInfo } from "../cluster/RegionInfo.ts"
import type { OperatorStep, ReplicaId } from "./OperatorStep.ts"

export interface TargetReplicas {
  /** The stores that should have a replica, in order of preference for a new leader. */
  readonly roles: ReadonlyMap<StoreId, "voter" | "learner">
  /**
   * The store that should lead the region. If undefined, the present leader stays if its replica remains a voter, and
   * otherwise the leadership moves to a store that `mayLead` allows.
   */
  readonly leaderStoreId?: StoreId | undefined
}

export interface BuildOptions {
  readonly useJointConsensus: boolean
  /** Whether a store may receive the leader if it has to move. */
  readonly mayLead: (storeId: StoreId) => boolean
}

export type Built =
  | { readonly _tag: "Steps"; readonly steps: ReadonlyArray<OperatorStep> }
  | { readonly _tag: "Impossible"; readonly reason: string }

export const noLeaderReason = "no store that keeps a voter may lead the region"

const impossible = (reason: string): Built => ({ _tag: "Impossible", reason })

export const buildSteps = (region: RegionInfo, target: TargetReplicas, options: BuildOptions): Built => {
  const leader = region.leader
  if (leader === undefined) return impossible("the region has no known leader")
  if (region.meta.peers.some(isInJoint)) return impossible("the region is in joint state")
  const origin = new Map(region.meta.peers.map((peer) => [peer.storeId, peer]))

  const add: Array<ReplicaId & { readonly voter: boolean }> = []
  const promote: Array<ReplicaId> = []
  const demote: Array<ReplicaId> = []
  for (const [storeId, role] of target.roles) {
    const peer = origin.get(storeId)
    if (peer === undefined) add.push({ storeId, peerId: 0, voter: role === "voter" })
    else if (isLearner(peer) && role === "voter") promote.push({ storeId, peerId: peer.id })
    else if (!isLearner(peer) && role === "learner") demote.push({ storeId, peerId: peer.id })
  }
  const remove = region.meta.peers.filter((peer) => !target.roles.has(peer.storeId))

  const leaderStoreId = chooseLeader(region, leader, target, options)
  if (leaderStoreId === undefined) return impossible(noLeaderReason)
  const steps =
    options.useJointConsensus || demote.length > 0
      ? jointSteps({ add, promote, demote, remove, origin, from: leader.storeId, to: leaderStoreId })
      : singleSteps({ add, promote, remove, origin, from: leader.storeId, to: leaderStoreId })
  return steps.length === 0 ? impossible("nothing to change") : { _tag: "Steps", steps }
}

/**
 * Chooses the store that leads after the change. Unless the target names a store, the order of preference is: the
 * present leader if it remains a voter, a healthy voter that remains, a new voter, and a healthy learner that is
 * promoted.
 */
const chooseLeader = (
  region: RegionInfo,
  leader: metapb.Peer,
  target: TargetReplicas,
  options: BuildOptions
): StoreId | undefined => {
  const votes = (storeId: StoreId): boolean => target.roles.get(storeId) === "voter"
  if (target.leaderStoreId !== undefined) return votes(target.leaderStoreId) ? target.leaderStoreId : undefined
  if (votes(leader.storeId)) return leader.storeId
  const voters = [...target.roles.keys()].filter((storeId) => votes(storeId) && options.mayLead(storeId))
  const healthy = region.meta.peers.filter(
    (peer) => !isPending(region, peer.id) && !region.downPeers.some((down) => down.peer?.id === peer.id)
  )
  const among = (peers: ReadonlyArray<metapb.Peer>) => (storeId: StoreId) =>
    peers.some((peer) => peer.storeId === storeId)
  return (
    voters.find(among(healthy.filter(isVoter))) ??
    voters.find((storeId) => !among(region.meta.peers)(storeId)) ??
    voters.find(among(healthy))
  )
}

interface Changes {
  readonly add: ReadonlyArray<ReplicaId & { readonly voter: boolean }>
  readonly promote: ReadonlyArray<ReplicaId>
  readonly remove: ReadonlyArray<metapb.Peer>
  readonly origin: ReadonlyMap<StoreId, metapb.Peer>
  readonly from: StoreId
  readonly to: StoreId
}

const votedAtStart = (changes: Changes, storeId: StoreId): boolean => {
  const peer = changes.origin.get(storeId)
  return peer !== undefined && isVoter(peer)
}
const replicaOf = (peer: metapb.Peer): ReplicaId => ({ storeId: peer.storeId, peerId: peer.id })
const bare = (replica: ReplicaId): ReplicaId => ({ storeId: replica.storeId, peerId: replica.peerId })

const jointSteps = (changes: Changes & { readonly demote: ReadonlyArray<ReplicaId> }): Array<OperatorStep> => {
  const { add, from, remove, to } = changes
  const promote = [...changes.promote, ...add.filter((replica) => replica.voter).map(bare)]
  const demote = [...changes.demote, ...remove.filter((peer) => !isLearner(peer)).map(replicaOf)]
  const steps: Array<OperatorStep> = add.map((replica) => ({ type: "addLearner", ...bare(replica) }))
  const heir = from === to || votedAtStart(changes, to) ? undefined : promote.find((replica) => replica.storeId === to)
  // Promote a second replica together with the next leader, so that a region with one voter goes straight to three
  // voters.
  const first = heir === undefined ? [] : [heir, ...promote.filter((replica) => replica !== heir).slice(0, 1)]
  steps.push(...voteSteps(first, []))
  if (from !== to) steps.push({ type: "transferLeader", fromStoreId: from, toStoreId: to })
  const rest = promote.filter((replica) => !first.includes(replica))
  // A single voter can be removed directly. Several are demoted in one joint change, and then removed.
  const removesOne = rest.length === 0 && demote.length === 1 && changes.demote.length === 0
  steps.push(...voteSteps(rest, removesOne ? [] : demote))
  for (const peer of remove) steps.push({ type: "removePeer", ...replicaOf(peer) })
  return steps
}

const voteSteps = (promote: ReadonlyArray<ReplicaId>, demote: ReadonlyArray<ReplicaId>): Array<OperatorStep> => {
  const [only] = promote
  if (only === undefined && demote.length === 0) return []
  if (only !== undefined && promote.length + demote.length === 1) return [{ type: "promoteLearner", ...only }]
  return [
    { type: "enterJoint", promote, demote },
    { type: "leaveJoint", promote, demote }
  ]
}

const singleSteps = (changes: Changes): Array<OperatorStep> => {
  const { add, from, remove, to } = changes
  // The old leader's replica is removed last, when the next leader is already a voter.
  const leaving = [...remove.filter((peer) => peer.storeId !== from), ...remove.filter((peer) => peer.storeId === from)]
  const replacing = add.slice(0, leaving.length)
  const growing = add.slice(leaving.length)
  // Without joint consensus the region has an even number of voters for a moment. All learners get their snapshots before
  // the first promotion, so this lasts only as long as one conf change.
  const promote = [...changes.promote, ...growing.filter((replica) => replica.voter).map(bare)]
  const steps: Array<OperatorStep> = [
    ...growing.map((replica) => ({ type: "addLearner", ...bare(replica) }) as const),
    ...promote.map((replica) => ({ type: "promoteLearner", ...replica }) as const)
  ]
  const transfer: OperatorStep = { type: "transferLeader", fromStoreId: from, toStoreId: to }
  if (from !== to && !replacing.some((replica) => replica.storeId === to)) steps.push(transfer)
  for (const [at, outgoing] of leaving.entries()) {
    const incoming = replacing[at]
    if (incoming !== undefined) {
      steps.push({ type: "addLearner", ...bare(incoming) })
      if (incoming.voter) steps.push({ type: "promoteLearner", ...bare(incoming) })
      if (incoming.storeId === to) steps.push(transfer)
    }
    steps.push({ type: "removePeer", ...replicaOf(outgoing) })
  }
  return steps
}
