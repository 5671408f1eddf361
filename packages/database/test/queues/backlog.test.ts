/** Listing messages, purging them, and ending their delay. */
import { describe, expect, test } from "bun:test"
import { hostname } from "node:os"
import { Effect } from "effect"
import { queueLines } from "../../../ctl/src/queueLines.ts"
import { collectionsOver } from "../../../node/src/dashboard/collections.ts"
import { changeQueue } from "../../../node/src/index.ts"
// Virtual time would run on while the first change waits for this import.
import "../../../node/src/queues/openQueueControl.ts"
import { jobWorld, none, work } from "./jobWorld.ts"

const { nowMs, pause, rows, start, world } = jobWorld()

const browse = () => collectionsOver(Effect.succeed(world().txn))
const valuesOf = (messages) => Array.fromAsync(messages, ({ value }) => value)
const sendMany = (db, length, options) =>
  db.transaction((tx) => Promise.all(Array.from({ length }, (_, at) => tx.in(work).send(`${at}`, options))))
const ownProcess = `${hostname()}:${process.pid}`

describe.each([{}, { group: "ada" }, { priority: 100 }])("messages with %j", (options) => {
  test("are listed by state, and a purge leaves the running job", async () => {
    const { jobs } = start()
    for (const id of ["runs", "waits"]) await jobs.send(id, { ...options, id })
    await jobs.send("later", { ...options, delay: "1h" })
    const startMs = await nowMs()
    const consumer = jobs.consume(() => pause(50_000), { groupConcurrency: 1 })
    await pause(40_000)
    const [running] = await Array.fromAsync(jobs.running())
    expect(running).toMatchObject({ id: "runs", process: ownProcess, ...options })
    expect(Math.abs(running.startedAt - startMs)).toBeLessThan(1_000)
    expect([await valuesOf(jobs.waiting()), await valuesOf(jobs.delayed())]).toEqual([["waits"], ["later"]])
    expect([await jobs.runNow("runs"), await jobs.runNow("waits"), await jobs.runNow("none")]).toEqual([
      false,
      false,
      false
    ])
    expect([await jobs.purge(), await jobs.counts()]).toEqual([1, { ...none, delayed: 1, running: 1 }])
    expect([await jobs.purge({ state: "delayed" }), await jobs.counts()]).toEqual([1, { ...none, running: 1 }])
    await consumer.stop()
    expect(await rows()).toEqual([])
  })

  test("run now after a delay and before a retry, with the same id", async () => {
    const { jobs } = start()
    const id = await jobs.send("later", { ...options, delay: "1d" })
    const seen = []
    jobs.consume((job) => (seen.push([job.id, job.attempt]) === 1 ? Promise.reject(new Error("busy")) : 0), {
      retry: "1h"
    })
    for (const attempt of [1, 2]) {
      await pause(5_000)
      expect(await jobs.runNow(id)).toBe(true)
      await pause(1_000)
      expect(seen.at(-1)).toEqual([id, attempt])
    }
    expect(await jobs.counts()).toEqual(none)
  })

  test("are either run or purged while a consumer works", async () => {
    const { db, jobs } = start()
    await sendMany(db, 100, options)
    const seen = []
    start().jobs.consume(({ value }) => seen.push(value) && pause(10), { concurrency: 3 })
    // The consumer takes messages between the reads of a purge and its commit.
    let runs = 0
    const transaction = (body, given) =>
      world().store.transaction(async (txn) => {
        const result = await body(txn)
        if (runs++ < 6) await pause(15)
        return result
      }, given)
    const purged = await world().process({}, { transaction }).in(work).purge()
    await jobs.send("next", options)
    await pause(5_000)
    expect([seen.pop(), seen.length + purged, seen.length > 3, purged > 0]).toEqual(["next", 100, true, true])
  })
})

test("a purge works in bounded transactions, and ends at its limit", async () => {
  await sendMany(start().db, 700)
  const { cost, jobs } = start()
  expect([await jobs.purge({ limit: 0 }), await jobs.purge({ limit: 690 })]).toEqual([0, 690])
  expect(cost.runs).toBeGreaterThan(6)
  expect((await valuesOf(jobs.waiting()))[0]).toBe("690")
})

test("a tool's purge leaves what was sent after its question", async () => {
  const { db, jobs } = start()
  await sendMany(db, 3)
  const backlog = await Effect.runPromise(browse().backlog("work", "waiting"))
  await pause(1_000)
  await jobs.send("urgent", { priority: 5 })
  const target = { clients: world(), isEmbedded: true }
  const { text } = await Effect.runPromise(changeQueue(target, { action: "purge", ...backlog }))
  expect([text, await valuesOf(jobs.waiting())]).toEqual(['Purged 3 waiting messages of "work".', ["urgent"]])
})

test("a purge with bad options deletes nothing", async () => {
  const { jobs } = start()
  await jobs.send("stays")
  for (const options of [
    { state: "running" },
    { limit: -1 },
    { limit: "1" },
    { sentBefore: 5 },
    { group: "a" },
    "id",
    0,
    null
  ]) {
    expect(await jobs.purge(options).catch(String)).toContain("work")
  }
  expect(await valuesOf(jobs.waiting())).toEqual(["stays"])
})

test("the status names a hung handler until it returns, also after a purge of its message", async () => {
  const { jobs } = start()
  await jobs.send("hangs", { id: "a\nb", group: "ada" })
  jobs.consume(() => pause(100_000), { groupConcurrency: 1, timeout: "1s", retry: "1h" })
  await pause(50_000)
  expect(await jobs.purge({ state: "delayed" })).toBe(1)
  expect((await jobs.status()).hung).toMatchObject([{ id: "a\nb", group: "ada", process: ownProcess }])
  expect(queueLines(await Effect.runPromise(browse().queues))).toEqual([
    'queue     "work": no message waits',
    `hung      job "a\\nb" of "work" has held a slot of the group "ada" for 50 s, in process ${ownProcess}`
  ])
  await pause(60_000)
  expect((await jobs.status()).hung).toBeUndefined()
})

test.each([
  ["runNow", "first", ["first", "first", "second"]],
  ["purge", { state: "delayed" }, ["first", "second"]]
])("%s frees a group that waits for a retry", async (method, argument, expected) => {
  const { jobs } = start()
  for (const id of ["first", "second"]) await jobs.send(id, { id, group: "ada" })
  const seen = []
  const failOnce = ({ id }) => seen.push(id) === 1 && Promise.reject(new Error("busy"))
  jobs.consume(failOnce, { groupConcurrency: 1, keepOrder: true, retry: "1h" })
  await pause(5_000)
  expect(seen).toEqual(["first"])
  await start().jobs[method](argument)
  await pause(5_000)
  expect(seen).toEqual(expected)
})
