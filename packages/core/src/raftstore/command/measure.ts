/**
 * Scans that correct the estimated size of a region that is below the split limits. The scheduler balances and merges
 * by sizes, and the engine's estimate can be several times too high or too low. Two full regions would then be merged
 * and split again, or an empty region would never be merged.
 */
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
