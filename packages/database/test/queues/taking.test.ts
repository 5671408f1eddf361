/** Which message a consumer takes next, and what that costs. */
import { afterEach, beforeEach, expect, spyOn, test } from "bun:test"
import { queue, unchecked } from "../../../reefkv/src/index.ts"
import { laneOf } from "../../src/format/lanes.ts"
import { queueKeys } from "../../src/format/messages.ts"
import { aborted, jobWorld, never, none, work } from "./jobWorld.ts"

const { events, pause, rows, start, world } = jobWorld()

// Consumers move apart by chance.
let random: ReturnType<typeof spyOn>
beforeEach(() => {
  let seed = 1
  random = spyOn(Math, "random").mockImplementation(() => {
    seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0
    return seed / 2 ** 32
  })
})
afterEach(() => random.mockRestore())

const numbered = (count: number, prefix = "") => Array.from({ length: count }, (_, i) => `${prefix}${i}`)
const sendAll = (values: Array<string>, options = {}, to = work) =>
  start().db.transaction((tx) => Promise.all(values.map((value) => tx.in(to).send(value, options))))
/** Starts a process whose jobs take `ms`, and returns the values in the order of their starts. */
const record = (ms: number, options = {}, got: Array<string> = []) => {
  start().jobs.consume(({ value }) => got.push(value) && pause(ms), options)
  return got
}

test.each([{}, { priority: 1 }, { group: "a" }])("a job costs one transaction: %j", async (options) => {
  await sendAll(numbered(50), options)
  const { cost, jobs } = start()
  const got = []
  jobs.consume(({ value }) => got.push(value), { groupConcurrency: 1 })
  await pause(100)
  expect([got, await rows()]).toEqual([numbered(50), []])
  expect(cost.runs).toBeWithin(51, 56)
})

test.each([{}, { priority: 1 }])("four consumers seldom want the same message: %j", async (options) => {
  await sendAll(numbered(240), options)
  const got = []
  const processes = [start(), start(), start(), start()]
  for (const { jobs } of processes) jobs.consume(({ value }) => got.push(value) && pause(1))
  await pause(200)
  expect([got.toSorted(), await rows()]).toEqual([numbered(240).toSorted(), []])
  expect(processes.reduce((sum, { cost }) => sum + cost.runs, 0)).toBeLessThan(360)
})

test("a slow consumer stops watching a backlog whose takes are mostly those of another consumer", async () => {
  const signals: Array<AbortSignal> = []
  const watch = (options) => {
    signals.push(options.signal)
    return world().store.watch(options)
  }
  world()
    .process({}, { watch })
    .in(work)
    .consume(() => pause(80))
  record(1)
  await pause(100)
  await sendAll(numbered(120))
  await pause(100)
  // The first watch is that of the lanes, which never ends.
  expect(signals.map(({ aborted }) => aborted)).toEqual([false, true])
})

test("a pause holds a backlog after the running job, and resume wakes the consumer", async () => {
  await sendAll(numbered(2))
  await sendAll(["grouped"], { group: "a" })
  const { jobs } = start()
  const got = record(100)
  await pause(50)
  await jobs.pause()
  await pause(7_000)
  expect([got, await jobs.counts()]).toEqual([["0"], { ...none, waiting: 2 }])
  await jobs.resume()
  await pause(250)
  expect([got, await rows()]).toEqual([["0", "grouped", "1"], []])
})

test("higher priorities come first, and each in its order, also if they arrive or become due behind a backlog", async () => {
  const { jobs } = start()
  await sendAll(numbered(2, "lowest"), { priority: -100 })
  await sendAll(["low"], { priority: -1, group: "a" })
  await sendAll(numbered(4), { priority: 0 })
  await sendAll(["delayed"], { priority: 1, delay: "3500ms" })
  await sendAll(numbered(2, "high"), { priority: 100 })
  const got = record(1_000)
  await pause(2_500)
  await jobs.send("late", { priority: 7 })
  await pause(10_000)
  expect([got.join(" "), await rows()]).toEqual(["high0 high1 0 late delayed 1 2 3 low lowest0 lowest1", []])
})

test("a message keeps its priority through a retry, a lost lease and a resend, and a schedule gives its own", async () => {
  await sendAll(numbered(30))
  const dying = start()
  await dying.jobs.send("killed", { priority: 1 })
  dying.jobs.consume(never, { lease: "1500ms" })
  await pause(1)
  dying.kill()
  const { jobs } = start()
  await jobs.send("fails", { priority: 1, id: "fails" })
  const got = []
  const handle = async ({ attempt, value }) => {
    got.push(`${value}/${attempt}`)
    if (value === "fails") throw new Error("no")
    await pause(1_000)
  }
  jobs.consume(handle, { attempts: 2, retry: "500ms" })
  await pause(3_500)
  await jobs.resend("fails")
  await pause(1_000)
  expect(got.join(" ")).toBe("fails/1 0/1 fails/2 1/1 killed/2 2/1 fails/1 3/1")
  await jobs.repeat("often", "scheduled", { cron: "* * * * * *", priority: 2, group: "a" })
  await pause(3_000)
  expect(got.at(-1)).toBe("scheduled/1")
})

test.each([
  ["at once", 0, {}, "0/1 1/1 2/1 killed/2 3/1"],
  ["after the lease", 600_000, {}, "0/1 killed/2 1/1 2/1 3/1"],
  ["with a delayed message", 0, { delay: "1ms" }, "0/1 1/1 2/1 killed/2 3/1"]
])("a killed job does not wait behind a backlog, if the next process starts %s", async (_, downMs, options, order) => {
  const dying = start()
  await dying.jobs.send("killed", options)
  dying.jobs.consume(never, { lease: "2500ms" })
  await pause(10)
  await sendAll(numbered(50))
  dying.kill()
  await pause(downMs)
  const got = []
  start().jobs.consume(({ attempt, value }) => got.push(`${value}/${attempt}`) && pause(got.length > 5 ? 0 : 1_001))
  await pause(6_000)
  expect([got.slice(0, 5).join(" "), got.length, await rows()]).toEqual([order, 51, []])
})

test.each([{}, { priority: 1 }, { group: "a" }])(
  "jobs that postpone themselves until a later one is done do not hold it back: %j",
  async (options) => {
    await sendAll([...numbered(3, "parent"), ...numbered(2, "child")], options)
    await sendAll(["low"], { priority: -1 })
    const done = []
    const handle = async (job) => {
      await pause(100)
      if (job.value.startsWith("parent") && done.length < 2) await job.postpone("50ms")
      else done.push(job.value)
    }
    start().jobs.consume(handle, { concurrency: "group" in options ? 2 : 1, groupConcurrency: 1 })
    await pause(2_000)
    expect([done.filter((value) => value !== "low").toSorted(), await rows()]).toEqual([
      [...numbered(2, "child"), ...numbered(3, "parent")],
      []
    ])
  }
)

test("a message that is postponed again and again keeps its priority", async () => {
  await sendAll(["low"])
  await sendAll(["high"], { priority: 1 })
  const got = []
  start().jobs.consume((job) => got.push(job.value) < 4 && job.postpone("1ms").then(() => pause(150)))
  await pause(1_000)
  expect(got.join(" ")).toBe("high high high high low")
})

test("groups take turns with each other and with the messages that have none", async () => {
  for (const group of ["a", "b", undefined]) await sendAll(numbered(3, group ?? "-"), { group })
  const got = record(10)
  await pause(100)
  expect(got.map((value) => value[1]).join("")).toBe("000111222")
})

test("no more jobs of a group run than its limit, in all processes and priorities together", async () => {
  const groups = ["a", "b", "c"]
  for (const group of groups) for (const priority of [0, 1]) await sendAll(Array(8).fill(group), { group, priority })
  await sendAll(Array(8).fill("none"))
  const [running, most] = [{}, {}]
  for (let i = 0; i < 3; i++) {
    const handle = async ({ value }) => {
      running[value] = (running[value] ?? 0) + 1
      most[value] = Math.max(most[value] ?? 0, running[value])
      // Longer than the lease.
      await pause(350 + i)
      running[value] -= 1
    }
    start().jobs.consume(handle, { concurrency: 5, groupConcurrency: 2, lease: "300ms" })
  }
  await pause(8 * 360)
  expect([most, await rows()]).toEqual([{ a: 2, b: 2, c: 2, none: 8 }, []])
})

test("the backlog of a group at its limit is neither read nor moved", async () => {
  await sendAll(numbered(1_000, "big"), { group: "big" })
  await sendAll(["other"], { group: "other" })
  await sendAll(["none"])
  await sendAll(["low"], { priority: -1 })
  const { cost, jobs } = start()
  const got = []
  jobs.consume(({ value }) => got.push(value) && value.startsWith("big") && never(), {
    concurrency: 2,
    groupConcurrency: 1
  })
  await pause(10)
  expect(got.toSorted()).toEqual(["big0", "low", "none", "other"])
  expect(cost.scanned + cost.writes).toBeLessThan(100)
})

test("a consumer with many free places reads few rows of each group at its limit", async () => {
  for (const group of numbered(8)) await sendAll(numbered(30), { group })
  const { cost, jobs } = start()
  jobs.consume(({ value }) => value === "other" || never(), { concurrency: 40, groupConcurrency: 1 })
  await pause(10)
  cost.scanned = 0
  await jobs.send("other")
  await pause(10)
  expect(await jobs.counts()).toEqual({ ...none, waiting: 232, running: 8 })
  expect(cost.scanned).toBeLessThan(300)
})

/** A process whose transactions take `ms` longer. */
const slowProcess = (ms: number, cost = { transactions: 0 }) => {
  const transaction = async (body, options) => {
    cost.transactions += 1
    await pause(ms)
    return world().store.transaction(body, options)
  }
  return world().process({}, { transaction }).in(work)
}

test("consumers that find all groups at their limit do not look again after each job of the others", async () => {
  for (const group of ["a", "b"]) await sendAll(numbered(60, group), { group })
  const got = []
  const consume = (jobs) => jobs.consume(({ value }) => got.push(value), { concurrency: 3, groupConcurrency: 1 })
  const [busy, idle] = [{ transactions: 0 }, { transactions: 0 }]
  consume(slowProcess(2, busy))
  await pause(3)
  for (let i = 0; i < 3; i++) consume(slowProcess(2, idle))
  while (got.length < 120) await pause(1)
  expect(busy.transactions).toBeLessThan(66)
  expect(idle.transactions).toBeLessThan(45)
  await pause(100)
  expect([new Set(got).size, got.length, await rows()]).toEqual([120, 120, []])
})

test.each([
  [2, 16],
  [200, 500]
])("a blocked consumer whose takes last %d ms pauses for at most %d ms", async (takeMs, pauseMs) => {
  await sendAll(numbered(2), { group: "a" })
  const { jobs } = start()
  jobs.consume(never, { groupConcurrency: 1 })
  await pause(1)
  const [cost, got] = [{ transactions: 0 }, []]
  slowProcess(takeMs, cost).consume(({ value }) => got.push(value), { groupConcurrency: 1 })
  while (cost.transactions < 12) await jobs.send("blocked", { group: "a" }).then(() => pause(takeMs / 2))
  await pause(takeMs + 1)
  await jobs.send("free", { group: "b" })
  await pause(pauseMs + takeMs)
  expect(got).toEqual(["free"])
})

test("the end of its own job ends the pause of a blocked consumer", async () => {
  await sendAll(numbered(2), { group: "a" })
  const got = []
  const options = { concurrency: 2, groupConcurrency: 1 }
  slowProcess(100).consume(({ value }) => got.push(value) && pause(10), options)
  await pause(215)
  expect(got).toEqual(["0", "1"])
})

test("the due time of a message ends the pause of a blocked consumer", async () => {
  await sendAll(numbered(2), { group: "a" })
  const { jobs } = start()
  jobs.consume(never, { groupConcurrency: 1 })
  await pause(1)
  await jobs.send("late", { delay: "250ms" })
  const got = []
  slowProcess(200).consume(({ value }) => got.push(value), { groupConcurrency: 1 })
  await pause(460)
  expect(got).toEqual(["late"])
})

/** A process whose transactions fail while it is cut off. Its jobs go on. */
const cutOff = () => {
  const link = { isCut: false }
  const transaction = (body, options) =>
    link.isCut ? Promise.reject(new Error("away")) : world().store.transaction(body, options)
  return { link, jobs: world().process({}, { transaction }).in(work) }
}

test("a job that has outlasted its lease still counts for its group in its own process", async () => {
  await sendAll(numbered(2), { group: "a" })
  const { jobs, link } = cutOff()
  const got = []
  const options = { groupConcurrency: 1, lease: "3s" }
  jobs.consume(({ value }) => got.push(value) && never(), options)
  await pause(10)
  link.isCut = true
  await pause(3_500)
  link.isCut = false
  jobs.consume(({ value }) => got.push(value), options)
  await pause(100)
  expect(got).toEqual(["0"])
})

test.each([
  ["ends", 3_800],
  ["renews it and ends", 5_500]
])("a job that %s after its lease leaves the slot to the job that has it now", async (_, ms) => {
  await sendAll(["late"], { group: "a" })
  const { jobs, link } = cutOff()
  const late = jobs.consume(() => pause(ms), { groupConcurrency: 1, lease: "3s" })
  await pause(10)
  link.isCut = true
  void late.stop()
  await pause(3_500)
  const slot = queueKeys.slot("a", 0)
  const other = { serial: [1n, 1], endMs: Number.MAX_SAFE_INTEGER }
  const table = start().db.in(work.messages)
  await table.put(slot, other)
  link.isCut = false
  await pause(3_000)
  expect([await table.get(...slot), await rows()]).toEqual([other, ["slot:a"]])
})

test("a dead process keeps its slot for its lease, and its message stays the first of the group", async () => {
  await sendAll(numbered(2), { group: "a" })
  const dying = start()
  dying.jobs.consume(never, { groupConcurrency: 1, lease: "2s" })
  await pause(1_000)
  dying.kill()
  const got = record(10, { concurrency: 2, groupConcurrency: 1 })
  await pause(1_600)
  expect(got).toEqual([])
  await pause(100)
  expect([got, await rows()]).toEqual([["0", "1"], []])
})

test.each([
  ["done in a transaction", (job, db) => db.transaction(job.done), {}, []],
  ["postpone", (job) => job.postpone("1h"), {}, []],
  ["postpone in a transaction", (job, db) => db.transaction((tx) => job.postpone("1h", tx)), {}, []],
  ["a dead letter", () => Promise.reject("no"), { attempts: 1 }, ["dead", "dead:first"]],
  ["a retry", () => Promise.reject("no"), { retry: "1h" }, []]
])("the slot of a group is free after %s", async (_, handle, options, left) => {
  const { db, jobs } = start()
  for (const id of ["first", "second"]) await jobs.send(id, { id, group: "a" })
  const got = []
  jobs.consume((job) => (job.id === "first" ? handle(job, db) : got.push(job.id)), { ...options, groupConcurrency: 1 })
  await pause(100)
  await jobs.cancel("first")
  expect([got, await rows()]).toEqual([["second"], left])
})

test("cancel leaves no row of a message that waits, is delayed, or has lost its lease", async () => {
  const { jobs } = start()
  const dying = start()
  const ids = []
  for (const delay of ["0s", "0s", "1h"]) ids.push(await jobs.send("a", { group: "a", delay }))
  dying.jobs.consume(never, { groupConcurrency: 1, lease: "1s" })
  await pause(10)
  dying.kill()
  expect(await jobs.counts()).toEqual({ waiting: 1, delayed: 1, running: 1, dead: 0 })
  await pause(1_000)
  for (const id of ids) expect(await jobs.cancel(id)).toBe(true)
  expect(await rows()).toEqual([])
})

test("status finds the oldest message behind the lanes of newer ones", async () => {
  const { jobs } = start()
  await jobs.send("old", { priority: -1, delay: "1s" })
  await jobs.send("older", { priority: -2 })
  await pause(5_000)
  for (const group of numbered(12)) await sendAll(numbered(5), { group })
  await pause(1_000)
  expect(await jobs.status()).toMatchObject({ waiting: 62, oldestWaitingMs: 6_000 })
})

test.each([{}, { priority: 1 }, { group: "a" }])("a stop keeps the order of an old backlog: %j", async (options) => {
  await sendAll(numbered(6), options)
  await pause(600_000)
  const stopping = start().jobs.consume(({ signal }) => aborted(signal), { concurrency: 2, stopTimeout: "0s" })
  await pause(10)
  const got = record(1_000)
  await pause(500)
  await stopping.stop()
  await pause(6_000)
  expect([got.join(""), await rows()]).toEqual(["201345", []])
})

test.each([{}, { group: "a" }])(
  "messages of a newer program keep their order, and hold no other: %j",
  async (options) => {
    const newer = queue("work", { value: unchecked<string>(), migrations: [(value) => value] })
    const { cost, jobs } = start()
    const got = []
    await sendAll(numbered(100, "a"), options, newer)
    await pause(100_000)
    await sendAll(numbered(100, "b"), options, newer)
    const older = jobs.consume(({ value }) => got.push(value))
    for (const value of numbered(10)) await jobs.send(value, options).then(() => pause(10))
    await older.stop()
    expect([got.splice(0), events.splice(0).length]).toEqual([numbered(10), 1])
    expect(cost.scanned).toBeLessThan(600)
    world()
      .process()
      .in(newer)
      .consume(({ value }) => got.push(value))
    await pause(10)
    expect(got).toEqual([...numbered(100, "a"), ...numbered(100, "b")])
  }
)

test("a priority, a group or a limit that makes no sense is refused", async () => {
  const { jobs } = start()
  for (const priority of [101, -101, 0.5, Number.NaN, "1", null]) {
    const problem = "priority must be an integer between -100 and 100"
    expect(await jobs.send("a", { priority }).catch(String)).toContain(problem)
    expect(await jobs.repeat("a", "a", { cron: "@daily", priority }).catch(String)).toContain(problem)
  }
  for (const group of ["", 7, null, "\ud800", "é".repeat(129)]) {
    expect(await jobs.send("a", { group }).catch(String)).toContain("work: the group")
  }
  expect(() => jobs.consume(never, { groupConcurrency: 0 })).toThrow("groupConcurrency must be an integer between 1")
  expect(await rows()).toEqual([])
})

test("the lane of a group is a part of the stored form", () => {
  // FNV-1a of "a" is af63dc4c8601ec8c.
  expect(laneOf({ group: "a", priority: 99 }) * 2 ** 52).toBe(
    2 ** 44 + Number(0xaf63dc4c8601ec8cn % (2n ** 44n - 1n)) + 1
  )
})
