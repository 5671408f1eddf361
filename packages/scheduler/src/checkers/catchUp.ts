/** A pending replica needs no operator, because its leader sends it the data. This checker only says that the region waits for it. */
import type { metapb } from "@reefkv/wire"
import type { ClusterView } from "../cluster/ClusterView.ts"
import type { RegionInfo } from "../cluster/RegionInfo.ts"
import type { Hindrance } from "../cluster/wanted.ts"
import { type Decision, hindered, wanting } from "../operators/Operator.ts"

export const snapshotHindrance = (region: RegionInfo, peer: Pick<metapb.Peer, "id" | "storeId">): Hindrance => ({
  reason: `peer ${peer.id} of region ${region.meta.id} on store ${peer.storeId} has no snapshot yet`,
  obstacles: ["snapshot"]
})

/** Undefined if no replica is pending. One on a silent store is left out: it is replaced when that store is down. */
export const checkCatchUp = (view: ClusterView, region: RegionInfo): Decision | undefined => {
  const peer = region.pendingPeers.find(({ storeId }) => {
    const store = view.store(storeId)
    return store !== undefined && view.livenessOf(store) === "alive"
  })
  return peer && wanting({ change: "catch-up", storeId: peer.storeId }, hindered(snapshotHindrance(region, peer)))
}
