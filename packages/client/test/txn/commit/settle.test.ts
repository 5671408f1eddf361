/** The outcome of a commit after a lost reply, and the locks that it leaves. */
import { describe, expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { collected, conflictOn, failure, lockOn, long, olderTs, refusal, scripted, writing } from "../scripted.ts"

const lock = (minCommitTs: bigint, useAsyncCommit = true) => ({
  locks: [kvrpcpb.LockInfo.create({ minCommitTs, useAsyncCommit })]
})
const endings = (t) => t.storeLog().filter((line) => /^(commit|batchRollback)/.test(line))
const [committed, rolledBack] = [
  ["commit a", "commit x"],
  ["batchRollback a", "batchRollback x"]
]

describe("a prewrite that is refused after a lost reply", () => {
  const settled = async (t, ...checks) => {
    t.on("prewrite", undefined, "lost", conflictOn("x"))
    t.on("checkSecondaryLocks", ...checks)
    const outcome = await t.run(writing("a", "x"))
    return [outcome.reason ?? outcome, endings(t), t.requests("commit")[0]?.commitVersion]
  }

  test.each([
    ["a key has its version", [lock(5n), { commitTs: 9n }], ["committed", committed, 9n]],
    ["all keys have locks", [lock(5n), lock(9n)], ["committed", committed, 9n]],
    ["all keys have locks, the highest first", [lock(9n), lock(5n)], ["committed", committed, 9n]],
    ["a key has neither", [lock(5n), {}], ["conflict", rolledBack, undefined]],
    ["a lock is for two phases", [lock(5n), lock(9n, false)], ["conflict", rolledBack, undefined]],
    ["a store refuses the question", [lock(5n), refusal({ abort: "no" })], ["undetermined", [], undefined]]
  ])("is settled when %s", async (_, checks, expected) => {
    expect(await settled(scripted(), ...checks)).toEqual(expected)
  })

  test.each([
    [refusal({ abort: collected }), "undetermined"],
    [lockOn("x", olderTs), "conflict"]
  ])("has only failed if the missing record cannot have been collected (%#)", async (answer, reason) => {
    const t = scripted()
    t.on("get", answer)
    expect((await settled(t, lock(5n), {}))[0]).toBe(reason)
    expect(t.storeLog()).toContain("get x")
  })

  test("sends no heartbeats while it is settled", async () => {
    const t = scripted()
    t.on("prewrite", "lost", conflictOn("a"))
    t.on("checkSecondaryLocks", t.after(2_500))
    await t.run((txn) => {
      txn.put("a", "new")
      return t.effect(txn.lock(["a"]))
    })
    expect(t.requests("txnHeartBeat")).toEqual([])
  })
})

describe("a prewrite", () => {
  const silence = Array(20).fill("silence")

  test("that can commit and gets no reply is undetermined, and nothing is rolled back", async () => {
    const t = scripted()
    t.on("prewrite", ...silence)
    const error = await t.run(writing("a"), { timeoutMs: 100 })
    expect([error.reason, t.storeLog()]).toEqual(["undetermined", ["prewrite:1pc a"]])
  })

  test("of two phases that gets no reply has failed, and all its keys are rolled back", async () => {
    const t = scripted({ isTikv: true })
    t.on("prewrite", ...silence)
    const error = await t.run(writing(...long("abcde")), { timeoutMs: 100 })
    expect([error.reason, endings(t)]).toEqual(["deadline", ["batchRollback abcde"]])
    expect(error.message).toContain("nothing was written")
  })

  test("that is declined after a lost reply may have committed before", async () => {
    const t = scripted()
    t.on("prewrite", "lost", {})
    t.on("checkSecondaryLocks", { commitTs: 9n })
    expect([await t.run(writing("a")), t.requests("commit")[0].commitVersion]).toEqual(["committed", 9n])
  })

  test("of two phases has not committed, although its rounds have together locked all keys", async () => {
    const t = scripted()
    t.on("prewrite", undefined, lockOn("x", olderTs), conflictOn("a"), undefined)
    const { reason } = await t.run(writing(...long("abcdx")))
    expect([reason, t.requests("checkSecondaryLocks")]).toEqual(["conflict", []])
  })

  test("of which one key was refused in every round is not settled", async () => {
    const t = scripted()
    t.on("prewrite", undefined, lockOn("x", olderTs), undefined, conflictOn("x"))
    const { reason } = await t.run(writing("a", "x"))
    expect([reason, t.requests("checkSecondaryLocks"), endings(t)]).toEqual(["conflict", [], ["batchRollback a"]])
  })

  test("whose rounds have together locked all keys has committed", async () => {
    const t = scripted()
    t.on("prewrite", undefined, lockOn("x", olderTs), conflictOn("a"), undefined)
    t.on("checkSecondaryLocks", lock(5n), lock(9n))
    expect([await t.run(writing("a", "x")), endings(t)]).toEqual(["committed", committed])
  })

  test.each([
    ["with an accepted key is", [undefined, lockOn("x", olderTs)], 2],
    ["without an accepted key is not", [lockOn("a", olderTs), lockOn("x", olderTs)], 0]
  ])("whose second round breaks off %s settled", async (_, first, checks) => {
    const t = scripted()
    t.on("prewrite", ...first, { regionError: { raftEntryTooLarge: { regionId: 1, entrySize: 9 }, message: "" } })
    await t.run(writing("a", "x"))
    expect(t.requests("checkSecondaryLocks")).toHaveLength(checks)
  })
})

describe("the commit of the primary key", () => {
  const notFound = refusal({ txnLockNotFound: {} })
  const pushed = refusal({ commitTsExpired: {} })
  const no = refusal({ abort: "no" })

  test.each([
    ["refused", [no], "refused", rolledBack],
    ["without its lock", [notFound], "conflict", rolledBack],
    [
      "without its lock on TiKV 7.5",
      [refusal({ retryable: "Error(TxnLockNotFound { key })" })],
      "conflict",
      rolledBack
    ],
    ["lost", ["lost"], "committed", ["commit a", ...committed]],
    ["lost, then refused", ["lost", no], "undetermined", ["commit a"]],
    ["lost, then without its lock", ["lost", notFound], "conflict", ["commit a", ...rolledBack]],
    ["pushed three times", [pushed, pushed, pushed], "committed", ["commit a", "commit a", ...committed]]
  ])("that is %s", async (_, answers, reason, rest) => {
    const t = scripted({ isTikv: true })
    t.on("commit", ...answers)
    const outcome = await t.run(writing("a", "x"))
    expect([outcome.reason ?? outcome, endings(t)]).toEqual([reason, ["commit a", ...rest]])
  })

  test.each([
    ["the store", "get", refusal({ abort: collected })],
    ["the client", "kept", failure("refused")]
  ])("that is lost is undetermined if %s finds that its record may be collected", async (_, name, answer) => {
    const t = scripted({ isTikv: true })
    t.on("commit", "lost", notFound)
    t.on(name, answer)
    expect(await t.run(writing("a", "x"))).toMatchObject({ reason: "undetermined" })
  })

  test("that is lost and pushed leaves the locks if no new timestamp arrives", async () => {
    const t = scripted({ isTikv: true })
    t.on("commit", "lost", pushed)
    t.on("timestamp", undefined, undefined, () => failure("unavailable"))
    const { reason } = await t.run(writing("a", "x"))
    expect([reason, endings(t)]).toEqual(["unavailable", ["commit a", "commit a"]])
  })

  test.each([
    [[], "deadline"],
    [["lost"], "committed"]
  ])("is repeated at the deadline only after a lost reply (%p)", async (first, reason) => {
    const t = scripted({ isTikv: true })
    t.on("prewrite", t.after(100))
    t.on("commit", ...first, () => t.after(500 - t.time.nowMs, pushed)())
    const outcome = await t.run(writing("a", "x"), { timeoutMs: 500 })
    expect(outcome.reason ?? outcome).toBe(reason)
  })
})
