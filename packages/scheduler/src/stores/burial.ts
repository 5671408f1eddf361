/**
 * Decides when a store that is being removed becomes a tombstone. A tombstone can never join again, so the rule is:
 * no region has a voter on the store, and no region can get one. The region records prove that, even if a region has no
 * leader, the scheduler has restarted, or heartbeats are late:
 *
 * 1. A replica begins as a learner, and only an operator promotes it. The operator first makes the region's record with
 *    that learner durable (OperatorController.ts), and promotes no learner on a store that is being removed.
 * 2. Only a heartbeat with a newer epoch takes the store out of a record (cluster/heartbeat.ts).
 * 3. If a split leaves keys without a record, the parent's record stands in for them (cluster/Gaps.ts).
 *
 * A learner can still appear on a tombstone. No quorum needs it, and the replica checker removes it.
 *
 * The records can lack a voter if they are an older copy, or if a scheduler of 0.12 or earlier has crashed just after a
 * promotion. So a store that runs must also report that it is empty.
 */
import { findPeer, type StoreId } from "@reefkv/wire"
import type { Cluster } from "../cluster/Cluster.ts"
import { regionCountOf } from "../cluster/Regions.ts"
import type { StoreInfo } from "../cluster/StoreInfo.ts"
import type { Liveness } from "../contract/SchedulerService.ts"

export const haveAllReported = ({ regions }: Cluster): boolean => regions.reportedCount >= regions.size

/** True if a known region, or the parent of a missing region, has a replica on the store. */
export const hasRecordedReplica = (cluster: Cluster, storeId: StoreId): boolean =>
  regionCountOf(cluster.regions.onStore(storeId)) > 0 ||
  cluster.gaps.parents().some((parent) => findPeer(parent, storeId) !== undefined)

/** True if no region can need a replica on the store. */
export const isEmptied = (cluster: Cluster, { meta, run, stats }: StoreInfo, liveness: Liveness): boolean => {
  if (hasRecordedReplica(cluster, meta.id)) return false
  if (liveness === "alive" && stats !== undefined) return stats.regionCount === 0
  // After a start, wait for the first heartbeat of a store that reports its runs, as state/witnessedIds.ts does.
  if (liveness === "alive" && run !== undefined && !haveAllReported(cluster)) return false
  return !cluster.gaps.hasUnknown()
}
