/** Tracks the peers that catch up from a snapshot (state/CatchUp.ts), and describes them for the region's heartbeat. */
import { findPeerById, type metapb, pdpb } from "@reefkv/wire"
import type { CatchUp } from "../state/CatchUp.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { slowTransferMs } from "../workers/snapshot/Transfer.ts"

/** Called at each tick. */
export const watchCatchUps = (store: StoreState): void => {
  const { config, nowMs, outgoing } = store
  for (const one of outgoing.catchUps()) {
    const peer = store.peers.get(one.regionId)
    const isLeader = peer?.isLeader === true && peer.raft.term === one.term
    const progress = isLeader ? peer.raft.status().progress.get(one.peerId) : undefined
    if (outgoing.isSending(one.regionId, one.peerId)) {
      one.countSentBytes(nowMs)
      // Abandon a transfer that Raft no longer needs only if it is slow. A fast transfer ends soon anyway, and the
      // receiver can discard the snapshot.
      if (progress?.state === "snapshot" || !one.transfer.isSlow) continue
      one.transfer.abandon(isLeader ? "the peer was removed or has caught up" : "the region's leader has changed")
    } else if (peer === undefined || progress === undefined) outgoing.forget(one)
    else {
      one.watchWrites(peer.lastWriteIndex, nowMs)
      if (progress.match < peer.storage.applyState.truncatedIndex) continue
      const roundMs = config.electionTicks * config.raftTickMs
      if (one.onMatch(progress.match, peer.appliedIndex, roundMs, nowMs)) outgoing.forget(one)
    }
  }
}

const catchUpsOf = (store: StoreState, peer: Peer): ReadonlyArray<CatchUp> =>
  store.outgoing.catchUpsOf(peer.regionId).filter(({ term }) => term === peer.raft.term)

/**
 * For each peer that has received its snapshot and is still behind, returns the index after which the peer needs the
 * log.
 */
export const replayIndexes = (store: StoreState, peer: Peer): Array<number> =>
  catchUpsOf(store, peer).flatMap(({ neededIndex, phase }) => (phase === "replaying" ? (neededIndex ?? []) : []))

/**
 * Abandons the catch-ups that need entries up to `index`. Called when log GC is about to truncate these entries,
 * because the log has reached its limit.
 */
export const giveUpOutrun = (store: StoreState, peer: Peer, index: number): void => {
  const { nowMs } = store
  for (const one of catchUpsOf(store, peer)) {
    if (index <= (one.neededIndex ?? index)) continue
    const { phase, transfer } = one
    const link = `the link to store ${findPeerById(peer.region, one.peerId)?.storeId}`
    const idleMs = nowMs - one.activeMs
    const isStalled = idleMs >= slowTransferMs
    const cause = isStalled
      ? `the peer has received nothing for ${Math.round(idleMs / 1000)} s`
      : `${link} is slower than the writes`
    const reason = `${cause}: the Raft log that is kept for the peer has reached twice raftstore.log-gc-count-limit or raftstore.log-gc-bytes-limit`
    if (isStalled) one.onFailed(reason, nowMs)
    else one.onOutrun(reason, index, nowMs)
    // Emit the failure only if the transfer has already ended. A running transfer emits the event itself when it is
    // abandoned.
    if (phase === "sending") transfer.abandon(reason)
    else {
      const at = { storeId: store.storeId, regionId: peer.regionId, index: transfer.index, toPeerId: one.peerId }
      store.emit({ type: "SnapshotSent", ...at, ok: false, bytes: 0, reason })
    }
  }
}

const { Failed, Replaying, Sending, Waiting } = pdpb.CatchUpState
const wireStates = { sending: Sending, replaying: Replaying, failed: Failed } as const

/** One report for each peer that catches up, and for each of `pendingPeers` whose snapshot waits for other transfers. */
export const reportCatchUps = (
  store: StoreState,
  peer: Peer,
  pendingPeers: ReadonlyArray<metapb.Peer>
): Array<pdpb.CatchUp> => {
  const { nowMs, outgoing } = store
  const known = catchUpsOf(store, peer)
  const reports = known.map((one) =>
    pdpb.CatchUp.create({
      peerId: one.peerId,
      state: wireStates[one.phase],
      sentBytes: one.transfer.sentBytes,
      totalBytes: Math.ceil(Math.max(one.transfer.sentBytes, one.transfer.estimatedBytes)),
      idleMs: Math.max(0, Math.round(nowMs - one.progressMs)),
      failures: one.failures,
      failure: one.failure,
      slowerThanWrites: one.outruns > 0
    })
  )
  for (const { id, storeId } of peer.isLeader ? pendingPeers : []) {
    const progressMs = known.some(({ peerId }) => peerId === id) ? undefined : outgoing.queueProgressMs(storeId)
    if (progressMs === undefined) continue
    const idleMs = Math.max(0, Math.round(nowMs - progressMs))
    reports.push(pdpb.CatchUp.create({ peerId: id, state: Waiting, idleMs }))
  }
  return reports
}
