/** Submits one replica after the other to the scrub worker, in the order of their region ids. */
import { Cause } from "effect"
import { isFailedRead } from "../disk/unreadable.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { containReadDamage } from "./damage.ts"

/** Called in each `scrubIntervalMs`. Skips damaged and empty peers, and those whose data is being replaced by a snapshot. */
export const scrubNext = (store: StoreState): void => {
  if (store.scrubbing) return
  let next: Peer | undefined
  let first: Peer | undefined
  for (const peer of store.peers.values()) {
    if (peer.damaged !== undefined || !peer.isInitialized || store.incoming.replacesData(peer.regionId)) continue
    if (first === undefined || peer.regionId < first.regionId) first = peer
    if (peer.regionId > store.lastScrubbedRegionId && (next === undefined || peer.regionId < next.regionId)) next = peer
  }
  const peer = next ?? first
  store.lastScrubbedRegionId = peer?.regionId ?? 0
  store.scrubbing = true
  // Until it has ended, the check after the start compares the rows with their digests.
  const task = { region: peer?.region, allRecords: next === undefined, verifies: store.isVerified }
  store.offLoop(store.services.workers.scrub, task, (answer) => {
    store.scrubbing = false
    if (answer._tag === "Cancelled") return
    store.counters.scrubs++
    // What the scrub has found is gone with the peer, and must not halt its successor.
    if (peer?.destroyed && answer._tag === "Done") return
    const found = answer._tag === "Done" ? answer.value : [Cause.squash(answer.cause)]
    for (const error of found) if (!containReadDamage(store, error, peer?.regionId)) throw error
    // The error of a failed read does not say whether it was in the replica or in the store's records.
    const failed = found.find(isFailedRead)
    if (task.allRecords && failed !== undefined) containReadDamage(store, failed, undefined)
    if (peer === undefined || found.length > 0) return
    // A value may have been overwritten, or an entry truncated. Rows that a page has lost fail no scan, so that report stays.
    const known = store.servedDamage.get(peer.regionId)
    if ((known?.key ?? known?.groupId) !== undefined) store.servedDamage.delete(peer.regionId)
  })
}
