/**
 * A checker observes a run and calls `world.fail` when an invariant is violated, which ends the run. To add a checker,
 * write a file with a class that has some of these methods, and add a line to the list in cluster/Cluster.ts. A
 * workload can also add its own checker for its run.
 */
import type { StoreEvent } from "@reefkv/core"
import type { SchedulerEvent } from "@reefkv/scheduler"
import type { TransactionStep } from "@reefkv/storage"
import type { pdpb, raft_serverpb, StoreId } from "@reefkv/wire"
import type { RunningStore, SimStore } from "../cluster/SimStore.ts"
import type { Host } from "../world/Host.ts"

/** A callback that runs when the scheduler has accepted the heartbeat. */
type Accepted = () => void

export interface Checker {
  onStoreEvent?(event: StoreEvent, store: SimStore): void
  onSchedulerEvent?(event: SchedulerEvent): void
  /** Called when the scheduler has started. At this point the scheduler knows only what it has persisted. */
  onSchedulerStart?(): void
  onRegionHeartbeat?(heartbeat: pdpb.RegionHeartbeatRequest): Accepted | undefined
  onStoreHeartbeat?(storeId: StoreId): Accepted | undefined
  /** A store or a member of the scheduler group sends a Raft message. */
  onRaftMessage?(message: raft_serverpb.RaftMessage, from: Host): void
  /** A storage command was received and is about to run. */
  onRequest?(request: object, store: SimStore): void
  /** A store has answered a request of a transaction. */
  onTransactionStep?(step: TransactionStep, store: SimStore): void
  /** Called every 50 virtual milliseconds while the scheduler runs. */
  probeScheduler?(): void
  /** Called every 50 virtual milliseconds for each running store. */
  probe?(store: SimStore, running: RunningStore): void
}
