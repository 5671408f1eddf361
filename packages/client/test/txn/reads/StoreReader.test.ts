/** What a snapshot's reads send, and what they make of locks, refusals and short pages. */
import { describe, expect, test } from "bun:test"
import { backuppb, CHECK_SOURCE, kvrpcpb, StoreFeature } from "@reefkv/wire"
import { Effect } from "effect"
import { toBytes } from "../../../src/contract/Bytes.ts"
import { someKey } from "../../../src/txn/history/Holds.ts"
import { readAtOnce, valueAtOnce } from "../../reads.ts"
import { promptly } from "../SteppedTime.ts"
import {
  down,
  lockOn,
  manyKeys,
  pairOf,
  rangeOf,
  refusal,
  schedulerTs,
  start,
  storeTs,
  textOf,
  timeoutMs,
  viewOf
} from "./fakeStore.ts"

const [a, z] = [toBytes("a"), toBytes("z")]
const all = rangeOf("", "")
const keysOf = (request) => request.keys.map(textOf).join("")

describe.each([
  ["get", (t, key) => t.run(t.reads().get(key))],
  ["getAsync", (t, key) => promptly(t.reads().getAsync(key))]
])("%s", (_name, get) => {
  test("reads every key at the same timestamp", async () => {
    const t = start()
    expect([await get(t, a), await get(t, z)]).toEqual([toBytes("A"), undefined])
    expect([t.sent("version"), t.asked.length]).toEqual([[schedulerTs, schedulerTs], 1])
  })

  test("reports the store's refusal", async () => {
    const t = start()
    t.replies.push({ error: refusal }, { error: refusal })
    await expect(get(t, a)).rejects.toThrow("transaction: not today")
  })

  test("resolves a lock, and reads again", async () => {
    const t = start()
    t.replies.push({ error: lockOn("a") }, { error: lockOn("a") })
    expect([await get(t, a), t.cleared[0]]).toEqual([toBytes("A"), ["a", schedulerTs]])
  })

  test("reports why the scheduler gives no timestamp", async () => {
    const t = start()
    t.timestamps.push(down, down)
    await expect(get(t, a)).rejects.toBe(down)
  })

  test.each([true, false])("checks the safe point after the read only on TiKV: %p", async (isTikv) => {
    const t = start({ isTikv })
    t.parts.kept = { needsCheck: () => isTikv, check: () => Effect.fail(down) }
    expect(await get(t, a).catch((error) => error)).toEqual(isTikv ? down : toBytes("A"))
    expect(t.sent()).toEqual(["get"])
  })
})

test("a request's timeout is the time until the deadline, and at least 1 ms", async () => {
  const t = start()
  t.time.nowMs = 20
  for (const deadlineMs of [50, 5]) await promptly(t.reads({ until: () => deadlineMs }).getAsync(a))
  expect(t.sent("timeoutMs")).toEqual([30, 1])
})

test("the commit timestamp is that of the key's value, and absent without a value", async () => {
  const t = start()
  t.ts.set(7n)
  const commitTsOf = () => t.run(t.reads().store.ordinary.commitTsOf(a, timeoutMs))
  t.replies.push({ error: lockOn("a") }, { commitTs: 9n }, { notFound: true })
  expect([await commitTsOf(), await commitTsOf()]).toEqual([9n, undefined])
})

describe("locks", () => {
  test("all later reads tell the store which locks to pass, including the transaction's own", async () => {
    const t = start()
    const reads = t.reads({ validation: { ownTs: 2n } })
    t.replies.push({ error: lockOn("a") })
    t.clearings.push({ ignored: [3n], committed: [4n] })
    for (const key of [a, z]) await t.run(reads.get(key))
    expect(t.sent("context").map(({ committedLocks, resolvedLocks }) => [resolvedLocks, committedLocks])).toEqual([
      [[2n], []],
      [[2n, 3n], [4n]],
      [[2n, 3n], [4n]]
    ])
    expect(t.time.nowMs).toBe(0)
  })

  test("a read backs off while a lock is held, and names the lock at its deadline", async () => {
    const t = start()
    t.replies.push(...Array(50).fill({ error: lockOn("a") }))
    t.clearings.push(...Array(50).fill({ held: lockOn("a").locked }))
    await expect(t.run(t.reads().get(a))).rejects.toMatchObject({
      reason: "deadline",
      message: expect.stringMatching(/a.* was locked by transaction 3$/)
    })
    expect(t.time.nowMs).toBeWithin(timeoutMs / 2, timeoutMs)
  })

  test("a read that gives way fails without resolving the lock", async () => {
    const t = start()
    t.replies.push({ error: lockOn("a") })
    await expect(t.run(t.reads({ validation: { giveWay: () => down } }).get(a))).rejects.toBe(down)
    expect(t.cleared).toEqual([])
  })
})

test.each([
  [true, true, CHECK_SOURCE],
  [true, false, ""],
  [false, true, ""]
])(
  "only an embedded store is told of a validating read: check %p, embedded %p",
  async (isCheck, isInProcess, source) => {
    const t = start({ isInProcess })
    await t.run(t.reads({ validation: { isCheck, ownTs: 2n } }).get(a))
    expect(t.requests[0].context.requestSource).toBe(source)
  }
)

test.each([true, false])("a leader is asked for a stale read unless it is TiKV's: TiKV %p", async (isTikv) => {
  const t = start({ isTikv })
  await t.run(t.reads({ isReplicaRead: true, isStale: true }).get(a))
  expect(t.requests[0].context.staleRead).toBe(!isTikv)
})

describe("batchGet", () => {
  const batchGet = async (t, keys: string) => (await t.run(t.reads().batchGet([...keys]))).map(textOf)

  test("reads only the locked keys again", async () => {
    const t = start()
    t.replies.push({ pairs: [pairOf("a"), pairOf("b", lockOn("b"))] })
    expect(await batchGet(t, "abz")).toEqual(["A", "B", undefined])
    expect([t.requests.map(keysOf), t.cleared]).toEqual([["abz", "b"], [["b", schedulerTs]]])
  })

  test("reads all keys again if a lock refuses the whole batch", async () => {
    const t = start()
    t.replies.push({ error: lockOn("b") })
    expect(await batchGet(t, "abz")).toEqual(["A", "B", undefined])
    expect([t.requests.map(keysOf), t.cleared]).toEqual([["abz", "abz"], [["b", schedulerTs]]])
  })

  test.each([
    ["the batch", "ab", { error: refusal }],
    ["one key beside a lock", "ab", { pairs: [pairOf("a", lockOn("a")), pairOf("b", refusal)] }]
  ])("fails if the store refuses %s", async (_what, keys, reply) => {
    const t = start()
    t.replies.push(reply, reply, reply)
    await expect(batchGet(t, keys)).rejects.toThrow("not today")
  })
})

describe("a store in this process", () => {
  test("answers within the call, and the program gets a copy", async () => {
    const t = start({ isInProcess: true })
    const stored = toBytes("A")
    t.replies.push({ version: schedulerTs, values: [stored] })
    const getting = t.reads().getAsync(a)
    stored.fill(0)
    expect([await getting, valueAtOnce(t.reads(), "z")]).toStrictEqual([toBytes("A"), { value: undefined }])
    expect([t.reads().reader.timestampNow(), t.asked.length, t.sent()]).toEqual([schedulerTs, 1, ["read", "read"]])
  })

  test.each([{ version: 0n }, { version: schedulerTs, values: [] }])("gets a Get after the reply %p", async (reply) => {
    const t = start({ isInProcess: true })
    t.replies.push(reply)
    expect([await t.run(t.reads().get(a)), t.sent()]).toEqual([toBytes("A"), ["read", "get"]])
  })

  test("is the only one whose timestamp is taken at once", () => {
    const t = start()
    expect([t.reads().reader.timestampNow(), t.asked]).toEqual([undefined, []])
  })
})

describe("a read of index entries and their rows", () => {
  const features = StoreFeature.read | StoreFeature.timestamp
  const keys = ["a", "b", "rA", "rB"]
  const request = { keys: [z], page: { range: rangeOf("a", "c"), limit: 9, reverse: false }, rowPrefix: toBytes("r") }
  const read = async (t, options?) => {
    const { entries, values } = await t.run(t.reads(options).read(request))
    expect([entries.length, values.map(textOf)]).toEqual([2, [undefined, "RA", "RB"]])
    return t.sent()
  }
  const ordinary = ["batchGet", "scan", "batchGet"]

  test.each([
    ["a store that has announced KvRead", { features }, {}, ["read", "batchGet"]],
    ["a store in this process", { isInProcess: true }, {}, ["read", "read"]],
    ["TiKV", { isTikv: true }, {}, ordinary],
    ["replicas", { features }, { isReplicaRead: true }, ordinary]
  ])("is completed if %s returns no rows", async (_what, store, options, sent) => {
    expect(await read(start({ keys, ...store }), options)).toEqual(sent)
  })

  test("reads only the rows that the store has left out", async () => {
    const t = start({ features, keys })
    t.replies.push({
      version: storeTs,
      values: [toBytes(""), toBytes("RA")],
      absent: [0],
      pairs: ["a", "b"].map((key) => pairOf(key))
    })
    expect([await read(t), t.sent("version"), t.asked]).toEqual([["read", "get"], [0n, storeTs], []])
  })

  test("has no row for an absent entry", async () => {
    const t = start({ features, keys })
    expect((await t.run(t.reads().read({ keys: [z], rowPrefix: toBytes("r") }))).values).toEqual([undefined])
  })

  test("asks the scheduler if the store cannot take the timestamp, and survives a declined read", async () => {
    const t = start({ features: StoreFeature.read, keys })
    t.replies.push({})
    expect([await read(t), t.sent("version")[0]]).toEqual([["read", ...ordinary], schedulerTs])
  })

  test("reports a failure", async () => {
    const t = start({ features: StoreFeature.read })
    t.replies.push(down)
    await expect(read(t)).rejects.toBe(down)
  })

  test("can be cancelled while it reads the rows", () => {
    const t = start({ features, keys })
    t.slow.store = true
    const outcomes = []
    const cancel = t.reads().reader.read({ keys: [a], rowPrefix: toBytes("r") }, (outcome) => outcomes.push(outcome))
    t.late.store[0]()
    cancel()
    t.late.store[1]()
    expect([t.cancelled, outcomes]).toEqual([1, []])
  })
})

describe("a read that waits", () => {
  test("is cancelled in its last step, also if the steps before it have ended at once", () => {
    const t = start({ features: StoreFeature.read | StoreFeature.timestamp })
    t.replies.push({})
    t.slow.scheduler = true
    const cancel = t.reads().reader.read({ keys: [a] }, () => {})
    cancel()
    t.late.scheduler[0]()
    expect([t.cancelled, t.ts.known]).toEqual([0, undefined])
  })

  test("fails if the close of the client interrupts it", async () => {
    const [t, fibers] = [start(), []]
    t.routing.fork = (work) => fibers[fibers.push(t.time.fork(work)) - 1]
    t.slow.store = true
    const reading = Effect.runPromise(t.reads().batchGet([a, z]))
    fibers[0].interruptUnsafe()
    await expect(promptly(reading)).rejects.toMatchObject({ reason: "closed" })
  })

  test("is not affected by a later change of its key's bytes", async () => {
    const [t, key] = [start(), Uint8Array.from(a)]
    t.slow.scheduler = true
    const reading = t.reads().getAsync(key)
    key.set(toBytes("b"))
    t.late.scheduler[0]()
    expect(textOf(await promptly(reading))).toBe("A")
  })
})

describe("a hold", () => {
  test("protects nothing before there is a timestamp, and then reads the given key", () => {
    const t = start()
    t.reads().store.hold(z)
    expect(t.held()).toEqual([undefined])
    t.ts.set(7n)
    expect(t.held()).toEqual([{ ts: 7n, key: z }])
  })

  test.each([
    ["scan", (t, reads, range) => t.collect(reads.scan(range))],
    ["count", (t, reads, range) => t.run(reads.count(range, 9, false))]
  ])("reads the start of the last %s, unless that is the empty key", async (_name, read) => {
    const t = start()
    const reads = t.reads()
    reads.store.hold()
    await read(t, reads, all)
    expect(t.held()[0].key).toEqual(someKey)
    await read(t, reads, rangeOf("b", ""))
    expect(t.held()[0].key).toEqual(toBytes("b"))
  })

  test("reads the start of the last page that was looked up", () => {
    const t = start({ isInProcess: true })
    const reads = t.reads()
    reads.store.hold()
    readAtOnce(reads.reader, { keys: [], page: { range: rangeOf("b", ""), limit: 1, reverse: false } })
    expect(t.held()[0].key).toEqual(toBytes("b"))
  })
})

describe("a page of a scan", () => {
  test.each([
    ["a lock refuses it", { error: lockOn("a") }, 1],
    ["its first key is locked", { pairs: [pairOf("a", lockOn("a"))] }, 1],
    ["it ends at a lock", { pairs: [pairOf("a"), pairOf("b", lockOn("b"))] }, 0],
    ["the store cuts it short", { pairs: [pairOf("a")], cut: { keys: 0 } }, 0]
  ])("loses no entry if %s", async (_what, reply, resolved) => {
    const t = start()
    t.replies.push(reply)
    expect([await t.collect(t.reads().scan({})), t.cleared.length]).toEqual([["a=A", "b=B", "c=C"], resolved])
  })

  test("limits the size of the next one only if its bytes have filled it, and not a lock", async () => {
    const limitAfter = async (pairs) => {
      const t = start()
      t.replies.push({ pairs, cut: { keys: 0 } })
      await t.collect(t.reads().scan({}))
      return t.sent("limit")[1]
    }
    expect([await limitAfter([pairOf("a")]), await limitAfter([pairOf("a"), pairOf("b", lockOn("b"))])]).toEqual([
      1, 512
    ])
  })

  test("is refused if it has a key of another keyspace", async () => {
    const t = start()
    t.routing.codec = { ...t.routing.codec, encodeKey: (key) => Uint8Array.of(120, ...key) }
    await expect(t.collect(t.reads().scan({}))).rejects.toThrow("a store returned an invalid page")
  })
})

describe.each([true, false])("count, on TiKV %p,", (isTikv) => {
  const count = (t, limit: number, reverse = false, options = {}) => t.run(t.reads(options).count(all, limit, reverse))

  test("adds up the regions, and returns the range after its limit", async () => {
    const t = start({ keys: [..."abcde"], splits: ["c"], isTikv })
    expect(await count(t, 9)).toEqual({ count: 5, rest: undefined })
    expect(await count(t, 3)).toEqual({ count: 3, rest: rangeOf("c\0", "") })
    expect(await count(t, 4, true)).toEqual({ count: 4, rest: rangeOf("", "b") })
    expect(t.requests).toHaveLength(6)
  })

  test("stays within the limits of a request", async () => {
    const t = start({ isTikv })
    await count(t, Number.MAX_SAFE_INTEGER)
    expect(t.requests).toMatchObject([{ limit: 2_048, countLimit: isTikv ? 0 : 2 ** 32 - 1, keyOnly: true }])
  })

  test("asks for a full page only if it validates on TiKV", async () => {
    const t = start({ isTikv })
    await count(t, 1, false, { validation: { giveWay: () => undefined } })
    expect(t.sent("limit")).toEqual([isTikv ? 2_048 : 1])
  })

  test("holds its timestamp once, from the second request until it fails", async () => {
    const t = start({ splits: ["b", "c"], isTikv })
    t.slow.store = true
    const counting = t.time.fork(t.reads().count(all, 9, false))
    const holds = []
    for (const request of [0, 1, 2]) {
      holds.push(t.holds.size)
      if (request === 1) t.replies.push(down)
      t.late.store[request]()
    }
    await expect(t.time.join(counting)).rejects.toBe(down)
    expect([...holds, t.holds.size]).toEqual([0, 1, 1, 0])
  })
})

describe("peekKeys", () => {
  const peek = async (t, limit: number, writes?) =>
    (await t.run(t.reads({ writes }).peekKeys(all, limit))).map(textOf).join("")

  test("returns the first keys of several regions, with the transaction's writes", async () => {
    const t = start({ keys: [..."abde"], splits: ["c"] })
    expect([await peek(t, 3), t.sent("limit")]).toEqual(["abd", [3, 1]])
    expect(await peek(t, 9, viewOf({ b: undefined, c: "new" }))).toBe("acde")
  })

  test("reads a large range in pages", async () => {
    const t = start({ keys: manyKeys(2_050) })
    expect(await t.run(t.reads().peekKeys(all, 5_000))).toHaveLength(2_050)
    expect(t.sent("limit")).toEqual([2_048, 2_048])
  })
})

test("a block of a backup is read again after its locks are resolved", async () => {
  const t = start()
  const { ReadBlockResponse } = backuppb
  t.replies.push(ReadBlockResponse.create({ errors: [lockOn("a")] }), ReadBlockResponse.create({ count: 2 }))
  t.clearings.push({ ignored: [3n] })
  t.ts.set(schedulerTs)
  expect(await t.run(t.reads().store.ordinary.block(all, undefined, timeoutMs))).toMatchObject({
    count: 2,
    rest: undefined
  })
  expect(t.requests[1]).toMatchObject({ ts: schedulerTs, context: kvrpcpb.Context.create({ resolvedLocks: [3n] }) })
})
