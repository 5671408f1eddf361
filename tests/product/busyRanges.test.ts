/** Default transactions that read what others keep writing, on virtual time. */
import { describe, expect, test } from "bun:test"
import { Effect } from "effect"
import { outsideTransaction } from "../../packages/client/src/txn/attempt/runBody.ts"
import { collection, unchecked } from "../../packages/reefkv/src/index.ts"
import { makeWorld } from "./commitSweep/World.ts"
import { virtualStore } from "./virtualStore.ts"

const orders = collection("orders", { key: [Number], value: unchecked() })
const reports = collection("reports", { key: [Number], value: unchecked() })

const start = async () => {
  const world = await virtualStore()
  const [db, other] = [world.process(), world.process()]
  for (const one of [db, other]) for (const rows of [orders, reports]) await one.in(rows).put(0, 0)
  /** Calls `write` repeatedly until `work` has ended. A write that fails rejects the result. */
  const beside = async (everyMs, write, work) => {
    let isOver = false
    const writing = (async () => {
      for (let i = 1; !isOver; i++) await Promise.all([write(i), world.clock.pause(everyMs)])
    })()
    const result = await work().catch((error) => error)
    isOver = true
    await writing
    return result
  }
  return { beside, clock: world.clock, db, other, [Symbol.asyncDispose]: () => world.close() }
}

const reads = {
  list: (tx) => tx.in(orders).list({ reverse: true, limit: 20 }).toArray(),
  count: (tx) => tx.in(orders).count(),
  getMany: (tx) => tx.in(orders).getMany(Array.from({ length: 200 }, (_, i) => i))
}

test("twenty guests get three seats", async () => {
  await using t = await start()
  const book = (guest) =>
    t.db.transaction(async (tx) => {
      if ((await tx.in(orders).count()) < 3) await tx.in(orders).insert([guest], true)
    })
  await Promise.all(Array.from({ length: 20 }, (_, i) => book(i + 1)))
  expect(await t.db.in(orders).count()).toBe(3)
})

test.each(Object.keys(reads))("a %s of busy rows commits in three runs, and no writer fails", async (name) => {
  await using t = await start()
  let runs = 0
  const report = async (tx) => {
    runs++
    await reads[name](tx)
    await t.clock.pause(50)
    await tx.in(reports).put(1, runs)
  }
  const insert = (i) => t.other.in(orders).put(i, 0)
  expect([await t.beside(20, insert, () => t.db.transaction(report)), runs]).toEqual([undefined, 3])
})

test.each([
  ["list", /^transaction: orders\[\d+\] is in a range that was read/],
  ["count", /^transaction: orders\[\] begins a range that was counted/],
  ["getMany", /^transaction: orders\[\d+\] was read.* which this transaction only reads/]
])("a %s in runs that are too long to reserve fails with the read and the ways out", async (name, what) => {
  await using t = await start()
  const report = async (tx) => {
    await reads[name](tx)
    await t.clock.pause(6_000)
    await tx.in(reports).put(1, 0)
  }
  const insert = (i) => t.other.in(orders).put(i, 0)
  const error = await t.beside(500, insert, () => t.db.transaction(report, { attempts: 3, timeoutMs: 60_000 }))
  expect(error).toMatchObject({ reason: "conflict", code: "contention" })
  expect(error.message).toMatch(what)
  expect(error.message).toMatch(/a run took more than 5 s.*isolation: "snapshot"/)
  const late = await t.beside(
    500,
    (i) => insert(100 + i),
    () => t.db.transaction(report)
  )
  expect(late).toMatchObject({ reason: "deadline", code: "contention" })
  expect(late.message).toMatch(/contention at orders\[\d*\].*isolation: "snapshot"/)
})

test("one slow run does not keep the short runs after it from reserving", async () => {
  await using t = await start()
  let runs = 0
  const report = async (tx) => {
    await reads.list(tx)
    await t.clock.pause(++runs === 1 ? 5_200 : 600)
    await tx.in(reports).put(1, runs)
  }
  const insert = (i) => t.other.in(orders).put(i, 0)
  expect([await t.beside(500, insert, () => t.db.transaction(report)), runs]).toEqual([undefined, 3])
})

describe("rows that expire while the function runs", () => {
  const waysOut =
    'Read them outside the transaction or through db.snapshot(), shorten the function, or pass isolation: "snapshot"'
  /** Writes orders of which one expires every 500 ms, for 30 s. The last in key order expires first. */
  const expiring = (t) =>
    Promise.all(Array.from({ length: 60 }, (_, i) => t.db.in(orders).put(60 - i, 0, { ttl: `${500 * (i + 1)}ms` })))
  const report = (t, read, runMs) => async (tx) => {
    await read(tx)
    await t.clock.pause(runMs)
    await tx.in(reports).put(1, 0)
  }

  test.each([
    ["count", "conflict", { attempts: 3 }],
    ["getMany", "conflict", { attempts: 1 }],
    ["count", "deadline", {}],
    ["getMany", "deadline", {}]
  ])("a %s fails as %s with the collection and the ways out", async (name, reason, options) => {
    await using t = await start()
    await expiring(t)
    const error = await t.db.transaction(report(t, reads[name], 2_200), options).catch((error) => error)
    expect(error).toMatchObject({ reason, code: "contention" })
    expect(error.message).toMatch(/expire while its function runs, such as orders\[\d+\]; nothing was written/)
    if (options.attempts === 1) expect(error.message).toContain("orders[60]")
    expect(error.message).toEndWith(waysOut)
    expect(error.message).not.toContain("timeoutMs")
    expect(await t.db.in(reports).get(1)).toBeUndefined()
  })

  test("the error names a counter", async () => {
    await using t = await start()
    await t.db.add(["visits"], 1n, { ttl: "1s" })
    const body = report(t, (tx) => tx.total(["visits"]), 2_000)
    const error = await t.db.transaction(body, { attempts: 1 }).catch((error) => error)
    expect(error).toMatchObject({ reason: "conflict", code: "contention" })
    expect(error.message).toContain('such as counter["visits"]')
  })

  test("a read through db.snapshot() commits, and so does snapshot isolation", async () => {
    await using t = await start()
    await expiring(t)
    await t.db.transaction(
      report(t, () => reads.count(t.db.snapshot()), 2_200),
      { attempts: 1 }
    )
    await t.db.transaction(report(t, reads.count, 2_200), { attempts: 1, isolation: "snapshot" })
    expect(await t.db.in(reports).get(1)).toBe(0)
  })

  test("a transaction that loses to one expiry commits in its second run", async () => {
    await using t = await start()
    await t.db.in(orders).put(1, 0, { ttl: "1s" })
    const counts = []
    await t.db.transaction(report(t, async (tx) => counts.push(await reads.count(tx)), 2_000))
    expect([counts, await t.db.in(reports).get(1)]).toEqual([[2, 1], 0])
  })

  test("an early expiry is not blamed for a later timeout", async () => {
    await using t = await start()
    await t.db.in(orders).put(1, 0, { ttl: "1s" })
    let runs = 0
    const body = (tx) => report(t, reads.count, ++runs === 1 ? 2_000 : 20_000)(tx)
    const error = await t.db.transaction(body).catch((error) => error)
    expect([error.reason, error.code, runs]).toEqual(["deadline", undefined, 2])
  })

  test("another commit limit keeps its error, also after an expiry", async () => {
    await using world = await makeWorld("ReefKV", {})
    let runs = 0
    const body = async (txn) => {
      const expiringKey = ++runs === 1 ? Uint8Array.of(97) : undefined
      txn.limitCommit({ timestamp: 1n, expiringKey, renew: Effect.succeed(1n) })
      txn.put("z", "report")
    }
    const error = await world.rival.transactionAsync(body, { attempts: 2 }).catch((error) => error)
    expect([error.reason, error.code, runs]).toEqual(["conflict", undefined, 2])
    expect(error.message).toContain("relies on something that has changed")
  })
})

describe("while a range is reserved", () => {
  /** Runs a transaction that loses twice, and then calls `third` with its reservation. Returns its runs. */
  const reserving = async (t, third) => {
    let runs = 0
    await t.db.transaction(async (tx) => {
      await tx.in(orders).list().toArray()
      if (++runs <= 2)
        await Promise.all([outsideTransaction(() => t.other.in(orders).put(runs, 0)), t.clock.pause(1_000)])
      else if (runs === 3) await third()
      await tx.in(reports).put(1, 0)
    })
    return runs
  }

  test.each([{ timeoutMs: 300 }, { timeoutMs: 300, attempts: 1 }])(
    "a writer with %j gets an error about its own row",
    async (options) => {
      await using t = await start()
      let error: unknown
      const write = async () => {
        error = await t.other.transaction((tx) => tx.in(orders).put(77, 0), options).catch((error) => error)
      }
      expect(await reserving(t, () => outsideTransaction(write))).toBe(3)
      expect(error).toMatchObject({ reason: "conflict", code: "contention" })
      expect(error.message).toStartWith(
        "transaction: orders[77] had to wait for another transaction, which has reserved"
      )
      expect(await t.db.in(orders).get(77)).toBeUndefined()
    }
  )

  test.each([
    ["a reader", (t) => t.other.in(orders).count(), 0, 3],
    ["a writer of other rows", (t) => t.other.in(reports).put(2, 0), 0, 3],
    ["a write that the function makes in db.outside", (t) => t.db.outside(() => t.db.in(orders).put(77, 0)), 0, 4],
    ["a write that the function awaits", (t) => outsideTransaction(() => t.other.in(orders).put(77, 0)), 2_000, 4]
  ])("%s waits for a bounded time", async (_, call, expectedMs, runs) => {
    await using t = await start()
    let tookMs = Number.NaN
    const timed = async () => {
      const sinceMs = t.clock.nowMs()
      await call(t)
      tookMs = t.clock.nowMs() - sinceMs
    }
    expect(await reserving(t, timed)).toBe(runs)
    expect(Math.abs(tookMs - expectedMs)).toBeLessThan(100)
  })
})

test.each([
  ["TiKV", "TiKV cannot reserve"],
  ["ReefKV", "Reserving its reads did not keep the writers out"]
])("with a store of %s that reserves nothing, no stale read commits, and the error says why", async (servers, why) => {
  await using world = await makeWorld(servers, {})
  let reservations = 0
  const client = await world.connect((request, network) => {
    if (!(request.value.reserved?.length > 0)) return network(request)
    reservations++
    return network({ ...request, value: { ...request.value, reserved: [] } })
  })
  let runs = 0
  const body = async (txn) => {
    await world.run(txn.batchGet([..."abcdef"]))
    const key = "abcdef"[runs++]
    await world.rival.transactionAsync((rival) => rival.put(key, "new"))
    txn.put("z", "report")
  }
  const error = await client.transactionAsync(body, { attempts: 4 }).catch((error) => error)
  expect(error).toMatchObject({ code: "contention", message: expect.stringContaining(why) })
  expect([new TextDecoder().decode(error.key), reservations > 0]).toEqual(["d", servers === "ReefKV"])
  expect(await client.snapshot().getAsync("z")).toBeUndefined()
})
