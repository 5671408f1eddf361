/** The locks that protect the next run of a transaction after a conflict. */
import { expect, test } from "bun:test"
import { composeTimestamp, kvrpcpb } from "@reefkv/wire"
import { failure, type Setting, start, text } from "./setting.ts"

const manyKeys = Array.from({ length: 20 }, (_, i) => `k${i + 10}`)

/** Writes `keys`, and loses each of its first runs at the next key of `losses`. `inRun` comes last in each run. */
const losing = (
  t: Setting,
  keys: Array<string>,
  losses: Array<string>,
  inRun = (_run: number, _txn) => {},
  options?
) => {
  let runs = 0
  return t.client.transactionAsync(async (txn) => {
    await t.run(txn.timestamp)
    for (const key of keys) txn.put(key, "new")
    if (runs < losses.length) await t.rivalPut(losses[runs])
    await inRun(++runs, txn)
    return runs
  }, options)
}

/** Calls `act` once, before the first lock request for `key` is delivered. */
const beforeLockOf = (t: Setting, key: string, act: () => Promise<unknown>) => {
  t.network = async (request) => {
    if (request.case === "pessimisticLock" && request.value.mutations.some((one) => t.decoded(one.key) === key)) {
      t.network = t.deliver
      await act()
    }
    return t.deliver(request)
  }
}

const expectNothingLeft = async (t: Setting, keys: Array<string>) => {
  const writeAll = () => t.rival.transactionAsync((txn) => keys.map((key) => txn.put(key, "last")))
  expect(await t.msOf(writeAll)).toBeLessThan(100)
  await t.pause(100)
  t.sent.length = 0
  await t.pause(4_000)
  expect(t.sent).toEqual([])
}

test("writers of one key in one client take turns without locks in the store", async () => {
  await using t = await start()
  let runs = 0
  const add = () =>
    t.client.transactionAsync(async (txn) => {
      runs++
      txn.put("a", `${Number(text(await txn.getAsync("a")) ?? 0) + 1}`)
      await t.pause(5)
    })
  expect(await t.msOf(() => Promise.all(Array.from({ length: 6 }, add)))).toBeLessThan(100)
  expect([await t.stored("a"), runs, t.locked()]).toEqual(["6", 11, []])
})

test("after losing to another client, the rerun locks the key, and its commit removes the lock", async () => {
  await using t = await start()
  expect(await losing(t, ["a", "b"], ["a"])).toBe(2)
  await t.pause(10)
  expect([t.locked(), t.unlocked()]).toEqual([[["a"]], []])
  expect(t.requests("prewrite").at(-1).forUpdateTs).not.toBe(0n)
  await expectNothingLeft(t, ["a", "b"])
})

test("a rerun that fails releases its lock", async () => {
  await using t = await start()
  const call = losing(t, ["a"], ["a"], (run) => {
    if (run === 2) throw new Error("mine")
  })
  expect((await failure(call)).message).toBe("mine")
  await expectNothingLeft(t, ["a"])
})

test("a rerun that takes much longer than the first run lets other writers in", async () => {
  await using t = await start()
  let waitedMs = 0
  const runs = await losing(t, ["a"], ["a"], async (run) => {
    if (run === 2) waitedMs = await t.msOf(() => t.rivalPut("a"))
  })
  expect(runs).toBe(3)
  expect(waitedMs).toBeWithin(200, 300)
})

test("a rerun keeps its lock while its commit is slow", async () => {
  await using t = await start()
  const runs = await losing(t, ["a"], ["a"], (run) => {
    if (run === 2)
      t.network = (request) => t.pause(request.case === "prewrite" ? 400 : 0).then(() => t.deliver(request))
  })
  expect([runs, t.unlocked()]).toEqual([2, []])
})

test("the last allowed attempt reports the conflict", async () => {
  await using t = await start()
  const error = await failure(losing(t, ["a", "b"], ["a", "b"], undefined, { attempts: 2 }))
  expect(error).toMatchObject({
    reason: "conflict",
    code: "contention",
    message: expect.stringContaining("2 attempts")
  })
  await expectNothingLeft(t, ["a", "b"])
})

test.each([
  ["exists", (t: Setting) => t.rivalPut("a")],
  ["is absent", (t: Setting) => t.rival.transactionAsync((txn) => txn.delete("a"))]
])("a rerun inserts a key that it has locked, and that %s", async (state, write) => {
  await using t = await start()
  let runs = 0
  const call = t.client.transactionAsync(async (txn) => {
    await t.run(txn.timestamp)
    if (++runs > 1) return txn.insert("a", "new")
    txn.put("a", "new")
    await write(t)
  })
  expect((await failure(call))?.reason).toBe(state === "exists" ? "exists" : undefined)
  if (state === "is absent")
    expect([t.locked(), t.requests("prewrite").at(-1).pessimisticActions]).toEqual([[["a"]], [1]])
})

test("a write between a rerun's lock and its snapshot is no conflict", async () => {
  await using t = await start()
  beforeLockOf(t, "a", () => t.rivalPut("b"))
  expect(await losing(t, ["a", "b"], ["a"])).toBe(2)
  expect([t.locked(), await t.stored("b")]).toEqual([[["a"], ["b"]], "new"])
})

test("a rerun whose wait for its lock times out leaves no lock", async () => {
  await using t = await start()
  beforeLockOf(t, "a", () => t.rivalLock("a", 520))
  expect(await failure(losing(t, ["a"], ["a"], undefined, { timeoutMs: 500 }))).toMatchObject({ code: "contention" })
  await t.pause(100)
  await expectNothingLeft(t, ["a"])
})

test("after two losses a rerun locks all its keys in order, and sends heartbeats while it waits", async () => {
  await using t = await start()
  beforeLockOf(t, "c", () => t.rivalLock("c", 950))
  expect(await losing(t, ["a", "b", "c"], ["b", "a"])).toBe(3)
  expect([...new Set(t.locked().slice(1).flat())]).toEqual(["a", "b", "c"])
  expect(new Set(t.requests("txnHeartBeat").map(({ primaryLock }) => t.decoded(primaryLock)))).toEqual(new Set("ab"))
  await expectNothingLeft(t, ["a", "b", "c"])
})

test("a rerun that waits long for one holder releases its locks, and then takes all again in order", async () => {
  await using t = await start()
  beforeLockOf(t, "c", () => t.rivalLock("c", 1_700))
  expect(await losing(t, ["a", "b", "c"], ["b", "a"])).toBe(3)
  expect(t.unlocked().slice(-3)).toEqual(["a", "b", "c"])
  expect(t.locked().slice(-3)).toEqual([["a"], ["b"], ["c"]])
  await expectNothingLeft(t, ["a", "b", "c"])
})

test("a rerun in a deadlock with a newer transaction releases only the awaited key", async () => {
  await using t = await start()
  let rival: Promise<unknown> | undefined
  beforeLockOf(t, "c", async () => {
    rival = t.rival.transactionAsync((txn) => t.run(txn.lock(["c", "b"])), { attempts: 1 })
    await t.pause(10)
    t.sent.length = 0
    // The rerun repeats its request at once, so the store needs a round trip's time to remove the released lock.
    t.network = (request) => t.pause(1).then(() => t.deliver(request))
  })
  expect(await losing(t, ["a", "b", "c"], ["b", "a"])).toBe(3)
  await rival
  expect([t.unlocked(), t.locked()]).toEqual([["b"], [["c"], ["b"]]])
})

test("the locks of a large rerun share a primary key, which gets the heartbeats and is removed once", async () => {
  await using t = await start()
  beforeLockOf(t, "k29", () => t.pause(1_100))
  expect(await losing(t, manyKeys, ["k11", "k12"])).toBe(3)
  await t.pause(10)
  const [{ primaryLock: primary, startVersion }, ...others] = t.requests("pessimisticLock").slice(1)
  const suffix = Buffer.alloc(9)
  suffix.writeBigUInt64BE(startVersion, 1)
  expect([...primary]).toEqual([...t.encoded("k10"), ...suffix])
  const beats = t.requests("txnHeartBeat")
  expect([others.length, beats.length]).toEqual([4, 1])
  for (const { primaryLock } of [...others, ...beats]) expect(primaryLock).toEqual(primary)
  expect(t.unlocked().filter((key) => key === t.decoded(primary))).toHaveLength(1)
  await expectNothingLeft(t, manyKeys)
})

test("a large rerun requests a busy key alone, and the others in batches", async () => {
  await using t = await start()
  beforeLockOf(t, "k20", () => t.rivalLock("k20", 100))
  expect(await losing(t, manyKeys, ["k10", "k11"])).toBe(3)
  expect(t.locked().slice(4)).toEqual([manyKeys.slice(2), manyKeys.slice(2, 10), ["k20"], manyKeys.slice(11)])
})

test("after a store has answered a rerun's lock request with a conflict, the next one has a newer timestamp", async () => {
  await using t = await start()
  const errors = [kvrpcpb.KeyError.create({ conflict: kvrpcpb.WriteConflict.create({ key: t.encoded("a") }) })]
  t.network = async (request) => {
    if (request.case !== "pessimisticLock") return t.deliver(request)
    t.network = t.deliver
    return { case: request.case, value: kvrpcpb.PessimisticLockResponse.create({ errors }) }
  }
  expect(await losing(t, ["a"], ["a"])).toBe(2)
  const [first, second] = t.requests("pessimisticLock")
  expect(second.forUpdateTs).toBeGreaterThan(first.forUpdateTs)
})

test("a large rerun that outlasts its locks removes each of them once", async () => {
  await using t = await start()
  await losing(t, manyKeys, ["k11", "k12"], (run) => (run === 3 ? t.pause(500) : undefined))
  await t.pause(10)
  expect(t.unlocked().filter((key) => !manyKeys.includes(key))).toHaveLength(1)
})

test("a timeout after a long wait for a rerun lock names contention", async () => {
  await using t = await start()
  beforeLockOf(t, "a", () => t.pause(400))
  const call = losing(t, ["a"], ["a"], (run) => (run === 2 ? t.pause(1_000) : undefined), { timeoutMs: 600 })
  expect(await failure(call)).toMatchObject({ reason: "deadline", code: "contention" })
})

test("a large rerun waits only a second for the rollback of its last run", async () => {
  await using t = await start()
  const [sinceMs, lockedMs] = [t.clock.nowMs(), [] as Array<number>]
  const keys = [...Array.from({ length: 300 }, (_, i) => `k${i}`), "x"]
  t.network = async (request) => {
    if (request.case === "pessimisticLock") lockedMs.push(t.clock.nowMs() - sinceMs)
    if (request.case === "batchRollback" && lockedMs.length === 1) await t.pause(2_500)
    return t.deliver(request)
  }
  await losing(t, keys, ["k11", "k12"])
  expect(lockedMs[1]).toBeWithin(1_000, 1_500)
})

const aheadWays = {
  "one key": [["a"], () => {}],
  "a second key": [["c", "a"], () => {}],
  "two regions": [["a", "x"], () => {}],
  "a lock after the read": [["a"], (t: Setting, txn) => t.run(txn.lock(["a"]))]
}

test.each(Object.keys(aheadWays))("no update is lost while commits are ahead of the scheduler: %s", async (way) => {
  await using t = await start()
  const [keys, afterRead] = aheadWays[way]
  // Another client's read from the future raises the commit timestamps that the store calculates.
  t.network = (request) => {
    t.network = t.deliver
    const version = request.value.version + composeTimestamp(1_000, 0)
    return t.deliver({ ...request, value: { ...request.value, version } })
  }
  await t.client.snapshot().getAsync("b")
  const increment = async (txn) => {
    for (const key of keys) {
      const value = Number(text(await txn.getAsync(key)) ?? 0)
      await afterRead(t, txn)
      txn.put(key, `${value + 1}`)
    }
  }
  for (let i = 0; i < 5; i++) await t.client.transactionAsync(increment, { isolation: "serializable" })
  await t.pause(2_000)
  for (const key of keys) expect(await t.stored(key)).toBe("5")
  await expectNothingLeft(t, keys)
})

test("a lock that is granted to an earlier run is removed, although the next run has another timestamp", async () => {
  await using t = await start()
  let runs = 0
  const body = async (txn) => {
    await txn.getAsync("a")
    if (++runs === 1) await t.client.transactionAsync((other) => other.put("a", "other"))
    if (runs === 2) {
      await t.rivalLock("c", 300)
      void failure(t.run(txn.lock(["c"])))
      await t.pause(10)
      await t.rivalPut("a")
    }
    txn.put("a", "new")
  }
  await t.client.transactionAsync(body)
  await t.pause(400)
  expect(runs).toBe(3)
  await expectNothingLeft(t, ["a", "c"])
})
