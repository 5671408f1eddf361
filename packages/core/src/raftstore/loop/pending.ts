/**
 * Counts the waiting and running work of one store, by name. Without requests each count returns to 0. It may rise again for a
 * moment when the store sends a heartbeat, scrubs or compacts its logs. A count that never returns to 0 shows a leak.
 * /metrics, tests and the simulator read the same counts.
 */
import type { StoreState } from "../state/StoreState.ts"

export const pendingOf = (store: StoreState): ReadonlyMap<string, number> => {
  const counts = {
    messages: store.mailbox.size + store.gathering.heldWrites,
    writeBytes: store.openWrites.bytes,
    proposals: 0,
    reads: 0,
    readIndexQuestions: 0,
    readsInRaft: 0,
    splits: 0,
    merges: 0,
    entriesToApply: 0,
    peersToDestroy: store.logDestroys.length,
    damageToRecord: store.damageDue.length,
    commitNotices: store.commitsDue.size,
    truncations: store.logGcDue.size,
    hashes: store.hashesDue.length,
    views: store.viewsToClose.length,
    recoveries: store.recoveriesDue.length,
    garbageRanges: store.garbage.size,
    snapshotsToSend: store.outgoing.size,
    snapshotsToReceive: store.incoming.size
  }
  for (const peer of store.peers.values()) {
    if (peer.destroyOrder !== undefined) counts.peersToDestroy++
    // A damaged peer has answered its requests, and does nothing more until it is removed.
    if (peer.damaged !== undefined) continue
    counts.proposals += peer.proposals.size + (peer.pendingWrites?.length ?? 0)
    counts.reads += peer.reads.size
    counts.readIndexQuestions += peer.reads.questions
    counts.readsInRaft += peer.raft.pendingReads
    counts.entriesToApply += peer.applyBacklog.length
    if (peer.pendingSplit !== undefined) counts.splits++
    if (peer.freeze !== undefined || peer.mergeRound !== undefined) counts.merges++
  }
  const pending = new Map(Object.entries(counts))
  if (store.phase !== "running") return pending
  for (const [name, worker] of Object.entries(store.services.workers)) {
    const { running, waiting } = worker.pending()
    pending.set(`${name}Tasks`, running + waiting)
  }
  return pending
}
