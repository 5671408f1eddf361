/**
 * Region heartbeats to the scheduler. A leader sends a region heartbeat in each interval, and at once when the leader, the members or
 * the range have changed, or when a pending peer has received its data. The scheduler client keeps only the newest unsent
 * heartbeat per region: the loop never waits for the scheduler.
 */
import { epochOf, type metapb, type PeerId, pdpb, type RegionId } from "@reefkv/wire"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { reportCatchUps } from "./catchUp.ts"

/** Counts read keys for the next heartbeats. The bytes read are estimated from the region's average size per key. */
export const onKeysRead = (
  store: StoreState,
  regionId: RegionId,
  keys: number,
  at?: ReadonlyArray<Uint8Array>
): void => {
  const peer = store.peers.get(regionId)
  if (peer === undefined) return
  const bytes = (keys * peer.size.bytes) / Math.max(1, peer.size.keys)
  peer.report.keysRead += keys
  peer.report.bytesRead += bytes
  peer.report.keysInWindow += keys
  if (at !== undefined && peer.report.sampler?.count(keys)) peer.report.sampler.sample(at)
  store.counters.keysRead += keys
  store.counters.bytesRead += bytes
}

export const heartbeatNow = (store: StoreState, peer: Peer): void => {
  if (peer.isLeader && peer.isInitialized && !peer.destroyed) sendRegionHeartbeat(store, peer)
}

export const heartbeatAll = (store: StoreState): void => {
  for (const peer of store.peers.values()) heartbeatNow(store, peer)
}

/**
 * Sends a region heartbeat. Unlike `heartbeatNow`, this also works for the child of a split, which is still
 * campaigning.
 */
export const sendRegionHeartbeat = (store: StoreState, peer: Peer): void => {
  peer.report.nextMs = store.nowMs + store.config.regionHeartbeatIntervalMs
  const interval = intervalSince(store, peer.report.sentAtSeconds || store.startedAtSeconds)
  store.services.scheduler.regionHeartbeat(regionHeartbeat(store, peer, interval))
  peer.report.sentAtSeconds = interval.endTimestamp
  peer.report.bytesWritten = 0
  peer.report.keysWritten = 0
  peer.report.bytesRead = 0
  peer.report.keysRead = 0
}

/**
 * Returns the interval from `startSeconds` until now, in Unix seconds. If the clock was set back, the interval is empty
 * instead of negative, because PD subtracts unsigned numbers.
 */
export const intervalSince = (store: StoreState, startSeconds: number): pdpb.TimeInterval => {
  const endTimestamp = Math.floor(store.clock.currentTimeMillisUnsafe() / 1000)
  return { startTimestamp: Math.min(startSeconds, endTimestamp), endTimestamp }
}

const regionHeartbeat = (store: StoreState, peer: Peer, interval: pdpb.TimeInterval): pdpb.RegionHeartbeatRequest => {
  const { region } = peer
  const { sampler } = peer.report
  const loadSplitKey = sampler?.version === epochOf(region).version ? sampler.splitKey : undefined
  const pendingPeers = pendingPeersOf(peer)
  // Skip the assignment if both lists are empty, so that most peers keep sharing one empty list.
  if (pendingPeers.length + peer.report.pendingPeerIds.length > 0)
    peer.report.pendingPeerIds = pendingPeers.map((pending) => pending.id)
  return pdpb.RegionHeartbeatRequest.create({
    region,
    leader: peer.meta,
    term: peer.raft.term,
    downPeers: downPeersOf(store, peer),
    pendingPeers,
    catchUps: reportCatchUps(store, peer, pendingPeers),
    bytesWritten: peer.report.bytesWritten,
    keysWritten: peer.report.keysWritten,
    bytesRead: Math.round(peer.report.bytesRead),
    keysRead: peer.report.keysRead,
    interval,
    // Report at least 1 byte, because PD reads 0 as "unknown" and keeps the size from the previous heartbeat.
    approximateSize: Math.max(1, peer.size.bytes),
    approximateKeys: peer.size.keys,
    ...(loadSplitKey && { loadSplitKey })
  })
}

/**
 * Peers that need a snapshot, because the leader's log no longer has their next entry. The child of a split has no leader yet:
 * all its other peers are reported as pending, because a learner of the parent may still wait for its data.
 */
const pendingPeersOf = (peer: Peer): Array<metapb.Peer> => {
  if (!peer.isLeader) return peer.region.peers.filter(({ id }) => id !== peer.id)
  // A hibernating group has no pending peers, because it hibernates only if every peer has the whole log.
  if (peer.hibernating) return []
  const { progress } = peer.raft.status()
  const { truncatedIndex } = peer.storage.applyState
  return peer.region.peers.filter(({ id }) => id !== peer.id && (progress.get(id)?.match ?? 0) < truncatedIndex)
}

const downPeersOf = (store: StoreState, peer: Peer): Array<pdpb.PeerStats> => {
  const down: Array<pdpb.PeerStats> = []
  for (const one of peer.region.peers) {
    if (one.id === peer.id) continue
    // A hibernating group sends no messages: the last message of the peer's store counts instead.
    const heardMs = peer.hibernating ? store.neighbours.lastHeardMs(one.storeId) : peer.lastHeardMs?.get(one.id)
    const silentMs = store.nowMs - (heardMs ?? store.nowMs)
    if (silentMs >= store.config.peerDownMs) down.push({ peer: one, downSeconds: Math.floor(silentMs / 1000) })
  }
  return down
}

/**
 * Called when a follower has acknowledged entries. If that ends the follower's pending state, a region heartbeat is
 * sent at once, because the next step of a scheduler operator may be waiting for this.
 */
export const onAppendConfirmed = (store: StoreState, peer: Peer, from: PeerId): void => {
  if (!peer.report.pendingPeerIds.includes(from)) return
  if (!pendingPeersOf(peer).some(({ id }) => id === from)) heartbeatNow(store, peer)
}
