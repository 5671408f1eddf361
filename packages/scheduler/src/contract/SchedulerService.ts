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

/** By the time since the last heartbeat: first `alive`, then `disconnected`, `unhealthy`, `down`. */
export type Liveness = "alive" | "disconnected" | "unhealthy" | "down"

/** Name and addresses of this scheduler. The server sets them with `announce`, once it knows its own addresses. */
export interface MemberInfo {
  readonly name: string
  readonly clientUrls: ReadonlyArray<string>
  readonly peerUrls: ReadonlyArray<string>
}

/** A store, for control tools. */
export interface StoreStatus {
  readonly store: metapb.Store
  readonly stats: pdpb.StoreStats | undefined
  readonly liveness: Liveness
  /** The kind of its problem in the status, if it has one besides `liveness`. */
  readonly fault?: RunningFaultKind | undefined
  /** True if it runs, but counts for no quorum: its disk hangs, or it is cut off. */
  readonly takesNoWrites?: boolean
  /** True while it gets no leaders, because it has a fault or had one lately. */
  readonly isAvoided?: boolean
  /** Unix milliseconds; 0 before the first heartbeat. After a restart, the persisted time until the next heartbeat. */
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
  /** 0 if unknown. */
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
  /** Keys per second, averaged over the last heartbeats; 0 until that is known. A region is hot by their sum. */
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
      /** `usekey` splits at `keys`. With the other two the leader chooses the key. */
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
  /** Comma-separated, such as `leader,region`. */
  readonly kind: string
  readonly state: OperatorState
  readonly steps: ReadonlyArray<string>
  /** Index of the current step; `steps.length` when all are done. */
  readonly currentStep: number
  /** Why it ended, or why its current step waits. */
  readonly reason: string
  /** Unix milliseconds. */
  readonly createdUnixMs: number
  readonly elapsedMs: number
}

/** A balancer or checker, and the reason if it creates no operator. */
export interface SchedulerStatus {
  readonly name: string
  readonly enabled: boolean
  /** Result of its last run: the operator, or the reason why there is none. */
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
  /** The smallest of all stores that lead regions. It never falls, and is 0 until all of them have reported. */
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
    /** In a group: the members that do not vote, and those that do not answer. */
    readonly learnerIds?: ReadonlyArray<MemberId>
    readonly silentIds?: ReadonlyArray<MemberId>
  }>
  announce(member: MemberInfo): Effect.Effect<void>

  // Ids and time.
  /** Allocates the ids `(id - count, id]` and returns `id`. They are unique, also after restarts. */
  allocId(count?: number): Effect.Effect<number, SchedulerError>
  /** Allocates `count` timestamps and returns the largest: `logical - count + 1 … logical` are the caller's. Always rising. */
  tso(count: number): Effect.Effect<Timestamp, SchedulerError>
  /** `tso` for callers in the same process, without an Effect. Undefined if it would have to wait, or would fail. */
  tsoUnsafe(count: number): Timestamp | undefined
  /** How far the time of timestamps is ahead of the wall clock. */
  leadMs?(): number
  /** Moves the time ahead, so that all later timestamps are greater than `above`. A restore needs this. */
  raiseTimestamps?(above: bigint): Effect.Effect<void, SchedulerError>

  // The cluster.
  readonly isBootstrapped: Effect.Effect<boolean>
  /** Only one call ever succeeds. `region` must cover the whole key space and have a single peer, on `store`. */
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
  /** Sets labels of a store; an empty value removes one. With `replace` all others are removed. */
  setStoreLabels(
    storeId: StoreId,
    labels: ReadonlyArray<metapb.StoreLabel>,
    options: { readonly replace: boolean }
  ): Effect.Effect<void, SchedulerError>
  /**
   * Up → Offline: its replicas move to other stores, then it becomes a tombstone. With `force` a tombstone at once. It is refused if
   * fewer than `maxReplicas` stores would be left; for the store of a node, `acceptsFewerReplicas` lowers that to one.
   */
  removeStore(
    storeId: StoreId,
    options: { readonly force: boolean; readonly acceptsFewerReplicas?: boolean }
  ): Effect.Effect<void, SchedulerError>
  /** Offline → Up. Rejected for a tombstone. */
  cancelRemoveStore(storeId: StoreId): Effect.Effect<void, SchedulerError>
  storeHeartbeat(stats: pdpb.StoreStats): Effect.Effect<{ readonly state: metapb.NodeState }, SchedulerError>
  readonly stores: Effect.Effect<ReadonlyArray<StoreStatus>>
  /** The store will have no further commit at or before `ts`, in any region that it leads. A `report` is answered with orders. */
  reportResolvedTs(
    storeId: StoreId,
    ts: bigint,
    report?: pdpb.GcReport
  ): Effect.Effect<pdpb.GcOrders | undefined, SchedulerError>
  readonly resolvedTimestamps: Effect.Effect<ResolvedTimestamps>

  // Regions.
  /** Accepted as a whole, or rejected with `stale` or `refused`. The next operator step is sent through `operatorSteps`. */
  regionHeartbeat(heartbeat: pdpb.RegionHeartbeatRequest): Effect.Effect<void, SchedulerError>
  /**
   * Operator steps for the regions that this store leads, sent after heartbeats and by timer, without `header`. Only the
   * newest step of a region waits in the stream. The stream ends when the same store subscribes again.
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
  /** In key order, from the region that contains `startKey`. `limit <= 0`: no limit. Empty `endKey`: +∞. Skips gaps. */
  scanRegions(
    startKey: Uint8Array,
    endKey: Uint8Array,
    limit: number
  ): Effect.Effect<ReadonlyArray<pdpb.Region>, SchedulerError>
  /** `limit` is for all ranges together. With `containAllKeyRange` a gap fails with REGIONS_NOT_CONTAIN_ALL_KEY_RANGE. */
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
   * Calls `observer` with each region that is reported, and the ids of those that it has replaced, until the returned function
   * is called. The observer must not throw or wait.
   */
  observeRegions(observer: (region: RegionStatus, replaced: ReadonlyArray<RegionId>) => void): () => void
  /** What is wrong now, most urgent first; empty if all is well. It looks at every region. */
  readonly problems: Effect.Effect<ReadonlyArray<Problem>>
  readonly backups?: BackupReports

  // Requests of control tools and clients.
  /** Asks the leaders to split at the keys, and waits until each key starts a region, at most `splitRegionsTimeoutMs`. */
  splitRegions(
    keys: ReadonlyArray<Uint8Array>
  ): Effect.Effect<{ readonly finishedPercentage: number; readonly regionsId: ReadonlyArray<RegionId> }, SchedulerError>
  /**
   * Returns when the operators are created. A region that cannot be scattered yet is retried for some seconds.
   * `getOperator` returns the progress in both cases.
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
  /** `name`: `balance-leader`, `balance-region`, `balance-hot-region`, or `evict-leader` with a store. Persisted. */
  enableScheduler(name: string, storeId?: StoreId): Effect.Effect<void, SchedulerError>
  disableScheduler(name: string, storeId?: StoreId): Effect.Effect<void, SchedulerError>

  // Safe points for GC: see gc/GcState.ts. They never fall. A value more than a minute in the future is refused.
  readonly gcSafePoint: Effect.Effect<bigint, SchedulerError>
  /** Returns the current safe point, which can be above the requested one. */
  updateGcSafePoint(safePoint: bigint): Effect.Effect<bigint, SchedulerError>
  /** `ttlSeconds <= 0` removes the service. Returns the smallest safe point of all services, with its service. */
  updateServiceGcSafePoint(
    serviceId: string,
    ttlSeconds: bigint,
    safePoint: bigint
  ): Effect.Effect<
    { readonly serviceId: string; readonly ttlSeconds: bigint; readonly minSafePoint: bigint },
    SchedulerError
  >
  readonly serviceSafePoints: Effect.Effect<ReadonlyArray<ServiceSafePoint>>
  /** Whether the cluster moves its safe point by itself, and what holds it. */
  readonly collection: Effect.Effect<CollectionStatus>
  /** Resumes automatic GC after a client has moved the safe point, until a client moves it again. */
  readonly forgetGcMover: Effect.Effect<void, SchedulerError>
  /** The cluster's state, unless the keyspace has its own. The answer contains the requested scope. */
  getGcState(scope: pdpb.KeyspaceScope | undefined): Effect.Effect<pdpb.GCState, SchedulerError>
  readonly globalGcBarriers: Effect.Effect<ReadonlyArray<pdpb.GlobalGCBarrierInfo>, SchedulerError>
  /** Raises the txn safe point to `target`, or to the smallest barrier below it, which `blockerDescription` names. */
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
  /** Rejects a target above the txn safe point. */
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
  /** Changes and lists the records of backups, and sets the hold of a continuous backup. */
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
