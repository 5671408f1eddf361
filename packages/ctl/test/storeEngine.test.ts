/** What `stores`, `store` and `status` show of a store's engine. */
import { afterAll, expect, test } from "bun:test"
import { engineFactory, MemoryEngine } from "@reefkv/engine-memory"
import { makeGrpcChannel } from "@reefkv/rpc"
import {
  GrpcSchedulerClient,
  SchedulerServer,
  StoreServer,
  schedulerServerLayer,
  storeServerLayerInDirectory
} from "@reefkv/server"
import { metapb, pdpb, services } from "@reefkv/wire"
import { Context, Effect, Exit, Layer, Scope } from "effect"
import { runAt } from "./support/runCtl.ts"

const scope = Scope.makeUnsafe()
afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

test("a store in memory shows its engine and no disk, and the engine of an older store is unknown", async () => {
  const { address, known, storeId } = await Effect.gen(function* () {
    const scheduler = schedulerServerLayer({ host: "127.0.0.1", port: 0 }).pipe(Layer.provide(MemoryEngine.layer()))
    const { address } = Context.get(yield* Layer.build(scheduler), SchedulerServer)
    const store = storeServerLayerInDirectory({ host: "127.0.0.1", port: 0, gracefulShutdownMs: 0 }, engineFactory, {
      directory: ""
    }).pipe(Layer.provide(GrpcSchedulerClient.layer({ endpoints: [address] })))
    const { clusterId, storeId } = Context.get(yield* Layer.build(store), StoreServer)
    const channel = yield* makeGrpcChannel(address)
    const header = pdpb.RequestHeader.create({ clusterId })
    const { GetStore, PutStore } = services.PD.methods
    while ((yield* channel.unary(GetStore, { header, storeId })).stats === undefined) yield* Effect.sleep(20)
    const known = yield* channel.unary(GetStore, { header, storeId })
    // It never sends a heartbeat, so it gets no replica.
    const older = metapb.Store.create({
      id: 99,
      address: "127.0.0.1:0",
      version: "8.5.0",
      apiVersion: known.store.apiVersion
    })
    yield* channel.unary(PutStore, { header, store: older })
    return { address, known, storeId }
  }).pipe(Scope.provide(scope), Effect.runPromise)
  const at = async (...args: ReadonlyArray<string>) => String(await runAt(address, ...args))

  expect(known.store).toMatchObject({ engine: "memory", isVolatile: true })
  // Schedulers of all releases see room on the store.
  expect(known.stats.available / known.stats.capacity).toBeGreaterThan(0.99)

  const [head, own, older] = (await at("stores")).split("\n").map((line) => line.trim().split(/ +/))
  const cells = (row) => ["USED", "AVAILABLE", "ENGINE"].map((title) => row[head.indexOf(title)])
  expect(cells(own)).toEqual([expect.stringMatching(/B$/), "-", "memory"])
  expect(cells(older)).toEqual(["-", "-", "unknown"])
  expect(JSON.parse(await at("--json", "store", `${storeId}`))).toMatchObject({
    store: { engine: "memory" },
    status: { capacity: "0B", available: "0B", is_in_memory: true }
  })
  expect(JSON.parse(await at("--json", "store", "99")).store).not.toHaveProperty("engine")
  const status = await (await fetch(`http://${address}/status`)).json()
  expect(status.stores).toMatchObject({ capacity_bytes: 0, available_bytes: 0 })
})
