/** Steps the messages of other stores into the Raft nodes of their peers, and creates a peer if a message allows it. */
import { raft_serverpb } from "@reefkv/wire"
import { MessageType } from "../../raft/message.ts"
import { fromEraft } from "../codec/messageCodec.ts"
import { readRegionState } from "../disk/records.ts"
import type { Peer } from "../state/Peer.ts"
import { isGivenIn, readTsOf } from "../state/reads.ts"
import type { StoreState } from "../state/StoreState.ts"
import { lostEntries, markDamaged } from "./damage.ts"
import { onAppendConfirmed } from "./heartbeats.ts"
import { onExtraMessage, wakeByMessage } from "./hibernate.ts"
import { answerIfMerged } from "./mergeSource.ts"
import { onTombstoneMessage, peerFor } from "./peerCreation.ts"
import { answerStalePeer, onOwnerAnswer } from "./stalePeer.ts"
import { voteIfLeaderless } from "./voteWhileDamaged.ts"

/**
 * The maximum lifetime of another store's stop notice, in ticks. A stopping store repeats its notice at each tick. The
 * notice must expire before that store is back, even with a long election timeout.
 */
const stopNoticeTicksMax = 10

/** Handles one message from another store. Returns the peer if the message was passed to its Raft node. */
export const onRaftMessage = (store: StoreState, message: raft_serverpb.RaftMessage): Peer | undefined => {
  const { counters } = store
  counters.raftMessagesReceived++
  const { fromPeer: from, toPeer: to, regionEpoch: epoch } = message
  if (from === undefined || to === undefined || epoch === undefined || to.storeId !== store.storeId) {
    counters.raftMessagesDropped++
    return undefined
  }
  if (message.isTombstone) {
    onOwnerAnswer(store, message)
    onTombstoneMessage(store, { message, from, to, epoch })
    return undefined
  }
  store.neighbours.onHeard(from.storeId, store.nowMs)
  store.stopping?.unreachable.delete(from.storeId)
  if (message.regionId === 0) {
    // A keep-alive message (hibernate.ts). Its context is not empty if the store is stopping (command/gracefulStop.ts).
    const untilTick = store.tick + Math.min(store.config.electionTicks, stopNoticeTicksMax)
    if (message.extraCtx.length > 0) store.stoppingStores.set(from.storeId, untilTick)
    if (store.isStopping(from.storeId)) store.pace.stopped.add(from.storeId)
    else store.pace.stopped.delete(from.storeId)
    if (message.probe !== undefined) store.neighbours.onProbe(from.storeId, message.probe, store.nowMs)
    return undefined
  }
  if (message.extraMsg?.type === raft_serverpb.ExtraMessageType.MsgCheckStalePeer) {
    const member = store.peers.get(message.regionId)
    if (member !== undefined) answerStalePeer(store, member, from, message.extraMsg.index)
    else answerIfMerged(store, readRegionState(store.engine.latest, message.regionId), message)
    return undefined
  }
  const peer = peerFor(store, { message, from, to, epoch })
  if (peer?.isHalted) voteIfLeaderless(store, peer, message.message?.msgType)
  if (peer === undefined || peer.destroyOrder !== undefined || peer.isHalted) {
    counters.raftMessagesDropped++
    return undefined
  }
  if (message.extraMsg !== undefined) {
    onExtraMessage(store, peer, from, message.extraMsg)
    store.touch(peer)
    return undefined
  }
  const raft = fromEraft(message.message)
  // Drop snapshot messages here: a valid snapshot arrives as a stream together with its data (snapshotFlow.ts).
  if (raft === undefined || raft.type === MessageType.snapshot) {
    counters.raftMessagesDropped++
    return undefined
  }
  if (raft.type === MessageType.readIndex && peer.isLeader) {
    // A damaged leader gives no read index, because its observers do not track locks. The follower asks again after the
    // leader transfer.
    if (peer.damaged !== undefined) return undefined
    const context = raft.entries[0]?.data
    const ts = readTsOf(context)
    const run = () => void onRaftMessage(store, message)
    const askAgain = () => void store.mailbox.put({ type: "result", run })
    if (ts !== 0n && !store.regions.allowsReplicaRead(peer.regionId, ts, askAgain, isGivenIn(context))) return undefined
  }
  if (raft.type === MessageType.heartbeat && raft.term >= peer.raft.term && raft.commit > peer.raft.lastIndex) {
    markDamaged(store, peer, lostEntries(raft.commit, peer.raft.lastIndex))
    return undefined
  }
  wakeByMessage(store, peer, raft.type)
  if (peer.lastHeardMs !== undefined) peer.lastHeardMs.set(from.id, store.nowMs)
  if (raft.type === MessageType.append || raft.type === MessageType.heartbeat) peer.leaderHeardMs = store.nowMs
  peer.raft.setNow(store.leaseNowMs)
  const refusal = peer.raft.step(raft)
  if (refusal === "conflictsWithCommitted") {
    markDamaged(
      store,
      peer,
      "it has committed other entries than its leader: the other replicas were put back to older copies"
    )
  }
  if (refusal !== undefined) counters.raftMessagesDropped++
  else if (raft.type === MessageType.appendResponse) onAppendConfirmed(store, peer, from.id)
  store.touch(peer)
  return peer
}
