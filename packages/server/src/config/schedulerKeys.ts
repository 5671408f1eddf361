/** The configuration keys of a scheduler. [schedule] has the fields of SchedulerConfig, with its defaults. */

import {
  completeSchedulerConfig,
  defaultSchedulerConfig as d,
  gcModes,
  type SchedulerConfig,
  schedulerNames,
  withinReserveLimits
} from "@reefkv/scheduler"
import { backupKeys } from "./backupKeys.ts"
import { choice, durationMs, flag, following, integer, list, ratio, sizeMib, storeIds, text } from "./key.ts"
import { memoryKey } from "./memoryKeys.ts"
import { securityKeys } from "./securityKeys.ts"
import { engineKey, storeKeys } from "./storeKeys.ts"

const completeSchedule = (given: Partial<SchedulerConfig>) => completeSchedulerConfig(withinReserveLimits(given))

export const schedulerKeys = {
  server: {
    addr: text("127.0.0.1:2379", "The address to listen on. One port serves gRPC, etcd requests and HTTP/1.1."),
    advertiseAddr: text("", "The address to which stores and clients connect. Without it, they use addr."),
    name: text("scheduler-1", "The name of this scheduler, which clients see in the list of members."),
    initialCluster: list(
      [],
      "All members of the scheduler group, including this one, each as name=host:port or host:port. Without it, the scheduler runs alone."
    ),
    leaderLease: flag(
      true,
      "Whether the leader of the scheduler group answers by its lease. Without it, the leader asks a quorum before each timestamp or other answer, and relies on no clock for that."
    )
  },
  storage: {
    engine: engineKey("The storage engine for the scheduler's data."),
    dataDir: text("data/scheduler", "The data directory. It is created if it does not exist."),
    memory: memoryKey(
      "The memory of the process. The batches of its backup are sized for it. auto follows the limit of a small container. The short flag is --memory."
    )
  },
  log: storeKeys.log,
  security: securityKeys,
  backup: backupKeys,
  recovery: {
    clusterId: text(
      "",
      "Set this only after the scheduler's data is lost. A scheduler with an empty data directory then takes over the stores of the cluster with this id."
    )
  },
  schedule: following<SchedulerConfig>(completeSchedule, {
    maxReplicas: integer(
      d.maxReplicas,
      "The number of replicas of each region. With 3 replicas one store may fail, and with 5 two may fail. If the number is even, one replica is a learner and does not vote."
    ),
    locationLabels: list(
      d.locationLabels,
      'The labels that describe a store\'s location, the largest unit first, such as "zone,host". The replicas of a region are placed in different locations. Without it, the label host is used.'
    ),
    isolationLevel: text(
      d.isolationLevel,
      'One of location-labels, or empty. With "zone", a region never gets a second replica in one zone, even if it then has too few replicas.'
    ),
    leaderScheduleLimit: integer(
      d.leaderScheduleLimit,
      "The maximum number of leader transfers that run at the same time."
    ),
    regionScheduleLimit: integer(
      d.regionScheduleLimit,
      "The maximum number of replicas that move at the same time to balance the stores."
    ),
    replicaScheduleLimit: integer(
      d.replicaScheduleLimit,
      "The maximum number of missing replicas that are added or replaced at the same time."
    ),
    mergeScheduleLimit: integer(
      d.mergeScheduleLimit,
      "The maximum number of merges that run at the same time. It also limits their rate: at 8, five merges start per second; at 16, ten. At 0, regions merge only on request."
    ),
    maxMergeRegionBytes: sizeMib(
      d.maxMergeRegionBytes,
      "A region that is larger than this is not merged into a neighbour. The merged region must also not exceed raftstore.region-split-size."
    ),
    maxMergeRegionKeys: integer(
      d.maxMergeRegionKeys,
      "A region with more keys than this is not merged into a neighbour. The merged region must also not exceed raftstore.region-split-keys."
    ),
    splitMergeIntervalMs: durationMs(
      d.splitMergeIntervalMs,
      "A region is not merged for this long after it was split. No region is merged for this long after the scheduler starts."
    ),
    hotRegionScheduleLimit: integer(
      d.hotRegionScheduleLimit,
      "The maximum number of hot regions that are moved or split at the same time. 0 turns this off."
    ),
    hotRegionKeyRate: integer(
      d.hotRegionKeyRate,
      "A region is hot if this many keys are read or written in it per second. A hot region may move to a store with less load, and at twice this rate it may be split. Two regions merge only if together they have less than half this rate."
    ),
    hotRegionCpuRatio: ratio(
      d.hotRegionCpuRatio,
      "A hot region is moved or split only if its store's thread uses this share of the CPU time that it can get, and another store has CPU time to spare. With 0, the keys per second alone decide."
    ),
    useJointConsensus: flag(
      d.useJointConsensus,
      "Whether joint consensus changes several voters in one step. Without it, a region that grows from one voter to three has two voters for a moment, and it stops if one of them fails then."
    ),
    storeDisconnectedMs: durationMs(
      d.storeDisconnectedMs,
      "A store that sends no heartbeat for this long is disconnected, and gets no new leaders or replicas. A ReefKV store is disconnected earlier, as soon as a heartbeat is 2.5 s late."
    ),
    storeUnhealthyMs: durationMs(d.storeUnhealthyMs, "A store that sends no heartbeat for this long is unhealthy."),
    maxStoreDownMs: durationMs(
      d.maxStoreDownMs,
      "A store that sends no heartbeat for this long is down, and its replicas are replaced on other stores."
    ),
    storePersistIntervalMs: durationMs(
      d.storePersistIntervalMs,
      "How often the time of each store's last heartbeat is saved. After a restart, the scheduler measures a store's silence from the saved time."
    ),
    patrolIntervalMs: durationMs(
      d.patrolIntervalMs,
      "The pause between two steps of the patrol, which checks all regions in turn."
    ),
    patrolBatch: integer(d.patrolBatch, "The number of regions that the patrol checks in one step."),
    scheduleIntervalMinMs: durationMs(
      d.scheduleIntervalMinMs,
      "The pause before a balancer runs again after it has created an operator."
    ),
    scheduleIntervalMaxMs: durationMs(
      d.scheduleIntervalMaxMs,
      "The longest pause between two runs of a balancer that has nothing to do."
    ),
    leaderOperatorTimeoutMs: durationMs(
      d.leaderOperatorTimeoutMs,
      "The timeout of an operator that transfers a leader."
    ),
    regionOperatorTimeoutMs: durationMs(
      d.regionOperatorTimeoutMs,
      "The timeout of an operator that does more than transfer a leader. It starts again whenever the snapshot that the operator waits for makes progress."
    ),
    operatorResendMs: durationMs(
      d.operatorResendMs,
      "A step of an operator is sent again if it had no effect for this long."
    ),
    operatorHistoryMs: durationMs(d.operatorHistoryMs, "How long a finished operator stays in the history."),
    operatorHistoryMax: integer(d.operatorHistoryMax, "The maximum number of finished operators in the history."),
    prepareRegionsRatio: ratio(
      d.prepareRegionsRatio,
      "After a start, scheduling begins when this share of the known regions has sent a heartbeat."
    ),
    prepareTimeoutMs: durationMs(
      d.prepareTimeoutMs,
      "After a start, scheduling begins after this time, even if too few regions have sent a heartbeat."
    ),
    maxSnapshotCount: integer(
      d.maxSnapshotCount,
      "A store that sends or receives more snapshots than this gets no new replicas."
    ),
    maxPendingPeerCount: integer(
      d.maxPendingPeerCount,
      "A store with this many pending peers (replicas without current data) gets no new replicas."
    ),
    lowSpaceRatio: ratio(
      d.lowSpaceRatio,
      "A store that uses more than this share of its space gives replicas to stores that have room. It gets a new replica only if a region lacks one, no other store can take it, and at least 8 GiB stay free."
    ),
    slowDiskMs: durationMs(
      d.slowDiskMs,
      "A disk is slow if a write takes this long and also four times as long as on the fastest other disk. A disk is always slow if a write takes five times this long."
    ),
    slowNetworkMs: durationMs(
      d.slowNetworkMs,
      "A network link is slow if a round trip takes this long and also four times as long as on the fastest other link. A link is always slow if a round trip takes five times this long."
    ),
    leaderToleranceRatio: ratio(
      d.leaderToleranceRatio,
      "Leaders are not balanced while the numbers of leaders on the stores differ by less than this share of the average."
    ),
    regionToleranceRatio: ratio(
      d.regionToleranceRatio,
      "Replicas are not balanced while the sizes of the stores differ by less than this share of the average."
    ),
    regionFlushIntervalMs: durationMs(
      d.regionFlushIntervalMs,
      "How often the scheduler saves the metadata of changed regions."
    ),
    splitRegionsTimeoutMs: durationMs(
      d.splitRegionsTimeoutMs,
      "How long a SplitRegions request waits for the new regions."
    ),
    tsoSaveIntervalMs: durationMs(
      d.tsoSaveIntervalMs,
      "The scheduler reserves timestamps for this much time ahead with one write."
    ),
    idReserveStep: integer(d.idReserveStep, "The number of ids that are reserved with one write."),
    schedulers: list(d.schedulers, `The active balancers. The possible names are ${schedulerNames.join(", ")}.`),
    evictLeaderStores: storeIds(
      d.evictLeaderStores,
      "The stores that must not lead regions. Their leaders move to other stores."
    ),
    gcLifeTimeMs: durationMs(
      d.gcLifeTimeMs,
      "GC keeps old versions of transactional data for this long. A version that is being read is kept for this long after its last read."
    ),
    gcHoldMaxMs: durationMs(
      d.gcHoldMaxMs,
      "The longest time by which a transaction, a snapshot or a watch can delay GC. After that it fails."
    ),
    gcMode: choice(
      gcModes,
      d.gcMode,
      "Whether the cluster runs GC by itself. default means on, except in a cluster that was created by release 0.1 or 0.2 and has no gc-life-time set. If a program such as TiDB moves the safe point, that program stays in control of GC."
    ),
    haltScheduling: flag(
      d.haltScheduling,
      "If this is true, all checkers and balancers stop. Operators that you add with ctl still run."
    )
  })
}
