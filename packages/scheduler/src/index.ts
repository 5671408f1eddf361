/** The package's exports; see README.md. */
export type { Liveness } from "./cluster/StoreInfo.ts"
export { completeSchedulerConfig } from "./completeSchedulerConfig.ts"
export { EtcdRefusal, type EtcdRefusalReason } from "./etcd/EtcdRefusal.ts"
export { type EtcdService, liveBytesMax as etcdBytesMax, makeEtcd } from "./etcd/EtcdService.ts"
export type { WatchStream } from "./etcd/WatchStream.ts"
export { type LocalRegionWithLeader, type LocalSchedulerClient, makeLocalClient } from "./localClient.ts"
export { type Problem, problemSeverities } from "./problems/findProblems.ts"
export { votersAmong } from "./replicaCounts.ts"
export { makeScheduler, type SchedulerOptions, schedulerLayer } from "./Scheduler.ts"
export {
  defaultSchedulerConfig,
  type SchedulerConfig,
  schedulerNames,
  validateSchedulerConfig,
  withinReserveLimits
} from "./SchedulerConfig.ts"
export { SchedulerError, type SchedulerErrorReason, schedulerError } from "./SchedulerError.ts"
export { type SchedulerEvent, type SchedulerEventSink, SchedulerEvents } from "./SchedulerEvent.ts"
export {
  type ClusterStatus,
  type MemberInfo,
  type OperatorRequest,
  type OperatorState,
  type OperatorStatus,
  type RecordEntry,
  type RegionStatus,
  type ResolvedTimestamps,
  SchedulerService,
  type SchedulerServiceShape,
  type SchedulerStatus,
  type ServiceSafePoint,
  type StoreStatus,
  type Timestamp
} from "./SchedulerService.ts"
export { nullKeyspaceId } from "./service/GcState.ts"
export { makeSingleStoreScheduler, type SingleStoreScheduler } from "./singleStore.ts"
