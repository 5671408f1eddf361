/** What the client does with locks and errors in a store's replies. */
import { expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { Stream } from "effect"
import { failure, type Setting, start, text } from "./setting.ts"

/** Leaves the lock of a transaction whose client has stopped after this prewrite. */
const leaveLock = async (t: Setting, key: string, primary: string, startVersion: bigint, lockTtl: number) => {
  const { context } = t.rivalRequests.at(-1).value
  const mutations = [kvrpcpb.Mutation.create({ key: t.encoded(key), value: Uint8Array.of(1) })]
  const lock = { context, mutations, primaryLock: t.encoded(primary), startVersion, lockTtl }
  const { value } = await t.deliver({ case: "prewrite", value: kvrpcpb.PrewriteRequest.create(lock) })
  expect([value.regionError, value.errors]).toEqual([undefined, []])
}

const reads = {
  get: (t: Setting) => t.run(t.client.snapshot().get("a")),
  getAsync: (t: Setting) => t.client.snapshot().getAsync("a"),
  batchGet: async (t: Setting) => (await t.run(t.client.snapshot().batchGet(["b", "a"])))[1],
  scan: async (t: Setting) => (await t.run(Stream.runCollect(t.client.snapshot().scan())))[0][1]
}

test.each(Object.entries(reads))(
  "%s waits with backoffs until a lock without a primary has expired",
  async (_, read) => {
    await using t = await start()
    await t.rivalPut("a")
    await leaveLock(t, "a", "c", await t.timestamp(), 300)
    expect(await t.msOf(async () => expect(text(await read(t))).toBe("rival"))).toBeWithin(290, 1_500)
    expect(t.requests("checkTxnStatus").length).toBeWithin(2, 20)
  }
)

test.each(Object.entries(reads))("%s reports the store's refusal", async (_, read) => {
  await using t = await start()
  const error = kvrpcpb.KeyError.create({ abort: "not today" })
  t.network = async (request) => {
    const reply = await t.deliver(request)
    return { case: reply.case, value: { ...reply.value, error } }
  }
  expect(await failure(read(t))).toMatchObject({ message: expect.stringContaining("not today") })
})

test.each([
  ["older", 1],
  ["newer", 2]
])("a prewrite that meets an %s lock needs %d runs", async (age, expected) => {
  await using t = await start()
  await t.rivalPut("a")
  const olderTs = await t.timestamp()
  let runs = 0
  await t.client.transactionAsync(async (txn) => {
    await t.run(txn.timestamp)
    if (++runs === 1) await leaveLock(t, "a", "a", age === "older" ? olderTs : await t.timestamp(), 300)
    txn.put("a", "new")
  })
  expect([runs, await t.stored("a")]).toEqual([expected, "new"])
  expect(t.requests("prewrite").length).toBeLessThan(20)
})

test("a prewrite that the store refuses is not repeated", async () => {
  await using t = await start()
  const value = kvrpcpb.PrewriteResponse.create({ errors: [kvrpcpb.KeyError.create({ abort: "not today" })] })
  t.network = async (request) => (request.case === "prewrite" ? { case: "prewrite", value } : t.deliver(request))
  let runs = 0
  const error = await failure(t.client.transactionAsync((txn) => txn.put("a", `${++runs}`)))
  expect([runs, error.reason]).toEqual([1, "refused"])
})

test("a collection ends the transactions before its safe point", async () => {
  await using t = await start()
  await t.rivalPut("a")
  await leaveLock(t, "a", "a", await t.timestamp(), 60_000)
  await t.pause(2_000)
  await t.run(t.client.collectGarbage({ historyMs: 1_000 }))
  expect(await t.msOf(() => t.rivalPut("a"))).toBeLessThan(100)
})

test("a commit timestamp is read at the given timestamp", async () => {
  await using t = await start()
  const key = new TextEncoder().encode("a")
  const before = await t.timestamp()
  await t.rivalPut("a")
  expect(await t.run(t.client.commitTsAt(key, before))).toBeUndefined()
  expect(await t.run(t.client.commitTsAt(key, await t.timestamp()))).toBeGreaterThan(before)
})

test("on TiKV, a snapshot from the future is refused before any read", async () => {
  await using t = await start("TiKV")
  const timestamp = (await t.timestamp()) + (1_000n << 18n)
  expect((await failure(t.client.snapshot({ timestamp }).getAsync("a"))).message).toContain("in the future")
  expect(t.sent).toEqual([])
})
