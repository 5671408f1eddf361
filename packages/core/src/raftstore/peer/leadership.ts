/**
 * Reacts to a change of a peer's leader: handles the requests that wait at the peer, and notifies observers and the
 * scheduler.
 */
import { heardFrom, type Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { heartbeatNow } from "./heartbeats.ts"

/**
 * After a leader has stepped down, its proposals wait this many election timeouts for their outcome; see proposals.ts.
 */
const graceElectionTimeouts = 2

/** Called for each Ready. */
export const onLeadership = (store: StoreState, peer: Peer): void => {
  const { raft, regionId } = peer
  const { storeId } = store
  const ledTerm = raft.isLeader ? raft.term : 0
  if (ledTerm !== peer.seen.ledTerm) {
    const lostTerm = peer.seen.ledTerm
    peer.seen.ledTerm = ledTerm
    // Handle the lost term even if the peer already leads a later term: the requests of the lost term must stop
    // waiting.
    if (lostTerm !== 0) onLost(store, peer, lostTerm)
    // Report a damaged leader as not leading, so that observers do not read its rows (voteWhileDamaged.ts).
    store.regions.onRole(regionId, ledTerm !== 0 && peer.damaged === undefined, raft.term)
    if (ledTerm !== 0) {
      peer.lastHeardMs = heardFrom(peer, () => store.nowMs)
      store.emit({ type: "LeaderElected", storeId, regionId, peerId: peer.id, term: ledTerm })
      heartbeatNow(store, peer)
      store.stopping?.onLeader(regionId, store.tick)
    }
  }
  // Compare the term too: between two Readies, the same leader may have been elected again in a later term.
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
  peer.forgetRangeChanges()
  peer.proposals.onLeadershipLost(store.nowMs + graceElectionTimeouts * config.electionTicks * config.raftTickMs)
  const error = peer.notLeader()
  peer.reads.onLeaderChange(error, answers)
  const split = peer.pendingSplit
  if (split !== undefined) {
    // Cancel the split. If the scheduler's ids for it arrive later, they are discarded.
    peer.pendingSplit = undefined
    if (split.caller !== undefined) answers.add(split.caller.answer, error)
  }
  store.emit({ type: "LeaderLost", storeId: store.storeId, regionId: peer.regionId, peerId: peer.id, term })
}
