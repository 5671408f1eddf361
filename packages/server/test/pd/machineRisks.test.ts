import { expect, test } from "bun:test"
import { MemoryEngine } from "@reefkv/engine-memory"
import { makeScheduler } from "@reefkv/scheduler"
import { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { clusterFacts, clusterStatusJson } from "../../src/pd/http/clusterStatus.ts"

test("one scheduler beside stores on several machines is a warning, and the cluster still counts as well", async () => {
  const status = await Effect.gen(function* () {
    const scheduler = yield* makeScheduler({})
    yield* scheduler.announce({ name: "pd", clientUrls: ["http://a:2379"], peerUrls: [] })
    const stores = ["a", "b"].map((host) => ({ store: metapb.Store.create({ address: `${host}:20160` }) }))
    return clusterStatusJson(
      yield* clusterFacts({ ...scheduler, stores: Effect.succeed(stores), problems: Effect.succeed([]) })
    )
  }).pipe(Effect.scoped, Effect.provide(MemoryEngine.layer()), Effect.runPromise)
  expect(status).toMatchObject({
    is_well: true,
    problems: [{ severity: "warning", text: expect.stringContaining("if a dies, all transactions stop") }],
    schedulers: [{ name: "pd", address: "a:2379", role: "leader", is_silent: false }]
  })
})
