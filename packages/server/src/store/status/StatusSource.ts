/** The data source of a store's status port and metrics. */

import type { RouterService, StoreConfig } from "@reefkv/core"
import type { EngineService, RaftLogService } from "@reefkv/engine"
import type { GrpcServerStats, Tls } from "@reefkv/rpc"
import type { Storage } from "@reefkv/storage"
import type { ApiVersion, ClusterId } from "@reefkv/wire"
import type { ProcessEvents } from "../../events/ProcessEvent.ts"
import type { RequestTimes } from "../tikv/RequestTimes.ts"
import type { StoreHealth } from "../tikv/StoreHealth.ts"

/** All values are read when they are requested. */
export interface StatusSource {
  readonly clusterId: ClusterId
  readonly storeId: number
  /** The address for clients and other stores. */
  readonly address: string
  readonly version: string
  readonly startSeconds: number
  readonly tls?: Tls | undefined
  readonly config: StoreConfig
  readonly apiVersion: ApiVersion
  readonly router: RouterService
  readonly engine: EngineService
  readonly raftLog: Pick<RaftLogService, "stats">
  readonly storage: Storage
  readonly grpc: { readonly stats: () => GrpcServerStats; readonly streams: () => ReadonlyMap<string, number> }
  readonly times: RequestTimes
  readonly health: StoreHealth
  readonly transport: () => ReadonlyMap<string, number>
  readonly events: ProcessEvents
  readonly nowMs: () => number
  /** Why the scheduler rejected the last heartbeat that it answered: the store is removed, or belongs to another cluster. */
  readonly rejection: () => string | undefined
  /** Why the store refuses clients although it runs, or undefined. */
  readonly whyWithheld: () => string | undefined
  /** True once a graceful stop has begun. */
  readonly stopping: () => boolean
  /** False once the store's loop has ended. */
  readonly serving: () => boolean
}
