/**
 * A real scheduler and real stores on loopback, with memory engines, and timers ten times faster than in production.
 */
import { defaultStoreConfig, type StoreConfig } from "@reefkv/core"
import { MemoryDisk, MemoryEngine, MemoryRaftLog } from "@reefkv/engine-memory"
import { SchedulerService } from "@reefkv/scheduler"
import {
  GrpcSchedulerClient,
  SchedulerServer,
  StoreServer,
  schedulerServerLayer,
  storeServerLayer
} from "@reefkv/server"
import type { ApiVersion, ClusterId } from "@reefkv/wire"
import { Context, Effect, Exit, Layer, Scope } from "effect"
import { turn } from "./clock.ts"

const quick: StoreConfig = {
  ...defaultStoreConfig,
  raftTickMs: 10,
  heartbeatTicks: 2,
  electionTicks: 20,
  leaseMs: 150,
  regionHeartbeatIntervalMs: 50,
  storeHeartbeatIntervalMs: 50,
  splitCheckIntervalMs: 20
}

export interface RealCluster {
  readonly address: string
  readonly scheduler: SchedulerService["Service"]
  readonly stores: ReadonlyArray<{ readonly storeId: number; readonly stop: Effect.Effect<void> }>
}

export const makeRealScheduler = Effect.fnUntraced(function* (clusterId?: ClusterId) {
  const context = yield* Layer.build(
    schedulerServerLayer({
      host: "127.0.0.1",
      port: 0,
      scheduler: clusterId === undefined ? {} : { clusterId }
    }).pipe(Layer.provide(MemoryEngine.layer()))
  )
  return { address: Context.get(context, SchedulerServer).address, scheduler: Context.get(context, SchedulerService) }
})

export const startRealStore = Effect.fnUntraced(function* (
  address: string,
  { apiVersion, store: config }: { readonly apiVersion?: ApiVersion; readonly store?: Partial<StoreConfig> }
) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const disk = new MemoryDisk()
  const store = yield* Layer.buildWithScope(
    storeServerLayer({
      host: "127.0.0.1",
      port: 0,
      store: { ...quick, ...config },
      gracefulShutdownMs: 0,
      apiVersion
    }).pipe(
      Layer.provide(GrpcSchedulerClient.layer({ endpoints: [address] })),
      Layer.provide(Layer.merge(MemoryEngine.layer({ disk }), MemoryRaftLog.layer({ disk })))
    ),
    scope
  )
  return { storeId: Context.get(store, StoreServer).storeId, stop: Scope.close(scope, Exit.void) }
})

/** Returns when the first region has a replica on each store (at most three). */
export const makeRealCluster = Effect.fnUntraced(function* (
  storeCount: number,
  options: {
    readonly apiVersion?: ApiVersion
    readonly store?: Partial<StoreConfig>
    readonly clusterId?: ClusterId
  } = {}
) {
  const { address, scheduler } = yield* makeRealScheduler(options.clusterId)
  const stores: Array<RealCluster["stores"][number]> = []
  for (let i = 0; i < storeCount; i++) stores.push(yield* startRealStore(address, options))
  const cluster: RealCluster = { address, scheduler, stores }
  yield* untilRegions(cluster, (regions) =>
    regions.every(
      ({ pendingPeers, region }) => region?.peers.length === Math.min(3, storeCount) && pendingPeers.length === 0
    )
  )
  return cluster
})

/** Waits until the scheduler's regions fulfil `wanted`; otherwise the test's timeout ends the wait. */
export const untilRegions = Effect.fnUntraced(function* (
  { scheduler }: RealCluster,
  wanted: (regions: ReadonlyArray<Effect.Success<SchedulerService["Service"]["regions"]>[number]>) => boolean
) {
  for (;;) {
    const regions = yield* scheduler.regions
    if (regions.length > 0 && wanted(regions)) return regions
    yield* turn
  }
})
