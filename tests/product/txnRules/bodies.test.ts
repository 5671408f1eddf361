/** What a transaction's function can rely on: its buffer, its locks, its timeout, and nested transactions. */
import { expect, test } from "bun:test"
import { Effect, Stream } from "effect"
import { virtualStore } from "../virtualStore.ts"
import { failure, start, text } from "./setting.ts"

test("every kind of read sees the transaction's own writes, and returns a copy", async () => {
  await using t = await start()
  for (const key of ["a", "b"]) await t.rivalPut(key)
  await t.client.transactionAsync(async (txn) => {
    txn.delete("a")
    txn.insert("c", "new")
    for (const value of [await txn.getAsync("c"), await t.run(txn.get("c"))]) value.fill(0)
    expect((await t.run(txn.batchGet(["a", "b", "c"]))).map(text)).toEqual([undefined, "rival", "new"])
    const entries = await t.run(Stream.runCollect(txn.scan({ reverse: true })))
    expect(entries.flat().map(text)).toEqual(["c", "new", "b", "rival"])
  })
  expect([await t.stored("a"), await t.stored("c")]).toEqual([undefined, "new"])
})

test.each([false, true])("an insert of an existing key fails, locked before: %p", async (isLocked) => {
  await using t = await start()
  await t.rivalPut("a")
  const call = t.client.transactionAsync(async (txn) => {
    if (isLocked) await t.run(txn.lock(["a"]))
    txn.insert("a", "new")
  })
  expect(await failure(call)).toMatchObject({ reason: "exists" })
  expect(await t.msOf(() => t.rivalPut("a"))).toBeLessThan(100)
})

test("every method fails after the transaction has ended", async () => {
  await using t = await start()
  const txn = await t.client.transactionAsync((txn) => txn)
  const calls = [
    () => txn.put("a", "1"),
    () => txn.insert("a", "1"),
    () => txn.delete("a"),
    () => txn.getAsync("a"),
    () => txn.allowTimeFor(1, 1),
    () => txn.limitCommit({ timestamp: 0n, renew: Effect.succeed(0n) }),
    () => t.run(txn.get("a")),
    () => t.run(txn.lock(["a"]))
  ]
  for (const call of calls) expect((await failure(Promise.try(call))).message).toContain("ended")
  expect(t.sent).toEqual([])
})

test.each([
  ["deadline", 510],
  ["closed", 100]
])("a function that hangs is abandoned with %s, and its lock is released", async (reason, endMs) => {
  await using t = await start()
  const aborter = new AbortController()
  if (reason === "closed") void t.pause(100).then(() => aborter.abort())
  let signal: AbortSignal | undefined
  const body = async (txn) => {
    signal = txn.signal
    await t.run(txn.getForUpdate("a"))
    txn.put("a", "new")
    await t.pause(2_000)
  }
  const sinceMs = t.clock.nowMs()
  const error = await failure(t.client.transactionAsync(body, { timeoutMs: 500, signal: aborter.signal }))
  expect(error).toMatchObject({ reason })
  expect(t.clock.nowMs() - sinceMs).toBeWithin(endMs, endMs + 50)
  expect(signal?.reason).toMatchObject({ reason })
  await t.pause(10)
  expect([t.unlocked(), await t.stored("a")]).toEqual([["a"], undefined])
})

test("a function does not run if its signal is already aborted", async () => {
  await using t = await start()
  let runs = 0
  const options = { signal: AbortSignal.abort() }
  const count = () => Effect.sync(() => runs++)
  expect(await failure(t.client.transactionAsync(() => runs++, options))).toMatchObject({ reason: "closed" })
  expect(await failure(t.run(t.client.transaction(count, options)))).toMatchObject({ reason: "closed" })
  expect(runs).toBe(0)
})

test("the timeout interrupts a function that returns an Effect", async () => {
  await using t = await start()
  let isInterrupted = false
  const body = () => Effect.onInterrupt(Effect.sleep(2_000), () => Effect.sync(() => (isInterrupted = true)))
  expect(await failure(t.run(t.client.transaction(body, { timeoutMs: 100 })))).toMatchObject({ reason: "deadline" })
  expect(isInterrupted).toBe(true)
})

test("a function that never waits is stopped after its deadline", async () => {
  await using t = await start()
  let puts = 0
  const body = (txn) => {
    t.block(200)
    for (; puts < 1_000; puts++) txn.put("a", "1")
  }
  expect(await failure(t.client.transactionAsync(body, { timeoutMs: 100 }))).toMatchObject({ reason: "deadline" })
  expect(puts).toBeLessThan(300)
})

test("heartbeats keep a lock beyond its TTL, and stop with the commit", async () => {
  await using t = await start()
  let [runs, rival] = [0, undefined]
  await t.client.transactionAsync(async (txn) => {
    runs++
    await t.run(txn.lock(["b", "a", "x"]))
    await t.run(txn.getForUpdate("a"))
    rival ??= t.rivalPut("a")
    await t.pause(5_000)
    txn.put("a", "new")
  })
  await rival
  expect([runs, await t.stored("a"), t.locked()]).toEqual([1, "rival", [["b"], ["a"], ["x"]]])
  expect(t.requests("pessimisticLock").map(({ primaryLock }) => t.decoded(primaryLock))).toEqual(["b", "b", "b"])
  t.sent.length = 0
  await t.pause(3_000)
  expect(t.sent).toEqual([])
})

test("a lock that is granted after the function has ended is removed", async () => {
  await using t = await start()
  await t.rivalLock("a", 100)
  let late: Promise<unknown> | undefined
  await t.client.transactionAsync(async (txn) => {
    late = failure(t.run(txn.lock(["a"])))
    await t.pause(10)
  })
  expect(await late).toMatchObject({ message: expect.stringContaining("ended") })
  await t.pause(10)
  expect(t.unlocked()).toEqual(["a"])
})

test("first lock requests for a key wait in the client, and one that was given up is never sent", async () => {
  await using t = await start()
  await t.rivalLock("a", 100)
  const aborter = new AbortController()
  const lock = (signal?: AbortSignal) => t.client.transactionAsync((txn) => t.run(txn.lock(["a"])), { signal })
  const calls = [lock(), failure(lock(aborter.signal)), lock()]
  await t.pause(50)
  aborter.abort()
  await t.pause(10)
  expect(t.locked()).toEqual([["a"]])
  await Promise.all(calls)
  expect(t.locked()).toEqual([["a"], ["a"]])
})

test("a wait for a lock ends before the timeout, and names contention", async () => {
  await using t = await start()
  await t.rivalLock("a", 1_000)
  const error = await failure(t.client.transactionAsync((txn) => t.run(txn.lock(["a"])), { timeoutMs: 500 }))
  expect(error).toMatchObject({ reason: "conflict", code: "contention" })
  expect(error.message).toMatch(/stayed locked.*1 attempt, [45]\d\d ms behind/)
  await t.pause(1_000)
})

test("two transactions that lock keys in opposite orders both commit without a timeout", async () => {
  await using t = await start()
  const both = (client, keys: Array<string>) =>
    client.transactionAsync(async (txn) => {
      for (const key of keys) {
        txn.put(key, `${text(await t.run(txn.getForUpdate(key))) ?? ""}+`)
        await t.pause(10)
      }
    })
  expect(await t.msOf(() => Promise.all([both(t.client, ["a", "b"]), both(t.rival, ["b", "a"])]))).toBeLessThan(1_000)
  expect([await t.stored("a"), await t.stored("b")]).toEqual(["++", "++"])
})

test("an error that is based on a lock's newer value is not reported, and the function runs again", async () => {
  await using t = await start()
  let runs = 0
  const body = async (txn) => {
    const before = text(await txn.getAsync("b"))
    if (++runs === 1) await t.rival.transactionAsync((rival) => ["a", "b"].map((key) => rival.put(key, "1")))
    if (text(await t.run(txn.getForUpdate("a"))) !== before) throw new Error("inconsistent")
  }
  await t.client.transactionAsync(body, { isolation: "serializable" })
  expect(runs).toBe(2)
})

test("a nested write of the outer transaction's key is applied once, and then refused", async () => {
  await using t = await start()
  let runs = 0
  const call = t.client.transactionAsync(async (txn) => {
    await txn.getAsync("a")
    txn.put("a", "outer")
    await t.client.transactionAsync((inner) => inner.put("a", `inner ${++runs}`))
  })
  expect(await failure(call)).toMatchObject({ reason: "invalid-argument" })
  expect([runs, await t.stored("a")]).toEqual([2, "inner 1"])
})

test("a nested transaction gives up before the outer one, whose lock it waits for, times out", async () => {
  await using t = await start()
  const call = t.client.transactionAsync(async (txn) => {
    await t.run(txn.lock(["a"]))
    await t.client.transactionAsync((inner) => t.run(inner.lock(["a"])))
  })
  expect((await failure(call)).message).toContain("waited for the transaction's own lock")
})

test("a commit limit that is given twice is renewed once", async () => {
  await using t = await start()
  let renewals = 0
  const renew = Effect.promise(async () => {
    renewals++
    return (await t.timestamp()) + (10_000n << 18n)
  })
  const limit = { timestamp: 1n, renew }
  const renewalsWith = async (times: number) => {
    renewals = 0
    await t.client.transactionAsync((txn) => {
      for (let i = 0; i < times; i++) txn.limitCommit(limit)
      txn.put("a", "1")
    })
    return renewals
  }
  expect([await renewalsWith(1), await renewalsWith(2)]).toEqual([1, 1])
})

test("only a transaction that lasts holds its snapshot, with reads of a key that it has read", async () => {
  await using t = await start()
  const heldKeys = async (beforeMs: number, ms: number) => {
    await t.client.transactionAsync(async (txn) => {
      await t.pause(beforeMs)
      await txn.getAsync("b")
      t.sent.length = 0
      await t.pause(ms)
    })
    await t.pause(3_000)
    return t.requests("get").map(({ key }) => t.decoded(key))
  }
  await t.pause(3_000)
  expect(await heldKeys(0, 2_500)).toEqual(["b", "b"])
  expect(await heldKeys(900, 300)).toEqual([])
})

test("the default timeout grows for a large commit", async () => {
  await using virtual = await virtualStore()
  const addedMs = async (keys: number) => {
    const [txn, firstDeadlineMs] = await virtual.txn.transactionAsync((txn) => {
      for (let i = 0; i < keys; i++) txn.put(`k${i}`, "1")
      return [txn, txn.deadlineMs]
    })
    return txn.deadlineMs - firstDeadlineMs
  }
  expect(await addedMs(1)).toBe(0)
  expect(await addedMs(600)).toBeWithin(300, 310)
})
