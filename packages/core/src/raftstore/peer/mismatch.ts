/**
 * Acts on mismatches: rows or logs that differ from their digests, because the disk has lost a write. Reads do not notice them.
 *
 * | where the mismatch is         | what happens                                                                      |
 * | ----------------------------- | --------------------------------------------------------------------------------- |
 * | in the range of a replica     | the peer halts, and the scheduler replaces it (damage.ts)                         |
 * | the same, with no spare voter | the peer is reported and keeps running, but sends no snapshot                     |
 * | outside all regions           | nothing: a range is deleted before a peer gets it                                 |
 * | in the store's records        | the store stops. If it has an only voter, it halts its other peers instead        |
 * | in the log of a group         | its peer is created halted (`logMismatchOf`), unless it is the only voter         |
 *
 * The loop acts on the engine's current list of mismatches, never on the result of a check. A range delete removes a mismatch from
 * that list, so a slow check cannot halt a peer whose data was replaced meanwhile. And because the list names keys and not regions,
 * a mismatch follows its rows through splits, merges and recoveries.
 */
import { EngineError, type EngineService, rejoinAdvice } from "@reefkv/engine"
import { withOnlyCopyAdvice } from "@reefkv/engine/internal"
import { metapb } from "@reefkv/wire"
import { dataFamiliesOf } from "../disk/dataFamilies.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { markDamaged } from "./damage.ts"
import { isOnlyCopy } from "./onlyCopy.ts"

/** While the number of mismatches stays the same, they are compared with the regions only once in this many ticks. */
const recheckTicks = 16

const mismatchesOf = ({ digests }: EngineService): ReadonlyArray<EngineError> => digests?.mismatches() ?? []

/** Called at each tick, because the engine also finds mismatches by itself while it writes. */
export const pollMismatches = (store: StoreState): void => {
  const count = mismatchesOf(store.engine).length
  const isRecheckDue = count + store.mismatchedPeers.size > 0 && store.tick % recheckTicks === 0
  if (count !== store.mismatchCount || isRecheckDue) containMismatches(store)
}

/** Asks the loop to call `containMismatches`. Any fiber may call this. */
export const onMismatchFound = (store: StoreState): void =>
  void store.mailbox.putOnce("mismatches", { type: "result", run: () => containMismatches(store) })

/** Throws if the store must stop. */
export const containMismatches = (store: StoreState, mismatches = mismatchesOf(store.engine)): void => {
  store.mismatchCount = mismatches.length
  const affected = new Map<Peer, EngineError>()
  for (const error of mismatches) for (const peer of ownersOf(store, error)) affected.set(peer, error)
  const ofRecords = mismatches.find(({ cf }) => cf === "raft")
  if (ofRecords !== undefined) for (const peer of containRecords(store, ofRecords)) affected.set(peer, ofRecords)
  for (const peer of store.mismatchedPeers) {
    const { error } = peer.mismatch!
    // Only the engine's list can show that a mismatch is gone.
    const isLasting = error.range === undefined || store.engine.digests === undefined
    if (!peer.destroyed && isLasting) affected.set(peer, error)
    if (affected.has(peer)) continue
    peer.mismatch = undefined
    store.mismatchedPeers.delete(peer)
  }
  for (const [peer, error] of affected) {
    if (peer.damaged !== undefined) continue
    if (mustKeepRunning(store, peer)) reportMismatch(store, peer, error)
    else markDamaged(store, peer, error.message)
  }
}

/** A majority of the voters has other data than this peer (command/consistency). Only a new replica ends that. */
export const containDifference = (store: StoreState, peer: Peer, message: string): void => {
  if (mustKeepRunning(store, peer)) reportMismatch(store, peer, new EngineError({ reason: "corrupt", message }))
  else markDamaged(store, peer, message)
}

/** The peers that have rows in the range of the mismatch, and will keep them. */
export const ownersOf = (store: StoreState, { cf, range }: EngineError): ReadonlyArray<Peer> => {
  if (range === undefined || !dataFamiliesOf(store.engine).some((family) => family === cf)) return []
  return store.regions
    .overlapping(range.start, range.end)
    .map(({ id }) => store.peers.get(id)!)
    .filter((peer) => peer.destroyOrder === undefined && !store.incoming.replacesData(peer.regionId))
}

/**
 * A lost record can belong to any region, so no peer may go on voting. Throws unless the store has an only voter, because a stop would
 * take away the regions that no other store can serve. Returns the peers that keep running.
 */
const containRecords = (store: StoreState, error: EngineError): ReadonlyArray<Peer> => {
  // A peer that has reported a mismatch already may be an only voter whose learners are becoming voters.
  const isKept = (peer: Peer) =>
    isOnlyCopy(store, peer) || (peer.mismatch !== undefined && mustKeepRunning(store, peer))
  const peers = [...store.peers.values()]
  const kept = peers.filter(isKept)
  if (kept.length === 0) {
    const { message, path } = error
    throw new EngineError({ reason: "corrupt", message: `${message}; ${rejoinAdvice}`, path, cause: error })
  }
  for (const peer of peers) if (!isKept(peer)) markDamaged(store, peer, error.message)
  return kept
}

const { DemotingVoter, IncomingVoter, Voter } = metapb.PeerRole

/**
 * True if the region could lose its quorum for good if this peer halted, so that the peer could never be replaced. The peer's votes
 * and its log are sound, so it may go on voting.
 *
 * A peer that was needed halts only under another leader. Otherwise:
 *
 * 1. A is the leader of A and B, and has a mismatch. It applies the conf change that adds C.
 * 2. A halts before B has learned that the change is committed.
 * 3. B still needs the vote of A, and is never elected.
 */
const mustKeepRunning = (store: StoreState, peer: Peer): boolean => {
  if (isOnlyCopy(store, peer) || (peer.mismatch !== undefined && (peer.isLeader || peer.raft.leaderId === 0)))
    return true
  // A joint configuration needs a majority of its old voters, and one of its new voters.
  return [DemotingVoter, IncomingVoter].some((changing) => {
    const voters = peer.region.peers.filter(({ role }) => role === Voter || role === changing)
    return voters.length <= 2 && voters.some(({ id }) => id === peer.id)
  })
}

/** Reports the first mismatch of a peer that keeps running: by an event, and then in each store heartbeat. */
export const reportMismatch = (store: StoreState, peer: Peer, error: EngineError): void => {
  if (peer.mismatch !== undefined) return
  // A mismatch in the store's records gets one event, however many regions the store has.
  const isReported = error.cf === "raft" && hasReportedRecords(store)
  peer.mismatch = { error, handOvers: 0, nextHandOverTick: 0 }
  store.mismatchedPeers.add(peer)
  store.nextStoreHeartbeatMs = store.nowMs
  if (isReported) return
  const { id: peerId, regionId } = peer
  const message = withAdvice(store, peer, error.message)
  store.emit({ type: "PeerDamaged", storeId: store.storeId, regionId, peerId, message, isServing: true })
}

const hasReportedRecords = (store: StoreState): boolean => {
  for (const { mismatch } of store.mismatchedPeers) if (mismatch?.error.cf === "raft") return true
  return false
}

const withAdvice = (store: StoreState, peer: Peer, message: string): string => {
  if (peer.region.peers.length === 1) return withOnlyCopyAdvice(message, store.services.engineKind)
  return isOnlyCopy(store, peer)
    ? `${message}; the region has no other voter, so this replica keeps serving, but sends no snapshot to its learners. Keep the directory, and see docs/guide/recovery.md, "Lost writes"`
    : `${message}; the region has no quorum without this replica, so the replica keeps voting until it is replaced`
}
