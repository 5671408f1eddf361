/**
 * `GET /status` on the scheduler's port: the cluster's problems with advice, followed by figures on stores and regions.
 * The dashboard shows the same problems. `ctl status` prints this response.
 */
import {
  type ClusterStatus,
  isFragile,
  isOnOneMachine,
  isRisk,
  type Problem,
  type RegionStatus,
  type Replication,
  type SchedulerConfig,
  type SchedulerServiceShape,
  type StoreStatus,
  schedulerNames
} from "@reefkv/scheduler"
import type { BackupReport } from "@reefkv/wire"
import { metapb, type pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import type { MemberRow } from "../../contract/dashboard.ts"
import { diskOf } from "../../monitoring/diskOf.ts"
import { memberRows, problemsWithRisks } from "../../monitoring/memberRows.ts"
import { replicationText } from "../../monitoring/replicationText.ts"

export interface ClusterFacts {
  readonly backups: ReadonlyArray<BackupReport>
  readonly cluster: ClusterStatus
  readonly config: SchedulerConfig
  readonly problems: ReadonlyArray<Problem>
  readonly schedulers: ReadonlyArray<MemberRow>
  readonly stores: ReadonlyArray<StoreStatus>
  readonly regions: ReadonlyArray<RegionStatus>
  readonly replication: Replication
}

export const clusterFacts = (scheduler: SchedulerServiceShape): Effect.Effect<ClusterFacts> => {
  const { config, regions, status: cluster, stores } = scheduler
  return Effect.all({
    backups: Effect.sync(() => scheduler.backups?.all() ?? []),
    cluster,
    config,
    problems: problemsWithRisks(scheduler),
    regions,
    replication: scheduler.replication,
    schedulers: memberRows(scheduler),
    stores
  })
}

export const clusterStatusJson = ({
  backups,
  cluster,
  config,
  problems,
  regions,
  replication,
  schedulers,
  stores
}: ClusterFacts) => {
  const members = stores.filter(({ store }) => store.state !== metapb.StoreState.Tombstone)
  const alive = members.filter(({ liveness }) => liveness === "alive")
  const paused = schedulerNames.filter((name) => !config.schedulers.includes(name))
  const sum = (of: (store: StoreStatus) => number): number => members.reduce((total, store) => total + of(store), 0)
  const cleanups = alive.flatMap(({ stats }) => stats?.cleanup ?? [])
  const pending = (name: keyof pdpb.CleanupReport): number => cleanups.reduce((total, one) => total + one[name], 0)
  return {
    // A string, because it can use all 64 bits.
    cluster_id: String(cluster.clusterId),
    is_well: problems.every(isRisk),
    is_fragile: problems.some(isFragile),
    is_on_one_machine: isOnOneMachine(
      schedulers.map(({ address }) => address),
      members.map(({ store }) => store)
    ),
    problems: problems.map(({ advice, change, kind, machine, parts = [], regionIds, severity, storeIds, text }) => ({
      kind,
      severity,
      text,
      advice,
      store_ids: storeIds,
      region_ids: regionIds,
      machine,
      ...(change !== undefined && { change }),
      related_kinds: [...new Set(parts.map((part) => part.kind))].filter((other) => other !== kind)
    })),
    schedulers: schedulers.map(({ address, isSilent, name, role }) => ({ name, address, role, is_silent: isSilent })),
    backups,
    ...(cleanups.length > 0 && {
      cleanup: {
        gc_keys: pending("gcKeys"),
        gc_regions: pending("gcRegions"),
        raw_expiry_regions: pending("rawExpiryRegions"),
        reclaimable_bytes: pending("reclaimableBytes"),
        file_bytes: pending("fileBytes")
      }
    }),
    ...(paused.length > 0 && { paused_balancers: paused }),
    stores: {
      count: members.length,
      alive: alive.length,
      leaving: members.filter(({ store }) => store.state === metapb.StoreState.Offline).length,
      // Sums over the stores, so a disk counts once for each store on it.
      capacity_bytes: sum((store) => diskOf(store).capacity),
      available_bytes: sum((store) => diskOf(store).available)
    },
    regions: {
      count: regions.length,
      replicas_wanted: config.maxReplicas,
      /** The total size, counting one replica of each region. */
      bytes: regions.reduce((total, { approximateBytes }) => total + approximateBytes, 0),
      keys: regions.reduce((total, { approximateKeys }) => total + approximateKeys, 0),
      operators: cluster.operatorsRunning
    },
    replication: {
      replicas: replication.replicas,
      complete_regions: replication.completeRegions,
      regions_lacking_voters: replication.regionsLackingVoters,
      single_copy_regions: replication.singleCopyRegions,
      remaining_bytes: replication.remainingBytes,
      text: replicationText(replication)
    }
  }
}
