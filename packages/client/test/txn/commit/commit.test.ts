/** Which protocol a commit chooses, and which requests and timestamps it needs. */
import { describe, expect, test } from "bun:test"
import { composeTimestamp } from "@reefkv/wire"
import { Deferred, Effect } from "effect"
import { isSmall, smallBytesMax, smallKeysMax } from "../../../src/txn/commit/CommitPlan.ts"
import { fitsOnePhase, onePhaseBytesMax, onePhaseKeysMax } from "../../../src/txn/commit/largeOnePhase.ts"
import { bytes, conflictOn, failure, lockOn, long, newerTs, olderTs, refusal, scripted, writing } from "../scripted.ts"

const limit = (timestamp: bigint, renewed = timestamp) => ({ timestamp, renew: Effect.succeed(renewed) })

describe("the protocols", () => {
  test.each([
    ["no keys", {}, [], ""],
    ["one region", {}, ["a", "b"], "timestamp, prewrite:1pc ab"],
    ["one region that is not known yet", { isCold: true }, ["a", "b"], "timestamp, prewrite:1pc ab"],
    ["two regions", {}, ["a", "x"], "timestamp, prewrite:async a, prewrite:async x, commit a, commit x"],
    [
      "two regions of TiKV",
      { isTikv: true },
      ["a", "x"],
      "timestamp, prewrite a, prewrite x, timestamp, commit a, commit x"
    ],
    ["long keys in one region", {}, long("abcde"), "timestamp, timestamp, prewrite:1pc abcde"],
    [
      "long keys on TiKV",
      { isTikv: true },
      long("abcde"),
      "timestamp, prewrite abcde, timestamp, commit a, commit bcde"
    ],
    [
      "long keys in two regions",
      {},
      long("abcdx"),
      "timestamp, prewrite abcd, prewrite x, timestamp, commit a, commit bcd, commit x"
    ]
  ])("the requests for %s", async (_, setting, keys, expected) => {
    const t = scripted(setting)
    expect(await t.run(writing(...keys))).toBe("committed")
    await t.wait(5_000)
    expect(t.log.join(", ")).toBe(expected)
    expect([t.parts.finishing.size, t.holds.size]).toEqual([0, 0])
  })

  test.each([
    [5n, 9n],
    [9n, 5n]
  ])("an async commit with locks at %p and %p commits at the higher timestamp", async (first, second) => {
    const t = scripted()
    t.on("prewrite", { minCommitTs: first }, { minCommitTs: second })
    await t.run(writing("a", "b", "x"))
    expect(t.requests("commit").map(({ commitVersion }) => commitVersion)).toEqual([9n, 9n])
    expect(t.requests("prewrite").map(({ secondaries }) => secondaries)).toEqual([[bytes("b"), bytes("x")], []])
  })

  test("if one store declines async commit, the primary key is committed first, at a new timestamp", async () => {
    const t = scripted()
    t.on("prewrite", undefined, {})
    await t.run(writing("a", "x"))
    expect(t.log.slice(3)).toEqual(["timestamp", "commit a", "commit x"])
    expect(t.requests("commit")[0].commitVersion).toBe(t.issued[1])
  })

  test("a reply with errors has not committed, whatever its timestamp says", async () => {
    const t = scripted()
    t.on("prewrite", { ...conflictOn("a"), onePcCommitTs: 9n })
    expect(await t.run(writing("a"))).toMatchObject({ reason: "conflict" })
  })

  test.each([[["a"]], [["a", "x"]], [long("abcde")]])(
    "the commit timestamp is above one that was issued after the function ended (%#)",
    async (keys) => {
      const t = scripted()
      const body = async (txn) => {
        writing(...keys)(txn)
        return txn.getAsync("a2")
      }
      await t.run(body, { isolation: "snapshot" })
      expect(t.issued).toHaveLength(2)
      expect(t.requests("prewrite")[0]).toMatchObject({ startVersion: t.issued[0], minCommitTs: t.issued[1] + 1n })
      expect(t.parts.reruns.isOwn(t.issued[0])).toBe(true)
    }
  )

  test("a client asks which servers it has before it chooses async commit", async () => {
    const t = scripted()
    let kind: object | undefined
    t.pd.servers = { known: () => kind, learn: () => Effect.sync(() => (kind ??= { name: "ReefKV" })) }
    await t.run(writing("a", "x"))
    expect(t.storeLog()[0]).toBe("prewrite:async a")
  })

  test("a transaction is small up to both limits", () => {
    const keys = (count: number, length: number) => Array(count).fill({ key: new Uint8Array(length) })
    const cases = [keys(smallKeysMax, 1), keys(smallKeysMax + 1, 1), keys(1, smallBytesMax), keys(1, smallBytesMax + 1)]
    expect(cases.map(isSmall)).toEqual([true, false, true, false])
  })

  test("a large commit gets a longer TTL for its locks", async () => {
    const t = scripted()
    const value = new Uint8Array(2 ** 21)
    await t.run((txn) => long("abcde").map((key) => txn.put(key, value)))
    expect(t.requests("prewrite")[0].lockTtl).toBe(4_000)
  })

  test.each([
    [[9n, 7n, 8n], 7n],
    [[9n, 0n], 1n]
  ])("with the commit limits %p, the stores may commit up to %p", async (limits, maxCommitTs) => {
    const t = scripted()
    await t.run((txn) => {
      limits.map((ts) => txn.limitCommit(limit(ts, newerTs)))
      txn.put("a", "new")
    })
    expect(t.requests("prewrite")[0].maxCommitTs).toBe(maxCommitTs)
  })

  test.each([
    ["on ReefKV, without reads", {}, "snapshot", 0],
    ["on ReefKV, with reads to validate", {}, "serializable", 1],
    ["on TiKV", { isTikv: true }, "snapshot", 1]
  ])("the client protects the snapshot during a commit only if it must: %s", async (_, setting, isolation, holds) => {
    const t = scripted(setting)
    let seen: number | undefined
    t.on("prewrite", () => {
      seen = t.holds.size
    })
    await t.run(
      async (txn) => {
        writing("a", "x")(txn)
        return txn.getAsync("b")
      },
      { isolation }
    )
    expect([seen, t.holds.size]).toEqual([holds, 0])
  })
})

describe("the fast path", () => {
  test("commits of one key wait for each other, and the wait counts as contention", async () => {
    const t = scripted()
    t.on("prewrite", t.after(50), undefined, conflictOn("b"))
    const calls = [["a"], ["a", "b"], ["c"]].map((keys) => t.start(writing(...keys)))
    const [, second] = await t.time.until(Promise.all(calls))
    expect(t.requests("prewrite").map(({ atMs }) => atMs)).toEqual([0, 0, 50])
    expect(second.code).toBe("contention")
  })

  test("a serializable commit whose reads the store validates waits too", async () => {
    const t = scripted()
    t.on("prewrite", t.after(50))
    void t.start(writing("a"))
    await t.run(async (txn) => txn.put("a", `${await txn.getAsync("b")}`), { isolation: "serializable" })
    expect(t.requests("prewrite").map(({ atMs }) => atMs)).toEqual([0, 50])
  })

  test("a rerun that holds locks does not wait behind another commit", async () => {
    const t = scripted()
    t.on("prewrite", t.after(900), conflictOn("a"))
    void t.start(writing("b"))
    let runs = 0
    await t.run((txn) => writing(++runs === 1 ? "a" : "b")(txn), { attempts: 2 })
    expect([runs, t.time.nowMs]).toEqual([2, 0])
  })

  test("a commit that has waited until its deadline sends no prewrite, and names contention", async () => {
    const t = scripted()
    t.on("prewrite", async () => {
      await t.time.pause(1)
      t.time.nowMs = 100
    })
    void t.start(writing("a"))
    expect(await t.run(writing("a"), { timeoutMs: 100 })).toMatchObject({ reason: "deadline", code: "contention" })
    expect(t.log).toEqual(["timestamp", "prewrite:1pc a"])
  })

  test("after a failed request for a timestamp, the general path commits, and the next commit does not wait", async () => {
    const t = scripted()
    t.on("timestamp", () => failure("unavailable"))
    expect([await t.run(writing("a")), await t.run(writing("a")), t.time.nowMs]).toEqual(["committed", "committed", 0])
  })

  test("on TiKV, an old snapshot is checked before the prewrite", async () => {
    const t = scripted({ isTikv: true })
    const body = async (txn) => {
      await t.effect(txn.timestamp)
      await t.time.pause(2_000)
      t.on("kept", failure("refused", { code: "history-collected" }))
      txn.put("a", "new")
    }
    expect(await t.run(body)).toMatchObject({ code: "history-collected" })
    expect(t.requests("prewrite")).toEqual([])
  })
})

describe("a store that obtains the timestamp", () => {
  const start = () => {
    const t = scripted({ takesTimestamps: true })
    const update = (...keys) =>
      t.run(async (txn) => {
        writing(...keys)(txn)
        return t.effect(txn.timestamp)
      })
    return { ...t, update }
  }
  const declined = { lacksTimestamp: true }

  test.each([[["a"]], [["a", "x"]]])("saves the request to the scheduler for %p", async (keys) => {
    const t = start()
    let told = 0
    t.pd.onStoreTimestamp = () => told++
    await t.update(...keys)
    expect([t.issued.length, told, t.requests("prewrite")[0].takesTimestamp]).toEqual([1, 1, true])
  })

  test("also validates reads", async () => {
    const t = start()
    await t.run(async (txn) => txn.put("a", `${await txn.getAsync("b")}`), { isolation: "serializable" })
    expect(t.log).toEqual(["timestamp", "get b", "prewrite:reads:ts a"])
  })

  test("is not assumed without its offer", async () => {
    const t = scripted()
    t.pd.onStoreTimestamp = () => t.log.push("from the store")
    await t.run(async (txn) => txn.put("a", `${await txn.getAsync("b")}`))
    expect(t.log).toEqual(["timestamp", "get b", "timestamp", "prewrite:reads a"])
  })

  test("is also used by a transaction that has just asked the scheduler, for the spare in its reply", async () => {
    const t = start()
    await t.run(writing("a"))
    expect(t.log).toEqual(["timestamp", "prewrite:1pc:ts a"])
  })

  test("is not used while a moment waits for its timestamp", async () => {
    const t = start()
    await t.run(async (txn) => {
      await t.effect(txn.timestamp)
      t.on("timestamp", t.after(50))
      void t.effect(t.parts.timestamp(1_000, () => t.log.push("moment")))
      txn.put("a", "new")
    })
    expect(t.storeLog()).toEqual(["moment", "prewrite:1pc:ts a"])
  })

  test("may decline, and the client then obtains the timestamp", async () => {
    const t = start()
    t.on("prewrite", declined)
    await t.update("a")
    expect(t.log).toEqual(["timestamp", "prewrite:1pc:ts a", "timestamp", "prewrite:1pc a"])
    expect(t.requests("prewrite")[1].minCommitTs).toBe(t.issued[1] + 1n)
  })

  test("may decline, and the commit fails if the scheduler does too", async () => {
    const t = start()
    t.on("prewrite", declined)
    t.on("timestamp", undefined, () => failure("unavailable"))
    expect(await t.update("a")).toMatchObject({ reason: "unavailable" })
    expect(t.storeLog()).toEqual(["prewrite:1pc:ts a"])
  })

  test.each([
    ["an accepted request", ["a", "x"], [undefined, declined]],
    ["a lost reply", ["a"], ["lost", declined]]
  ])("may decline after %s, and the next round then only locks", async (_, keys, answers) => {
    const t = start()
    t.on("prewrite", ...answers)
    expect(await t.update(...keys)).toBe("committed")
    expect(t.requests("prewrite").at(-1)).toMatchObject({ takesTimestamp: false, maxCommitTs: t.issued[0] })
  })
})

describe("one phase for a large transaction", () => {
  const large = writing(...long("abcde"))
  const inTwoPhases = ["commit a", "commit bcde"]

  test("is only tried within its limits, in a known region, and if the store can validate the reads", () => {
    const of = (count: number, size = 1) => Array(count).fill({ key: bytes("a"), size })
    const fits = (plan, setting = {}) => fitsOnePhase(scripted(setting), { mutations: of(1), ...plan })
    const mutations = [
      of(onePhaseKeysMax),
      of(onePhaseKeysMax + 1),
      of(1, onePhaseBytesMax),
      of(1, onePhaseBytesMax + 1)
    ]
    expect(mutations.map((mutations) => fits({ mutations }))).toEqual([true, false, true, false])
    expect([fits({ checksReads: true }), fits({ checksReads: true, onlyRead: {} })]).toEqual([false, true])
    expect(fits({}, { isCold: true })).toBe(false)
  })

  test("falls back to two phases if the store declines", async () => {
    const t = scripted()
    t.on("prewrite", {})
    await t.run(large)
    expect(t.storeLog()).toEqual(["prewrite:1pc abcde", ...inTwoPhases])
  })

  test("falls back to two phases after it has met a lock", async () => {
    const t = scripted()
    t.on("prewrite", lockOn("a", olderTs))
    await t.run(large)
    expect(t.storeLog()).toEqual(["prewrite:1pc abcde", "resolve", "prewrite abcde", ...inTwoPhases])
  })

  const tooLarge = { regionError: { raftEntryTooLarge: { regionId: 1, entrySize: 9 }, message: "" } }
  test("falls back to two phases if the request is too large for the store", async () => {
    const t = scripted()
    t.on("prewrite", tooLarge)
    expect(await t.run(large)).toBe("committed")
    expect(t.storeLog()).toEqual(["prewrite:1pc abcde", "prewrite abcde", ...inTwoPhases])
  })

  test("is not repeated after another failure of the request", async () => {
    const t = scripted()
    t.on("prewrite", () => void t.close())
    expect(await t.run(large)).toMatchObject({ reason: "undetermined" })
  })

  test("reports why the store has not run it in time", async () => {
    const t = scripted()
    t.on("prewrite", ...Array(99).fill({ regionError: { notLeader: { regionId: 1 }, message: "" } }))
    expect((await t.run(large, { timeoutMs: 100 })).message).toStartWith("prewrite of")
  })

  test("is settled if a refusal follows a lost reply", async () => {
    const t = scripted()
    t.on("prewrite", "lost", refusal({ abort: "no" }))
    t.on("checkSecondaryLocks", { commitTs: 9n })
    expect(await t.run(large)).toBe("committed")
  })

  test.each([
    [newerTs, "prewrite:1pc abcde", expect.any(BigInt)],
    [composeTimestamp(2_000, 0), "prewrite:1pc abcde", composeTimestamp(2_000, 0)],
    [1n, "prewrite abcde", 1n]
  ])("renews a commit limit first, here to %p", async (renewed, request, maxCommitTs) => {
    const t = scripted()
    await t.run((txn) => {
      txn.limitCommit(limit(1n, renewed))
      large(txn)
    })
    expect([t.storeLog()[0], t.requests("prewrite")[0].maxCommitTs]).toEqual([request, maxCommitTs])
  })
})

describe("the clean-up", () => {
  test("is listed while it runs, and reports whether it has removed all locks", async () => {
    for (const [answer, expected] of [
      [undefined, true],
      ["silence", false]
    ]) {
      const t = scripted({ options: { attemptTimeoutMs: 60_000 } })
      t.on("commit", t.after(50, answer))
      await t.run(writing("a", "x"))
      const done = t.parts.finishing.get(t.issued[0])
      expect(await t.time.until(t.effect(Deferred.await(done)))).toBe(expected)
      expect(t.parts.finishing.size).toBe(0)
    }
  })

  test("rolls back only the accepted keys after a refusal, and removes the function's locks", async () => {
    const t = scripted()
    t.on("prewrite", undefined, conflictOn("x"))
    await t.run(async (txn) => {
      writing("a", "x")(txn)
      return t.effect(txn.lock(["y"]))
    })
    expect(t.storeLog().slice(3).sort()).toEqual(["batchRollback a", "pessimisticRollback y"])
  })

  test("stops the heartbeats of a transaction that has committed in one phase", async () => {
    const t = scripted()
    await t.run(async (txn) => {
      txn.put("a", "new")
      return t.effect(txn.lock(["a"]))
    })
    await t.wait(5_000)
    expect(t.storeLog()).toEqual(["pessimisticLock a", "prewrite:1pc a"])
  })

  test.each([[["a"]], [long("abcde")]])("removes the function's locks if no timestamp arrives (%#)", async (keys) => {
    const t = scripted()
    t.on("timestamp", undefined, () => failure("unavailable"))
    await t.run(async (txn) => {
      writing(...keys)(txn)
      return t.effect(txn.lock(["f"]))
    })
    expect(t.storeLog()).toEqual(["pessimisticLock f", "pessimisticRollback f"])
  })
})
