/** The objects that a release returned keep their members. The recorded list of public names sees only declarations. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { makeEmbeddedClient } from "../src/embedded/index.ts"
import { layerRawClient, makeNetworkClient, open, RawClient, toText } from "../src/index.ts"
import { makeRealCluster } from "./RealCluster.ts"

const reads = "get getNow getString getMany scan timestamp"
const released = {
  kv: "client txnClient transaction collectGarbage watch snapshot get getString getMany put putMany delete deleteMany deleteRange scan compareAndSwap getTtl checksum close",
  raw: "get put delete getAsync putAsync deleteAsync batchGet batchPut batchDelete deleteRange scan scanBatch compareAndSwap getKeyTtl checksum splitRegions regions stores readBlock stats",
  stats: "openCalls cachedRegions openRequests lookUps fibers retries",
  scan: "strings toArray",
  txn: "transactionAsync transaction snapshot newestNow readBlock watch collectGarbage",
  snapshot: reads,
  transaction: `${reads} put insert delete getForUpdate lock limitCommit`
}
const missingIn = (object: object, names: string) => names.split(" ").filter((name) => !(name in object))

test("of open", async () => {
  await using kv = await open()
  const objects = {
    kv,
    raw: kv.client,
    stats: kv.client.stats(),
    scan: kv.scan(),
    txn: kv.txnClient,
    snapshot: kv.snapshot(),
    transaction: await kv.transaction((txn) => txn)
  }
  for (const [name, object] of Object.entries(objects)) expect(missingIn(object, released[name])).toEqual([])
})

test("of makeEmbeddedClient and makeNetworkClient: those of the raw client, and raw and txn", () =>
  Effect.gen(function* () {
    const { address: endpoints } = yield* makeRealCluster(1)
    for (const client of [yield* makeEmbeddedClient({}), yield* makeNetworkClient({ endpoints })]) {
      expect(missingIn(client, `${released.raw} raw txn`)).toEqual([])
      yield* client.put("key", "value")
      expect(toText((yield* client.raw.get("key"))!)).toBe("value")
    }
    const read = RawClient.use((client) => client.get("key"))
    expect(toText((yield* Effect.provide(read, layerRawClient({ endpoints })))!)).toBe("value")
  }).pipe(Effect.scoped, Effect.runPromise))
