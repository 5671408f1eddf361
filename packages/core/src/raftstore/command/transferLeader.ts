/**
 * Transfers the leadership to another voter. The command is not a log entry, and its caller is answered when it is accepted.
 *
 *   accepted ── the target responds, with all entries that were committed by then ──▶ Raft's transfer ─▶ TimeoutNow
 *            └─ it does not within an election timeout ──▶ dropped
 *
 * During Raft's transfer proposals are rejected and the lease is not valid, for up to an election timeout. Requests that arrive
 * then are held (heldRequests.ts). So the leader first waits for a response of the target, and serves as usual meanwhile: a
 * target that is dead, frozen or far behind delays no request. Source: tikv `pre_transfer_leader`.
 */
import { findPeerById, formatPeer, isVoter, type metapb, type PeerId } from "@reefkv/wire"
import type { AdminDone, Answer } from "../contract/Router.ts"
import { wake } from "../peer/hibernate.ts"
import type { Peer, WantedTransfer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { proposePending } from "./propose.ts"

/**
 * Accepts a leader transfer to `target`, and pings the followers. `others` are further acceptable targets. The first
 * target that responds gets the leadership.
 */
export const transferLeader = (
  store: StoreState,
  peer: Peer,
  target: metapb.Peer,
  answer: Answer<AdminDone>,
  others: ReadonlyArray<metapb.Peer> = []
): void => {
  const { raft } = peer
  const message = whyNotTarget(store, peer, target)
  if (message !== undefined) {
    store.answers.add(answer, { _tag: "Refused", message })
    return
  }
  peer.wantedTransfer = undefined
  if (target.id !== peer.id && target.id !== raft.leadTransferee) {
    peer.wantedTransfer = { targets: [...others, target], term: raft.term, commit: raft.commit, sinceTick: store.tick }
    wake(store, peer)
    raft.ping()
    store.touch(peer)
  }
  store.answers.add(answer, { _tag: "AdminDone", regions: [peer.region] })
}

const whyNotTarget = (store: StoreState, peer: Peer, target: metapb.Peer): string | undefined => {
  const to = findPeerById(peer.region, target.id)
  if (to === undefined || !isVoter(to)) {
    return `region ${peer.regionId}: ${formatPeer(target)} is not a voter, so peer ${peer.id} remains leader`
  }
  // Refuse a slow target, which would only transfer the leadership again (handOver.ts). A stopping store accepts it
  // nevertheless, because any successor is better than an election.
  const faster = store.pace.fasterMajority(peer.region.peers.filter(isVoter), to.storeId, store.storeId)
  if (faster.length > 0 && to.id !== peer.id && store.stopping === undefined) {
    return `region ${peer.regionId}: the disk or the network of store ${to.storeId} is much slower than that of the others`
  }
  return store.isStopping(to.storeId) ? `region ${peer.regionId}: store ${to.storeId} is stopping` : undefined
}

/** The transfer that waits for its target, unless it has timed out or was accepted in an earlier term. */
export const waitingTransfer = (store: StoreState, { raft, wantedTransfer }: Peer): WantedTransfer | undefined =>
  wantedTransfer !== undefined &&
  raft.isLeader &&
  raft.term === wantedTransfer.term &&
  store.tick - wantedTransfer.sinceTick <= store.config.electionTicks
    ? wantedTransfer
    : undefined

/**
 * Starts the waiting leader transfer if `from` is one of its targets and has caught up. Called when a peer with a
 * `wantedTransfer` receives a Raft message from peer `from`.
 */
export const startTransferIfReady = (store: StoreState, peer: Peer, from: PeerId): void => {
  const wanted = waitingTransfer(store, peer)
  peer.wantedTransfer = wanted
  const target = wanted?.targets.find(({ id }) => id === from)
  if (wanted === undefined || target === undefined || whyNotTarget(store, peer, target) !== undefined) return
  if ((peer.raft.status().progress.get(from)?.match ?? 0) < wanted.commit) return
  peer.wantedTransfer = undefined
  store.emit({ type: "LeaderTransferStarted", storeId: store.storeId, regionId: peer.regionId, toPeerId: from })
  // Propose the writes that arrived earlier in this pass now, because Raft would reject them during the transfer.
  proposePending(store, peer)
  peer.raft.transferLeader(from)
  peer.transferEndsTick = store.tick + store.config.electionTicks
  store.touch(peer)
}
