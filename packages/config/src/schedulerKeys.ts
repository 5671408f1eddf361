/** The configuration keys of a scheduler. [schedule] has the fields of SchedulerConfig, with its defaults. */
import {
  completeSchedulerConfig,
  defaultSchedulerConfig as d,
  gcModes,
  type SchedulerConfig,
  schedulerNames,
  withinReserveLimits
} from "@reefkv/scheduler"
import { choice, durationMs, flag, following, integer, list, ratio, sizeMib, storeIds, text } from "./key.ts"
import { securityKeys } from "./securityKeys.ts"
import { engineKinds } from "./storeKeys.ts"

const completeSchedule = (given: Partial<SchedulerConfig>) => completeSchedulerConfig(withinReserveLimits(given))

export const schedulerKeys = {
  server: {
    addr: text("127.0.0.1:2379", "The address to listen on, for gRPC, etcd requests and HTTP/1.1 on one port."),
    advertiseAddr: text("", "The address for stores and clients; empty means addr."),
    name: text("scheduler-1", "The member name that clients receive."),
    initialCluster: list(
      [],
      "The members of a group of schedulers, this one included, as name=host:port or host:port. Empty: the scheduler runs alone."
    )
  },
  storage: {
    engine: choice(engineKinds, "sqlite", "The storage engine for the scheduler's data."),
    dataDir: text("data/scheduler", "The data directory; created if absent.")
  },
  log: {
    level: choice(["debug", "info", "warning", "error"], "info", "The lowest level that is logged."),
    format: choice(["text", "json"], "text", "How each line is written: for people, or as a JSON object.")
  },
  security: securityKeys,
  recovery: {
    clusterId: text(
      "",
      "If the scheduler's data is lost: the id of the cluster whose stores it takes over with an empty data directory."
    )
  },
  schedule: following<SchedulerConfig>(completeSchedule, {
    maxReplicas: integer(
      d.maxReplicas,
      "The number of replicas of each region. An odd number of them vote: with 3 one store may die, with 5 two; of 2 or 4 replicas one is a learner."
    ),
    locationLabels: list(
      d.locationLabels,
      'The keys of the labels that say where a store is, the largest place first, such as "zone,host". Replicas of a region are kept apart by them. Empty: by the label host, for stores that have it.'
    ),
    isolationLevel: text(
      d.isolationLevel,
      "Empty, or one of location-labels: no replica is added in a place of this level that has one, even if a region then has too few."
    ),
    leaderScheduleLimit: integer(d.leaderScheduleLimit, "The most operators that transfer leaders at the same time."),
    regionScheduleLimit: integer(
      d.regionScheduleLimit,
      "The most operators that move replicas for balance at the same time."
    ),
    replicaScheduleLimit: integer(
      d.replicaScheduleLimit,
      "The most operators that add or replace missing replicas at the same time."
    ),
    mergeScheduleLimit: integer(
      d.mergeScheduleLimit,
      "The most merges at the same time; each 8 of it let five begin per second. 0 means that regions merge only on request."
    ),
    maxMergeRegionBytes: sizeMib(
      d.maxMergeRegionBytes,
      "A larger region is not merged into a neighbour. The two together must also be within raftstore.region-split-size."
    ),
    maxMergeRegionKeys: integer(
      d.maxMergeRegionKeys,
      "A region with more keys is not merged into a neighbour. The two together must also be within raftstore.region-split-keys."
    ),
    splitMergeIntervalMs: durationMs(
      d.splitMergeIntervalMs,
      "A region is not merged for this time after its split, and none after the scheduler's start."
    ),
    hotRegionScheduleLimit: integer(
      d.hotRegionScheduleLimit,
      "The most operators that move or split hot regions at the same time; 0 means none."
    ),
    hotRegionKeyRate: integer(
      d.hotRegionKeyRate,
      "A region in which this many keys are read and written per second is hot, and may move to a quieter store. From twice as many it may be split. Two regions merge only with less than half as many together."
    ),
    useJointConsensus: flag(
      d.useJointConsensus,
      "Change several voters in one step, by joint consensus. Without it a region that grows from one voter to three has two for a moment, and stops if one of their stores dies then."
    ),
    storeDisconnectedMs: durationMs(
      d.storeDisconnectedMs,
      "A store without a heartbeat for this long gets no new leaders or replicas. A ReefKV store is disconnected sooner, when a heartbeat is 2.5 s late."
    ),
    storeUnhealthyMs: durationMs(d.storeUnhealthyMs, "A store without a heartbeat for this long counts as unhealthy."),
    maxStoreDownMs: durationMs(
      d.maxStoreDownMs,
      "A store without a heartbeat for this long counts as down, and its replicas are replaced on other stores."
    ),
    storePersistIntervalMs: durationMs(
      d.storePersistIntervalMs,
      "How often the time of a store's last heartbeat is saved; a restarted scheduler counts from the saved time."
    ),
    patrolIntervalMs: durationMs(d.patrolIntervalMs, "The pause between two steps of the check of all regions."),
    patrolBatch: integer(d.patrolBatch, "The number of regions checked in one step."),
    scheduleIntervalMinMs: durationMs(
      d.scheduleIntervalMinMs,
      "The pause before a scheduler runs again after it created an operator."
    ),
    scheduleIntervalMaxMs: durationMs(
      d.scheduleIntervalMaxMs,
      "The longest pause between two runs of a scheduler that has nothing to do."
    ),
    leaderOperatorTimeoutMs: durationMs(
      d.leaderOperatorTimeoutMs,
      "The timeout of an operator that transfers a leader."
    ),
    regionOperatorTimeoutMs: durationMs(d.regionOperatorTimeoutMs, "The timeout of all other operators."),
    operatorResendMs: durationMs(
      d.operatorResendMs,
      "A step of an operator is sent again if it had no effect for this long."
    ),
    operatorHistoryMs: durationMs(d.operatorHistoryMs, "How long finished operators are listed."),
    operatorHistoryMax: integer(d.operatorHistoryMax, "The most finished operators that are listed."),
    prepareRegionsRatio: ratio(
      d.prepareRegionsRatio,
      "After a start, scheduling begins when this share of the known regions has sent a heartbeat."
    ),
    prepareTimeoutMs: durationMs(d.prepareTimeoutMs, "After a start, scheduling begins at the latest after this time."),
    maxSnapshotCount: integer(
      d.maxSnapshotCount,
      "A store that sends or receives more snapshots than this gets no new replicas."
    ),
    maxPendingPeerCount: integer(
      d.maxPendingPeerCount,
      "A store with this many pending peers (replicas without current data) gets no new replicas."
    ),
    lowSpaceRatio: ratio(d.lowSpaceRatio, "A store that uses more than this share of its space gets no new replicas."),
    slowDiskMs: durationMs(
      d.slowDiskMs,
      "A disk is slow if a write takes this long and four times as long as on another one, or five times this long."
    ),
    slowNetworkMs: durationMs(d.slowNetworkMs, "The same for a round trip between two machines."),
    leaderToleranceRatio: ratio(
      d.leaderToleranceRatio,
      "Leaders are not moved for balance while leader counts differ by less than this share of the average."
    ),
    regionToleranceRatio: ratio(
      d.regionToleranceRatio,
      "Replicas are not moved for balance while store sizes differ by less than this share of the average."
    ),
    regionFlushIntervalMs: durationMs(d.regionFlushIntervalMs, "How often changed regions are saved."),
    splitRegionsTimeoutMs: durationMs(
      d.splitRegionsTimeoutMs,
      "How long a SplitRegions request waits for the new regions."
    ),
    tsoSaveIntervalMs: durationMs(
      d.tsoSaveIntervalMs,
      "How far the saved upper limit of timestamps is ahead of the clock."
    ),
    idReserveStep: integer(d.idReserveStep, "The number of ids that are reserved with one write."),
    schedulers: list(d.schedulers, `The active schedulers, of: ${schedulerNames.join(", ")}.`),
    evictLeaderStores: storeIds(d.evictLeaderStores, "Stores from which all leaders are moved away."),
    gcLifeTimeMs: durationMs(
      d.gcLifeTimeMs,
      "Old versions of transactional data are kept for this long, and for as long after each read of them."
    ),
    gcHoldMaxMs: durationMs(
      d.gcHoldMaxMs,
      "Transactions, snapshots and watches keep old versions at most this much longer. Then they fail."
    ),
    gcMode: choice(
      gcModes,
      d.gcMode,
      "Whether the cluster deletes old versions by itself. default: unless an earlier release has founded it and gc-life-time is not set. A program that moves the safe point, such as TiDB, stays in charge."
    ),
    haltScheduling: flag(
      d.haltScheduling,
      "Stops all checkers and schedulers; operators that are added by hand still run."
    )
  })
}
