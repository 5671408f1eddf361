/** The client finds out the API version, and a call that does not fit it is refused without a retry. */
import { expect, test } from "bun:test"
import type { ApiVersion } from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"
import { readApiVersion } from "../src/clients/overNetwork.ts"
import { toText } from "../src/contract/Bytes.ts"
import { type ConnectOptions, connect } from "../src/facade/connect.ts"
import type { Kv } from "../src/facade/Kv.ts"
import { withVersionAdvice } from "../src/keyForm/refusals.ts"
import { makeRealCluster, makeRealScheduler, type RealCluster, startRealStore, untilRegions } from "./RealCluster.ts"

const start = async <A extends { address: string }, E>(make: Effect.Effect<A, E, Scope.Scope>) => {
  const scope = Scope.makeUnsafe()
  const run = <B, F>(effect: Effect.Effect<B, F, Scope.Scope>) => Effect.runPromise(Scope.provide(effect, scope))
  const cluster = await run(make)
  return {
    cluster,
    run,
    connect: (options?: ConnectOptions) => connect(cluster.address, options),
    [Symbol.asyncDispose]: () => Effect.runPromise(Scope.close(scope, Exit.void))
  }
}
const clusterOf = (apiVersion: ApiVersion) => start(makeRealCluster(1, { apiVersion }))

const expectRefusal = async (kv: Kv, call: Promise<unknown>, text: string) => {
  expect(await call.catch((error) => error)).toMatchObject({
    reason: "refused",
    message: expect.stringContaining(text)
  })
  expect(kv.client.stats().retries).toEqual({})
}
const cutAtRawKey = async (kv: Kv, cluster: RealCluster) => {
  await Effect.runPromise(kv.client.splitRegions(["m"]))
  await Effect.runPromise(untilRegions(cluster, (regions) => regions.some(({ region }) => region?.endKey.length === 1)))
}

test("V2 is found by whichever call comes first, and the data is that of a client that was told V2", async () => {
  await using real = await clusterOf("V2")
  await using told = await real.connect({ apiVersion: "V2" })
  await told.put("raw", "1")
  await told.transaction((tx) => tx.put("txn", "2"))
  const firstCalls: Array<[(kv: Kv) => Promise<unknown>, unknown]> = [
    [(kv) => kv.getString("raw"), "1"],
    [(kv) => kv.getTtl("raw"), Number.POSITIVE_INFINITY],
    [async (kv) => (await kv.compareAndSwap("raw", "1", "1")).swapped, true],
    [async (kv) => (await kv.scan({ reverse: true }).toArray()).map(([key]) => toText(key)), ["raw"]],
    [(kv) => kv.snapshot().getString("txn"), "2"],
    [(kv) => Promise.all([kv.getString("raw"), kv.transaction((tx) => tx.getString("txn"))]), ["1", "2"]],
    [(kv) => kv.put("put", "3").then(() => told.getString("put")), "3"],
    [(kv) => kv.delete("put").then(() => told.getString("put")), undefined],
    [async (kv) => typeof (await kv.collectGarbage({ historyMs: 60_000 })), "bigint"],
    [(kv) => Effect.runPromise(kv.client.regions({ start: "a" })).then((found) => found.length), 1]
  ]
  for (const [call, result] of firstCalls) {
    await using kv = await real.connect()
    expect(await call(kv)).toEqual(result)
  }
  expect(await real.run(readApiVersion({ endpoints: real.cluster.address }))).toBe("V2")
  await using named = await real.connect({ keyspace: "DEFAULT" })
  expect(await named.getString("raw")).toBe("1")
  await using wrong = await real.connect({ apiVersion: "V1" })
  await expectRefusal(wrong, wrong.get("raw"), "Set the client to API version V2")
})

test("a client that connects before the first store has started finds its version", async () => {
  await using real = await start(makeRealScheduler())
  await using kv = await real.connect()
  expect(await kv.get("k", { timeoutMs: 1 }).catch((error) => error)).toMatchObject({ reason: "deadline" })
  const put = kv.put("k", "v")
  await real.run(startRealStore(real.cluster.address, { apiVersion: "V2" }))
  await put
  await using told = await real.connect({ apiVersion: "V2" })
  expect(await told.getString("k")).toBe("v")
})

test("with V1TTL transactions and V2 are refused with the flag that helps, also if regions end at raw keys", async () => {
  await using real = await clusterOf("V1TTL")
  await using raw = await real.connect()
  for (const isCut of [false, true]) {
    if (isCut) await cutAtRawKey(raw, real.cluster)
    for (const options of [{}, { apiVersion: "V1" }, { apiVersion: "V2" }] as const) {
      await using kv = await real.connect(options)
      const flag = "--api-version v2"
      await expectRefusal(
        kv,
        kv.transaction((tx) => tx.put("k", "v")),
        flag
      )
      await expectRefusal(
        kv,
        kv.transaction((tx) => tx.getMany(["a", "z"])),
        flag
      )
      await expectRefusal(kv, kv.snapshot().scan({ reverse: true }).toArray(), flag)
      if (options.apiVersion === "V2") await expectRefusal(kv, kv.get("k"), flag)
      else expect(await kv.get("k")).toBeUndefined()
    }
  }
})

test("with V1 a client keeps to one kind of call, also before it knows the version", async () => {
  await using real = await clusterOf("V1")
  await using early = await real.connect()
  const read = early.get("k")
  await expectRefusal(
    early,
    early.transaction((tx) => tx.put("k", "v")),
    "has used raw calls"
  )
  await read

  await using kv = await real.connect()
  await kv.transaction((tx) => tx.put("k", "v"))
  await expectRefusal(kv, kv.get("k"), "has used transactions")
  expect(await kv.snapshot().getString("k")).toBe("v")
})

test("TiKV's refusal gets the option that helps", () => {
  const refusal = "Api version in request does not match with TiKV storage, cmd: raw_get, storage: V2, request: V1"
  expect(withVersionAdvice(refusal)).toBe(`${refusal}; connect with the option apiVersion: "V2"`)
})
