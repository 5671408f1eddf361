/** Submits one replica after the other to the scrub worker, in the order of their region ids. */
import { EngineError } from "@reefkv/engine"
import { nextKey } from "@reefkv/wire"
import { Cause } from "effect"
import { isFailedRead } from "../disk/unreadable.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { containReadDamage, isClearedByScrub } from "./damage.ts"

/** Called in each `scrubIntervalMs`. Skips damaged and empty peers, and those whose data is being replaced by a snapshot. */
export const scrubNext = (store: StoreState): void => {
  if (store.scrubbing) return
  let next: Peer | undefined
  let first: Peer | undefined
  for (const peer of store.peers.values()) {
    if (peer.damaged !== undefined || !peer.isInitialized || peer.isReplacing) continue
    if (first === undefined || peer.regionId < first.regionId) first = peer
    if (peer.regionId > store.lastScrubbedRegionId && (next === undefined || peer.regionId < next.regionId)) next = peer
  }
  const peer = next ?? first
  store.lastScrubbedRegionId = peer?.regionId ?? 0
  store.scrubbing = true
  // The scrub skips the digests until verifyAtStart.ts has finished comparing them.
  const task = { region: peer?.region, allRecords: next === undefined, verifies: store.isVerified }
  store.offLoop(store.services.workers.scrub, task, (answer) => {
    store.scrubbing = false
    if (answer._tag === "Cancelled") return
    store.counters.scrubs++
    // The damaged data was deleted with the peer, so the findings must not halt the region's next peer.
    if (peer?.destroyed && answer._tag === "Done") return
    const found = answer._tag === "Done" ? answer.value : [Cause.squash(answer.cause)]
    for (const error of found) if (!containReadDamage(store, error, peer?.regionId)) throw error
    // The error of a failed read does not say whether it was in the replica or in the store's records.
    const failed = found.find(isFailedRead)
    if (task.allRecords && failed !== undefined) containReadDamage(store, failed, undefined)
    if (peer === undefined || found.length > 0) return
    const known = store.servedDamage.get(peer.regionId)
    if (known !== undefined && isClearedByScrub(known) && !failsAgain(store, known))
      store.servedDamage.delete(peer.regionId)
  })
}

/**
 * True if the key of a known error still cannot be read. A successful scrub does not prove that it can, because the key
 * may be a record of the store, or belong to a region that was split off.
 */
const failsAgain = ({ engine }: StoreState, { cf, key }: EngineError): boolean => {
  if (cf === undefined || key === undefined) return false
  try {
    engine.latest.scan(cf, { start: key, end: nextKey(key), limit: 1 }, () => {})
    return false
  } catch (error) {
    if (error instanceof EngineError) return true
    throw error
  }
}
