/**
 * Group commit for the Raft log: new entries wait until the end of a gathering round, so that the entries of several
 * leaders share one sync. state/Gathering.ts explains when and why.
 *
 * The loop does not take the Ready of a waiting peer, so its entries are not durable, acknowledged or applied. To Raft
 * this looks like one longer pass with more messages. Only a leader's append messages are sent at once, which is safe
 * because they never wait for the sync.
 */
import { Effect } from "effect"
import { sendAll } from "../peer/send.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"

const hasEntries = (peer: Peer): boolean => peer.raft.hasUnstableEntries

/** True if the peer's Ready may be delayed: no caller, merge or removal of the peer depends on it. */
const mayWait = (peer: Peer): boolean =>
  peer.raft.isOnlyAppending &&
  peer.reads.size === 0 &&
  peer.applyBacklog.length === 0 &&
  peer.freeze === undefined &&
  peer.destroyOrder === undefined &&
  peer.damaged === undefined &&
  !peer.destroyed

/**
 * Returns the peers to handle in this pass. While a round is gathering entries, the `touched` peers with new entries
 * are held back. Otherwise the result has all `touched` peers, and all peers that were held back.
 */
export const gatherEntries = (store: StoreState, touched: ReadonlyArray<Peer>): ReadonlyArray<Peer> => {
  const { gathering, waitingPeers } = store
  // If any peer's entries cannot wait, the pass syncs anyway, so no peer is held back.
  const waits = gathering.awaitsEntries && touched.every((peer) => !hasEntries(peer) || mayWait(peer))
  const peers = waits ? leaveWaiting(store, touched) : takeWaiting(store, touched)
  if (waitingPeers.size > 0) gathering.startWaiting(store.nowMs)
  else gathering.stopWaiting(peers.some(hasEntries))
  if (gathering.deadlineMs !== undefined) store.roundTimer.openUnsafe()
  return peers
}

const leaveWaiting = (store: StoreState, touched: ReadonlyArray<Peer>): ReadonlyArray<Peer> => {
  const others: Array<Peer> = []
  for (const peer of touched) {
    if (!hasEntries(peer)) {
      others.push(peer)
      continue
    }
    store.waitingPeers.add(peer)
    if (peer.raft.isLeader) sendAll(store, peer, peer.raft.takeAppends())
  }
  return others
}

const takeWaiting = ({ waitingPeers }: StoreState, touched: ReadonlyArray<Peer>): ReadonlyArray<Peer> => {
  if (waitingPeers.size === 0) return touched
  for (const peer of touched) waitingPeers.add(peer)
  const peers = [...waitingPeers]
  waitingPeers.clear()
  return peers
}

/** Ends a round at its deadline. The timer runs only while something waits. */
export const endRoundsAtDeadline = (store: StoreState): Effect.Effect<never> => {
  const { gathering, mailbox, roundTimer } = store
  const awaitDeadline = (): Effect.Effect<void> => {
    const { deadlineMs } = gathering
    roundTimer.closeUnsafe()
    if (deadlineMs === undefined) return Effect.void
    return Effect.map(Effect.sleep(Math.max(1, Math.ceil(deadlineMs - store.readClockMs()))), () => {
      if (gathering.deadlineMs === deadlineMs) mailbox.putOnce("round", { type: "roundTimeout" })
    })
  }
  return Effect.forever(Effect.flatMap(roundTimer.await, awaitDeadline))
}
