/** The package's exports; see README.md. */
export { crowding, placesOf } from "./cluster/locations.ts"
export type { Liveness } from "./cluster/StoreInfo.ts"
export { completeSchedulerConfig } from "./completeSchedulerConfig.ts"
export { EtcdRefusal, type EtcdRefusalReason } from "./etcd/EtcdRefusal.ts"
export { type EtcdService, liveBytesMax as etcdBytesMax, makeEtcd } from "./etcd/EtcdService.ts"
export type { WatchStream } from "./etcd/WatchStream.ts"
export type { CollectionStatus } from "./gc/CollectionStatus.ts"
export { automaticCommand, loadGcRecords } from "./gc/gcRecords.ts"
export { layerNotices, type Notice, Notices } from "./health/Notices.ts"
export {
  idOfKeyspace,
  KEYSPACE_ID_MAX,
  type Keyspaces,
  keyspaceStateName,
  makeKeyspaces,
  nullKeyspaceId
} from "./keyspaces/Keyspaces.ts"
export { keyspaceIdOf, makeResourceGroups, type ResourceGroups } from "./keyspaces/ResourceGroups.ts"
export { type LocalRegionWithLeader, type LocalSchedulerClient, makeLocalClient } from "./localClient.ts"
export { batchOf, type CommandLog, deleteIdentity, makeCommandLog, peekRecords } from "./persist.ts"
export { findReplicaRisks, findSchedulerRisks, isRisk, sharesMachines } from "./problems/machineRisks.ts"
export { type Problem, problemSeverities } from "./problems/Problem.ts"
export { votersAmong } from "./replicaCounts.ts"
export { admitScheduler, makeScheduler, type SchedulerOptions, schedulerLayer } from "./Scheduler.ts"
export {
  defaultSchedulerConfig,
  gcModes,
  type SchedulerConfig,
  schedulerNames,
  validateSchedulerConfig,
  withinReserveLimits
} from "./SchedulerConfig.ts"
export { SchedulerError, SchedulerErrorReason, schedulerError } from "./SchedulerError.ts"
export { type SchedulerEvent, type SchedulerEventSink, SchedulerEvents } from "./SchedulerEvent.ts"
export {
  type ClusterStatus,
  type MemberInfo,
  type OperatorRequest,
  type OperatorState,
  type OperatorStatus,
  type RegionStatus,
  type ResolvedTimestamps,
  SchedulerService,
  type SchedulerServiceShape,
  type SchedulerStatus,
  type ServiceSafePoint,
  type StoreStatus,
  type Timestamp
} from "./SchedulerService.ts"
export { randomClusterId, skipLostWindows, takeOver } from "./service/identity.ts"
export type { RecordEntry } from "./service/Records.ts"
export { SAVED_SAFE_POINT_KEY } from "./service/savedSafePoint.ts"
export { makeSingleStoreScheduler, type SingleStoreScheduler } from "./singleStore.ts"
export { gapText, notableGapMs } from "./time/gap.ts"
export { elapsedOnMachine, MachineTime, type MachineTimeService } from "./time/MachineTime.ts"
export { makeEmbeddedTime, makeStoreTime } from "./time/StoreTime.ts"
