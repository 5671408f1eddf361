/**
 * Decides when a leader sends a new commit index to its followers. A follower needs the index to apply entries, but no
 * client waits for that. A message with only the index costs each follower a pass of its loop and a write, just when
 * the next request arrives.
 *
 * So a leader sends the index with the next entries. If there are no entries within `commitDelayMs`, the timer in this
 * file sends the index alone. A follower that serves a read gets the index together with the read index
 * (`Raft.answerRead`). The commit of a membership change is never delayed.
 *
 * With writes to many regions, most indexes would be sent alone, which nearly doubles the number of messages. So a busy
 * store sends an index only with the region's next entries or heartbeat, until the load drops. Admin commands are
 * exempt from this longer wait: the new regions of a split, for example, have no leader until a follower has applied
 * the split.
 *
 * Source: tikv sets `skip_bcast_commit` too, and sends the index with the next heartbeat.
 */
import { Effect } from "effect"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"

/** A store is busy if its leaders commit this many times within `commitDelayMs`, or if it has this many open writes. */
const busyWrites = 4

const delaysCommits = (store: StoreState, peer: Peer): boolean =>
  store.config.commitDelayMs > 0 && peer.isLeader && peer.region.peers.length > 1

/** Schedules sending the commit index. Called when the peer has committed entries. */
export const noteCommit = (store: StoreState, peer: Peer): void => {
  if (!delaysCommits(store, peer)) return
  store.commitsDue.add(peer)
  store.commitCount++
  store.commitTimer.openUnsafe()
}

/**
 * Schedules sending the commit index even on a busy store. Called when the peer applies an admin command, which its
 * followers should apply soon too.
 */
export const noteAdminCommit = (store: StoreState, peer: Peer): void => {
  if (!delaysCommits(store, peer)) return
  store.adminCommitsDue.add(peer)
  store.commitTimer.openUnsafe()
}

const sendCommits = (store: StoreState, due: Set<Peer>): void => {
  for (const peer of due) {
    if (peer.destroyed || peer.isHalted || peer.hibernating) continue
    peer.raft.sendCommit()
    if (peer.raft.hasReady()) store.touch(peer)
  }
  due.clear()
}

/** One timer for all regions: it runs once per `commitDelayMs` while there are writes, and not at all without them. */
export const driveCommits = (store: StoreState): Effect.Effect<never> => {
  const { adminCommitsDue, commitsDue, commitTimer, mailbox } = store
  const sendLater = (key: string, due: Set<Peer>) =>
    mailbox.putOnce(key, { type: "result", run: () => sendCommits(store, due) })
  let commitsBefore = 0
  const onTimer = (): void => {
    const commits = store.commitCount - commitsBefore
    commitsBefore = store.commitCount
    if (adminCommitsDue.size > 0) sendLater("admin commits", adminCommitsDue)
    if (Math.max(commits, store.openWrites.count) >= busyWrites) return
    commitTimer.closeUnsafe()
    sendLater("commits", commitsDue)
  }
  return Effect.forever(
    Effect.andThen(commitTimer.await, Effect.map(Effect.sleep(store.config.commitDelayMs), onTimer))
  )
}
