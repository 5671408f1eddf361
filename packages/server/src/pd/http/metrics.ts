/**
 * `GET /metrics` of the scheduler, in Prometheus format. A metric with the same meaning as in PD has PD's name, others
 * begin with `reefkv_`. All values are read when requested.
 */
import type { Tls } from "@reefkv/rpc"
import {
  type ClusterStatus,
  kindsOfBothSeverities,
  type OperatorStatus,
  type Problem,
  problemSeverities,
  type RegionStatus,
  type SchedulerConfig,
  type StoreStatus,
  unfoldProblems
} from "@reefkv/scheduler"
import type { BackupReport } from "@reefkv/wire"
import { metapb, type StoreId } from "@reefkv/wire"
import type { MemberRow } from "../../contract/dashboard.ts"
import { diskOf } from "../../monitoring/diskOf.ts"
import { leadershipMetrics } from "../../monitoring/leadershipMetrics.ts"
import { processMetrics } from "../../monitoring/processMetrics.ts"
import { byLabel, counter, type Family, gauge, histogram, type Sample } from "../../monitoring/prometheus.ts"
import type { PortCounters } from "../../port/OnePort.ts"
import type { PdCounts } from "../PdCounts.ts"
import { backupMetrics } from "./backupRoutes.ts"
import { healthMetrics } from "./healthMetrics.ts"

const MIB = 1024 * 1024
/** PD counts a region as empty up to this size. */
const emptyBytesMax = MIB

export interface MetricsInput {
  readonly backups?: ReadonlyArray<BackupReport>
  readonly cluster: ClusterStatus
  readonly config: SchedulerConfig
  readonly schedulers: ReadonlyArray<MemberRow>
  readonly stores: ReadonlyArray<StoreStatus>
  readonly regions: ReadonlyArray<RegionStatus>
  readonly operators: ReadonlyArray<OperatorStatus>
  readonly problems: ReadonlyArray<Problem>
  readonly port: PortCounters | undefined
  readonly counts: PdCounts
  readonly startSeconds: number
  readonly tls?: Tls | undefined
}

export const pdMetrics = (input: MetricsInput): ReadonlyArray<Family> => [
  ...problemMetrics(input),
  ...leadershipMetrics({ isLeader: true, hasLeader: true }),
  gauge(
    "reefkv_scheduler_member_up",
    "1 for each scheduler that answers the leader.",
    input.schedulers.map(({ isSilent, name, role }) => ({ labels: { name, role }, value: Number(!isSilent) }))
  ),
  ...storeMetrics(input),
  ...healthMetrics(input.stores),
  ...backupMetrics(input.backups ?? []),
  regionMetrics(input),
  hotspotMetrics(input),
  settingMetrics(input),
  ...callMetrics(input.counts),
  ...operatorMetrics(input),
  gauge("pd_cluster_metadata", "The label has the cluster id. The value is the number of regions.", [
    { labels: { type: `cluster${input.cluster.clusterId}` }, value: input.cluster.regionsKnown }
  ]),
  counter(
    "reefkv_port_connections_total",
    "Connections by detected protocol.",
    byLabel("kind", Object.entries(input.port ?? {}))
  ),
  ...processMetrics(input.startSeconds, input.tls)
]

/**
 * The problems that `ctl status` shows, as metrics. They include regions without a quorum, which have no leader that
 * could report them.
 */
const problemMetrics = ({ problems }: MetricsInput): ReadonlyArray<Family> => {
  const all = unfoldProblems(problems)
  const countOf = (kind: string, severity: string) =>
    all.reduce((sum, one) => (one.kind === kind && one.severity === severity ? sum + one.count : sum), 0)
  return [
    gauge(
      "reefkv_cluster_problems",
      "The number of regions or stores that have each kind of problem in `ctl status`.",
      Object.entries(problemSeverities).flatMap(([kind, usual]) =>
        (kindsOfBothSeverities.some((one) => one === kind) ? ["critical", "warning"] : [usual]).map((severity) => ({
          labels: { kind, severity },
          value: countOf(kind, severity)
        }))
      )
    ),
    gauge(
      "reefkv_regions_without_quorum",
      "Regions that can be neither read nor written.",
      countOf("no-quorum", "critical")
    )
  ]
}

/**
 * Returns PD's `type` label for the state of a store. A store's metric is 1 for this type, and 0 for the other state
 * types.
 */
const storeStateType = ({ liveness, store }: StoreStatus): string => {
  if (store.state === metapb.StoreState.Offline) return "store_offline_count"
  if (store.state === metapb.StoreState.Tombstone) return "store_tombstone_count"
  return {
    alive: "store_up_count",
    disconnected: "store_disconnected_count",
    unhealthy: "store_unhealth_count",
    down: "store_down_count"
  }[liveness]
}
const storeStateTypes = [
  "store_up_count",
  "store_disconnected_count",
  "store_unhealth_count",
  "store_down_count",
  "store_offline_count",
  "store_tombstone_count"
]

const storeMetrics = ({ config, stores }: MetricsInput): ReadonlyArray<Family> => {
  const cluster: Array<Sample> = []
  const scheduling: Array<Sample> = []
  for (const status of stores) {
    const { stats, store } = status
    const add = (type: string, value: number) =>
      cluster.push({ labels: { type, engine: "tikv", store: store.id }, value })
    const state = storeStateType(status)
    for (const type of storeStateTypes) add(type, type === state ? 1 : 0)
    if (store.state === metapb.StoreState.Tombstone) continue
    const { available, capacity } = diskOf(status)
    const usedSize = stats?.usedSize ?? 0
    add("store_low_space_count", capacity > 0 && 1 - available / capacity > config.lowSpaceRatio ? 1 : 0)
    add("region_count", status.regionCount)
    add("leader_count", status.leaderCount)
    add("storage_size", usedSize)
    add("storage_capacity", capacity)
    const values = {
      leader_count: status.leaderCount,
      region_count: status.regionCount,
      leader_size: status.leaderBytes / MIB,
      region_size: status.regionBytes / MIB,
      store_available: available,
      store_used: usedSize,
      store_capacity: capacity
    }
    for (const [type, value] of Object.entries(values)) {
      scheduling.push({ labels: { address: store.address, store: store.id, type }, value })
    }
  }
  return [
    gauge("pd_cluster_status", "The state of each store, and its regions, leaders and disk space.", cluster),
    gauge(
      "pd_scheduler_store_status",
      "The number and size of each store's regions and leaders, and its disk space.",
      scheduling
    )
  ]
}

const regionMetrics = ({ config, regions, stores }: MetricsInput): Family => {
  const offline = new Set<StoreId>()
  for (const { store } of stores) if (store.state !== metapb.StoreState.Up) offline.add(store.id)
  const count = (is: (region: RegionStatus, peers: ReadonlyArray<metapb.Peer>) => boolean): number =>
    regions.reduce((sum, region) => (is(region, region.region?.peers ?? []) ? sum + 1 : sum), 0)
  return gauge(
    "pd_regions_status",
    "Number of regions by condition.",
    byLabel("type", [
      ["miss-peer-region-count", count((_, peers) => peers.length < config.maxReplicas)],
      ["extra-peer-region-count", count((_, peers) => peers.length > config.maxReplicas)],
      ["down-peer-region-count", count(({ downPeers }) => downPeers.length > 0)],
      ["pending-peer-region-count", count(({ pendingPeers }) => pendingPeers.length > 0)],
      ["offline-peer-region-count", count((_, peers) => peers.some(({ storeId }) => offline.has(storeId)))],
      ["learner-peer-region-count", count((_, peers) => peers.some(({ role }) => role === metapb.PeerRole.Learner))],
      ["empty-region-count", count(({ approximateBytes }) => approximateBytes <= emptyBytesMax)]
    ])
  )
}

/**
 * Metrics of hot regions. A region counts as hot if its read load or its write load, taken separately, reaches the
 * threshold.
 */
const hotspotMetrics = ({ config, regions, stores }: MetricsInput): Family => {
  const readHot = regions.filter(({ readLoad = 0 }) => readLoad >= config.hotRegionKeyRate)
  const writeHot = regions.filter(({ writeLoad = 0 }) => writeLoad >= config.hotRegionKeyRate)
  const samples: Array<Sample> = []
  for (const { store } of stores) {
    if (store.state === metapb.StoreState.Tombstone) continue
    const leads = ({ leader }: RegionStatus) => leader?.storeId === store.id
    const holds = ({ region }: RegionStatus) => region?.peers.some(({ storeId }) => storeId === store.id)
    const sum = (some: ReadonlyArray<RegionStatus>, load: "readLoad" | "writeLoad") =>
      some.reduce((total, region) => total + (region[load] ?? 0), 0)
    const values = {
      hot_read_region_as_leader: readHot.filter(leads).length,
      hot_write_region_as_leader: writeHot.filter(leads).length,
      hot_write_region_as_peer: writeHot.filter(holds).length,
      total_read_keys_as_leader: sum(readHot.filter(leads), "readLoad"),
      total_write_keys_as_leader: sum(writeHot.filter(leads), "writeLoad"),
      total_write_keys_as_peer: sum(writeHot.filter(holds), "writeLoad")
    }
    for (const [type, value] of Object.entries(values)) {
      samples.push({ labels: { address: store.address, store: store.id, type }, value })
    }
  }
  return gauge("pd_hotspot_status", "Hot regions of each store, and their keys per second.", samples)
}

const settingMetrics = ({ config }: MetricsInput): Family =>
  gauge(
    "pd_config_status",
    "Settings of the scheduler.",
    byLabel("type", [
      ["max-replicas", config.maxReplicas],
      ["leader-schedule-limit", config.leaderScheduleLimit],
      ["region-schedule-limit", config.regionScheduleLimit],
      ["replica-schedule-limit", config.replicaScheduleLimit],
      ["merge-schedule-limit", config.mergeScheduleLimit],
      ["hot-region-schedule-limit", config.hotRegionScheduleLimit],
      ["max-merge-region-size", config.maxMergeRegionBytes / MIB],
      ["max-merge-region-keys", config.maxMergeRegionKeys]
    ])
  )

const callMetrics = ({ calls, heartbeats, tso }: PdCounts): ReadonlyArray<Family> => [
  histogram("pd_server_handle_tso_duration_seconds", "Time to answer a request for timestamps.", tso),
  histogram(
    "grpc_server_handling_seconds",
    "Time from the arrival of a gRPC call to its response, by method.",
    [...calls]
      .filter(([, durations]) => durations.total > 0)
      .map(([path, value]) => {
        const [, grpc_service = "", grpc_method = ""] = path.split("/")
        return { labels: { grpc_type: "unary", grpc_service, grpc_method }, value }
      })
  ),
  counter(
    "pd_scheduler_region_heartbeat",
    "Region heartbeats of each store.",
    [...heartbeats].flatMap(([store, counts]) =>
      Object.entries(counts).map(([status, value]) => ({ labels: { store, type: "report", status }, value }))
    )
  )
]

const operatorMetrics = ({ cluster, counts, operators }: MetricsInput): ReadonlyArray<Family> => {
  const running = new Map<string, number>()
  for (const { desc } of operators) running.set(desc, (running.get(desc) ?? 0) + 1)
  const all = [...counts.operators]
  return [
    counter(
      "pd_schedule_operators_count",
      "Operators (planned changes of a region) by purpose and outcome.",
      all.flatMap(([type, { events }]) => [...events].map(([event, value]) => ({ labels: { type, event }, value })))
    ),
    histogram(
      "pd_schedule_finish_operators_duration_seconds",
      "Time from the creation of an operator to its successful end.",
      all.map(([type, { durations }]) => ({ labels: { type }, value: durations }))
    ),
    gauge("reefkv_scheduler_operators_running", "Running operators by description.", byLabel("desc", running)),
    gauge(
      "reefkv_scheduler_scheduling_started",
      "1 once the checkers and balancers have started.",
      cluster.schedulingStarted ? 1 : 0
    )
  ]
}
