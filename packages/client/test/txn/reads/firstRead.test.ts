/** The first read of a snapshot, which brings the timestamp from a store. */
import { describe, expect, test } from "bun:test"
import { StoreFeature } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import { toBytes } from "../../../src/contract/Bytes.ts"
import { promptly } from "../SteppedTime.ts"
import { down, manyKeys, schedulerTs, start, storeTs, textOf, timeoutMs } from "./fakeStore.ts"

const features = StoreFeature.read | StoreFeature.timestamp
const a = toBytes("a")
const batchGet = (t, keys) => t.run(t.reads().batchGet([...keys]))

describe.each([
  ["get", (t) => promptly(Effect.runPromise(t.reads().get(a)))],
  ["getAsync", (t) => promptly(t.reads().getAsync(a))]
])("a first %s", (_name, get) => {
  test("needs no scheduler, and later reads use its timestamp", async () => {
    const t = start({ features })
    let storeTimestamps = 0
    t.routing.pd.onStoreTimestamp = () => storeTimestamps++
    expect([await get(t), await get(t)]).toEqual([toBytes("A"), toBytes("A")])
    expect([t.sent(), t.sent("version"), t.asked, storeTimestamps]).toEqual([["read", "get"], [0n, storeTs], [], 1])
  })

  test("returns a copy of the value", async () => {
    const t = start({ features })
    const stored = toBytes("A")
    t.replies.push({ version: storeTs, values: [stored] })
    const value = await get(t)
    stored.fill(0)
    expect(value).toEqual(toBytes("A"))
  })

  test.each([
    ["declines with a timestamp", { takenTs: 7n }, 7n],
    ["leaves the key out", { version: 7n }, 7n],
    ["declines without a timestamp", {}, schedulerTs],
    ["fails", down, schedulerTs]
  ])("falls back to the ordinary command if the store %s", async (_what, reply, ts) => {
    const t = start({ features })
    t.replies.push(reply)
    expect([await get(t), t.sent("version"), t.asked.length]).toEqual([toBytes("A"), [0n, ts], ts === 7n ? 0 : 1])
  })

  test("gets half of the call's time, and leaves the rest to the scheduler", async () => {
    const t = start({ features })
    t.slow.store = true
    t.replies.push(down)
    const value = get(t)
    t.time.nowMs += timeoutMs / 2
    t.slow.store = false
    t.late.store[0]()
    expect([await value, t.sent("timeoutMs")[0], t.asked]).toEqual([toBytes("A"), timeoutMs / 2, [timeoutMs]])
  })

  test("is discarded if the snapshot has got another timestamp meanwhile", async () => {
    const t = start({ features })
    t.slow.store = true
    t.replies.push({ version: storeTs, values: [toBytes("too new")] })
    const value = get(t)
    t.ts.set(7n)
    t.slow.store = false
    t.late.store[0]()
    expect([await value, t.sent("version")]).toEqual([toBytes("A"), [0n, 7n]])
  })

  test("is not sent to a store that cannot take a timestamp", async () => {
    const t = start({ features: StoreFeature.read })
    expect([await get(t), t.sent()]).toEqual([toBytes("A"), ["get"]])
  })
})

test("a closed client sends no first read", async () => {
  const t = start({ features })
  t.closed = down
  await expect(promptly(t.reads().getAsync(a))).rejects.toBe(down)
  expect(t.requests).toEqual([])
})

test("an interrupted first read is cancelled, and no longer delays other calls", async () => {
  const t = start({ features })
  t.slow.store = true
  await t.run(Fiber.interrupt(t.time.fork(t.reads().get(a))))
  expect([t.cancelled, await t.run(t.ts.take), t.time.nowMs]).toEqual([1, schedulerTs, 0])
})

test("a first batch get returns the keys that exist, and reads again only those that were left out", async () => {
  const t = start({ features })
  t.replies.push({ version: storeTs, values: [toBytes("first"), toBytes("")], absent: [1] })
  expect((await batchGet(t, "azcb")).map(textOf)).toStrictEqual(["first", undefined, "C", "B"])
  expect(t.sent("keys").map((keys) => keys.map(textOf).join(""))).toEqual(["azcb", "cb"])
})

test.each([
  [0, []],
  [128, ["read"]],
  [129, ["batchGet"]]
])("a first batch get of %d keys sends %p", async (count, sent) => {
  const t = start({ features, keys: manyKeys(count) })
  expect([(await batchGet(t, manyKeys(count))).filter(Boolean).length, t.sent()]).toEqual([count, sent])
})

test.each([
  [{ limit: 128 }, "read"],
  [{ limit: 129 }, "scan"],
  [{ limit: 5, keysOnly: true }, "scan"]
])("a first scan with %p is sent as %s", async (options, name) => {
  const t = start({ features })
  expect([(await t.collect(t.reads().scan(options))).length, t.sent()]).toEqual([3, [name]])
})
