/**
 * The scheduler's methods, for the PD port, control tools and embedded stores: pdpb's requests without their headers. Reads
 * are answered from memory. Ids, timestamps, bootstrap, stores, safe points and configuration are on disk before the
 * answer.
 *
 * Before the bootstrap, methods fail with `notBootstrapped`. Exceptions are `isBootstrapped`, `bootstrap`, `allocId`,
 * `tso`, members, records and configuration.
 */

import type { ClusterId, MemberId, metapb, pdpb, RegionId, StoreId } from "@reefkv/wire"
import { Context, type Effect, type Stream } from "effect"
import type { SchedulerError } from "../common/SchedulerError.ts"
import type { SchedulerConfig } from "../config/SchedulerConfig.ts"
import type { EtcdService } from "../etcd/EtcdService.ts"
import type { RunningFaultKind } from "../health/Fault.ts"
import type { Keyspaces } from "../keyspaces/Keyspaces.ts"
import type { ResourceGroups } from "../keyspaces/ResourceGroups.ts"
import type { Records } from "../records/Records.ts"
import type { Timestamp } from "../time/Tso.ts"
import type { BackupReports } from "./BackupReports.ts"
import type { CollectionStatus } from "./CollectionStatus.ts"
import type { Problem } from "./Problem.ts"
import type { Replication } from "./Replication.ts"

/**
 * A store's state by the time since its last heartbeat. As that time grows, the store goes from `alive` to
 * `disconnected`, `unhealthy` and `down`.
 */
export type Liveness = "alive" | "disconnected" | "unhealthy" | "down"

/** Name and addresses of this scheduler. The server sets them with `announce`, once it knows its own addresses. */
export interface MemberInfo {
  readonly name: string
  readonly clientUrls: ReadonlyArray<string>
  readonly peerUrls: ReadonlyArray<string>
}

/** A store, for control tools. */
export interface StoreStatus {
  /** True if the cluster has the switch for wide values. */
  readonly hasWideValues?: boolean
  readonly store: metapb.Store
  readonly stats: pdpb.StoreStats | undefined
  readonly liveness: Liveness
  /**
   * The kind of fault that the cluster status reports for the store, apart from missing heartbeats, which `liveness`
   * shows.
   */
  readonly fault?: RunningFaultKind | undefined
  /**
   * True if the store is running but cannot contribute to any quorum, because its disk hangs or it is cut off from the
   * network.
   */
  readonly takesNoWrites?: boolean
  /** True while the store gets no leaders, because it has a fault or recently had a fault. */
  readonly isAvoided?: boolean
  /**
   * The time of the last heartbeat in Unix milliseconds, or 0 if there was none. After the scheduler's restart, this is
   * the persisted time until the next heartbeat arrives.
   */
  readonly lastHeartbeatUnixMs: number
  readonly leaderCount: number
  readonly regionCount: number
  readonly learnerCount: number
  readonly pendingPeerCount: number
  /** Sums of the approximate sizes, in bytes. */
  readonly leaderBytes: number
  readonly regionBytes: number
}

/** The numbers of a region's last accepted heartbeat. */
export interface RegionFigures {
  /** The leader's Raft term, or 0 if it is unknown. */
  readonly term: number
  readonly approximateBytes: number
  readonly approximateKeys: number
  readonly bytesWritten: number
  readonly bytesRead: number
  readonly keysWritten: number
  readonly keysRead: number
  /** The length of the interval that the read and write counts cover. */
  readonly intervalSeconds: number
  /** Keys per second in the last interval of at least a second. */
  readonly writeKeysRate: number
  readonly readKeysRate: number
}

/** A region, for control tools, as its last accepted heartbeat reported it. */
export interface RegionStatus extends pdpb.Region, RegionFigures {
  /**
   * Keys read and written per second, averaged over the last heartbeats; 0 until that is known. The sum of both loads
   * decides whether the region is hot.
   */
  readonly readLoad?: number
  readonly writeLoad?: number
  /** False for a region loaded from disk, until its leader sends a heartbeat. */
  readonly reported: boolean
}

/** An operator for one region, requested through a control tool. */
export type OperatorRequest =
  | { readonly kind: "transfer-leader"; readonly regionId: RegionId; readonly toStoreId: StoreId }
  | { readonly kind: "add-peer"; readonly regionId: RegionId; readonly storeId: StoreId }
  | { readonly kind: "add-learner"; readonly regionId: RegionId; readonly storeId: StoreId }
  | { readonly kind: "remove-peer"; readonly regionId: RegionId; readonly storeId: StoreId }
  | {
      readonly kind: "transfer-peer"
      readonly regionId: RegionId
      readonly fromStoreId: StoreId
      readonly toStoreId: StoreId
    }
  | {
      readonly kind: "split-region"
      readonly regionId: RegionId
      /** `usekey` splits at `keys`. With `scan` and `approximate`, the region's leader chooses the split key. */
      readonly policy: "scan" | "approximate" | "usekey"
      readonly keys: ReadonlyArray<Uint8Array>
    }
  /** `regionId` is the source, which the merge removes. */
  | { readonly kind: "merge-region"; readonly regionId: RegionId; readonly targetRegionId: RegionId }
  | { readonly kind: "scatter-region"; readonly regionId: RegionId; readonly group: string }

export type OperatorState = "running" | "success" | "timeout" | "cancelled" | "replaced"

export interface OperatorStatus {
  readonly operatorId: number
  readonly regionId: RegionId
  readonly desc: string
  /** The operator's kinds, separated by commas, such as `leader,region`. */
  readonly kind: string
  readonly state: OperatorState
  readonly steps: ReadonlyArray<string>
  /** Index of the current step; `steps.length` when all are done. */
  readonly currentStep: number
  /** Why the operator ended, or why its current step is waiting. */
  readonly reason: string
  /** Unix milliseconds. */
  readonly createdUnixMs: number
  readonly elapsedMs: number
}

/** A balancer or checker, and the reason if it creates no operator. */
export interface SchedulerStatus {
  readonly name: string
  readonly enabled: boolean
  /** The result of the last run: the operator that it started, or the reason why it started none. */
  readonly diagnostic: string
  /** True if its last run started an operator. */
  readonly isBusy: boolean
}

export interface ServiceSafePoint {
  readonly serviceId: string
  readonly safePoint: bigint
  /** Unix milliseconds; `Infinity` if it never expires. */
  readonly expiresUnixMs: number
}

/** The timestamps up to which no further commit can appear. */
export interface ResolvedTimestamps {
  /**
   * The minimum over all stores that lead regions. It never decreases, and is 0 until all of these stores have
   * reported.
   */
  readonly cluster: bigint
  /** The last report of each store that leads regions; 0 before the first. */
  readonly stores: ReadonlyMap<StoreId, bigint>
}

export interface ClusterStatus {
  readonly clusterId: ClusterId
  readonly bootstrapped: boolean
  /** True after enough regions have sent a heartbeat. Until then no checker or balancer runs. */
  readonly schedulingStarted: boolean
  readonly regionsKnown: number
  readonly regionsReported: number
  readonly operatorsRunning: number
}

export interface SchedulerServiceShape extends Records {
  /** Chosen at the first start with this data directory. Never 0, never changes. */
  readonly clusterId: ClusterId
  readonly status: Effect.Effect<ClusterStatus>

  // Members.
  /** All members and the leader. `clientUrls` is empty before `announce`. */
  readonly members: Effect.Effect<{
    readonly members: ReadonlyArray<pdpb.Member>
    readonly leader: pdpb.Member
    /**
     * The members of a scheduler group that do not vote (`learnerIds`), and the members that do not answer
     * (`silentIds`).
     */
    readonly learnerIds?: ReadonlyArray<MemberId>
    readonly silentIds?: ReadonlyArray<MemberId>
  }>
  announce(member: MemberInfo): Effect.Effect<void>

  // Ids and time.
  /** Allocates the ids `(id - count, id]` and returns `id`. They are unique, also after restarts. */
  allocId(count?: number): Effect.Effect<number, SchedulerError>
  /**
   * Allocates `count` timestamps and returns the largest. The caller owns the logical parts from `logical - count + 1`
   * to `logical`. Timestamps always increase.
   */
  tso(count: number): Effect.Effect<Timestamp, SchedulerError>
  /**
   * A synchronous `tso` for callers in the same process. Returns undefined if `tso` would have to wait, or would fail.
   */
  tsoUnsafe(count: number): Timestamp | undefined
  /** Returns how far the physical part of new timestamps is ahead of the wall clock. */
  leadMs?(): number
  /** Fails unless a quorum confirms, after this call, that this scheduler leads its group. No lease is trusted. */
  readonly askQuorum?: Effect.Effect<void, SchedulerError>
  /** Moves the time ahead, so that all later timestamps are greater than `above`. A restore needs this. */
  raiseTimestamps?(above: bigint): Effect.Effect<void, SchedulerError>

  // The cluster.
  readonly isBootstrapped: Effect.Effect<boolean>
  /**
   * Creates the cluster with its first store and region. Only one call ever succeeds. `region` must cover the whole key
   * space and have a single peer, on `store`.
   */
  bootstrap(store: metapb.Store, region: metapb.Region): Effect.Effect<void, SchedulerError>
  readonly getClusterConfig: Effect.Effect<metapb.Cluster, SchedulerError>
  putClusterConfig(cluster: metapb.Cluster): Effect.Effect<void, SchedulerError>
  readonly config: Effect.Effect<SchedulerConfig>
  /** Validates the whole configuration, persists the change and applies it at once. */
  updateConfig(change: Partial<SchedulerConfig>): Effect.Effect<SchedulerConfig, SchedulerError>

  // Stores.
  /** Returns tombstones too. Fails with `notFound` and the message `invalid store ID N, not found`. */
  getStore(
    storeId: StoreId
  ): Effect.Effect<{ readonly store: metapb.Store; readonly stats: pdpb.StoreStats | undefined }, SchedulerError>
  getAllStores(options: {
    readonly excludeTombstone: boolean
  }): Effect.Effect<ReadonlyArray<metapb.Store>, SchedulerError>
  /** Registers a store, or changes its address, labels and version. Rejects an address that another live store has. */
  putStore(store: metapb.Store): Effect.Effect<void, SchedulerError>
  /**
   * Sets labels of a store. An empty value removes the label. With `replace`, all labels that are not given are
   * removed.
   */
  setStoreLabels(
    storeId: StoreId,
    labels: ReadonlyArray<metapb.StoreLabel>,
    options: { readonly replace: boolean }
  ): Effect.Effect<void, SchedulerError>
  /**
   * Changes the store from Up to Offline. Its replicas then move to other stores, and it becomes a tombstone. With
   * `force` it becomes a tombstone at once.
   *
   * The request is refused if fewer than `maxReplicas` stores would be left. If the store belongs to a node and
   * `acceptsFewerReplicas` is set, one remaining store is enough. With `force` and `acceptsUnknown`, even a store that
   * has not registered and that no region lists becomes a tombstone.
   */
  removeStore(
    storeId: StoreId,
    options: { readonly force: boolean; readonly acceptsFewerReplicas?: boolean; readonly acceptsUnknown?: boolean }
  ): Effect.Effect<void, SchedulerError>
  /** Offline → Up. Rejected for a tombstone. */
  cancelRemoveStore(storeId: StoreId): Effect.Effect<void, SchedulerError>
  storeHeartbeat(
    stats: pdpb.StoreStats
  ): Effect.Effect<Pick<pdpb.StoreHeartbeatResponse, "state" | "hasWideValues">, SchedulerError>
  readonly stores: Effect.Effect<ReadonlyArray<StoreStatus>>
  /**
   * Records that no region that the store leads will have a further commit at or before `ts`. If the store includes a
   * GC `report`, the result holds its instructions for GC.
   */
  reportResolvedTs(
    storeId: StoreId,
    ts: bigint,
    report?: pdpb.GcReport
  ): Effect.Effect<pdpb.GcOrders | undefined, SchedulerError>
  readonly resolvedTimestamps: Effect.Effect<ResolvedTimestamps>

  // Regions.
  /**
   * Handles a region's heartbeat, which is either accepted as a whole or rejected with `stale` or `refused`. The
   * region's next operator step is not returned, but sent through `operatorSteps`.
   */
  regionHeartbeat(heartbeat: pdpb.RegionHeartbeatRequest): Effect.Effect<void, SchedulerError>
  /**
   * Subscribes to the operator steps for the regions that this store leads. Steps are sent after heartbeats and by a
   * timer, and have no `header`. The stream buffers only the newest step of each region. It ends when the same store
   * subscribes again.
   */
  operatorSteps(storeId: StoreId): Stream.Stream<pdpb.RegionHeartbeatResponse>
  askSplit(
    region: metapb.Region
  ): Effect.Effect<{ readonly newRegionId: RegionId; readonly newPeerIds: ReadonlyArray<number> }, SchedulerError>
  /** Ids for `count` new regions, each with one peer id per peer of `region`. Unused ids are never reused. */
  askBatchSplit(region: metapb.Region, count: number): Effect.Effect<ReadonlyArray<pdpb.SplitID>, SchedulerError>
  reportSplit(left: metapb.Region, right: metapb.Region): Effect.Effect<void, SchedulerError>
  reportBatchSplit(regions: ReadonlyArray<metapb.Region>): Effect.Effect<void, SchedulerError>
  /** The region that contains the key. Undefined in a gap between known regions, which is temporary: the caller retries. */
  getRegion(key: Uint8Array): Effect.Effect<pdpb.Region | undefined, SchedulerError>
  /** The region before the one that contains the key. */
  getPrevRegion(key: Uint8Array): Effect.Effect<pdpb.Region | undefined, SchedulerError>
  getRegionById(regionId: RegionId): Effect.Effect<pdpb.Region | undefined, SchedulerError>
  /**
   * Returns the regions in key order, beginning with the region that contains `startKey`. Ranges without a known region
   * are skipped. `limit <= 0` means no limit, and an empty `endKey` means +∞.
   */
  scanRegions(
    startKey: Uint8Array,
    endKey: Uint8Array,
    limit: number
  ): Effect.Effect<ReadonlyArray<pdpb.Region>, SchedulerError>
  /**
   * Scans several ranges, and returns at most `limit` regions in total. With `containAllKeyRange`, the call fails with
   * REGIONS_NOT_CONTAIN_ALL_KEY_RANGE if some part of a range has no known region.
   */
  batchScanRegions(
    ranges: ReadonlyArray<pdpb.KeyRange>,
    limit: number,
    options: { readonly containAllKeyRange: boolean }
  ): Effect.Effect<ReadonlyArray<pdpb.Region>, SchedulerError>
  queryRegion(request: {
    readonly ids: ReadonlyArray<RegionId>
    readonly keys: ReadonlyArray<Uint8Array>
    readonly prevKeys: ReadonlyArray<Uint8Array>
  }): Effect.Effect<
    {
      /** One region id per key; 0 if no region is known there. */
      readonly keyIdMap: Array<RegionId>
      readonly prevKeyIdMap: Array<RegionId>
      readonly regionsById: Map<number, pdpb.RegionResponse>
    },
    SchedulerError
  >
  readonly regions: Effect.Effect<ReadonlyArray<RegionStatus>>
  region(regionId: RegionId): Effect.Effect<RegionStatus | undefined>
  /**
   * Calls `observer` with each region that is reported, and with the ids of the regions that it has replaced. Returns a
   * function that unsubscribes. The observer must not throw or block. `hasSameLeader` is true if this leader has
   * reported the region before, in this term.
   */
  observeRegions(
    observer: (region: RegionStatus, replaced: ReadonlyArray<RegionId>, hasSameLeader?: boolean) => void
  ): () => void
  /** What is wrong now, most urgent first; empty if all is well. It looks at every region. */
  readonly problems: Effect.Effect<ReadonlyArray<Problem>>
  /** The progress of a growth or a repair. It looks at every region. */
  readonly replication: Effect.Effect<Replication>
  readonly backups?: BackupReports

  // Requests of control tools and clients.
  /** Asks the leaders to split at the keys, and waits until each key starts a region, at most `splitRegionsTimeoutMs`. */
  splitRegions(
    keys: ReadonlyArray<Uint8Array>
  ): Effect.Effect<{ readonly finishedPercentage: number; readonly regionsId: ReadonlyArray<RegionId> }, SchedulerError>
  /**
   * Spreads the regions over the stores, and returns as soon as the operators are created. A region that cannot be
   * scattered yet is retried for some seconds. `getOperator` shows the progress, including that of a region that waits
   * for a retry.
   */
  scatterRegions(request: {
    readonly regionIds: ReadonlyArray<RegionId>
    readonly group: string
  }): Effect.Effect<
    { readonly finishedPercentage: number; readonly failedRegionsId: ReadonlyArray<RegionId> },
    SchedulerError
  >
  /** The region's running operator, or its last one. `notFound` with REGION_NOT_FOUND if there is none. */
  getOperator(regionId: RegionId): Effect.Effect<OperatorStatus, SchedulerError>
  readonly operators: Effect.Effect<ReadonlyArray<OperatorStatus>>
  readonly operatorHistory: Effect.Effect<ReadonlyArray<OperatorStatus>>
  addOperator(request: OperatorRequest): Effect.Effect<OperatorStatus, SchedulerError>
  cancelOperator(regionId: RegionId): Effect.Effect<void, SchedulerError>
  readonly schedulers: Effect.Effect<ReadonlyArray<SchedulerStatus>>
  /**
   * Enables a balancer, and persists the change. `name` is `balance-leader`, `balance-region`, `balance-hot-region` or
   * `evict-leader`. `evict-leader` also needs `storeId`.
   */
  enableScheduler(name: string, storeId?: StoreId): Effect.Effect<void, SchedulerError>
  disableScheduler(name: string, storeId?: StoreId): Effect.Effect<void, SchedulerError>

  // Safe points for GC: see gc/GcState.ts. They never decrease. A value more than a minute in the future is refused.
  readonly gcSafePoint: Effect.Effect<bigint, SchedulerError>
  /** Raises the GC safe point. Returns the current safe point, which can be above the requested value. */
  updateGcSafePoint(safePoint: bigint): Effect.Effect<bigint, SchedulerError>
  /**
   * Sets a service's safe point, or removes the service if `ttlSeconds <= 0`. Returns the smallest safe point of all
   * services, and the service that has it.
   */
  updateServiceGcSafePoint(
    serviceId: string,
    ttlSeconds: bigint,
    safePoint: bigint
  ): Effect.Effect<
    { readonly serviceId: string; readonly ttlSeconds: bigint; readonly minSafePoint: bigint },
    SchedulerError
  >
  readonly serviceSafePoints: Effect.Effect<ReadonlyArray<ServiceSafePoint>>
  /** Whether the cluster advances its safe point automatically, and what holds the safe point back. */
  readonly collection: Effect.Effect<CollectionStatus>
  /** Resumes automatic GC after a client has moved the safe point, until a client moves it again. */
  readonly forgetGcMover: Effect.Effect<void, SchedulerError>
  /**
   * Returns the GC state of the keyspace if it has its own, and otherwise the cluster's GC state. The response contains
   * the requested scope.
   */
  getGcState(scope: pdpb.KeyspaceScope | undefined): Effect.Effect<pdpb.GCState, SchedulerError>
  readonly globalGcBarriers: Effect.Effect<ReadonlyArray<pdpb.GlobalGCBarrierInfo>, SchedulerError>
  /**
   * Raises the txn safe point to `target`. If there are barriers below `target`, raises it only to the lowest barrier,
   * and names that barrier in `blockerDescription`.
   */
  advanceTxnSafePoint(
    target: bigint,
    keyspaceId?: number
  ): Effect.Effect<
    {
      readonly oldTxnSafePoint: bigint
      readonly newTxnSafePoint: bigint
      readonly blockerDescription: string
    },
    SchedulerError
  >
  /** Raises the GC safe point to `target`. Rejects a target above the txn safe point. */
  advanceGcSafePoint(
    target: bigint,
    keyspaceId?: number
  ): Effect.Effect<{ readonly oldGcSafePoint: bigint; readonly newGcSafePoint: bigint }, SchedulerError>
  setGcBarrier(
    barrierId: string,
    barrierTs: bigint,
    ttlSeconds: bigint,
    options: { readonly global: boolean; readonly keyspaceId?: number | undefined }
  ): Effect.Effect<pdpb.GCBarrierInfo, SchedulerError>
  deleteGcBarrier(
    barrierId: string,
    options: { readonly global: boolean; readonly keyspaceId?: number | undefined }
  ): Effect.Effect<pdpb.GCBarrierInfo | undefined, SchedulerError>
  /** Changes and lists the records of backups, and sets the timestamp at which a continuous backup holds back GC. */
  updateBackupState?(
    request: Omit<pdpb.UpdateBackupStateRequest, "header">
  ): Effect.Effect<Omit<pdpb.UpdateBackupStateResponse, "header">, SchedulerError>

  /** Keys, leases and watches for clients of TiKV and TiDB. They need no bootstrap. */
  readonly etcd: EtcdService
  readonly keyspaces: Keyspaces
  readonly resourceGroups: ResourceGroups
}

export class SchedulerService extends Context.Service<SchedulerService, SchedulerServiceShape>()(
  "@reefkv/scheduler/SchedulerService"
) {}
