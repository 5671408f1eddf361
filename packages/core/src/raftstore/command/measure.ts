/**
 * Scans that correct the estimated size of a region that is below the split limits. The scheduler balances and merges
 * by sizes, and the engine's estimate can be several times too high or too low. Two full regions would then be merged
 * and split again, or an empty region would never be merged.
 */
import type { WriteCommand } from "../contract/Router.ts"
import { isFailedRead, isProvenDamage } from "../disk/unreadable.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { startSplitCheck } from "./split.ts"

/** A store scans at most one large region per interval of this length just to measure its size. */
export const slowMeasureMs = 60_000

const hasNeighbour = ({ region }: Peer): boolean => region.startKey.length + region.endKey.length > 0

/**
 * Scans the region if its size is outdated, or if it seems small enough to merge and was never measured. Called with
 * the leader's regular region heartbeat, so that a region is scanned at most once per heartbeat interval.
 */
export const measureIfWorth = (store: StoreState, peer: Peer): void => {
  const { size } = peer
  const { regionSplitBytes, regionSplitKeys } = store.config
  const seemsSmall = size.bytes <= regionSplitBytes / 2 && size.keys <= regionSplitKeys / 2
  if (size.isOutdated || (!size.isMeasured && seemsSmall && hasNeighbour(peer))) startSplitCheck(store, peer, "size")
}

/** Measures one region without recent writes whose size is mostly an estimate. */
export const measureOneQuiet = (store: StoreState): void => {
  for (const peer of store.peers.values()) {
    if (!peer.isLeader || !peer.size.isMostlyEstimated || peer.report.keysWritten > 0 || !hasNeighbour(peer)) continue
    if (peer.damaged !== undefined || peer.destroyOrder !== undefined || store.servedDamage.has(peer.regionId)) continue
    startSplitCheck(store, peer, "size")
    return
  }
}

/** Call it before the put reaches the engine. Followers sample too, because any of them can become the leader. */
export const sampleOverwrite = (store: StoreState, peer: Peer, put: Extract<WriteCommand, { type: "put" }>): void => {
  // This spares embedded databases and single nodes, which have nothing to balance.
  if (peer.region.peers.length === 1) return
  const { overwrites } = peer.size
  const bytes = put.key.length + put.value.length
  if (!overwrites.onPut(bytes, store.config.regionSplitBytes)) return
  let old: Uint8Array | undefined
  try {
    old = store.engine.latest.get(put.cf, put.key)
  } catch (error) {
    // An unreadable old value must not stop the write that replaces it. The put then counts as growth.
    if (!isFailedRead(error) && !isProvenDamage(error)) throw error
  }
  overwrites.onLookup(old === undefined ? 0 : put.key.length + old.length, bytes)
}
