/** The commits of one client that scan the range from "d" to "e", and write into it. */
import { expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { Stream } from "effect"
import { type Setting, start } from "./setting.ts"

const range = { start: new TextEncoder().encode("d"), end: new TextEncoder().encode("e") }

const inserting = (t: Setting, keys: ReadonlyArray<string>, options?, locked: ReadonlyArray<string> = []) =>
  t.client.transactionAsync(async (txn) => {
    if (locked.length > 0) await t.run(txn.lock(locked))
    await t.run(Stream.runCollect(txn.scan(range)))
    for (const key of keys) txn.put(key, "new")
  }, options)

test("a last attempt that waits for a lock outside the range keeps no other commit waiting", async () => {
  await using t = await start()
  t.network = async (request) => {
    if (request.case === "prewrite") await t.pause(10)
    return t.deliver(request)
  }
  await t.rivalLock("a", 3_000)
  // Beside no other commit, a small transaction needs no turn.
  const other = t.client.transactionAsync((txn) => txn.put("x", "new"))
  await t.pause(1)
  const waiting = inserting(t, ["a", "d/1"], { attempts: 1 }).catch((error) => error.reason)
  await t.pause(100)
  expect(await t.msOf(() => inserting(t, ["d/2"]))).toBeLessThan(100)
  expect(await Promise.all([other, waiting])).toEqual([undefined, "conflict"])
})

test("a commit whose repeated reads wait for a lock outside the range keeps no other commit waiting", async () => {
  await using t = await start()
  t.network = async (request) => {
    if (request.case === "prewrite") await t.pause(10)
    return t.deliver(request)
  }
  const other = t.client.transactionAsync((txn) => txn.put("x", "new"))
  const waiting = t.client.transactionAsync(async (txn) => {
    await t.run(Stream.runCollect(txn.scan(range)))
    await txn.getAsync("c")
    txn.put("d/1", "new")
    const [key, { context }] = [t.encoded("c"), t.requests("get")[0]]
    const lock = { mutations: [kvrpcpb.Mutation.create({ key })], primaryLock: key, lockTtl: 3_000 }
    const value = kvrpcpb.PrewriteRequest.create({ context, startVersion: await t.timestamp(), ...lock })
    if (t.requests("get").length === 1) await t.deliver({ case: "prewrite", value })
  })
  await t.pause(100)
  expect(await t.msOf(() => inserting(t, ["d/2"]))).toBeLessThan(100)
  await Promise.all([other, waiting])
})

test("a commit that holds locks does not wait for its turn", async () => {
  await using t = await start()
  t.network = async (request) => {
    if (request.case === "prewrite" && t.decoded(request.value.primaryLock) === "d/1") await t.pause(1_000)
    return t.deliver(request)
  }
  const slow = inserting(t, ["d/1", "x"])
  await t.pause(10)
  expect(await t.msOf(() => inserting(t, ["d/2"], {}, ["a"]))).toBeLessThan(100)
  await slow
})
