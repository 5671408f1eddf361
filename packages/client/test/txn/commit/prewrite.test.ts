/** What a prewrite does when the stores refuse it, and what it asks them to check. */
import { describe, expect, test } from "bun:test"
import { hex, kvrpcpb } from "@reefkv/wire"
import { bytes, conflictOn, failure, lockOn, long, newerTs, olderTs, refusal, scripted, writing } from "../scripted.ts"

const { Op, PrewriteRequest_PessimisticAction: Action } = kvrpcpb
const times = (count: number, answer: unknown) => Array(count).fill(answer)
const locking = (t, key: string, body) => async (txn) => {
  await t.effect(txn.lock([key]))
  return body(txn)
}

describe("a refusal", () => {
  test.each([
    [conflictOn("a"), "conflict", "a was changed by another transaction"],
    [refusal({ alreadyExist: { key: bytes("a") } }), "exists", "a already exists"],
    [refusal({ abort: "no space" }), "refused", "no space; nothing was written"],
    [refusal({ retryable: "later" }), "refused", "transaction: later"],
    [refusal({ deadlock: { lockTs: 5n, lockKey: bytes("k") } }), "refused", '"lockTs":"5"'],
    [lockOn("a", newerTs), "conflict", "is locked by a newer transaction"],
    [lockOn("a", newerTs, Op.PessimisticLock), "conflict", "is locked by a newer transaction"]
  ])("ends the prewrite with its reason (%#)", async (answer, reason, message) => {
    const t = scripted()
    t.on("prewrite", answer)
    const error = await t.run(writing("a"))
    expect([error.reason, error.message]).toEqual([reason, expect.stringContaining(message)])
    expect(t.storeLog()).toEqual(["prewrite:1pc a"])
  })

  test("keeps the key of an insert that has failed", async () => {
    const t = scripted()
    t.on("prewrite", refusal({ alreadyExist: { key: bytes("a") } }))
    expect((await t.run(writing("a"))).keyHex).toBe(hex(bytes("a")))
  })

  test.each([
    [{ abort: "lock not found" }, "conflict"],
    [{ abort: "permission denied: no" }, "denied"],
    [{ abort: "max key size exceeded" }, "refused"],
    [{ retryable: "later" }, "refused"]
  ])("%j of a transaction with locks is reported as %s", async (error, reason) => {
    const t = scripted()
    t.on("prewrite", refusal(error))
    expect(await t.run(locking(t, "a", writing("a")))).toMatchObject({ reason })
  })

  test.each([
    ["a lock", [lockOn("a", olderTs)]],
    ["a refused request", [{ regionError: { raftEntryTooLarge: { regionId: 1, entrySize: 9 }, message: "" } }]]
  ])("of presumed absence, by %s, runs the function again at once", async (_, answers) => {
    const t = scripted()
    t.on("prewrite", ...answers)
    const presumed = []
    const body = (txn) => {
      presumed.push(txn.presumeAbsence() !== undefined)
      txn.insert("a", "new")
    }
    expect([await t.run(body, { attempts: 2 }), presumed, t.time.nowMs]).toEqual(["committed", [true, false], 0])
    expect(t.log.filter((line) => /resolve|Lock/.test(line))).toEqual([])
  })

  test("of presumed absence is not assumed after another failure", async () => {
    const t = scripted()
    t.on("prewrite", ...Array(99).fill({ regionError: { notLeader: { regionId: 1 }, message: "" } }))
    const presumed = []
    const body = (txn) => {
      presumed.push(txn.presumeAbsence() !== undefined)
      txn.insert("a", "new")
    }
    await t.run(body, { attempts: 2, timeoutMs: 100 })
    expect(presumed).toEqual([true])
  })

  test("is not assumed when a store only lacks a timestamp", async () => {
    const t = scripted()
    t.on("prewrite", { lacksTimestamp: true })
    let runs = 0
    await t.run(
      (txn) => {
        runs++
        txn.presumeAbsence()
        txn.insert("a", "new")
      },
      { attempts: 2 }
    )
    expect(runs).toBe(1)
  })
})

describe("a lock of an older transaction", () => {
  test("is resolved, and the next round follows at once", async () => {
    const t = scripted()
    t.on("prewrite", lockOn("a", olderTs))
    expect([await t.run(writing("a")), t.time.nowMs]).toEqual(["committed", 0])
    expect(t.storeLog()).toEqual(["prewrite:1pc a", "resolve", "prewrite:1pc a"])
  })

  test("is awaited with backoffs and heartbeats until the deadline, and the function does not run again", async () => {
    const t = scripted()
    t.on("prewrite", ...times(300, lockOn("a", olderTs)))
    t.on("resolve", ...times(300, "running"))
    let runs = 0
    const error = await t.run(
      (txn) => {
        runs++
        txn.put("a", "new")
      },
      { timeoutMs: 1_500, attempts: 9 }
    )
    expect([runs, error.message]).toEqual([1, expect.stringContaining("stayed locked")])
    expect(t.requests("txnHeartBeat")).toHaveLength(1)
    expect(t.storeLog().at(-1)).toBe("batchRollback a")
  })

  test.each([
    ["within its TTL", 3_000, ["prewrite:1pc a"]],
    ["that is still running after its TTL", 1, ["prewrite:1pc a", "resolve"]]
  ])("makes the prewrite give way if it is a pessimistic lock %s", async (_, ttlMs, requests) => {
    const t = scripted()
    t.on("prewrite", lockOn("a", olderTs, Op.PessimisticLock, ttlMs))
    t.on("resolve", "running")
    let runs = 0
    await t.run((txn) => ++runs === 1 && txn.put("a", "new"), { attempts: 2 })
    expect([runs, ...t.storeLog().slice(0, requests.length + 1)]).toEqual([2, ...requests, "pessimisticLock a"])
  })

  test.each([
    ["no locks", (_) => writing("x"), [], "stayed locked"],
    ["a prewritten key", (_) => writing("a", "x"), [], "is locked by another"],
    ["a pessimistic lock", (t) => locking(t, "y", writing("x")), [], "is locked by another"],
    ["a lost reply", (_) => writing("x"), ["lost"], "is locked by another"]
  ])("is awaited by a last attempt with %s only if that blocks no others", async (_, bodyOf, first, message) => {
    const t = scripted()
    const answer = ({ mutations }) => (mutations[0].key[0] < 109 ? undefined : lockOn("x", olderTs, Op.PessimisticLock))
    t.on("prewrite", ...first, ...times(300, answer))
    t.on("resolve", ...times(300, "running"))
    expect((await t.run(bodyOf(t), { timeoutMs: 900 })).message).toContain(message)
  })
})

describe("a round", () => {
  test("does not begin at the deadline", async () => {
    const t = scripted()
    t.on("timestamp", t.after(10))
    t.on("prewrite", t.after(90, lockOn("a", olderTs)))
    expect((await t.run(writing("a"), { timeoutMs: 100 })).message).toBe(
      "transaction: timed out before the commit; nothing was written. Raise timeoutMs"
    )
    expect(t.storeLog()).toEqual(["prewrite:1pc a", "resolve"])
  })

  test("of two phases sends heartbeats while it lasts", async () => {
    const t = scripted()
    t.on("prewrite", t.after(2_500))
    await t.run(writing(...long("abcdx")))
    expect(t.requests("txnHeartBeat").map(({ adviseLockTtl }) => adviseLockTtl)).toEqual([4_000, 5_000])
  })

  test.each([
    ["history-collected", "conflict"],
    [undefined, "refused"]
  ])("of a transaction with locks reports the failed check %p of its snapshot as %s", async (code, reason) => {
    const t = scripted({ isTikv: true })
    t.on("kept", failure("refused", { code }))
    expect(
      await t.run(
        locking(t, "a", (txn) => {
          txn.put("a", "new")
          return t.time.pause(2_000)
        })
      )
    ).toMatchObject({ reason })
  })

  test("expects the function's locks, with their timestamps", async () => {
    for (const isTikv of [false, true]) {
      const t = scripted({ isTikv })
      await t.run(locking(t, "b", writing("a", "b")))
      expect(t.requests("prewrite")[0]).toMatchObject({
        forUpdateTs: t.issued[0],
        pessimisticActions: [Action.DO_CONSTRAINT_CHECK, Action.DO_PESSIMISTIC_CHECK],
        forUpdateTsConstraints: [{ index: 1, expectedForUpdateTs: t.issued[0] }]
      })
    }
  })
})

describe("a rerun that has locked a", () => {
  /** `answers` are for the rerun's prewrites. */
  const rerun = async (t, body, ...answers) => {
    let runs = 0
    t.on("prewrite", conflictOn("a"), ...answers)
    const outcome = await t.run((txn) => (++runs === 1 ? txn.put("a", "new") : body(txn)), { attempts: 2 })
    const [, ...prewrites] = t.requests("prewrite")
    return { outcome: outcome.reason ?? outcome, prewrites, late: t.requests("pessimisticLock").slice(1) }
  }
  const checked = Action.DO_PESSIMISTIC_CHECK

  test("expects that lock, and commits after its snapshot", async () => {
    const t = scripted()
    const { prewrites } = await rerun(t, writing("a", "b"))
    const [{ forUpdateTs, startVersion }] = t.requests("pessimisticLock")
    expect(prewrites[0]).toMatchObject({
      startVersion,
      forUpdateTs: t.issued.at(-1),
      pessimisticActions: [checked, Action.DO_CONSTRAINT_CHECK],
      forUpdateTsConstraints: [{ index: 0, expectedForUpdateTs: forUpdateTs }]
    })
    expect(t.requests("pessimisticRollback")).toEqual([])
  })

  test.each([
    ["a version in its snapshot", (request) => conflictOn("b", 7n, request.forUpdateTs)],
    ["a rollback record", conflictOn("b", newerTs, newerTs)]
  ])("locks its other keys at its snapshot after a conflict with %s", async (_, answer) => {
    const t = scripted()
    const { late, outcome, prewrites } = await rerun(t, writing("a", "b", "c"), answer)
    const { forUpdateTs } = prewrites[0]
    expect([outcome, t.storeLog().at(-2)]).toEqual(["committed", "pessimisticLock bc"])
    expect(late).toMatchObject([{ forUpdateTs, waitTimeout: -1n, minCommitTs: 0n }])
    expect(prewrites[1].pessimisticActions).toEqual([checked, checked, checked])
    expect(prewrites[1].forUpdateTsConstraints[2]).toEqual({ index: 2, expectedForUpdateTs: forUpdateTs })
  })

  test.each([
    ["a version after its snapshot", conflictOn("b", 7n, newerTs)],
    ["the key that it has locked", conflictOn("a")],
    ["its own rollback record", ({ startVersion }) => conflictOn("b", startVersion, startVersion)],
    ["the loss of its lock", refusal({ abort: "lock not found" })]
  ])("does not lock late after %s", async (_, answer) => {
    const { late, outcome } = await rerun(scripted(), writing("a", "b"), answer)
    expect([outcome, late]).toEqual(["conflict", []])
  })

  test("loses if a late lock is refused, and releases the keys that it has asked for", async () => {
    const t = scripted()
    t.on("pessimisticLock", undefined, conflictOn("b"))
    const { outcome, prewrites } = await rerun(t, writing("a", "b"), conflictOn("b"))
    expect([outcome, prewrites.length]).toEqual(["conflict", 1])
    expect(t.storeLog()).toContain("pessimisticRollback b")
  })

  test("does not rely on a late lock that met another lock", async () => {
    const t = scripted()
    t.on("pessimisticLock", undefined, lockOn("b", olderTs))
    const { prewrites } = await rerun(t, writing("a", "b"), conflictOn("b"))
    expect(prewrites[1].pessimisticActions).toEqual([checked, Action.DO_CONSTRAINT_CHECK])
  })

  describe.each([false, true])("and whose function has locked b after writing it: %p", (isLocked) => {
    test.each([
      ["insert", "old", "exists"],
      ["insert", undefined, "committed"],
      ["put", "old", "committed"]
    ])("its %s of b over the value %p ends as %s", async (op, value, expected) => {
      const t = scripted()
      if (value !== undefined) t.values.set("b", value)
      const body = (txn) => {
        txn[op]("b", "new")
        return isLocked && t.effect(txn.lock(["b"]))
      }
      const { late, outcome } = await rerun(t, body, conflictOn("b"))
      expect([outcome, late.length]).toEqual([expected, 1])
    })
  })

  test("does not lock a key again that its function has locked", async () => {
    const t = scripted()
    await rerun(t, locking(t, "c", writing("b", "c")), conflictOn("b"))
    expect(
      t
        .storeLog()
        .filter((line) => line.includes("Lock"))
        .at(-1)
    ).toBe("pessimisticLock b")
  })

  test("loses at a key that its function has locked, if the conflict is after its snapshot", async () => {
    const t = scripted()
    const body = (txn) => {
      txn.put("b", "new")
      return t.effect(txn.lock(["b"]))
    }
    expect((await rerun(t, body, conflictOn("b", newerTs, newerTs))).outcome).toBe("conflict")
  })
})
