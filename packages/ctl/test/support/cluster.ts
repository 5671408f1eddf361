/** One scheduler and one store in the process of the test, both with memory engines. */
import { MemoryDisk, MemoryEngine, MemoryRaftLog } from "@reefkv/engine-memory"
import {
  GrpcSchedulerClient,
  SchedulerServer,
  StoreServer,
  type StoreServerOptions,
  schedulerServerLayer,
  storeServerLayer
} from "@reefkv/server"
import { Context, Effect, Layer, Scope } from "effect"

/** They run until the scope closes; the store can have a scope of its own. */
export const startClusterIn = (scope: Scope.Scope, options: Partial<StoreServerOptions> = {}, storeScope = scope) =>
  Effect.gen(function* () {
    const scheduler = yield* Layer.build(
      schedulerServerLayer({ host: "127.0.0.1", port: 0 }).pipe(Layer.provide(MemoryEngine.layer()))
    )
    const { address } = Context.get(scheduler, SchedulerServer)
    const disk = new MemoryDisk()
    const store = yield* Layer.build(
      storeServerLayer({ host: "127.0.0.1", port: 0, gracefulShutdownMs: 0, ...options }).pipe(
        Layer.provide(GrpcSchedulerClient.layer({ endpoints: [address] })),
        Layer.provide(Layer.merge(MemoryEngine.layer({ disk }), MemoryRaftLog.layer({ disk })))
      )
    ).pipe(Scope.provide(storeScope))
    const { address: storeAddress, storeId } = Context.get(store, StoreServer)
    return { address, storeAddress, storeId }
  }).pipe(Scope.provide(scope), Effect.runPromise)
