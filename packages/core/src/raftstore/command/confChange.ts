/**
 * Membership changes. A single change takes effect directly. Several changes in one entry enter a joint configuration, and an
 * entry without changes leaves it. Add a new voter as a learner first, and promote it after it has caught up.
 *
 *   proposeConfChange  only one change at a time, and only after the leader has committed an entry of its own term. Rejected
 *                      if the leader would be removed or demoted, or if the region would have no healthy quorum
 *   applyConfChange    checks conf_ver again and computes the new peer list, the same on every replica. A repeated change
 *                      (same type and peer id) succeeds without effect. A replica that was removed writes its tombstone
 *   publishConfChange  passes the change to Raft, replaces the region, informs the scheduler
 *
 * Source: tikv raftstore `check_conf_change`, `exec_change_peer_v2`; Raft thesis 4.
 */

import { epochOf, eraftpb, findPeerById, formatPeer, isVoter, metapb, type raft_cmdpb } from "@reefkv/wire"
import { isQuorum } from "../../raft/isQuorum.ts"
import { type Entry, leaveJoint } from "../../raft/types.ts"
import { CommandError, decodeCommand } from "../codec/commandCodec.ts"
import { confChangeOf, decodeConfChange } from "../codec/confChangeCodec.ts"
import { confStateOf, isJoint } from "../codec/confState.ts"
import { describeChanges } from "../codec/describeEntry.ts"
import type { RegionError } from "../contract/RegionError.ts"
import type { AdminDone, Answer } from "../contract/Router.ts"
import { putRegionState } from "../disk/records.ts"
import { heartbeatNow } from "../peer/heartbeats.ts"
import { epochNotMatch } from "../peer/requestChecks.ts"
import { startTombstoneResend } from "../peer/tombstoneResend.ts"
import type { AdminOutcome, AfterApply, ApplyPass, PeerApply } from "../state/ApplyPass.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { proposeConfEntry } from "./propose.ts"

const { ConfChangeType } = eraftpb
const { PeerRole } = metapb
type Change = raft_cmdpb.ChangePeerRequest

const refused = (message: string): RegionError => ({ _tag: "Refused", message })

/** A peer counts as unhealthy if it has sent no message for this many election timeouts. */
const healthyElectionTimeouts = 2

// ---- proposing

export const proposeConfChange = (
  store: StoreState,
  peer: Peer,
  changes: ReadonlyArray<Change>,
  deadlineMs: number,
  answer: Answer<AdminDone>
): void => {
  const next = nextRegion(peer.region, changes)
  const refusal =
    next._tag === "Refused"
      ? next
      : next._tag === "Unchanged"
        ? undefined
        : (checkKeepsLeader(peer, next.region) ?? checkHealthyQuorum(store, peer, next.region))
  if (refusal !== undefined) {
    store.answers.add(answer, refusal)
    return
  }
  if (next._tag === "Unchanged") {
    // The scheduler sent the same step twice, and the first one took effect.
    store.answers.add(answer, { _tag: "AdminDone", regions: [peer.region] })
    return
  }
  const index = proposeConfEntry(store, peer, changes, deadlineMs, answer)
  if (index === undefined) return
  store.emit({
    type: "ConfChangeProposed",
    storeId: store.storeId,
    regionId: peer.regionId,
    index,
    summary: describeChanges(changes)
  })
}

/**
 * A leader must not propose its own removal: the remaining voters could need its vote after it is destroyed (docs/internals/decisions,
 * 0009). It may propose a joint configuration that demotes it, because it still votes there and can transfer the leadership. PD
 * replaces the peer of a leader in this way. The leader must not leave the joint configuration before the transfer.
 * Source: tikv raftstore `check_conf_change`; pd `buildStepsWithJointConsensus`.
 */
const checkKeepsLeader = (peer: Peer, next: metapb.Region): RegionError | undefined => {
  const self = findPeerById(next, peer.id)
  if (self !== undefined && isVoter(self)) return undefined
  return refused(`region ${peer.regionId}: the change removes or demotes its leader; transfer leadership first`)
}

/** Rejects a change after which fewer than a quorum of the voters are healthy: the region could not commit any entry. */
const checkHealthyQuorum = (store: StoreState, peer: Peer, next: metapb.Region): RegionError | undefined => {
  const voters = peer.region.peers.filter(isVoter)
  // A single voter commits the change alone, and may add a voter that has not sent it any message yet. A joint change is
  // checked nevertheless: the scheduler proposes it only after the new peers have received the data, so they must be healthy.
  if (voters.length === 1 && voters[0]!.id === peer.id && !isJoint(next)) return undefined
  const { progress } = peer.raft.status()
  const silentSinceMs = store.nowMs - healthyElectionTimeouts * store.config.electionTicks * store.config.raftTickMs
  const isHealthy = (voter: metapb.Peer): boolean =>
    voter.id === peer.id ||
    ((progress.get(voter.id)?.match ?? 0) >= peer.storage.applyState.truncatedIndex &&
      lastHeardMs(store, peer, voter) > silentSinceMs)
  const nextVoters = next.peers.filter(isVoter)
  const healthy = nextVoters.filter(isHealthy)
  if (isQuorum(confStateOf(next), (id) => healthy.some((one) => one.id === id))) return undefined
  return refused(
    `region ${peer.regionId}: ${healthy.length} of ${nextVoters.length} voters (${nextVoters.map(formatPeer).join(", ")}) would be healthy, which is no quorum${isJoint(next) ? " of both the old and the new voters" : ""}`
  )
}

/**
 * Returns the time of the last message from the voter. Its store counts only if the leader has no such time, as in a
 * hibernating group, because the store of a halted voter keeps sending messages.
 */
const lastHeardMs = (store: StoreState, peer: Peer, voter: metapb.Peer): number =>
  peer.lastHeardMs?.get(voter.id) ?? store.neighbours.lastHeardMs(voter.storeId) ?? Number.NEGATIVE_INFINITY

// ---- the new membership

type Next =
  | { readonly _tag: "Changed"; readonly region: metapb.Region }
  | { readonly _tag: "Unchanged" }
  | (RegionError & { readonly _tag: "Refused" })

/** The region after the changes. conf_ver rises by one for each changed peer. Pure, so that all replicas compute the same. */
export const nextRegion = (region: metapb.Region, changes: ReadonlyArray<Change>): Next => {
  const joint = isJoint(region)
  if (changes.length === 0) return joint ? leave(region) : { _tag: "Unchanged" }
  if (joint) return refuseChange(region, "is in a joint configuration, which must be left first")
  const enterJoint = changes.length > 1
  let peers: ReadonlyArray<metapb.Peer> = region.peers
  let changed = 0
  const seen = new Set<number>()
  for (const change of changes) {
    const peer = change.peer
    if (peer === undefined || peer.id === 0 || peer.storeId === 0)
      return refuseChange(region, "a change does not name its peer")
    if (seen.has(peer.id)) return refuseChange(region, `two changes of peer ${peer.id} in one entry`)
    seen.add(peer.id)
    const next = changeOne(region, peers, change.changeType, peer, enterJoint)
    if (!Array.isArray(next)) return next as RegionError & { _tag: "Refused" }
    if (next !== peers) changed++
    peers = next
  }
  if (changed === 0) return { _tag: "Unchanged" }
  if (!peers.some(staysVoter)) return refuseChange(region, "would have no voter")
  const next = withPeers(region, peers, changed)
  // Raft enters a joint configuration whenever an entry has several changes. If these change only learners, no peer of the
  // region gets a joint role. The scheduler then does not know that the region must leave the joint configuration, and Raft
  // rejects all later changes. Source: tikv `check_conf_change`.
  if (enterJoint && !isJoint(next)) {
    return refuseChange(region, "several changes in one entry, none of a voter: propose them one by one")
  }
  return { _tag: "Changed", region: next }
}

/** The peers after one change. Returns the same array if the change has no effect. */
const changeOne = (
  region: metapb.Region,
  peers: ReadonlyArray<metapb.Peer>,
  type: eraftpb.ConfChangeType,
  peer: metapb.Peer,
  enterJoint: boolean
): ReadonlyArray<metapb.Peer> | Next => {
  const onStore = peers.find((one) => one.storeId === peer.storeId)
  const byId = peers.find((one) => one.id === peer.id)
  if (byId !== undefined && byId.storeId !== peer.storeId) {
    return refuseChange(region, `peer ${peer.id} is on store ${byId.storeId}, not on ${peer.storeId}`)
  }
  if (type === ConfChangeType.RemoveNode) {
    if (byId === undefined) return peers
    if (enterJoint && isVoter(byId)) {
      return refuseChange(region, `a joint change demotes voter ${peer.id} first, it cannot remove it`)
    }
    return peers.filter((one) => one !== byId)
  }
  if (type !== ConfChangeType.AddNode && type !== ConfChangeType.AddLearnerNode) {
    return refuseChange(region, `unknown conf change type ${type}`)
  }
  if (onStore !== undefined && onStore.id !== peer.id) {
    return refuseChange(region, `store ${peer.storeId} already holds peer ${onStore.id}`)
  }
  const wantsVoter = type === ConfChangeType.AddNode
  if (onStore === undefined) {
    const role = !wantsVoter ? PeerRole.Learner : enterJoint ? PeerRole.IncomingVoter : PeerRole.Voter
    return [...peers, { id: peer.id, storeId: peer.storeId, role, isWitness: false }]
  }
  if (wantsVoter === isVoter(onStore)) return peers
  const role = wantsVoter
    ? enterJoint
      ? PeerRole.IncomingVoter
      : PeerRole.Voter
    : enterJoint
      ? PeerRole.DemotingVoter
      : PeerRole.Learner
  return peers.map((one) => (one === onStore ? { ...one, role } : one))
}

const leave = (region: metapb.Region): Next => {
  let changed = 0
  const peers = region.peers.map((peer) => {
    if (peer.role !== PeerRole.IncomingVoter && peer.role !== PeerRole.DemotingVoter) return peer
    changed++
    return { ...peer, role: peer.role === PeerRole.IncomingVoter ? PeerRole.Voter : PeerRole.Learner }
  })
  return { _tag: "Changed", region: withPeers(region, peers, changed) }
}

/** True for a voter of the incoming configuration, which is the only one if the region is not in a joint configuration. */
const staysVoter = ({ role }: metapb.Peer): boolean => role === PeerRole.Voter || role === PeerRole.IncomingVoter

const withPeers = (region: metapb.Region, peers: ReadonlyArray<metapb.Peer>, changed: number): metapb.Region => {
  const { confVer, version } = epochOf(region)
  return { ...region, peers: [...peers], regionEpoch: { confVer: confVer + changed, version } }
}

const refuseChange = (region: metapb.Region, why: string): RegionError & { readonly _tag: "Refused" } => ({
  _tag: "Refused",
  message: `region ${region.id}: ${why}`
})

// ---- applying

export const applyConfChange = (store: StoreState, pass: ApplyPass, apply: PeerApply, entry: Entry): AdminOutcome => {
  const { region, peer } = apply
  const { index, term } = entry
  const noEffect = (result: AdminDone | RegionError): AdminOutcome => {
    apply.after.push({ type: "confChange", index, term, change: undefined, region, summary: "" })
    return { result }
  }
  const command = entry.data.length === 0 ? undefined : decodeCommand(decodeConfChange(entry.data).context)
  if (command !== undefined && (command.type !== "admin" || command.admin.type !== "changePeers")) {
    throw new CommandError({ message: `a conf change entry that holds a ${command.type} command` })
  }
  const changes = command?.admin.type === "changePeers" ? command.admin.changes : []
  if (command !== undefined && command.header.epoch.confVer !== epochOf(region).confVer) {
    return noEffect(epochNotMatch(store, region, epochOf(region).version))
  }
  const next = nextRegion(region, changes)
  if (next._tag === "Refused") return noEffect(next)
  if (next._tag === "Unchanged") return noEffect({ _tag: "AdminDone", regions: [region] })
  apply.region = next.region
  apply.after.push({
    type: "confChange",
    index,
    term,
    change: changes.length === 0 ? leaveJoint : confChangeOf(changes, entry.data),
    region: next.region,
    summary: describeChanges(changes)
  })
  if (findPeerById(next.region, peer.id) === undefined) apply.removed = true
  else putRegionState(pass.batch, { kind: "Normal", region: next.region, removedPeerId: 0 })
  return { result: { _tag: "AdminDone", regions: [next.region] } }
}

export const publishConfChange = (
  store: StoreState,
  peer: Peer,
  after: Extract<AfterApply, { type: "confChange" }>
): void => {
  if (after.change === undefined) {
    peer.raft.applyConfChangeRejected(after.index)
    return
  }
  const { region } = after
  const before = peer.region
  peer.raft.applyConfChange(after.change, after.index)
  peer.lastConfChange = { index: after.index, term: after.term }
  store.regions.change(peer, region, "members")
  peer.peerCache = undefined
  peer.size.onMembersChanged(store.nowMs)
  if (peer.lastHeardMs !== undefined) {
    for (const id of peer.lastHeardMs.keys()) if (findPeerById(region, id) === undefined) peer.lastHeardMs.delete(id)
    for (const { id } of region.peers)
      if (id !== peer.id && !peer.lastHeardMs.has(id)) peer.lastHeardMs.set(id, store.nowMs)
  }
  store.counters.confChangesApplied++
  store.emit({
    type: "ConfChangeApplied",
    storeId: store.storeId,
    regionId: peer.regionId,
    region,
    summary: after.summary
  })
  if (!peer.isLeader) return
  heartbeatNow(store, peer)
  startTombstoneResend(store, peer, before)
}
