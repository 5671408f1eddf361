/**
 * Handles the transport's report that messages to another store were lost. If the connection was closed, that store's
 * process has probably ended, and the regions that it led need new leaders. Their followers then skip the random part
 * of their election timeout:
 *
 * 1. Store A is killed. Its leaders sent their last heartbeats up to `heartbeatTicks` earlier.
 * 2. Stores B and C see their connections to A close.
 * 3. After `electionTicks` without a message from A, its leases have expired, and one voter of each region campaigns.
 * 4. If that voter cannot win because its log is behind, the next voter campaigns `staggerTicks` later.
 *
 * The ordinary election timeout is up to twice as long, and the wait is longer still if two voters campaign at the same
 * time.
 */
import { isVoter, type StoreId } from "@reefkv/wire"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { wakePeersOf } from "./hibernate.ts"

/** The delay between the campaigns of two voters. It is longer than an election takes. */
const staggerTicks = 2

export const onUnreachable = (
  store: StoreState,
  { isClosed, storeId }: { readonly storeId: StoreId; readonly isClosed: boolean }
): void => {
  store.stopping?.unreachable.add(storeId)
  wakePeersOf(store, storeId)
  for (const peer of store.peers.values()) {
    // Messages may have been lost, so a leader goes back to probing its followers on that store.
    if (peer.isLeader) {
      for (const one of peer.region.peers) if (one.storeId === storeId) peer.raft.reportUnreachable(one.id)
    } else if (isClosed && peer.leader?.storeId === storeId)
      peer.raft.reportLeaderLost(campaignPositionOf(peer) * staggerTicks)
  }
}

/**
 * Returns this peer's position in the order in which the remaining voters campaign. The order is rotated by a hash of
 * the region id, to spread the new leaders over the stores. The plain id would not do, because region ids are often
 * multiples of the same number.
 */
const campaignPositionOf = ({ id, leader, region, regionId }: Peer): number => {
  const voters = region.peers.filter((peer) => isVoter(peer) && peer.id !== leader?.id)
  const at = voters.findIndex((peer) => peer.id === id)
  return at < 0 ? 0 : (at + (Math.imul(regionId, 0x9e3779b1) >>> 24)) % voters.length
}
