/** The conditions that the second phase checks, and those of a transaction that ends without a prewrite. */
import { describe, expect, test } from "bun:test"
import { Effect } from "effect"
import { renewLimits } from "../../../src/txn/commit/commitConditions.ts"
import { bytes, conflictOn, failure, newerTs, refusal, scripted, writing } from "../scripted.ts"

const pushed = refusal({ commitTsExpired: {} })
const reasonOf = (outcome) => outcome.reason ?? outcome

describe("the second phase", () => {
  test("sends heartbeats until it ends, even if it ends with a defect", async () => {
    const t = scripted()
    const renew = Effect.andThen(Effect.promise(t.after(1_500)), Effect.die("defect"))
    expect(
      await t.run((txn) => {
        txn.limitCommit({ timestamp: 1n, renew })
        txn.put("a", "new")
      })
    ).toBe("defect")
    await t.wait(5_000)
    expect(t.requests("txnHeartBeat")).toHaveLength(1)
  })

  test("on TiKV fails if the snapshot was collected during the prewrite", async () => {
    const t = scripted({ isTikv: true })
    t.on("prewrite", t.after(2_000))
    t.on("kept", failure("refused", { code: "history-collected" }))
    expect([(await t.run(writing("a", "x"))).code, t.requests("commit")]).toEqual(["history-collected", []])
  })

  test.each([
    ["far ahead", () => newerTs, 1, "committed"],
    ["up to the next timestamp", (ts) => ts + 2n, 1, "committed"],
    ["up to the commit timestamp", (ts) => ts, 2, "committed"],
    ["too little", (ts) => ts - 1n, 1, "conflict"]
  ])("that is pushed once, with a limit that is renewed %s", async (_, renewed, expected, reason) => {
    const t = scripted()
    let renewals = 0
    const renew = Effect.sync(() => {
      renewals++
      return renewed(t.issued.at(-1))
    })
    t.on("commit", pushed)
    const outcome = await t.run((txn) => {
      txn.limitCommit({ timestamp: 1n, renew })
      txn.put("a", "new")
    })
    expect([renewals, reasonOf(outcome)]).toEqual([expected, reason])
  })

  test("repeats the reads at the commit timestamp, and fails if one has changed", async () => {
    const t = scripted()
    t.on("prewrite", () => void t.values.set("b", "changed"))
    const error = await t.run(
      (txn) => {
        txn.put("x", "new")
        return txn.getAsync("b")
      },
      { isolation: "serializable" }
    )
    expect([error.reason, t.storeLog()]).toEqual(["conflict", ["get b", "prewrite x", "batchGet b", "batchRollback x"]])
    expect([t.requests("prewrite")[0].minCommitTs, t.requests("batchGet")[0].version]).toEqual([0n, t.issued[1]])
  })

  test.each([
    [2, [false]],
    [3, [false, true]]
  ])(
    "with reads that is pushed %d times runs again only then, with locks that cannot be pushed",
    async (pushes, expected) => {
      const t = scripted()
      t.values.set("b", "old")
      t.on("commit", ...Array(pushes).fill(pushed))
      const body = (txn) => {
        txn.relyOnPresence(bytes("b"))
        txn.put("x", "new")
        return t.effect(txn.lock(["x"]))
      }
      expect(await t.run(body, { attempts: 2, isolation: "snapshot" })).toBe("committed")
      expect(t.requests("pessimisticLock").map(({ minCommitTs }) => minCommitTs === 0n)).toEqual(expected)
    }
  )
})

describe("commit limits", () => {
  const renewed = (t, ...commitLimits) =>
    t.time.until(t.effect(renewLimits({ commitLimits, deadlineMs: 100, parts: t.parts }, 10n)))

  test("hold up to the lowest one, and only those that have passed are renewed", async () => {
    const [kept, passed] = [
      (timestamp) => ({ timestamp, renew: Effect.die("renewed") }),
      { timestamp: 9n, renew: Effect.succeed(12n) }
    ]
    expect((await renewed(scripted(), kept(15n), passed, kept(13n))).lowestTs).toBe(12n)
    expect((await renewed(scripted(), kept(10n))).lowestTs).toBe(10n)
  })

  test.each([
    [Effect.fail(failure("unavailable")), "unavailable"],
    [Effect.never, "deadline"],
    [Effect.succeed("soon"), "conflict"]
  ])("whose renewal does not succeed are a conflict (%#)", async (renew, reason) => {
    expect(await renewed(scripted(), { timestamp: 1n, renew })).toMatchObject({ type: "Conflict", error: { reason } })
  })
})

describe("a transaction that only locks", () => {
  const serializable = { isolation: "serializable" }
  const passed = { timestamp: 1n, renew: Effect.succeed(1n) }
  const locking =
    (t, keys: string, more = (_txn) => {}) =>
    async (txn) => {
      await t.effect(txn.lock([...keys]))
      return more(txn)
    }

  const settings = [{}, { isTikv: true }]

  test.each(settings)("one key is not read again, and is unlocked (%j)", async (setting) => {
    const t = scripted(setting)
    expect(await t.run(locking(t, "a"))).toBe("committed")
    expect(t.storeLog()).toEqual(["pessimisticLock a", "pessimisticRollback a"])
  })

  test.each(settings)("several keys are read again once, and are unlocked (%j)", async (setting) => {
    const t = scripted(setting)
    expect(await t.run(locking(t, "ab"))).toBe("committed")
    expect([t.requests("batchGet").length, t.storeLog().at(-1)]).toEqual([1, "pessimisticRollback ab"])
  })

  test.each([
    [{ txnNotFound: {} }, "conflict"],
    [{ abort: "no" }, "refused"]
  ])("fails if its primary lock is answered with %j", async (error, reason) => {
    const t = scripted()
    t.on("txnHeartBeat", refusal(error))
    expect(await t.run(locking(t, "ab"))).toMatchObject({ reason })
  })

  test.each([
    ["snapshot", "committed"],
    ["serializable", "conflict"]
  ])("with the isolation %s and a limit that has passed ends as %s", async (isolation, reason) => {
    const t = scripted()
    expect(
      reasonOf(
        await t.run(
          locking(t, "a", (txn) => txn.limitCommit(passed)),
          { isolation }
        )
      )
    ).toBe(reason)
  })

  test("needs no validation if it is serializable and has read nothing", async () => {
    const t = scripted()
    await t.run(locking(t, "a"), serializable)
    expect(t.requests("batchGet")).toEqual([])
  })

  test("validates a read that it has not awaited, if it is serializable", async () => {
    const t = scripted()
    t.on("get", t.after(50, { value: bytes("old") }))
    expect(
      await t.run(
        locking(t, "a", (txn) => void txn.getAsync("b")),
        serializable
      )
    ).toMatchObject({ reason: "conflict" })
  })

  describe.each(
    settings.flatMap((setting) => [{ isolation: "snapshot" }, serializable].map((options) => [setting, options]))
  )("with %j and %j, after a locked value has changed,", (setting, options) => {
    test.each([
      ["reports no result of two locked reads", "ab", () => {}, "conflict"],
      ["reports no error of two locked reads", "ab", () => Promise.reject("own"), "conflict"],
      ["reports the error of a single locked read", "a", () => Promise.reject("own"), "own"]
    ])("%s", async (_, keys, end, reason) => {
      const t = scripted(setting)
      const body = locking(t, keys, () => {
        t.values.set("a", "changed")
        return end()
      })
      expect(reasonOf(await t.run(body, options))).toBe(reason)
      expect(t.storeLog().at(-1)).toBe(`pessimisticRollback ${keys}`)
    })
  })
})

describe("no prewrite is sent", () => {
  test.each([false, true])("at the deadline (with a lock: %p)", async (hasLock) => {
    const t = scripted()
    const body = async (txn) => {
      if (hasLock) await t.effect(txn.lock(["a"]))
      txn.put("a", "new")
      t.time.nowMs = 100
    }
    expect((await t.run(body, { timeoutMs: 100 })).message).toContain("timed out before the commit")
    expect(t.log).toEqual(hasLock ? ["timestamp", "pessimisticLock a", "pessimisticRollback a"] : [])
  })

  test("for the insert of a key whose lock has returned a value", async () => {
    const t = scripted()
    t.values.set("a", "old")
    const error = await t.run(async (txn) => {
      await t.effect(txn.lock(["a"]))
      txn.insert("a", "new")
    })
    expect([error.reason, t.storeLog()]).toEqual(["exists", ["pessimisticLock a", "pessimisticRollback a"]])
  })

  test.each([
    ["an ordinary commit waits", { attempts: 2 }, false, 2],
    ["a last attempt goes first", { attempts: 1 }, false, 1],
    ["a transaction with locks goes first", { attempts: 2 }, true, 1]
  ])("past a queued rerun: %s", async (_, options, hasLock, expected) => {
    const t = scripted()
    t.on("prewrite", conflictOn("a"))
    void t.start(
      (txn) => {
        txn.put("a", "new")
        return t.time.pause(50)
      },
      { attempts: 2 }
    )
    await t.wait(60)
    let runs = 0
    const body = (txn) => {
      runs++
      txn.put("a", "new")
      return hasLock && t.effect(txn.lock(["b"]))
    }
    expect([await t.run(body, options), runs]).toEqual(["committed", expected])
  })
})

test.each([
  ["the rerun itself", "own"],
  ["an inner transaction", "inner"]
])("%s does not give way to a queued rerun", async (_, which) => {
  const t = scripted()
  t.on("prewrite", conflictOn("a"))
  const runs = { own: 0, inner: 0 }
  const body = (name: string, ms: number) => (txn) => {
    runs[name]++
    txn.put("a", "new")
    return t.time.pause(ms)
  }
  const rerun = t.start(body("own", 50), { attempts: 3 })
  await t.wait(60)
  if (which === "inner") await t.run(() => t.start(body("inner", 1), { attempts: 3 }))
  await t.time.until(rerun)
  expect(runs).toEqual({ own: 2, inner: which === "inner" ? 1 : 0 })
})
