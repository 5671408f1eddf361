/**
 * Adds region id, both peers and the region epoch to Raft's messages, so that the receiving store can find or create the peer.
 * Then puts them into the store's outbox.
 */
import { epochOf, eraftpb, type metapb, raft_serverpb } from "@reefkv/wire"
import { type Message, MessageType } from "../../raft/message.ts"
import { toRaftMessage } from "../codec/messageCodec.ts"
import type { ConfChangePosition } from "../disk/records.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { startSnapshotSend } from "./snapshotFlow.ts"

const uninitializedEpoch: metapb.RegionEpoch = Object.freeze({ confVer: 0, version: 0 })

export const epochOfPeer = (peer: Peer): metapb.RegionEpoch =>
  peer.isInitialized ? epochOf(peer.region) : uninitializedEpoch

/**
 * True if the message may create the receiving peer. The message then contains the region's range, which must be free
 * on the receiving store.
 */
const mayCreate = (message: Message): boolean =>
  message.type === MessageType.requestVote ||
  message.type === MessageType.requestPreVote ||
  (message.type === MessageType.heartbeat && message.commit === 0)

export const sendAll = (store: StoreState, peer: Peer, messages: ReadonlyArray<Message>): void => {
  for (const message of messages) {
    const to = peer.findPeer(message.to)
    // The receiver was removed, or dropped from the peer cache. Raft repeats its requests, so a lost message does no harm.
    if (to === undefined) continue
    if (message.type === MessageType.snapshot) {
      startSnapshotSend(store, peer, to, message)
      continue
    }
    const range =
      mayCreate(message) && peer.isInitialized ? { start: peer.region.startKey, end: peer.region.endKey } : undefined
    store.send(
      to.storeId,
      toRaftMessage({ regionId: peer.regionId, from: peer.meta, to, epoch: epochOfPeer(peer), range }, message)
    )
  }
}

/**
 * Tells the removed peer `to` to destroy itself. `epoch` is the region's epoch after the removal. `change` is the
 * position of the last conf change that the sender has applied. That position is sent in the fields `commit` and
 * `priority`, and the removed peer stores it in its tombstone (docs/internals/decisions/0009-tombstones-reject-vote-requests.md).
 */
export const sendTombstone = (
  store: StoreState,
  region: { readonly id: number; readonly epoch: metapb.RegionEpoch; readonly change: ConfChangePosition | undefined },
  from: metapb.Peer,
  to: metapb.Peer
): void => {
  const { change } = region
  store.send(
    to.storeId,
    raft_serverpb.RaftMessage.create({
      regionId: region.id,
      fromPeer: from,
      toPeer: to,
      regionEpoch: region.epoch,
      isTombstone: true,
      message:
        change === undefined ? undefined : eraftpb.Message.create({ commit: change.index, priority: change.term })
    })
  )
}

/**
 * Sends a tombstone message from the member `peer`. After a restart or a snapshot, `peer` does not know the position of
 * its last conf change. It then sends the position of its last applied entry, which is also committed and is not before
 * the conf change.
 */
export const sendTombstoneOf = (store: StoreState, peer: Peer, to: metapb.Peer): void => {
  const change = peer.lastConfChange ?? { index: peer.appliedIndex, term: peer.appliedTerm }
  sendTombstone(store, { id: peer.regionId, epoch: epochOf(peer.region), change }, peer.meta, to)
}

/** A message between peers that Raft does not see. */
export const sendExtra = (
  store: StoreState,
  peer: Peer,
  to: metapb.Peer,
  type: raft_serverpb.ExtraMessageType,
  index: number,
  regionId = peer.regionId
): void => {
  store.send(
    to.storeId,
    raft_serverpb.RaftMessage.create({
      regionId,
      fromPeer: peer.meta,
      toPeer: to,
      regionEpoch: epochOfPeer(peer),
      extraMsg: raft_serverpb.ExtraMessage.create({ type, index })
    })
  )
}

/** The position of the conf change in a tombstone message, if it contains one. */
export const confChangePositionOf = ({ message }: raft_serverpb.RaftMessage): ConfChangePosition | undefined =>
  message === undefined || message.commit < 1 || message.priority < 1
    ? undefined
    : { index: message.commit, term: message.priority }
