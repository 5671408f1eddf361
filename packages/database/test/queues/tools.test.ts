/** What `ctl` and the dashboard read of queues, and how they change them. */
import { expect, test } from "bun:test"
import { Effect, Stream } from "effect"
import { collectionsOver } from "../../../node/src/dashboard/collections.ts"
import { changeQueue } from "../../../node/src/index.ts"
import { overviewOfQueues } from "../../src/inspect/browse/queueStatus.ts"
// Virtual time would run on while the first change waits for this import.
import "../../../node/src/queues/openQueueControl.ts"
import { collection, queue, unchecked } from "../../../reefkv/src/index.ts"
import { jobWorld, none, work } from "./jobWorld.ts"

const { pause, rows, start, world } = jobWorld()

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
  const overview = async () => {
    const snapshot = world().txn.snapshot()
    let keys = 0
    const scan = (options) => Stream.tap(snapshot.scan(options), () => Effect.sync(() => keys++))
    const reads = { timestamp: snapshot.timestamp, get: (key) => snapshot.get(key), scan }
    return { queues: await Effect.runPromise(overviewOfQueues(reads)), keys }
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
