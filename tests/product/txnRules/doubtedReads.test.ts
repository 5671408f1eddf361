/** Commits within one region whose reads the store cannot confirm. The transaction reads "c", and adds 1 to "a". */
import { expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { failure, type Setting, start, text } from "./setting.ts"

const adding = (t: Setting, inFirstRun: (txn) => Promise<unknown>, options?) => {
  let runs = 0
  return t.client.transactionAsync(async (txn) => {
    await txn.getAsync("c")
    txn.put("a", `${Number(text(await txn.getAsync("a")) ?? 0) + 1}`)
    if (++runs === 1) await inFirstRun(txn)
    return runs
  }, options)
}

/** Prewrites "c" for another transaction, and returns the function that rolls it back. */
const lockRead = async (t: Setting) => {
  const [key, { context }] = [t.encoded("c"), t.requests("get")[0]]
  const fields = { context, startVersion: await t.timestamp() }
  const lock = { mutations: [kvrpcpb.Mutation.create({ key })], primaryLock: key, lockTtl: 60_000 }
  await t.deliver({ case: "prewrite", value: kvrpcpb.PrewriteRequest.create({ ...fields, ...lock }) })
  return () =>
    t.deliver({ case: "batchRollback", value: kvrpcpb.BatchRollbackRequest.create({ ...fields, keys: [key] }) })
}

const kindsSent = (t: Setting) => [...new Set(t.sent.map((one) => one.case))].sort()

test("an attempt that has lost leaves nothing to roll back, and its late copies write nothing", async () => {
  await using t = await start()
  expect(await adding(t, () => t.rivalPut("c"))).toBe(2)
  await t.pause(10)
  expect(kindsSent(t)).toEqual(["batchGet", "get", "prewrite"])
  await t.rival.transactionAsync((txn) => txn.delete("c"))
  for (const value of t.requests("prewrite")) await t.deliver({ case: "prewrite", value })
  expect(await t.msOf(async () => expect(await t.stored("a")).toBe("1"))).toBe(0)
})

test("the prewrite after a change carries the time of the repeated reads, which a paused leader cannot serve", async () => {
  await using t = await start()
  await adding(t, () => t.rivalPut("c"))
  expect(t.requests("prewrite")[1].reads.checkTs).toBe(t.requests("batchGet")[0].version)
})

test("a write that leaves the value as it was costs no run, and no second phase", async () => {
  await using t = await start()
  await t.rivalPut("c")
  expect(await adding(t, () => t.rivalPut("c"), { attempts: 1 })).toBe(1)
  expect([await t.stored("a"), kindsSent(t)]).toEqual(["1", ["batchGet", "get", "prewrite"]])
})

test.each([
  ["the same value", "rival", 1],
  ["another value", "other", 2]
])("after a write of the same value before each prewrite, the last with %s", async (_, lastValue, runs) => {
  await using t = await start()
  await t.rivalPut("c")
  t.network = async (request) => {
    const prewrites = t.requests("prewrite").length
    if (request.case === "prewrite" && prewrites <= 3) await t.rivalPut("c", prewrites === 3 ? lastValue : "rival")
    return t.deliver(request)
  }
  expect(await adding(t, async () => {})).toBe(runs)
  const asked = t.requests("prewrite").map(({ reads }) => reads.noLocksInDoubt)
  expect([asked.slice(0, 3), await t.stored("a")]).toEqual([[true, true, false], "1"])
})

test("a change after the repeated reads is found too", async () => {
  await using t = await start()
  await t.rivalPut("c")
  t.network = async (request) => {
    if (request.case === "prewrite" && t.requests("prewrite").length === 2) await t.rivalPut("c", "other")
    return t.deliver(request)
  }
  expect(await adding(t, () => t.rivalPut("c"))).toBe(2)
})

test("a copy that commits between the doubt and a change is not applied twice", async () => {
  await using t = await start()
  let rollBack: () => Promise<unknown>
  t.network = async (request) => {
    const reply = await t.deliver(request)
    if (reply.value.doubtsReads !== true) return reply
    t.network = t.deliver
    await rollBack()
    expect((await t.deliver(request)).value.onePcCommitTs).not.toBe(0n)
    await t.rivalPut("c")
    return reply
  }
  const runs = await adding(t, async () => (rollBack = await lockRead(t)))
  expect([runs, await t.stored("a")]).toEqual([1, "1"])
})

test.each([
  ["changed", (t: Setting) => t.rivalPut("c")],
  ["changed only after the check", async () => {}]
])("a copy that commits before a split is not applied twice, if the read has %s", async (_, beforeCheck) => {
  await using t = await start()
  let rollBack: () => Promise<unknown>
  t.network = async (request) => {
    const reply = await t.deliver(request)
    if (reply.value.doubtsReads !== true) return reply
    await rollBack()
    expect((await t.deliver(request)).value.onePcCommitTs).not.toBe(0n)
    await t.split(request.value.context, t.encoded("b"))
    await beforeCheck(t)
    t.network = async (next) => {
      if (next.case === "prewrite" && t.requests("prewrite").length === 2) await t.rivalPut("c")
      return t.deliver(next)
    }
    return reply
  }
  const runs = await adding(t, async (txn) => {
    txn.put("b", "new")
    rollBack = await lockRead(t)
  })
  expect([runs, await t.stored("a")]).toEqual([1, "1"])
})

test("a copy cannot commit after the call has timed out in its doubt", async () => {
  await using t = await start()
  let rollBack: () => Promise<unknown>
  const call = adding(t, async () => (rollBack = await lockRead(t)), { timeoutMs: 500 })
  expect(await failure(call)).toMatchObject({ reason: "deadline" })
  await rollBack()
  await t.deliver({ case: "prewrite", value: t.requests("prewrite")[0] })
  expect(await t.stored("a")).toBeUndefined()
})

test("the repeated reads wait for the lock of a newer transaction, which costs no run if that rolls back", async () => {
  await using t = await start()
  const lockBriefly = async () => {
    const rollBack = await lockRead(t)
    void t.pause(100).then(rollBack)
  }
  expect(await adding(t, lockBriefly)).toBe(1)
})

test("a transaction that holds locks asks for no doubt, because it must not wait for every other lock", async () => {
  await using t = await start()
  await adding(t, (txn) => t.run(txn.lock(["b"])))
  expect(t.requests("prewrite").map(({ reads }) => reads.noLocksInDoubt)).toEqual([false])
})
