/** Watches through the strict front. client/test/watch/tikvFeed.test.ts has the orders of events that it cannot force. */
import { expect, test } from "bun:test"
import { compareBytes, decodeMemcomparable, encodeMemcomparable, keyspacePrefix } from "@reefkv/wire"
import { Effect } from "effect"
import { toBytes, toText } from "../../src/contract/Bytes.ts"
import type { Change } from "../../src/contract/options.ts"
import { connect } from "../../src/facade/connect.ts"
import { watchSuite } from "../watchSuite.ts"
import { startTikv, type TikvOptions } from "./startTikv.ts"

const start = async (options: TikvOptions = {}) => {
  const tikv = await startTikv(options)
  tikv.hooks.resolveEvery(30)
  const kv = await connect(tikv.address, options.apiVersion === "V2" ? { apiVersion: "V2" } : {})
  return {
    tikv,
    kv,
    put: (keys: string, value = "1") =>
      kv.transaction((tx) => {
        for (const key of keys.split(" ")) tx.put(key, value)
      }),
    untilLive: async (count: number) => {
      while (tikv.hooks.liveFeeds() < count) await Bun.sleep(5)
    },
    [Symbol.asyncDispose]: () => kv.close().finally(tikv.close)
  }
}
const take = async (count: number, changes: AsyncIterable<Change>): Promise<Array<string>> => {
  const taken: Array<string> = []
  for await (const { key, value } of changes) if (taken.push(`${toText(key)}=${toText(value)}`) === count) break
  return taken
}

watchSuite("connect, to TiKV", async () => {
  const { kv, tikv } = await start({ splits: ["a2", "k5"] })
  return { kv, cleanUp: tikv.close }
})

test("keys that begin with r arrive in order with their neighbours, in one phase and in two", async () => {
  await using t = await start({ splits: ["room/5"] })
  const long = "x".repeat(1_000)
  const [rooms, all] = [take(4, t.kv.watch({ prefix: "room/" })), take(7, t.kv.watch())]
  await t.untilLive(6)
  await t.put("room/1")
  await t.put("q room/2 room/7 s", long)
  await t.put("a")
  // After this value TiKV's feed sends no error either.
  await t.put("room/1", "\u0001")
  const [first, last] = ["room/1=1", "room/1=\u0001"]
  expect(await rooms).toEqual([first, `room/2=${long}`, `room/7=${long}`, last])
  expect(await all).toEqual([first, ...["q", "room/2", "room/7", "s"].map((key) => `${key}=${long}`), "a=1", last])
})

test("the commit feed of a backup has the keys that begin with r", async () => {
  await using t = await start()
  const follow = Effect.gen(function* () {
    const { txnClient } = t.kv
    const feed = yield* txnClient.openCommitFeed(yield* txnClient.snapshot().timestamp, () => {})
    yield* Effect.promise(() => t.untilLive(3).then(() => t.put("a r z", "\u0000")))
    const ts = yield* txnClient.snapshot().timestamp
    feed.demand(ts)
    while (!feed.hasReached(ts)) yield* Effect.sleep(5)
    return (yield* feed.take).changes.map(({ key }) => toText(key))
  })
  expect(await Effect.runPromise(Effect.scoped(follow))).toEqual(["a", "r", "z"])
})

for (const apiVersion of ["V1", "V2"] as const) {
  test(`an open-ended watch gets only its keys, with ${apiVersion}`, async () => {
    await using t = await start({ apiVersion })
    const last = new Uint8Array(4_000).fill(0xff)
    const [low, high] = [take(2, t.kv.watch({ end: "c" })), take(2, t.kv.watch({ start: "t" }))]
    await t.untilLive(2)
    await t.put("m")
    await t.put("a x")
    await t.kv.transaction((tx) => {
      for (const key of [toBytes("b"), last]) tx.put(key, "2")
    })
    expect(await low).toEqual(["a=1", "b=2"])
    expect(await high).toEqual(["x=1", `${toText(last)}=2`])
    const bounds = t.tikv
      .sent(/EventFeed/)
      .flatMap(({ endKey, request, startKey }) => (request ? [] : [startKey, endKey]))
    const outer = bounds.sort(compareBytes).map((bound) => [...decodeMemcomparable(bound).subarray(0, 4)])
    const keyspace = [0, 1].map((id) => [...keyspacePrefix("txn", id)])
    expect([outer[0], outer.at(-1)]).toEqual(apiVersion === "V2" ? keyspace : [[], [255, 255, 255, 255]])
  })
}

test("watches of the same regions share a stream, and lose nothing over errors and splits", async () => {
  const keys = Array.from({ length: 12 }, (_, i) => `k${String(i).padStart(2, "0")}`)
  await using t = await start({ splits: keys.slice(1) })
  const errors = [
    { congested: { regionId: 0 } },
    {
      serverIsBusy: { reason: "too many pending incremental scans", backoffMs: 0, estimatedWaitMs: 0, appliedIndex: 0 }
    },
    { epochNotMatch: { currentRegions: [] } },
    { regionNotFound: { regionId: 0 } }
  ]
  const all = take(keys.length * errors.length, t.kv.watch({ prefix: "k" }))
  const one = take(errors.length, t.kv.watch({ prefix: "k05" }))
  for (const [i, error] of errors.entries()) {
    await t.untilLive(keys.length + 1)
    await t.put(keys.join(" "), `${i}`.repeat(300))
    t.tikv.hooks.endFeeds(error)
    if (i === 1) await Effect.runPromise(t.tikv.cluster.scheduler.splitRegions([encodeMemcomparable(toBytes("k051"))]))
  }
  const expected = errors.flatMap((_, i) => keys.map((key) => `${key}=${`${i}`.repeat(300)}`))
  expect([await all, await one]).toEqual([expected, expected.filter((text) => text.startsWith("k05"))])
  for (const { header } of t.tikv.sent(/EventFeed/)) expect(header.ticdcVersion).toBe("7.5.0")
})
