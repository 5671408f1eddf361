/**
 * A leader sends a tombstone message to each peer that it has removed. From the log alone a removed peer would not learn of its
 * removal if it has no data yet, is far behind, or cannot be reached.
 *
 * The message is repeated, because a hibernating peer can miss it and stay:
 *
 * 1. The link between leader A and hibernating follower B is cut, for too short a time to make A's store count as silent.
 * 2. A removes B, and the tombstone message is lost.
 * 3. The link is restored. The stores send keep-alive messages for their other regions, so B does not wake before its slow
 *    check, ten minutes later.
 */
import { findPeerById, type metapb } from "@reefkv/wire"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { sendTombstoneOf } from "./send.ts"

/**
 * Tombstone messages are resent for this many election timeouts. A link that stays cut wakes the removed peer after 1.5
 * election timeouts (hibernate.ts); the remaining time allows for lost messages.
 */
const resendElectionTimeouts = 10

/** Called on the leader after each conf change. `before` is the region before the change. */
export const startTombstoneResend = (store: StoreState, peer: Peer, before: metapb.Region): void => {
  const untilTick = store.tick + resendElectionTimeouts * store.config.electionTicks
  const removed = before.peers.filter(({ id }) => findPeerById(peer.region, id) === undefined)
  peer.tombstoneResends = [...peer.tombstoneResends, ...removed.map((to) => ({ from: peer, to, untilTick }))]
  for (const to of removed) sendTombstoneOf(store, peer, to)
}

/**
 * Called every few ticks, even if the peer is no longer the leader. After a merge, the target continues to resend the
 * messages of its source.
 */
export const resendTombstones = (store: StoreState, peer: Peer): void => {
  if (peer.tombstoneResends.length === 0) return
  peer.tombstoneResends = peer.tombstoneResends.filter(({ untilTick }) => store.tick <= untilTick)
  for (const { from, to } of peer.tombstoneResends) sendTombstoneOf(store, from, to)
}
