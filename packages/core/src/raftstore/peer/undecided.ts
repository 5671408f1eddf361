/**
 * Reports the results of consistency checks that need an operator: replicas that differ without a majority, and
 * replicas that an older release has halted only because they differed from the leader.
 */
import { findPeerById, type metapb, type RegionId } from "@reefkv/wire"
import { isHaltedByLeaderHash } from "../disk/resumeHalted.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"

const namedRegionsMax = 5

/** Reports that the replicas differ at `index`, and that no hash has a majority. `hashes` lists each store's hash. */
export const reportUndecided = (store: StoreState, peer: Peer, index: number, hashes: string): void => {
  const { regionId } = peer
  store.checks.undecided.set(regionId, peer.region.peers)
  store.counters.consistencyChecksUndecided++
  store.nextStoreHeartbeatMs = store.nowMs
  store.emit({ type: "ReplicasDiffer", storeId: store.storeId, regionId, index, hashes })
}

/**
 * Returns the notices about differing replicas for the store's heartbeat.
 */
export const hashNotices = (store: StoreState): Array<metapb.Notice> => {
  const undecided = [...store.checks.undecided].flatMap(([regionId, compared]) => {
    const region = store.peers.get(regionId)?.region
    // Drop the notice if a compared replica has been removed since, because it may have been the differing replica.
    return region !== undefined && compared.every(({ id }) => findPeerById(region, id)) ? [regionId] : []
  })
  const halted = [...store.damagedRegionIds].filter((id) => isHaltedByLeaderHash(store.peers.get(id)?.damaged))
  return [
    ...noticeOf(
      undecided,
      (regions) => `the replicas of ${regions} differ, and no majority of the voters has reported the same data`,
      'No replica is halted, so reads can depend on which one leads. Run `reefkv ctl consistency-check`. If that finds no majority, move the leader to the replica that you trust with `ctl transfer-leader`, and remove one that differs with `ctl remove-peer`: docs/guide/recovery.md, "Replicas that differ".'
    ),
    ...noticeOf(
      halted,
      (regions) =>
        `an older release has halted this store's replica of ${regions}, because it differed from the leader`,
      'The leader may have been the damaged one. If the region has no quorum, see docs/guide/upgrade.md, "Resume replicas that 0.6 has halted".'
    )
  ]
}

const noticeOf = (
  ids: ReadonlyArray<RegionId>,
  textOf: (regions: string) => string,
  advice: string
): Array<metapb.Notice> => {
  if (ids.length === 0) return []
  const more = ids.length > namedRegionsMax ? ` and ${ids.length - namedRegionsMax} more` : ""
  const regions = `${ids.length === 1 ? "region" : "regions"} ${ids.slice(0, namedRegionsMax).join(", ")}${more}`
  return [{ kind: "damaged-replica", text: textOf(regions), advice }]
}
