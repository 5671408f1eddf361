/** The client sends TiKV's stores no request that would end their process, and none of our extensions. */
import { expect, test } from "bun:test"
import { composeTimestamp, EMPTY } from "@reefkv/wire"
import { Effect } from "effect"
import { toText } from "../../src/contract/Bytes.ts"
import { type ConnectOptions, connect } from "../../src/facade/connect.ts"
import { count, peekKeys } from "../../src/txn/reads/effectReads.ts"
import type { TikvVersion } from "./Behaviour.ts"
import { firstRelease } from "./firstRelease.ts"
import { startTikv } from "./startTikv.ts"

const start = async (apiVersion: TikvVersion, options: ConnectOptions = {}, isFirstRelease = false) => {
  const tikv = await startTikv({ apiVersion, behaviours: isFirstRelease ? [firstRelease] : undefined })
  tikv.hooks.resolveEvery?.(20)
  const direct = await connect(tikv.cluster.address)
  const kv = await connect(tikv.address, options)
  return {
    kv,
    direct,
    sent: tikv.sent,
    [Symbol.asyncDispose]: async () => {
      await Promise.all([kv.close(), direct.close()])
      await tikv.close()
    }
  }
}
const failureOf = (call: Promise<unknown>) => call.catch((error) => error)

for (const apiVersion of [undefined, "V1", "V2"] as const) {
  for (const isOurs of [false, true]) {
    test(`option ${apiVersion}: ${isOurs ? "ReefKV 0.1 gets" : "TiKV does not get"} feed extensions and async commit`, async () => {
      await using t = await start(apiVersion ?? "V1", apiVersion && { apiVersion }, isOurs)
      const since = await t.direct.snapshot().timestamp()
      await t.direct.transaction((tx) => tx.put("k", "v"))
      for await (const { key } of t.kv.watch({ since })) {
        expect(toText(key)).toBe("k")
        break
      }
      expect(t.sent(/EventFeed/).some(({ request }) => request?.case === "notifyTxnStatus")).toBe(isOurs)
      expect(t.sent(/EventFeed/).some(({ wantsRangeDeletions }) => wantsRangeDeletions)).toBe(isOurs)
      await t.kv.transaction((tx) => {
        for (const key of ["a", "b"]) tx.put(key, key.repeat(40_000))
      })
      expect(t.sent(/KvPrewrite/).map(({ useAsyncCommit }) => useAsyncCommit)).toEqual([isOurs, isOurs])
      expect(await t.direct.snapshot().getString("b")).toHaveLength(40_000)
    })
  }
}

test("TiKV gets a scan of keys instead of a count", async () => {
  for (const isOurs of [false, true]) {
    await using t = await start("V1", {}, isOurs)
    await t.direct.transaction((tx) => {
      for (const key of ["a", "b", "c"]) tx.put(key, key)
    })
    const { reader } = t.kv.snapshot()
    expect(await Effect.runPromise(count(reader, { start: EMPTY, end: EMPTY }, 10))).toBe(3)
    expect(await Effect.runPromise(peekKeys(reader, { start: EMPTY, end: EMPTY }, 10))).toHaveLength(3)
    expect(t.sent(/^KvScan$/)).toMatchObject([
      { keyOnly: true, countLimit: isOurs ? 10 : 0 },
      { keyOnly: true, showsReadable: isOurs }
    ])
  }
})

test("a default TiKV gets no call with a TTL", async () => {
  await using t = await start("V1", { apiVersion: "V1" })
  const { kv } = t
  const ttl = { ttlSeconds: 60 }
  const calls = [
    kv.getTtl("k"),
    kv.put("k", "v", ttl),
    Effect.runPromise(kv.client.batchPut([["k", "v"]], ttl)),
    kv.compareAndSwap("k", undefined, "v", ttl)
  ]
  for (const { message, reason } of await Promise.all(calls.map(failureOf))) {
    expect(reason).toBe("refused")
    expect(message).toContain("storage.enable-ttl")
  }
  const block = await failureOf(Effect.runPromise(kv.client.readBlock({ start: EMPTY, end: EMPTY }, undefined)))
  expect(block.reason).toBe("refused")
  await kv.put("k", "v")
  expect(t.sent(/TTL|Put|Swap|ReadBlock/)).toMatchObject([{ ttl: 0 }])
  expect(t.sent(/RawBatchGet/)).toHaveLength(1)
})

for (const apiVersion of ["V1TTL", "V2"] as const) {
  test(`a TiKV with ${apiVersion} serves TTLs`, async () => {
    await using t = await start(apiVersion, apiVersion === "V2" ? { apiVersion } : {})
    await t.kv.put("k", "v", { ttlSeconds: 600 })
    expect(await t.kv.getTtl("k")).toBeWithin(500, 602)
  })
}

test("TiKV gets no read of a snapshot in the future", async () => {
  await using t = await start("V1")
  await t.direct.transaction((tx) => tx.put("k", "v"))
  const now = await t.direct.snapshot().timestamp()
  const future = t.kv.snapshot({ timestamp: now + composeTimestamp(3_600_000, 0) })
  for (const read of [() => future.get("k"), () => future.scan().toArray()]) {
    expect((await failureOf(read())).reason).toBe("invalid-argument")
  }
  expect(await t.kv.snapshot({ timestamp: now }).getString("k")).toBe("v")
  expect(t.sent(/^Kv(Get|Scan)$/).filter(({ version }) => version > 0n)).toMatchObject([{ version: now }])
})
