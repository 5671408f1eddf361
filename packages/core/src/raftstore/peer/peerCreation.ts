/**
 * Finds or creates the peer that a Raft message is addressed to. If neither is possible, the message is dropped.
 *
 *   the store has a peer of the region
 *     ├─ with the addressed id ─▶ it gets the message; a vote request from a removed peer gets a tombstone message
 *     ├─ with a lower id ───────▶ that peer is destroyed; the next message can create the addressed peer
 *     └─ with a higher id ──────▶ dropped
 *   the store has no peer of the region
 *     ├─ the region has merged into another region ─▶ dropped; a vote request gets a tombstone message
 *     ├─ a tombstone has the same or a higher id ───▶ dropped; a vote request is answered
 *     ├─ the directory is known to be an older copy that may have forgotten the peer ─▶ dropped
 *     ├─ a heartbeat shows that the peer once acknowledged entries ─▶ the peer is created halted
 *     ├─ another region covers the range ─▶ dropped; a vote request is kept until that region has split
 *     └─ otherwise ─▶ a vote request or a leader's first heartbeat creates the peer
 *
 * Source: tikv `check_msg`, `check_msg_with_peer_id`, `maybe_create_peer`.
 */
import {
  cloneRegion,
  epochOf,
  eraftpb,
  findPeer,
  findPeerById,
  isEpochStale,
  metapb,
  type PeerId,
  type raft_serverpb
} from "@reefkv/wire"
import { MessageType, makeMessage } from "../../raft/message.ts"
import { fromEraft, mayCreatePeer, toRaftMessage } from "../codec/messageCodec.ts"
import { logMismatchOf } from "../disk/logMismatch.ts"
import { nothingApplied, type RegionState, readRegionState, readRemoval } from "../disk/records.ts"
import { isProvenDamage } from "../disk/unreadable.ts"
import type { Peer } from "../state/Peer.ts"
import { type LogReads, PeerStorage } from "../state/PeerStorage.ts"
import type { StoreState } from "../state/StoreState.ts"
import { haltDamaged, lostEntries, noLog } from "./damage.ts"
import { destroyLater } from "./destroy.ts"
import { answerIfMerged, onMergedElsewhere } from "./mergeSource.ts"
import { confChangePositionOf, sendTombstone, sendTombstoneOf } from "./send.ts"

/**
 * A Raft message with both peers and the sender's region epoch. Messages that lack one of these are dropped earlier.
 */
export interface Addressed {
  readonly message: raft_serverpb.RaftMessage
  readonly from: metapb.Peer
  readonly to: metapb.Peer
  readonly epoch: metapb.RegionEpoch
}

const isVote = (message: eraftpb.Message): boolean =>
  message.msgType === eraftpb.MessageType.MsgRequestVote || message.msgType === eraftpb.MessageType.MsgRequestPreVote

/** Returns the peer that handles the message, or undefined if the message must be dropped. */
export const peerFor = (store: StoreState, { message, from, to, epoch }: Addressed): Peer | undefined => {
  const peer = store.peers.get(message.regionId)
  if (peer === undefined) return maybeCreate(store, { message, from, to, epoch })
  if (to.id > peer.id) {
    destroyLater(store, peer, "stale", { epoch })
    return undefined
  }
  if (to.id < peer.id) return undefined
  if (peer.isInitialized && isStaleSender(peer.region, from, epoch)) {
    if (message.message !== undefined && isVote(message.message)) sendTombstoneOf(store, peer, from)
    return undefined
  }
  if (!peer.isInitialized) peer.memberAtConfVer = Math.max(peer.memberAtConfVer, epoch.confVer)
  peer.rememberPeer(from)
  return peer
}

/**
 * True if the sender was removed from the region: its epoch is older, and `region` does not list it. The tombstone of a peer
 * that never received its data has no member list, so it cannot show that.
 */
const isStaleSender = (region: metapb.Region, from: metapb.Peer, epoch: metapb.RegionEpoch): boolean =>
  region.peers.length > 0 && isEpochStale(epoch, epochOf(region)) && findPeerById(region, from.id) === undefined

const maybeCreate = (store: StoreState, { message, from, to, epoch }: Addressed): Peer | undefined => {
  const raft = message.message
  if (raft === undefined) return undefined
  const state = readRegionState(store.engine.latest, message.regionId)
  if (state !== undefined && answerFromTombstone(store, state, { message, from, to, epoch })) return undefined
  // The directory is an older copy, and this peer may have voted and acknowledged entries after the copy was made. Do
  // not create it again: the scheduler replaces it.
  if (store.services.run.hasForgotten(to.id)) return undefined
  if (raft.msgType === eraftpb.MessageType.MsgHeartbeat && raft.commit > 0) {
    const lost = createUninitialized(store, message.regionId, to, noLog)
    lost.memberAtConfVer = epoch.confVer
    haltDamaged(store, lost, lostEntries(raft.commit, 0))
    return undefined
  }
  if (!mayCreatePeer(raft)) return undefined
  const covered = store.regions.overlapping(message.startKey, message.endKey)
  if (covered.length > 0) {
    // The overlapping region is usually the parent, which has not applied its split here yet. Keep a vote request until
    // it has.
    if (isVote(raft)) store.earlyVotes.add(message, store.nowMs)
    return undefined
  }
  const created = createOrHalt(store, message.regionId, to)
  created.memberAtConfVer = epoch.confVer
  return created
}

/**
 * Creates an uninitialised peer. If the region already has a corrupt log here, the peer is created halted: the vote in
 * that log is lost, so the peer could vote twice in a term. The halted peer exists so that the store reports it and the
 * scheduler replaces it. The halt needs no record, because after a restart the next message halts the peer again.
 */
const createOrHalt = (store: StoreState, regionId: number, to: metapb.Peer): Peer => {
  try {
    const mismatch = logMismatchOf(store.services.raftLog, regionId)
    if (mismatch !== undefined) throw mismatch
    return createUninitialized(store, regionId, to)
  } catch (error) {
    if (!isProvenDamage(error) || error.groupId === undefined) throw error
    const peer = createUninitialized(store, regionId, to, noLog)
    haltDamaged(store, peer, error.message)
    return peer
  }
}

/** True if the tombstone forbids creating the addressed peer. Vote requests are answered. */
const answerFromTombstone = (
  store: StoreState,
  state: RegionState,
  { message, from, to, epoch }: Addressed
): boolean => {
  // This cannot happen, because every region without a tombstone has a peer in the map. If it does, never create a
  // second peer.
  if (state.kind !== "Tombstone") return true
  const removed = removedPeerId(store, state)
  if (to.id > removed && state.mergedInto === undefined) return false
  const raft = message.message
  if (raft === undefined || !isVote(raft) || answerIfMerged(store, state, message)) return true
  if (isStaleSender(state.region, from, epoch)) {
    const change = readRemoval(store.engine.latest, message.regionId)
    sendTombstone(store, { id: message.regionId, epoch: epochOf(state.region), change }, to, from)
  } else if (to.id === removed) answerForRemoved(store, state.region, { message, from, to, epoch })
  return true
}

/**
 * Rejects a vote request that is addressed to a destroyed peer. The rejection's commit index is the position of the
 * conf change that removed the peer. Without that index, the remaining voter could wait forever for this vote
 * (docs/internals/decisions/0009-tombstones-reject-vote-requests.md).
 */
const answerForRemoved = (store: StoreState, region: metapb.Region, { message, from, to }: Addressed): void => {
  const asked = fromEraft(message.message)
  const removal = readRemoval(store.engine.latest, message.regionId)
  // A valid vote request has a term above 0.
  if (asked === undefined || asked.term < 1 || removal === undefined) return
  const isPreVote = asked.type === MessageType.requestPreVote
  const refusal = makeMessage({
    type: isPreVote ? MessageType.requestPreVoteResponse : MessageType.requestVoteResponse,
    to: from.id,
    from: to.id,
    // A pre-vote request carries the candidate's next term. Reject with its current term, so that the rejection does
    // not raise the candidate's term.
    term: isPreVote ? asked.term - 1 : asked.term,
    reject: true,
    commit: removal.index,
    commitTerm: removal.term
  })
  const envelope = { regionId: message.regionId, from: to, to: from, epoch: epochOf(region) }
  store.send(from.storeId, toRaftMessage(envelope, refusal))
}

/** Returns the id of the removed peer. If the tombstone does not record it, it is looked up in the region's members. */
const removedPeerId = (store: StoreState, state: RegionState): PeerId =>
  state.removedPeerId !== 0 ? state.removedPeerId : (findPeer(state.region, store.storeId)?.id ?? 0)

/** Creates an empty peer. It votes, and waits for a snapshot or for the split of its parent. */
const createUninitialized = (
  store: StoreState,
  regionId: number,
  meta: metapb.Peer,
  raftLog: LogReads = store.services.raftLog
): Peer => {
  const region = metapb.Region.create({ id: regionId, regionEpoch: { confVer: 0, version: 0 } })
  const storage = new PeerStorage(raftLog, region, nothingApplied, store.outgoing)
  // If a log exists, the peer ran before a restart, and may have promised a leader to ignore vote requests. It then
  // keeps the default period without votes.
  const voteQuietTicks = raftLog.group(regionId) === undefined ? 0 : undefined
  const peer = store.makePeer({ region, meta: { ...meta }, storage, voteQuietTicks })
  store.regions.add(peer, "message")
  store.counters.peersCreated++
  return peer
}

/**
 * Handles another peer's report that this peer was removed. The message can arrive late, when the store already has a
 * newer peer of the region. So it counts only if it names exactly this peer's id and a newer epoch.
 */
export const onTombstoneMessage = (store: StoreState, { message, to, epoch }: Addressed): void => {
  const peer = store.peers.get(message.regionId)
  if (peer === undefined || peer.id !== to.id) return
  if (message.mergeTarget?.regionEpoch !== undefined) {
    onMergedElsewhere(store, peer, cloneRegion(message.mergeTarget))
    return
  }
  const own = peer.region.regionEpoch
  if (own !== undefined && !isEpochStale(own, epoch)) return
  destroyLater(store, peer, "stale", { epoch, removal: confChangePositionOf(message) })
}
