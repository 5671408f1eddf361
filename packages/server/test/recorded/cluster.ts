/** The real scheduler and a real store with their gRPC handlers, in memory and on virtual time. */
import { defaultStoreConfig, SchedulerClient } from "@reefkv/core"
import { Engine, RaftLog } from "@reefkv/engine"
import { makeMemoryEngine, makeMemoryRaftLog } from "@reefkv/engine-memory"
import { makeLocalClient, makeScheduler, type SchedulerOptions } from "@reefkv/scheduler"
import { assembleStore } from "@reefkv/storage"
import { metapb } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { PdCounts } from "../../src/pd/PdCounts.ts"
import { makePdService } from "../../src/pd/PdService.ts"
import { defaultTikvLimits } from "../../src/store/tikv/TikvCalls.ts"
import { makeTikvService } from "../../src/store/tikv/TikvService.ts"
import { Port, until } from "./Port.ts"

export const startScheduler = Effect.fnUntraced(function* (options: SchedulerOptions) {
  yield* TestClock.setTime(Date.UTC(2027, 0))
  const scheduler = yield* Effect.provideService(makeScheduler(options), Engine, makeMemoryEngine())
  const { bindings } = yield* makePdService(scheduler, new PdCounts(() => 0))
  return { scheduler, bindings }
})

export interface Cluster {
  readonly port: Port
  readonly header: { readonly cluster_id: string }
}

/** One store with API V1 and no merges, like the cluster that was recorded. */
export const startCluster = Effect.gen(function* () {
  const { bindings, scheduler } = yield* startScheduler({
    config: { maxReplicas: 1, mergeScheduleLimit: 0, hotRegionScheduleLimit: 0 }
  })
  const starting = yield* assembleStore({
    hasWideValues: () => true,
    config: defaultStoreConfig,
    meta: metapb.Store.create({ address: "store:20160" }),
    apiVersion: "V1",
    transport: Effect.succeed({ send: () => {}, sendSnapshot: () => Effect.void })
  }).pipe(
    Effect.provideService(Engine, makeMemoryEngine()),
    Effect.provideService(RaftLog, makeMemoryRaftLog()),
    Effect.provideService(SchedulerClient, yield* makeLocalClient(scheduler)),
    Effect.forkScoped
  )
  yield* until(
    "the store's start",
    Effect.sync(() => starting.pollUnsafe())
  )
  const { clocks, router, storage } = yield* Fiber.join(starting)
  const { clusterId } = scheduler
  const nowMs = () => clocks.nowSeconds() * 1_000
  const tikv = yield* makeTikvService({ clusterId, router, storage, clocks, nowMs, limits: defaultTikvLimits })
  return {
    port: new Port([...bindings, ...tikv.bindings]),
    header: { cluster_id: String(clusterId) }
  } satisfies Cluster
})
