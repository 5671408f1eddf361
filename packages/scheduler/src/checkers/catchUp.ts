/**
 * Reports that a region waits for a replica to catch up. This checker starts no operator, because the region's leader
 * sends the data to the replica by itself.
 */
import type { metapb } from "@reefkv/wire"
import type { ClusterView } from "../cluster/ClusterView.ts"
import { catchUpOf, describeCatchUp } from "../cluster/catchUps.ts"
import { isPending, type RegionInfo } from "../cluster/RegionInfo.ts"
import type { Hindrance } from "../cluster/wanted.ts"
import { type Decision, hindered, wanting } from "../operators/Operator.ts"

export const snapshotHindrance = (region: RegionInfo, peer: Pick<metapb.Peer, "id" | "storeId">): Hindrance => {
  const name = `peer ${peer.id} of region ${region.meta.id} on store ${peer.storeId}`
  const catchUp = catchUpOf(region, peer.id)
  if (catchUp === undefined) return { reason: `${name} has no snapshot yet`, obstacles: ["snapshot"] }
  const reason = `${name} is behind: ${describeCatchUp(catchUp)}`
  // Report no progress while new writes arrive faster than the data is transferred: the replica is not catching up,
  // even though retries keep sending bytes.
  if (catchUp.slowerThanWrites) return { reason, obstacles: ["slow-link"] }
  return { reason, obstacles: [catchUp.failures > 0 ? "transfer" : "snapshot"], progressMs: catchUp.progressMs }
}

/**
 * Reports the lagging replica that has made no progress for the longest time. Returns undefined if no replica lags. A
 * replica on a store without heartbeats is ignored, because it will be replaced once that store counts as down.
 */
export const checkCatchUp = (view: ClusterView, region: RegionInfo): Decision | undefined => {
  if (region.pendingPeers.length === 0 && region.catchUps === undefined) return undefined
  const [worst] = region.meta.peers
    .filter(({ id, storeId }) => {
      const store = view.store(storeId)
      const isBehind = isPending(region, id) || catchUpOf(region, id) !== undefined
      return isBehind && store !== undefined && view.livenessOf(store) === "alive"
    })
    .map((peer) => ({ storeId: peer.storeId, hindrance: snapshotHindrance(region, peer) }))
    .sort((a, b) => (a.hindrance.progressMs ?? 0) - (b.hindrance.progressMs ?? 0))
  return worst && wanting({ change: "catch-up", storeId: worst.storeId }, hindered(worst.hindrance))
}
