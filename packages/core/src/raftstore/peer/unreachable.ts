/**
 * Another store did not receive messages. If its connection was closed, its process has probably ended, and the regions that it led need
 * another leader. Their followers then do not wait for the rest of their election timeouts:
 *
 *   1. Store A is killed. Its leaders have sent heartbeats up to `heartbeatTicks` before.
 *   2. Stores B and C see the end of their connections to A.
 *   3. After `electionTicks` without a message of A, when no vote can break its lease, one voter of each region campaigns.
 *   4. If that one cannot win, because its log is behind, the next voter follows `staggerTicks` later.
 *
 * Without step 2 the wait is up to twice as long, and longer still if two voters campaign at the same time.
 */
import { isVoter, type StoreId } from "@reefkv/wire"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { wakePeersOf } from "./hibernate.ts"

/** Longer than an election takes. */
const staggerTicks = 2

export const onUnreachable = (
  store: StoreState,
  { isClosed, storeId }: { readonly storeId: StoreId; readonly isClosed: boolean }
): void => {
  store.stopping?.unreachable.add(storeId)
  wakePeersOf(store, storeId)
  for (const peer of store.peers.values()) {
    // Messages may be lost, so a leader probes its peers there again.
    if (peer.isLeader) {
      for (const one of peer.region.peers) if (one.storeId === storeId) peer.raft.reportUnreachable(one.id)
    } else if (isClosed && peer.leader?.storeId === storeId)
      peer.raft.reportLeaderLost(campaignPositionOf(peer) * staggerTicks)
  }
}

/**
 * The position of this peer among the remaining voters. Which one is first depends on the region, to spread the new
 * leaders. Ids of regions are often multiples of the same number, so their bits are mixed.
 */
const campaignPositionOf = ({ id, leader, region, regionId }: Peer): number => {
  const voters = region.peers.filter((peer) => isVoter(peer) && peer.id !== leader?.id)
  const at = voters.findIndex((peer) => peer.id === id)
  return at < 0 ? 0 : (at + (Math.imul(regionId, 0x9e3779b1) >>> 24)) % voters.length
}
