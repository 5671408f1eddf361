/** Orders and promises that hold although another call, or a fault, comes between the steps of a consumer. */
import { afterEach, beforeEach, expect, spyOn, test } from "bun:test"
import { z } from "zod"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { collection, type DatabaseTransaction, KvError, queue } from "../../../reefkv/src/index.ts"
import { FinishedJobs } from "../../src/queues/jobs/FinishedJobs.ts"
import { Rivals } from "../../src/queues/taking/Rivals.ts"
import { none, work } from "./jobWorld.ts"

let world: VirtualStore
beforeEach(async () => {
  world = await virtualStore()
})
afterEach(() => world.close())

const pause = (ms: number) => world.clock.pause(ms)
const timedOut = () => new KvError({ reason: "deadline", message: "timed out" })
const sendAll = async (count: number) => {
  const values = Array.from({ length: count }, (_, i) => `${i}`)
  await world.process().transaction((tx) => Promise.all(values.map((id) => tx.in(work).send(id, { id }))))
  await pause(1_000)
  return values
}

/** A process that calls `beforeCommit` and `afterCommit` with the result of each transaction's function. */
const stepping = ({ afterCommit = (_) => {}, beforeCommit = (_) => {} }) => {
  const transaction = async (body, options) => {
    const withStep = async (txn) => {
      const result = await body(txn)
      await beforeCommit(result)
      return result
    }
    const result = await world.store.transaction(withStep, options)
    await afterCommit(result)
    return result
  }
  return world.process({}, { transaction })
}
const takenIn = (result): Array<string> => result?.batch?.taken.map(({ message }) => message.value) ?? []

/** A process whose transactions fail while `isDown` is set. */
const unreliable = () => {
  const link = { isDown: false }
  const transaction = (body, options) =>
    link.isDown ? Promise.reject(timedOut()) : world.store.transaction(body, options)
  return { link, db: world.process({}, { transaction }) }
}

test("a single consumer keeps the order although cancels make its takes conflict", async () => {
  const values = await sendAll(40)
  const cancelled = ["3", "4", "9", "20"]
  const web = world.process().in(work)
  const ran: Array<string> = []
  const beforeCommit = (result) => Promise.all(takenIn(result).map((id) => cancelled.includes(id) && web.cancel(id)))
  stepping({ beforeCommit })
    .in(work)
    .consume(({ value }) => void ran.push(value))
  await pause(20_000)
  expect(ran).toEqual(values.filter((value) => !cancelled.includes(value)))
})

test.each(["30s", "5s", "2m"])(
  "a consumer gets out of the way of a rival with a lease of %s",
  async (lease) => {
    using _ = spyOn(Math, "random").mockReturnValue(0.5)
    await sendAll(100)
    const ran = { fast: 0, slow: 0 }
    stepping({ beforeCommit: () => pause(2) })
      .in(work)
      .consume(() => void ran.fast++, { lease })
    stepping({ beforeCommit: () => pause(5) })
      .in(work)
      .consume(() => void ran.slow++)
    await pause(20_000)
    // Without a jump, the slow consumer loses each race for the first message.
    expect(ran.slow).toBeGreaterThan(10)
    expect(ran.fast + ran.slow).toBe(100)
  },
  30_000
)

test("a consumer remembers a rival whose leases are gone before the next scan", async () => {
  const leases = [[undefined, { lease: { taken: 2n, endMs: 30_000 } }]]
  const rows = { messages: { list: () => leases.splice(0) } }
  const rivals = new Rivals(30_000)
  rivals.onAttempt(1n, false)
  const skips: Array<boolean> = []
  for (const nowMs of [0, 10, 20, 2_000]) skips.push((await rivals.jumpAfterConflict([rows] as never, 1, nowMs)) > 0)
  expect(skips).toEqual([false, true, true, false])
})

test.each([
  ["between the reads and the commit of a take", "beforeCommit", 2_000],
  ["after a take whose reply arrives when its leases have ended", "afterCommit", 40_000]
])("no job starts if the queue is paused %s", async (_, step, stallMs) => {
  await sendAll(3)
  const stalled = Promise.withResolvers<void>()
  let stalls = 0
  const stall = (result) => {
    if (takenIn(result).length === 0 || stalls++ > 0) return
    stalled.resolve()
    return pause(stallMs)
  }
  const ran: Array<string> = []
  stepping({ [step]: stall })
    .in(work)
    .consume(({ attempt, value }) => void ran.push(`${value} ${attempt}`), { concurrency: 3 })
  await stalled.promise
  const operator = world.process().in(work)
  await operator.pause()
  await pause(stallMs - 1_000)
  expect(await operator.counts()).toEqual({ ...none, waiting: 3 })
  await pause(10_000)
  expect(ran).toEqual([])
  await operator.resume()
  await pause(10_000)
  expect(ran).toEqual(["0 1", "1 1", "2 1"])
})

test("no job starts if the queue is paused during the renewal that confirms a late lease", async () => {
  await sendAll(1)
  const operator = world.process().in(work)
  const seen: Array<unknown> = []
  stepping({
    afterCommit: (result) => takenIn(result).length > 0 && pause(40_000),
    beforeCommit: async (result) => {
      if (result?.hasMessage && (await operator.pause())) seen.push(await operator.counts())
    }
  })
    .in(work)
    .consume(() => void seen.push("started"))
  await pause(60_000)
  expect(seen).toEqual([{ ...none, waiting: 1 }])
})

test.each([
  ["timeout", { timeout: "1s" }],
  ["stop", { stopTimeout: "0ms" }]
])("with keepOrder, a message is not overtaken if its %s cannot be stored", async (end, options) => {
  const { db, link } = unreliable()
  for (const value of ["A", "B", "C"]) await db.in(work).send(value, { group: "g" })
  const ran: Array<string> = []
  const handle = async ({ attempt, value }) => {
    if (value !== "A" || attempt > 1) return void ran.push(value)
    link.isDown = true
    if (end === "stop") void consumer.stop()
    await pause(5_000)
    link.isDown = false
  }
  const consumer = db.in(work).consume(handle, { ...options, keepOrder: true })
  await pause(500)
  world.process().in(work).consume(handle, { keepOrder: true })
  await pause(120_000)
  expect(ran).toEqual(["A", "B", "C"])
})

test("a job keeps its message after a renewal without a reply and many that fail", async () => {
  await sendAll(1)
  let [renewals, conflicts] = [0, 0]
  const passed = { timestamp: 1n, renew: async () => 1n }
  const transaction = async (body, options) => {
    const withConflicts = async (txn) => {
      const result = await body(txn)
      if (result?.hasMessage && renewals === 1 && conflicts++ < 9) txn.limitCommit(passed)
      return result
    }
    const result = await world.store.transaction(withConflicts, { ...options, attempts: 20 })
    if (result?.hasMessage && renewals++ === 0) throw new KvError({ reason: "undetermined", message: "no reply" })
    return result
  }
  const seen: Array<boolean> = []
  const jobs = world.process({}, { transaction }).in(work)
  jobs.consume(({ signal }) => pause(60_000).then(() => seen.push(signal.aborted)))
  await pause(100_000)
  expect([conflicts > 9, seen]).toEqual([true, [false]])
})

test.each([
  ["returns", () => {}, none],
  ["throws", () => Promise.reject(new Error("failed")), { ...none, delayed: 1 }],
  ["postpones", (job) => job.postpone("1h"), { ...none, delayed: 1 }]
])("the outcome of a job that %s does not wait behind a burst until its lease ends", async (_, end, counts) => {
  await sendAll(1)
  const db = world.process()
  const burst = Promise.withResolvers<void>()
  const handle = (job) => {
    // The admission of a process lets thousands of transactions wait while these are open.
    calls = Promise.all(Array.from({ length: 2_400 }, () => db.raw.transaction(() => burst.promise)))
    return end(job)
  }
  let calls: Promise<unknown> | undefined
  db.in(work).consume(handle, { lease: "600ms", retry: "1h" })
  await pause(700)
  const found = await db.in(work).counts()
  burst.resolve()
  await calls
  expect(found).toEqual(counts)
})

test.each([
  ["done", true],
  ["postpone", true],
  ["done", false],
  ["postpone", false]
])(
  "after %s, rolled back: %p, the signal tells whether another consumer has the message",
  async (call, isRolledBack) => {
    await sendAll(1)
    const rollBack = new Error("rolled back")
    // The renewal starts late, as after a blocked event loop, so the lease does not count as lost for being overdue.
    const lateClock = { ...world.clock, pause: (ms, signal) => world.clock.pause(ms === 1_000 ? 5_000 : ms, signal) }
    const db = world.process({ clock: lateClock })
    let signal: AbortSignal | undefined
    const handle = async (job) => {
      signal = job.signal
      const body = async (tx) => {
        await (call === "done" ? job.done(tx) : job.postpone("1s", tx))
        if (isRolledBack) throw rollBack
      }
      await db.transaction(body).catch((error) => expect(error).toBe(rollBack))
      await pause(20_000)
    }
    db.in(work).consume(handle, { lease: "3s" })
    await pause(100)
    const other = world.process().in(work)
    other.consume(() => pause(20_000))
    await pause(8_000)
    expect(signal?.aborted).toBe(isRolledBack)
  }
)

test("a late success reserves the id of a message that has become a dead letter", async () => {
  const { db, link } = unreliable()
  await db.in(work).send("first", { id: "hook", keepId: "1d" })
  const handle = async () => {
    link.isDown = true
    await pause(10_000)
    link.isDown = false
  }
  const consumer = db.in(work).consume(handle, { lease: "1s" })
  await pause(100)
  const other = world.process().in(work)
  const failing = other.consume(() => Promise.reject(new Error("failed")), { attempts: 1 })
  await pause(8_000)
  expect(await other.counts()).toEqual({ ...none, dead: 1 })
  await Promise.all([consumer.stop(), failing.stop()])
  await other.send("duplicate", { id: "hook" })
  expect(await other.counts()).toEqual(none)
})

test("a late success leaves the id to a message that was sent after the dead letter", async () => {
  const { db, link } = unreliable()
  await db.in(work).send("first", { id: "hook", keepId: "1d" })
  const handle = async () => {
    link.isDown = true
    await pause(10_000)
    link.isDown = false
  }
  const consumer = db.in(work).consume(handle, { lease: "1s" })
  await pause(100)
  const other = world.process().in(work)
  other.consume(() => Promise.reject(new Error("failed")), { attempts: 1 })
  await pause(8_000)
  await other.send("later", { id: "hook", delay: "1h" })
  await consumer.stop()
  expect([await other.cancel("hook"), await other.counts()]).toEqual([true, none])
})

test.each([
  ["purge", (jobs) => jobs.purge()],
  ["purgeGroup", (jobs) => jobs.purgeGroup("g")]
])("%s keeps a message that an older transaction sends after it began", async (_, purge) => {
  const web = world.process()
  await web.in(work).send("before", { group: "g" })
  const began = Promise.withResolvers<void>()
  const sending = web.transaction(async (tx) => {
    await tx.timestamp()
    await began.promise
    await tx.in(work).send("after", { group: "g" })
  })
  await pause(10)
  const afterCommit = (result) => {
    if (typeof result !== "bigint") return
    began.resolve()
    return sending
  }
  expect(await purge(stepping({ afterCommit }).in(work))).toBe(1)
  expect((await Array.fromAsync(web.in(work).waiting())).map(({ value }) => value)).toEqual(["after"])
})

test("purge deletes the due messages that a consumer moves into their lanes meanwhile", async () => {
  const jobs = world.process().in(work)
  await jobs.send("runs", { priority: 9 })
  for (const options of [{ group: "g" }, { group: "g", id: "named" }, { priority: 1 }]) {
    await jobs.send("moves", { ...options, delay: "1s" })
  }
  await pause(2_000)
  const afterCommit = (result) => {
    if (typeof result !== "bigint") return
    jobs.consume(() => pause(5_000))
    return pause(1_000)
  }
  expect(await stepping({ afterCommit }).in(work).purge()).toBe(3)
})

test("schemas can send messages while other queue calls of the transaction are open", async () => {
  const db = world.process()
  let tx: DatabaseTransaction
  const sending = (id: string) =>
    z.string().refine(async () => {
      await tx.in(rows).get(2)
      return tx.in(work).send("from a schema", { id, delay: "1h" })
    })
  const rows = collection("rows", { key: [Number], value: sending("twice") })
  const checked = queue("checked", { value: sending("once") })
  await sendAll(1)
  const handle = (job) =>
    db.transaction((given) => {
      tx = given
      return Promise.all([
        job.done(tx),
        tx.in(work).send("from the program", { id: "twice", delay: "1h" }),
        tx.in(rows).put(1, "row"),
        tx.in(checked).send("message", { id: "outer" })
      ])
    })
  db.in(work).consume(handle)
  await pause(1_000)
  expect(await db.in(work).counts()).toEqual({ ...none, delayed: 2 })
})

test("purge deletes a postponed message that joins its lane for the second time meanwhile", async () => {
  const jobs = world.process().in(work)
  await jobs.send("moves", { group: "g", delay: "1s" })
  const postponing = jobs.consume((job) => job.postpone("5s"))
  await pause(2_000)
  await postponing.stop()
  await pause(10_000)
  await jobs.send("runs", { priority: 9 })
  const afterCommit = (result) => {
    if (typeof result !== "bigint") return
    jobs.consume(() => pause(5_000))
    return pause(1_000)
  }
  expect(await stepping({ afterCommit }).in(work).purge()).toBe(1)
})

test("purge deletes the messages with ended leases that a consumer moves to the front meanwhile", async () => {
  const jobs = world.process().in(work)
  for (let i = 0; i < 100; i++) await jobs.send(`${i}`)
  await pause(1_000)
  const { db, link } = unreliable()
  const crash = () => {
    link.isDown = true
  }
  const crashing = db.in(work).consume(crash, { concurrency: 5, lease: "1s" })
  await pause(100)
  await crashing.stop()
  await pause(5_000)
  const afterCommit = (result) => {
    if (typeof result !== "bigint") return
    jobs.consume(({ value }) => pause(value === "5" ? 300 : 5_000))
    return pause(1_000)
  }
  await stepping({ afterCommit }).in(work).purge()
  expect(await jobs.counts()).toEqual({ ...none, running: 1 })
})

/** A schema that calls `use` at once, and accepts the value when that call has ended. */
const calling = (use: () => Promise<unknown>) => ({
  "~standard": { version: 1 as const, vendor: "test", validate: (value) => use().then(() => ({ value })) }
})

test.each([
  ["no schema", work],
  ["an asynchronous schema", queue("work", { value: calling(() => pause(5)) })]
])("the concurrent calls of a schema keep their order, on a queue with %s", async (_, target) => {
  const db = world.process()
  await db.transaction((tx) => {
    const value = calling(() => Promise.all([tx.in(target).send("a", { id: "x" }), tx.in(target).cancel("x")]))
    return tx.in(collection("rows", { key: [Number], value })).put(1, "row")
  })
  expect(await db.in(target).counts()).toEqual(none)
})

test("a schema's call keeps its place between the calls of the program", async () => {
  const db = world.process()
  await db.in(work).send("old", { id: "x" })
  const results = await db.transaction(async (tx) => {
    const jobs = tx.in(work)
    const checked = tx.in(queue("checked", { value: calling(() => jobs.send("new", { id: "x" })) }))
    // A check that has ended must not affect the order.
    await checked.send("first", { id: "first" })
    return Promise.all([jobs.cancel("y"), jobs.cancel("x"), checked.send("second"), jobs.cancel("x")])
  })
  expect(results).toEqual([false, true, expect.any(String), true])
})

test("the schema of a queue can send with an id while the schema of a collection waits for that queue", async () => {
  const db = world.process()
  await db.transaction((tx) => {
    const sendLater = () => pause(5).then(() => tx.in(work).send("inner", { id: "inner" }))
    const checked = queue("checked", { value: calling(sendLater) })
    const value = calling(() => tx.in(checked).send("outer", { id: "outer" }))
    return tx.in(collection("rows", { key: [Number], value })).put(1, "row")
  })
  expect(await db.in(work).counts()).toEqual({ ...none, waiting: 1 })
})

test("no job starts in a paused queue after a handler of its take has blocked the event loop for the whole lease", async () => {
  await sendAll(3)
  const operator = world.process().in(work)
  const ran: Array<string> = []
  const handle = ({ attempt, value }) => {
    ran.push(`${value} ${attempt}`)
    if (value === "0") world.block(40_000)
  }
  const afterCommit = (result) => takenIn(result).includes("0") && operator.pause()
  stepping({ afterCommit }).in(work).consume(handle, { concurrency: 3 })
  await pause(100_000)
  expect([ran, await operator.counts()]).toEqual([["0 1"], { ...none, waiting: 2 }])
  await operator.resume()
  await pause(10_000)
  expect(ran).toEqual(["0 1", "1 1", "2 1"])
})

test("jobs keep their order and their whole timeout while they confirm their leases", async () => {
  const values = await sendAll(8)
  const ran: Array<string> = []
  const handle = async ({ attempt, signal, value }) => {
    ran.push(`${value} ${attempt}`)
    if (value === "0" || value === "2") return world.block(40_000)
    await pause(value === "3" ? 60_000 : 500)
    if (signal.aborted) timedOut.push(value)
  }
  const timedOut: Array<string> = []
  let renewals = 0
  // An earlier renewal takes longer than a later one.
  const afterCommit = (result) => result?.hasMessage && pause(3_000 * 0.8 ** ++renewals)
  stepping({ afterCommit }).in(work).consume(handle, { concurrency: 4, timeout: "50s", retry: "1h" })
  await pause(300_000)
  expect([ran, timedOut]).toEqual([values.map((value) => `${value} 1`), ["3"]])
})

test("a renewal in a paused queue does not let a job start whose lease had ended", async () => {
  await sendAll(2)
  const operator = world.process().in(work)
  const ran: Array<string> = []
  let renewals = 0
  const afterCommit = (result) => {
    if (takenIn(result).length > 0) return operator.pause().then(() => pause(40_000))
    // The second job waits for the first, and its periodic renewal commits meanwhile.
    if (result?.hasMessage && renewals++ === 0) return pause(5_000)
  }
  stepping({ afterCommit })
    .in(work)
    .consume(({ value }) => void ran.push(value), { concurrency: 2 })
  await pause(100_000)
  expect([ran, await operator.counts()]).toEqual([[], { ...none, waiting: 2 }])
})

const conflictingTakes = async (rival: "consumes" | "cancels", changes = {}) => {
  using _ = spyOn(Math, "random").mockReturnValue(0.5)
  const ran: Array<string> = []
  const failures: Array<unknown> = []
  const fast = stepping({ beforeCommit: (result) => result?.batch && pause(2) })
  if (rival === "consumes") fast.in(work).consume((job) => fast.transaction((tx) => job.done(tx)))
  const transaction = (body, options) =>
    world.store.transaction(async (txn) => {
      const result = await body(txn)
      if (rival === "cancels")
        for (const id of takenIn(result)) if (Number(id) % 2 === 0) await fast.in(work).cancel(id)
      await pause(5)
      return result
    }, options)
  const slow = world.process({ onEvent: (event) => void failures.push(event) }, { transaction, ...changes })
  slow.in(work).consume(({ value }) => void ran.push(value))
  await pause(5_000)
  return { failures, ran }
}

// The conflict is with the rival's take, or, at the locator of a message with an id, with the end of its job.
test.each([true, false])(
  "a consumer gets out of the way of a rival whose jobs take no time, ids: %p",
  async (hasIds) => {
    const jobs = world.process().in(work)
    for (let i = 0; i < 100; i++) await jobs.send(`${i}`, hasIds ? { id: `${i}` } : {})
    await pause(1_000)
    expect((await conflictingTakes("consumes")).ran.length).toBeGreaterThan(10)
  }
)

test("a take continues after a conflict although the store no longer has the winner's snapshot", async () => {
  await sendAll(100)
  let refusals = 0
  const refuse = () => {
    refusals += 1
    throw new KvError({ reason: "too-old", message: "collected" })
  }
  const snapshot = (options) =>
    options?.timestamp === undefined ? world.store.snapshot(options) : new Proxy({}, { get: () => refuse })
  const { failures, ran } = await conflictingTakes("cancels", { snapshot })
  expect([refusals > 0, failures, ran]).toEqual([true, [], Array.from({ length: 50 }, (_, i) => `${2 * i + 1}`)])
})

test("each finished job is notified of its overdue take, also after an idle time", async () => {
  const finished = new FinishedJobs(world.clock, 300, new AbortController().signal)
  for (const isDeleted of [true, false]) {
    let answer: unknown
    void finished.add([] as never).then((given) => {
      answer = given
    })
    finished.beginTake(1)
    await pause(90)
    expect(answer).toBeUndefined()
    await pause(20)
    finished.endTake([isDeleted])
    expect(await (answer as { late: unknown }).late).toBe(isDeleted)
    await pause(1_000)
  }
})
