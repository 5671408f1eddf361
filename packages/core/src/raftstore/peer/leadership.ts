/** A peer's leader has changed: handles the requests that wait at the peer, and notifies observers and the scheduler. */
import { heardFrom, type Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { heartbeatNow } from "./heartbeats.ts"

/** The grace period of proposals after their leader has stepped down, in election timeouts; see proposals.ts. */
const graceElectionTimeouts = 2

/** Called for each Ready. */
export const onLeadership = (store: StoreState, peer: Peer): void => {
  const { raft, regionId } = peer
  const { storeId } = store
  const ledTerm = raft.isLeader ? raft.term : 0
  if (ledTerm !== peer.seen.ledTerm) {
    const lostTerm = peer.seen.ledTerm
    peer.seen.ledTerm = ledTerm
    // This applies even if the peer leads again in a later term: the requests of the earlier term must stop waiting.
    if (lostTerm !== 0) onLost(store, peer, lostTerm)
    // Observers must not read the rows of a damaged leader (voteWhileDamaged.ts).
    store.regions.onRole(regionId, ledTerm !== 0 && peer.damaged === undefined, raft.term)
    if (ledTerm !== 0) {
      peer.lastHeardMs = heardFrom(peer, () => store.nowMs)
      store.emit({ type: "LeaderElected", storeId, regionId, peerId: peer.id, term: ledTerm })
      heartbeatNow(store, peer)
      store.stopping?.onLeader(regionId, store.tick)
    }
  }
  // Between two Readies the same peer can have become leader again, in a later term.
  if (raft.leaderId !== peer.seen.leaderId || (raft.leaderId !== 0 && raft.term !== peer.seen.leaderTerm)) {
    peer.seen.leaderId = raft.leaderId
    peer.seen.leaderTerm = raft.term
    peer.reads.onLeaderChange(peer.notLeader(), store.answers)
    if (peer.reads.waiting.length > 0) store.touch(peer)
    peer.leaderHeardMs = store.nowMs
  }
}

const onLost = (store: StoreState, peer: Peer, term: number): void => {
  const { config, answers } = store
  peer.lastHeardMs = undefined
  peer.rangeChangeIndex = 0
  peer.proposals.onLeadershipLost(store.nowMs + graceElectionTimeouts * config.electionTicks * config.raftTickMs)
  const error = peer.notLeader()
  peer.reads.onLeaderChange(error, answers)
  const split = peer.pendingSplit
  if (split !== undefined) {
    // Ids that arrive later are discarded.
    peer.pendingSplit = undefined
    if (split.caller !== undefined) answers.add(split.caller.answer, error)
  }
  store.emit({ type: "LeaderLost", storeId: store.storeId, regionId: peer.regionId, peerId: peer.id, term })
}
