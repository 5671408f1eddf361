/**
 * Regions report only changes, so those of a silent store keep their last row: its peers look well, and its leaders still lead.
 * The page shows what follows from the silence: these peers do not answer, and a region that they led has no known leader.
 */
import type { ClusterState, PeerRow, RegionRow } from "@reefkv/server"

interface Seen {
  readonly regions: ReadonlyArray<RegionRow>
  readonly silent: string
  readonly result: ReadonlyArray<RegionRow>
}

const clusters = new WeakMap<ClusterState, ClusterState>()
/** The last result, so that regions without a change keep their identity. */
let last: Seen | undefined

export const asSeen = (cluster: ClusterState): ClusterState => {
  const before = clusters.get(cluster)
  if (before !== undefined) return before
  const silent = cluster.stores.filter((store) => store.liveness !== "alive").map((store) => store.id)
  const seen = silent.length === 0 ? cluster : { ...cluster, regions: regionsOf(cluster.regions, silent) }
  clusters.set(cluster, seen)
  return seen
}

const regionsOf = (regions: ReadonlyArray<RegionRow>, silent: ReadonlyArray<number>): ReadonlyArray<RegionRow> => {
  const key = silent.join()
  if (last?.regions === regions && last.silent === key) return last.result
  const ids = new Set(silent)
  const peer = (row: PeerRow): PeerRow => (ids.has(row.storeId) ? { ...row, health: "down" } : row)
  const result = regions.map((region) =>
    region.peers.some(({ storeId }) => ids.has(storeId))
      ? {
          ...region,
          peers: region.peers.map(peer),
          leaderStoreId: ids.has(region.leaderStoreId) ? 0 : region.leaderStoreId
        }
      : region
  )
  last = { regions, silent: key, result }
  return result
}
