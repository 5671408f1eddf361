/**
 * Dispatches the messages of a merge. Each message goes from one peer of the source region to another, and names the
 * target region.
 */
import { findPeerById, raft_serverpb } from "@reefkv/wire"
import { readRegionState } from "../../disk/records.ts"
import { answerIfMerged } from "../../peer/mergeSource.ts"
import type { StoreState } from "../../state/StoreState.ts"
import { onDecisionWanted } from "./commit.ts"
import { answerIfFrozen, answerProbe, onMergeAnswer } from "./rounds.ts"

const Type = raft_serverpb.ExtraMessageType

export const isMergeMessage = (message: raft_serverpb.RaftMessage): boolean =>
  message.mergeTarget !== undefined && message.extraMsg !== undefined

export const onMergeMessage = (store: StoreState, message: raft_serverpb.RaftMessage): void => {
  const { extraMsg: extra, fromPeer: from, mergeTarget: target, regionId, toPeer: to } = message
  if (extra === undefined || from === undefined || target?.regionEpoch === undefined || to?.storeId !== store.storeId) {
    store.counters.raftMessagesDropped++
    return
  }
  const subject = { target, index: extra.index }
  // An abort must not depend on the local replica of the source, whose damage may be the reason for the abort.
  if (extra.type === Type.MsgCommitMerge || extra.type === Type.MsgAbortMerge) {
    onDecisionWanted(store, regionId, subject, extra.type === Type.MsgCommitMerge)
    return
  }
  const peer = store.peers.get(regionId)
  if (peer === undefined) {
    answerIfMerged(store, readRegionState(store.engine.latest, regionId), message)
    return
  }
  if (peer.id !== to.id || peer.damaged !== undefined || peer.destroyOrder !== undefined) return
  if (findPeerById(peer.region, from.id) === undefined) return
  switch (extra.type) {
    case Type.MsgMergeProbe:
      answerProbe(store, peer, from, subject)
      return
    case Type.MsgMergeFrozenRequest:
      answerIfFrozen(store, peer, from)
      return
    case Type.MsgMergeProbeResponse:
    case Type.MsgMergeFrozenResponse:
    case Type.MsgWantRollbackMerge:
    case Type.MsgMergeTargetGone:
      onMergeAnswer(store, peer, from, extra)
  }
}
