/** What exceeds a limit is refused without a retry, on every path, and the error says that nothing was written. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test"
import { Effect, Exit, Scope } from "effect"
import { open } from "../../embedded/src/clients/open.ts"
import { connect } from "../src/facade/connect.ts"
import type { Kv } from "../src/facade/Kv.ts"
import { makeFakeCluster } from "./FakeCluster.ts"
import { makeRealCluster } from "./RealCluster.ts"

const mib = 1024 * 1024
const longKey = "k".repeat(8_189)
const longValue = new Uint8Array(6 * mib + 1)
const aboveMessage = new Uint8Array(65 * mib)

const stores: Record<string, (scope: Scope.Scope) => Promise<Kv>> = {
  embedded: () => open(),
  networked: async (scope) => {
    const cluster = await Effect.runPromise(Scope.provide(makeRealCluster(1, { apiVersion: "V2" }), scope))
    return connect(cluster.address)
  }
}

const writes: Record<string, (kv: Kv, key: string | Uint8Array, value: string | Uint8Array) => Promise<unknown>> = {
  put: (kv, key, value) => kv.put(key, value),
  putMany: (kv, key, value) =>
    kv.putMany([
      ["a", "1"],
      [key, value],
      ["z", "1"]
    ]),
  compareAndSwap: (kv, key, value) => kv.compareAndSwap(key, undefined, value),
  transaction: (kv, key, value) =>
    kv.transaction((tx) => {
      tx.put(key, value)
      tx.put("z", "1")
    }),
  "transaction with a lock": (kv, key, value) =>
    kv.transaction(async (tx) => {
      await tx.getForUpdate("a")
      tx.put("a", "1")
      tx.put(key, value)
    })
}

test("a key that is too large to ask the scheduler for its region", async () => {
  const scope = Scope.makeUnsafe()
  const cluster = await Effect.runPromise(Scope.provide(makeFakeCluster({ stores: 1 }), scope))
  const kv = await connect(cluster.pd?.address ?? "")
  const [huge, usual] = await Promise.allSettled([kv.put(aboveMessage, "v"), kv.put("k", "v")])
  await kv.close()
  await Effect.runPromise(Scope.close(scope, Exit.void))
  expect([huge.reason?.reason, usual.status]).toEqual(["refused", "fulfilled"])
  expect(huge.reason.message).toMatch(/exceeds the limit.*; nothing was written$/)
})

describe.each(Object.keys(stores))("%s", (name) => {
  const scope = Scope.makeUnsafe()
  let kv: Kv
  beforeAll(async () => {
    kv = await stores[name](scope)
  })
  afterAll(async () => {
    await kv.close()
    await Effect.runPromise(Scope.close(scope, Exit.void))
  })

  const expectRefusal = async (call: Promise<unknown>, message: RegExp) => {
    const error = await call.catch((thrown) => thrown)
    expect([error?.reason, error?.message]).toEqual(["refused", expect.stringMatching(message)])
    const { connectionLost, scheduler } = kv.client.stats().retries
    expect([connectionLost, scheduler]).toEqual([undefined, undefined])
    expect([await kv.scan().toArray(), await kv.snapshot().scan().toArray()]).toEqual([[], []])
  }

  test.each(Object.keys(writes))("%s", async (call) => {
    await expectRefusal(writes[call](kv, longKey, "v"), /max key size exceeded.*; nothing was written$/)
    await expectRefusal(writes[call](kv, "k", longValue), /max value size exceeded.*; nothing was written$/)
    await expectRefusal(
      writes[call](kv, "k", aboveMessage),
      /(size exceeded|exceeds the limit).*; nothing was written$/
    )
  })

  test("other calls with a key that is too long", async () => {
    for (const call of [
      () => kv.deleteMany(["a", longKey]),
      () => kv.getMany(["a", longKey]),
      () => kv.scan({ start: `${longKey}k` }).toArray(),
      () => kv.snapshot().getMany(["a", longKey]),
      () => kv.transaction(async (tx) => [await tx.getForUpdate("a"), await tx.getForUpdate(longKey)]),
      () => Effect.runPromise(kv.client.splitRegions([`${longKey}k`]))
    ]) {
      await expectRefusal(call(), /max key size exceeded/)
    }
  })

  test("a write beside one that is too large succeeds", async () => {
    const results = await Promise.allSettled([kv.put("k", aboveMessage), kv.put("a", "1")])
    expect(results.map(({ status }) => status)).toEqual(["rejected", "fulfilled"])
    expect(results[0].reason).toMatchObject({ reason: "refused" })
  })
})
