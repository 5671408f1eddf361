/** The senders of one group delay no other group, whatever brings a message into that group. */
import { expect, test } from "bun:test"
import { queue, unchecked } from "../../../reefkv/src/index.ts"
import { laneOf } from "../../src/format/lanes.ts"
import { queueKeys } from "../../src/format/messages.ts"
import { jobWorld, never, work } from "./jobWorld.ts"

const { events, nowMs, pause, start, world } = jobWorld()
const [large, small] = [{ group: "large" }, { group: "small" }]
const unordered = queue("work", { value: unchecked<string>(), groupOrder: "none" })

/** Ten senders whose transactions take 300 ms each, so that one more waits for about three seconds. */
const keepBusy = (options = {}) => {
  const { db } = start()
  let isSending = true
  const senders = Array.from({ length: 10 }, async () => {
    while (isSending) {
      await db.transaction((tx) => Promise.all([tx.in(work).send("busy", { ...large, ...options }), pause(300)]))
    }
  })
  return () => {
    isSending = false
    return Promise.all(senders)
  }
}

/** The value of a message of the small group is the time at which it is due. */
const longestWait = async (handleOthers = (_job): unknown => undefined, options = {}) => {
  const { jobs } = start()
  const waits = []
  const handle = async (job) => (job.group === "small" ? waits.push((await nowMs()) - job.value) : handleOthers(job))
  const consumer = jobs.consume(handle, { concurrency: 4 })
  for (let i = 0; i < 16; i++) {
    const delayMs = i % 2 === 0 ? 0 : 100
    await jobs.send((await nowMs()) + delayMs, { ...small, delay: `${delayMs}ms`, ...options })
    await pause(500)
  }
  await pause(500)
  await consumer.stop()
  expect(waits).toHaveLength(16)
  return Math.max(...waits)
}

test("delayed messages of a busy group delay no other group, and run while the senders go on", async () => {
  const stop = keepBusy({ delay: "500ms" })
  let ofLarge = 0
  expect(await longestWait(() => ofLarge++)).toBeLessThan(100)
  expect(ofLarge).toBeGreaterThan(10)
  await stop()
})

test("a busy group of a higher priority delays the lower ones only briefly", async () => {
  const stop = keepBusy({ delay: "500ms", priority: 5 })
  expect(await longestWait()).toBeLessThan(600)
  await stop()
})

test("postponed messages of a busy group delay no other group", async () => {
  const stop = keepBusy()
  expect(await longestWait((job) => job.postpone("300ms"))).toBeLessThan(100)
  await stop()
})

test("the schedule of a busy group delays no other schedule", async () => {
  const stop = keepBusy()
  const { jobs } = start()
  const lateness = { large: [], small: [] }
  jobs.consume(
    async ({ group, occurrence }) => occurrence && lateness[group].push((await nowMs()) - Number(occurrence.at)),
    { concurrency: 4 }
  )
  for (const group of ["large", "small"]) await jobs.repeat(group, "tick", { cron: "* * * * * *", group })
  await pause(10_000)
  await stop()
  expect(Math.max(...lateness.small)).toBeLessThan(300)
  expect(lateness.small.length).toBeGreaterThan(8)
  expect(lateness.large.length).toBeGreaterThan(4)
})

test("resendAll resends the letters of other groups while it waits for a busy one", async () => {
  const { jobs } = start()
  for (let i = 0; i < 40; i++) await jobs.send("dead", i % 2 === 0 ? large : small)
  const failing = jobs.consume(() => Promise.reject("no"), { attempts: 1, concurrency: 10 })
  await pause(500)
  await failing.stop()
  const stop = keepBusy()
  await pause(1_000)
  const resending = jobs.resendAll()
  await pause(200)
  expect(new Set((await Array.fromAsync(jobs.dead())).map(({ group }) => group))).toEqual(new Set(["large"]))
  expect(await resending).toBe(40)
  await stop()
})

test("a message that is not moved yet is not overtaken by later messages of its group", async () => {
  const stop = keepBusy()
  await pause(1_000)
  const { db, jobs } = start()
  const order = []
  jobs.consume(({ id, value }) => order.push([value, Number(BigInt(id.split("-")[0]) >> 18n)]), { keepOrder: true })
  const id = await db.in(work).send("delayed", { ...large, delay: "1s" })
  await pause(8_000)
  await stop()
  const dueMs = Number(BigInt(id.split("-")[0]) >> 18n) + 1_000
  const at = order.findIndex(([value]) => value === "delayed")
  expect(order.slice(0, at).filter(([, sentMs]) => sentMs > dueMs)).toEqual([])
  expect(order.slice(at + 1).filter(([, sentMs]) => sentMs < dueMs)).toEqual([])
  expect([at > 0, order.length - at > 5]).toEqual([true, true])
})

test("a due message of a higher priority runs first, although it is moved by another transaction", async () => {
  const { jobs } = start()
  await jobs.send("plain")
  await jobs.send("urgent", { ...large, delay: "100ms", priority: 1 })
  await pause(200)
  const got = []
  jobs.consume(({ value }) => got.push(value))
  await pause(100)
  expect(got).toEqual(["urgent", "plain"])
})

test("more due messages than one move or one take handles keep their order, and leave no rows", async () => {
  const { db, jobs } = start()
  const count = 600
  await db.transaction(async (tx) => {
    for (let i = 0; i < count; i++) await tx.in(work).send(`${i}`, { ...large, delay: "1s" })
    await tx.in(work).send("small", { ...small, delay: "1s" })
  })
  await pause(1_100)
  await jobs.send("last", large)
  const got = []
  jobs.consume(({ value }) => got.push(value), { concurrency: 32 })
  await pause(2_000)
  expect(got.filter((value) => value !== "small")).toEqual([...Array.from({ length: count }, (_, i) => `${i}`), "last"])
  expect(got.indexOf("small")).toBeWithin(0, 64)
  expect(await db.in(work.messages).count()).toBe(0)
})

test("a take that stops at an unmoved message keeps the front of the lane for other consumers", async () => {
  const { db, jobs } = start()
  const rows = db.in(work.messages)
  await jobs.send("first", large)
  const front = queueKeys.front(laneOf(large))
  await rows.put(front, await rows.list({ prefix: ["waiting"] }).keys())
  await pause(1_500)
  await jobs.send("second", large)
  await jobs.send("unmoved", { ...large, delay: "10ms" })
  await pause(20)
  const transaction = (body, options) => (options?.signal ? never() : world().store.transaction(body, options))
  const got = []
  const stuck = world().process({}, { transaction }).in(work)
  stuck.consume(({ value }) => got.push(value), { concurrency: 4 })
  await pause(100)
  expect([got, await rows.get(...front)]).toEqual([["first", "second"], [expect.any(Array)]])
})

test("a busy group does not hold up the many groups whose messages are due with its own", async () => {
  const { db, jobs } = start()
  const at = new Date((await nowMs()) + 2_000)
  await db.transaction(async (tx) => {
    await tx.in(work).send("delayed", { ...large, at })
    for (let i = 0; i < 100; i++) await tx.in(work).send("digest", { group: `tenant-${i}`, at })
  })
  const stop = keepBusy()
  let digests = 0
  jobs.consume(({ value }) => value === "digest" && digests++, { concurrency: 32 })
  await pause(3_000)
  expect(digests).toBe(100)
  await stop()
})

test("a move that fails is reported and repeated", async () => {
  const { jobs } = start()
  await jobs.send("delayed", { ...large, delay: "100ms" })
  let failures = 1
  const transaction = (body, options) =>
    options?.signal !== undefined && failures-- > 0
      ? Promise.reject(new Error("away"))
      : world().store.transaction(body, options)
  const got = []
  const db = world().process({ onEvent: (event) => events.push(event) }, { transaction })
  db.in(work).consume(({ value }) => got.push(value))
  await pause(1_500)
  expect([got, events.splice(0).map(({ work }) => work)]).toEqual([
    ["delayed"],
    ["moving the due messages of a group of work"]
  ])
})

test('with groupOrder "none", senders never conflict, and the limit of a group holds', async () => {
  const { cost, db } = start()
  let [running, most, done] = [0, 0, 0]
  const handle = async () => {
    most = Math.max(most, ++running)
    await pause(10)
    running--
    done++
  }
  start().db.in(unordered).consume(handle, { concurrency: 8, groupConcurrency: 2 })
  // The slow ones commit behind messages that the consumer has already taken.
  const send = (i) =>
    db.transaction((tx) =>
      Promise.all([tx.in(unordered).send("x", { ...large, delay: `${(i % 3) * 100}ms` }), pause(600 - 30 * i)])
    )
  await db.in(unordered).send("first", large)
  cost.runs = 0
  await Promise.all(Array.from({ length: 20 }, (_, i) => send(i)))
  expect(cost.runs).toBe(20)
  await pause(2_500)
  expect([done, most]).toEqual([21, 2])
})

test("a wrong groupOrder, and keepOrder without an order, are refused", () => {
  expect(() => queue("work", { value: unchecked(), groupOrder: false })).toThrow(
    'groupOrder must be "commit" or "none", got false'
  )
  const jobs = start().db.in(unordered)
  expect(() => jobs.consume(() => {}, { keepOrder: true })).toThrow('keepOrder needs a queue with groupOrder: "commit"')
})

test("a consumer that stops lets its running move end", async () => {
  const { db, jobs } = start()
  await jobs.send("delayed", { ...large, delay: "10ms" })
  await pause(20)
  const transaction = async (body, options) => {
    if (options?.signal !== undefined) await pause(300)
    return world().store.transaction(body, options)
  }
  const slow = world().process({}, { transaction }).in(work)
  const consumer = slow.consume(() => {})
  await pause(100)
  await consumer.stop()
  const [key] = await db
    .in(work.messages)
    .list({ prefix: ["waiting"] })
    .keys()
  expect(key[1]).toBe(laneOf(large))
})
