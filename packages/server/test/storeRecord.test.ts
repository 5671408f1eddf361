/** The record that a store sends to the scheduler. client-java reads its version, and all clients use its address. */
import { expect, test } from "bun:test"
import { MemoryEngine, MemoryRaftLog } from "@reefkv/engine-memory"
import { makeGrpcChannel } from "@reefkv/rpc"
import { metapb, pdpb, services } from "@reefkv/wire"
import { Context, Effect, Layer } from "effect"
import { SchedulerServer, layer as schedulerLayer } from "../src/schedulerServer.ts"
import * as GrpcSchedulerClient from "../src/store/schedulerClient/GrpcSchedulerClient.ts"
import { StoreServer, layer as storeLayer } from "../src/storeServer.ts"
import { run } from "./support/store.ts"

test("a store's record has a valid version, its address, and state Up", () =>
  run(
    Effect.gen(function* () {
      const scheduler = yield* Layer.build(
        schedulerLayer({ host: "127.0.0.1", port: 0 }).pipe(Layer.provide(MemoryEngine.layer()))
      )
      const pd = Context.get(scheduler, SchedulerServer)
      const store = yield* Layer.build(
        storeLayer({ host: "127.0.0.1", port: 0, gracefulShutdownMs: 0, status: { host: "127.0.0.1", port: 0 } }).pipe(
          Layer.provide(GrpcSchedulerClient.layer({ endpoints: [pd.address] })),
          Layer.provide(Layer.merge(MemoryEngine.layer(), MemoryRaftLog.layer()))
        )
      )
      const server = Context.get(store, StoreServer)
      const channel = yield* makeGrpcChannel(pd.address)
      const header = { clusterId: server.clusterId, senderId: 0n, callerId: "", callerComponent: "" }
      const one = yield* channel.unary(services.PD.methods.GetStore, { header, storeId: server.storeId })
      const all = yield* channel.unary(
        services.PD.methods.GetAllStores,
        pdpb.GetAllStoresRequest.create({ header, excludeTombstoneStores: true })
      )
      // Only GetStore has the run, which the store itself asks for.
      expect(all.stores).toEqual([{ ...one.store, run: undefined }])
      expect(one.store?.run?.starts).toBe(1)
      expect(one.store).toMatchObject({ id: server.storeId, address: server.address, state: metapb.StoreState.Up })
      expect(one.store?.version).toMatch(/^\d+\.\d+\.\d+$/)
    })
  ))

test("the status address of a store in a container has the host name that others know", () =>
  run(
    Effect.gen(function* () {
      const scheduler = yield* Layer.build(
        schedulerLayer({ host: "127.0.0.1", port: 0 }).pipe(Layer.provide(MemoryEngine.layer()))
      )
      const pd = Context.get(scheduler, SchedulerServer)
      const options = { host: "127.0.0.1", port: 0, gracefulShutdownMs: 0, advertiseAddress: "store-1:20160" }
      const store = yield* Layer.build(
        storeLayer({ ...options, status: { host: "0.0.0.0", port: 0 } }).pipe(
          Layer.provide(GrpcSchedulerClient.layer({ endpoints: [pd.address] })),
          Layer.provide(Layer.merge(MemoryEngine.layer(), MemoryRaftLog.layer()))
        )
      )
      expect(Context.get(store, StoreServer).statusAddress).toMatch(/^store-1:\d+$/)
    })
  ))
