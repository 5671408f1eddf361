/** What `ctl` and the dashboard read of queues, and how they change them. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { Effect, Fiber } from "effect"
import { collectionsOver } from "../../../node/src/dashboard/collections.ts"
import { changeQueue } from "../../../node/src/index.ts"
import { queueKeys } from "../../src/format/messages.ts"
import { countByKeys } from "../../src/inspect/browse/counts.ts"
import { oldestWaiting } from "../../src/inspect/browse/oldestWaiting.ts"
import { keyIn, QueueReader } from "../../src/inspect/browse/QueueReader.ts"
import { overviewOfQueues } from "../../src/inspect/browse/queueStatus.ts"
import { readQueue } from "../../src/inspect/browse/readQueue.ts"
// Virtual time would run on while the first change waits for this import.
import "../../../node/src/queues/openQueueControl.ts"
import { collection, queue, unchecked } from "../../../reefkv/src/index.ts"
import { jobWorld, none, work } from "./jobWorld.ts"

const { nowMs, pause, rows, start, world } = jobWorld()

afterEach(() => mock.restore())

const browse = () => collectionsOver(Effect.succeed(world().txn))
const change = (action, more = {}) =>
  changeQueue({ clients: world(), isEmbedded: true }, { action, queue: "work", ...more }).pipe(
    Effect.match({ onSuccess: ({ text }) => text, onFailure: ({ message, reason }) => `${reason}: ${message}` }),
    Effect.runPromise
  )
const letters = async () =>
  (await Effect.runPromise(browse().messages({ queue: "work", state: "dead", reverse: false }))).messages

const failAll = async (jobs) => {
  const cause = new Error("timeout", { cause: new Error("no route") })
  const consumer = jobs.consume(() => Promise.reject(new Error("fetch failed", { cause })), { attempts: 1 })
  await pause(1_000)
  await consumer.stop()
}

test("a dead letter has its stack, causes and time", async () => {
  const { jobs } = start()
  const id = await jobs.send("a")
  await failAll(jobs)
  const [{ causes, failedAt, stack }] = await Array.fromAsync(jobs.dead())
  expect(await letters()).toMatchObject([{ id, failed: failedAt.toISOString(), rootCause: "Error: no route" }])
  expect(await Effect.runPromise(browse().message("work", id))).toMatchObject({ causes, stack })
})

test("of several dead letters with one id, the one that is looked at is changed", async () => {
  const { jobs } = start()
  for (const value of ["a", "b", "c"]) {
    await jobs.send(value, { id: "x" })
    await failAll(jobs)
  }
  const [a, b, c] = (await letters()).map(({ id, position }) => ({ id, position }))
  expect(await change("discard", b)).toBe('Discarded "x" of "work".')
  expect(await change("discard", b)).toStartWith('not-found: there is no dead letter "x" in work')
  expect(await change("discard", { ...a, id: "y" })).toStartWith("not-found")
  expect(await change("resend", c)).toBe('Resent "x" of "work".')
  for (const which of [a, { id: "x" }]) expect(await change("resend", which)).toStartWith("in-use: another message")
  expect(await change("resendAll")).toStartWith('Resent 0 dead letters of "work". Some dead letters are left')
  expect((await letters()).map(({ preview }) => preview)).toEqual(['"a"'])
  expect([await change("discardAll"), await jobs.cancel("x")]).toEqual(['Discarded 1 dead letter of "work".', true])
  expect(await rows()).toEqual([])
})

test("a resent message keeps its version, although the tool has no migrations", async () => {
  const { db } = start()
  const jobs = db.in(queue("work", { value: unchecked(), migrations: [(value) => `migrated ${value}`] }))
  await jobs.send("a")
  await failAll(jobs)
  expect(await change("resendAll")).toBe('Resent 1 dead letter of "work".')
  expect(await new Promise((resolve) => jobs.consume(({ value }) => resolve(value)))).toBe("a")
})

test("a name that is no queue is refused, and nothing is stored", async () => {
  const { db } = start()
  await db.in(collection("users", { key: [String], value: unchecked() })).put(["ada"], 1)
  expect(await change("pause")).toBe('invalid-argument: there is no collection "work"; available: users')
  expect(await change("pause", { queue: "users" })).toBe('invalid-argument: "users" is a collection, not a queue')
  expect(await Effect.runPromise(browse().list)).toMatchObject([{ name: "users", rows: 1 }])
})

test("the overview agrees with status(), and reads no more of a long queue than of a short one", async () => {
  const { db, jobs } = start()
  await jobs.send("dies")
  await failAll(jobs)
  await jobs.send("old")
  await pause(90_000)
  expect([await change("pause"), await change("pause")]).toEqual([
    'Paused "work". Running jobs finish.',
    '"work" is already paused.'
  ])
  const { keys: listKeys, scan } = QueueReader.prototype
  let keys = 0
  spyOn(QueueReader.prototype, "keys").mockImplementation(async function (...asked) {
    const found = await listKeys.apply(this, asked)
    keys += found.length
    return found
  })
  spyOn(QueueReader.prototype, "scan").mockImplementation(function (range, visit) {
    return scan.call(this, range, (...entry) => ++keys > 0 && visit(...entry))
  })
  const overview = async () => {
    keys = 0
    return { queues: await Effect.runPromise(overviewOfQueues(world().txn.snapshot())), keys }
  }
  const short = await overview()
  await db.transaction((tx) => Promise.all(Array.from({ length: 300 }, () => tx.in(work).send("new"))))
  const { oldestWaitingMs, ...status } = await jobs.status()
  expect([status, Math.round(oldestWaitingMs / 1_000)]).toEqual([{ ...none, waiting: 301, dead: 1, paused: true }, 90])
  expect(await overview()).toMatchObject({
    queues: [{ name: "work", paused: true, oldestWaitingMs, dead: { count: 1, hasMore: false } }],
    keys: short.keys
  })
})

test("a resent message keeps its priority and group, and waits from the time of the resend", async () => {
  const { jobs } = start()
  const id = await jobs.send("urgent", { priority: 5, group: "ada" })
  await failAll(jobs)
  await pause(600_000)
  await jobs.send("plain")
  await pause(10_000)
  expect(await change("resend", { id })).toStartWith("Resent")
  expect(await Effect.runPromise(browse().message("work", id))).toMatchObject({
    state: "waiting",
    priority: 5,
    group: "ada"
  })
  const [{ oldestWaitingMs }] = await Effect.runPromise(browse().queues)
  expect(Math.round(oldestWaitingMs / 1_000)).toBe(10)
  expect(await new Promise((resolve) => jobs.consume(({ value }) => resolve(value)))).toBe("urgent")
})

test.each([{}, { priority: -100 }, { priority: 100, group: "old" }, { group: "old" }])(
  "the oldest waiting message is found among long and short lanes: %j",
  async (options) => {
    const { db, jobs } = start()
    await jobs.send("old", options)
    await pause(60_000)
    const optionsOf = (at) => (at < 100 ? { priority: 1 } : { group: `tenant ${at}` })
    await db.transaction((tx) =>
      Promise.all(Array.from({ length: 200 }, (_, at) => tx.in(work).send("new", optionsOf(at))))
    )
    const { oldestWaitingMs } = await jobs.status()
    expect(Math.round(oldestWaitingMs / 1_000)).toBe(60)
    expect(await Effect.runPromise(browse().queues)).toMatchObject([{ oldestWaitingMs, isOldestPartial: false }])
  }
)

test("status() finds the oldest of more resent groups than the tools read", async () => {
  const { db, jobs } = start()
  const groups = Array.from({ length: 70 }, (_, at) => `tenant ${at}`)
  for (const group of groups) await jobs.send("a", { group })
  const table = db.in(work.messages)
  const stored = (await table.list({ prefix: ["waiting"] }).toArray()).sort(([a], [b]) => Number(a[2] - b[2]))
  await pause(60_000)
  // The last message to be sent has been due for longest.
  const dueMsOf = (at, timeMs) => timeMs - (at === stored.length - 1 ? 20_000 : 10_000)
  const timeMs = await nowMs()
  await table.putMany(stored.map(([key, message], at) => [key, { ...message, dueMs: dueMsOf(at, timeMs) }]))
  expect(Math.round((await jobs.status()).oldestWaitingMs / 1_000)).toBe(20)
  const [{ isOldestPartial, oldestWaitingMs }] = await Effect.runPromise(browse().queues)
  expect([Math.round(oldestWaitingMs / 1_000), isOldestPartial]).toEqual([10, true])
})

test("a program and the tools count damaged rows alike", async () => {
  const { jobs } = start()
  await jobs.send("whole")
  const dueMs = (await nowMs()) + 10_000
  const damaged = [
    queueKeys.waiting(dueMs, [1n, 0]),
    queueKeys.slot("ada", 0),
    ["waiting", dueMs, "of another program"]
  ]
  await world().store.transaction((txn) => {
    for (const key of damaged) txn.put(keyIn("work", key), Uint8Array.of(0xff))
  })
  const counts = { ...none, waiting: 1, delayed: 2 }
  expect(await jobs.counts()).toEqual(counts)
  expect(await jobs.status()).toMatchObject(counts)
  const [{ queue: shown }] = await Effect.runPromise(browse().list)
  expect(shown).toMatchObject({ waiting: { count: 1 }, delayed: { count: 2 }, running: { count: 0 } })
})

test("counts() and status() refuse a name that belongs to a collection", async () => {
  await start()
    .db.in(collection("work", { key: [String], value: unchecked() }))
    .put(["ada"], 1)
  const { jobs } = start()
  await expect(jobs.counts()).rejects.toMatchObject({ reason: "other-shape" })
  await expect(jobs.status()).rejects.toMatchObject({ reason: "other-shape" })
})

test("an interruption cancels a search's read in flight, and the search can start no other", async () => {
  const cancel = mock()
  const read = mock(() => cancel)
  const outcomes = Promise.withResolvers()
  const search = async (queue) => {
    const first = await Promise.allSettled([countByKeys(queue, "dead", 10)])
    outcomes.resolve([...first, ...(await Promise.allSettled([oldestWaiting(queue)]))])
  }
  await Effect.runPromise(Fiber.interrupt(Effect.runFork(readQueue({ reader: { read } }, "work", 1, search))))
  expect((await outcomes.promise).map(({ reason }) => reason.name)).toEqual(["AbortError", "AbortError"])
  expect([read.mock.calls.length, cancel.mock.calls.length]).toEqual([1, 1])
})
