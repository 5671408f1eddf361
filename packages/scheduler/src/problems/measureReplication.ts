/**
 * Measures the progress of a growth or a repair, in one pass over the regions.
 *
 * Only a replica that is missing or lost makes a region incomplete. A move adds its new replica before it removes the
 * old replica, so a moving region stays complete. A voter on a store that is restarting still has its data, so it
 * counts even while the store is silent or the voter is catching up.
 */
import { type metapb, pdpb } from "@reefkv/wire"
import { catchUpOf } from "../cluster/catchUps.ts"
import { isPending, isVoter, type RegionInfo } from "../cluster/RegionInfo.ts"
import { votersAmong } from "../cluster/replicaCounts.ts"
import { isDamagedPeer, isOffline, isTombstone, type StoreInfo } from "../cluster/StoreInfo.ts"
import type { Replication } from "../contract/Replication.ts"
import type { ClusterNow } from "./Survey.ts"

export const measureReplication = (
  now: Pick<ClusterNow, "config" | "livenessOf" | "regions" | "stores">
): Replication => {
  const isLost = (store: StoreInfo): boolean => isTombstone(store) || now.livenessOf(store) === "down"
  const staying = now.stores.filter((store) => !isLost(store) && !isOffline(store))
  const replicas = Math.min(now.config.maxReplicas, Math.max(1, staying.length))
  const stores = new Map(now.stores.map((store) => [store.meta.id, store]))
  /** A store that has not registered with this scheduler may still have its data. */
  const isIntact = (region: RegionInfo, { id, storeId }: metapb.Peer): boolean => {
    const store = stores.get(storeId)
    return store === undefined || !(isLost(store) || isDamagedPeer(store, region.meta.id, id))
  }

  const sums = { regions: 0, completeRegions: 0, regionsLackingVoters: 0, singleCopyRegions: 0, remainingBytes: 0 }
  for (const region of now.regions) {
    sums.regions++
    let voters = 0
    let copies = 0
    let partialCopies = 0
    for (const peer of region.meta.peers) {
      if (!isIntact(region, peer)) continue
      if (isVoter(peer)) voters++
      if (isVoter(peer) || !isPending(region, peer.id)) copies++
      else partialCopies += sentShareOf(region, peer)
    }
    const lacksVoters = voters < votersAmong(replicas)
    if (!lacksVoters && copies >= replicas) {
      sums.completeRegions++
      continue
    }
    if (lacksVoters) sums.regionsLackingVoters++
    if (copies === 1) sums.singleCopyRegions++
    sums.remainingBytes += Math.ceil(Math.max(0, replicas - copies - partialCopies) * region.approximateBytes)
  }
  return { replicas, ...sums }
}

/** The share of its snapshot that a pending peer has received, from 0 to 1. */
const sentShareOf = (region: RegionInfo, peer: metapb.Peer): number => {
  const catchUp = catchUpOf(region, peer.id)
  if (catchUp?.state === pdpb.CatchUpState.Replaying) return 1
  return catchUp?.state === pdpb.CatchUpState.Sending ? catchUp.sentBytes / Math.max(1, catchUp.totalBytes) : 0
}
