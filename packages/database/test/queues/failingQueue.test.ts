/** Retries and held groups in the status, and the remedies for them: cancelling one message and purging one group. */
import { describe, expect, test } from "bun:test"
import { Effect } from "effect"
import { needsLook, queueLines } from "../../../ctl/src/queueLines.ts"
import { collectionsOver } from "../../../node/src/dashboard/collections.ts"
import { changeQueue } from "../../../node/src/index.ts"
import { laneOf } from "../../src/format/lanes.ts"
import { queueKeys } from "../../src/format/messages.ts"
import { QueueReader } from "../../src/inspect/browse/QueueReader.ts"
import { findFailures } from "../../src/inspect/browse/queueFailures.ts"
import { observed } from "../observed.ts"
// Virtual time would run on while the first change waits for this import.
import "../../../node/src/queues/openQueueControl.ts"
import { jobWorld, none, work } from "./jobWorld.ts"

const { nowMs, pause, rows, start, world } = jobWorld()

const browse = () => collectionsOver(Effect.succeed(world().txn))
const overview = async () => (await Effect.runPromise(browse().queues))[0]
const change = (action, more) =>
  changeQueue({ clients: world(), isEmbedded: true }, { action, queue: "work", ...more }).pipe(
    Effect.match({ onSuccess: ({ text }) => text, onFailure: ({ message, reason }) => `${reason}: ${message}` }),
    Effect.runPromise
  )
const sendMany = (db, length, optionsOf = (_) => ({})) =>
  db.transaction((tx) => Promise.all(Array.from({ length }, (_, at) => tx.in(work).send(`${at}`, optionsOf(at)))))
const fail = (text) => Promise.reject(new Error(text))
const valuesOf = (messages) => Array.fromAsync(messages, ({ value }) => value)

/** Stores messages directly, so that large queues are cheap. */
const store = (db, length, dueMs, fieldsOf = (_) => ({})) =>
  db
    .in(work.messages)
    .putMany(
      Array.from({ length }, (_, at) => [
        queueKeys.waiting(dueMs, [1n, at]),
        { value: "", attempts: 0, ...fieldsOf(at) }
      ])
    )
const failed = (attempts) => ({ attempts, error: "Error: down" })

describe("retries", () => {
  test.each([{}, { group: "ada" }])("are counted apart from scheduled messages: %j", async (options) => {
    const { db, jobs } = start()
    await sendMany(db, 10, () => options)
    await jobs.send("scheduled", { ...options, delay: "1h" })
    jobs.consume(({ value }) => fail(value === "0" ? "rare" : "down"), { concurrency: 10, attempts: 20, retry: "5s" })
    await pause(3_000)
    const counts = { ...none, delayed: 11 }
    expect(await jobs.counts()).toEqual(counts)
    const retries = { retrying: 10, retryError: "Error: down" }
    expect(await jobs.status()).toEqual({ ...counts, paused: false, oldestWaitingMs: 0, ...retries })
    expect([(await overview()).isFailing, needsLook(await overview())]).toEqual([undefined, true])
    await pause(20_000)
    expect(queueLines([await overview()])).toEqual([
      'queue     "work": no message waits',
      'failing   jobs of "work": 10 waiting for a retry; typical error: Error: down'
    ])
  })

  test("count as failing while they run", async () => {
    const { jobs } = start()
    await jobs.send("slow")
    jobs.consume(({ attempt }) => (attempt <= 3 ? fail("down") : pause(20_000)))
    await pause(15_000)
    expect([(await jobs.status()).retrying, (await overview()).isFailing]).toEqual([undefined, true])
  })

  test("that are occasional do not count as failing", async () => {
    const { db } = start()
    await store(db, 30, (await nowMs()) + 5_000, (at) => failed(at === 0 ? 3 : 1))
    await store(db, 300, (await nowMs()) - 5_000, (at) => (at % 20 === 0 ? failed(1) : {}))
    const { isFailing, retriesDue, retrying } = await overview()
    expect([isFailing, retrying.count, retriesDue.count]).toEqual([undefined, 30, 15])
  })

  test("are found at the end of a long backlog", async () => {
    const { db, jobs } = start()
    await store(db, 1_200, (await nowMs()) - 5_000, (at) => (at < 1_050 ? {} : failed(1)))
    expect(await jobs.status()).toMatchObject({ waiting: 1_200, retriesDue: 150, lowerBounds: ["retriesDue"] })
    expect((await overview()).isFailing).toBe(true)
  })

  test.each([
    [128, "", { count: 128, isPartial: false }],
    [129, "", { count: 128, isPartial: true }],
    [5, "x".repeat(100_000), { count: 3, isPartial: true }]
  ])("are counted within bounds: %d messages", async (length, value, retrying) => {
    await store(start().db, length, (await nowMs()) + 5_000, () => ({ ...failed(1), value }))
    const queue = new QueueReader(world().store.snapshot(), "work", await nowMs())
    expect(await findFailures(queue, { readsWaiting: true, queues: 1_000 })).toMatchObject({ retrying })
  })
})

describe("a held group", () => {
  test("is named with its blocking message until that is cancelled", async () => {
    const { jobs } = start()
    const group = "a\u001b[2J\nb"
    for (const id of ["first", "second"]) await jobs.send(id, { id, group, priority: 100 })
    await jobs.send("waits", { id: "waits", group: "bob" })
    const seen = []
    const handle = (job) =>
      job.id === "first" ? fail("503\nforged") : job.id === "waits" ? job.postpone("30m") : seen.push(job.id)
    const startMs = await nowMs()
    jobs.consume(handle, { keepOrder: true, retry: "1h" })
    await pause(5_000)
    const { heldGroupCount, heldGroups, retrying } = await jobs.status()
    expect([heldGroupCount, retrying]).toEqual([2, 1])
    expect(heldGroups.map((held) => ({ ...held, dueAt: Math.round((held.dueAt - startMs) / 60_000) }))).toEqual([
      { group, id: "first", attempts: 1, error: "Error: 503\nforged", isPostponed: false, dueAt: 60 },
      { group: "bob", id: "waits", attempts: 0, isPostponed: true, dueAt: 30 }
    ])
    const lines = queueLines([await overview()])
    expect(lines.slice(2, 4)).toEqual([
      'held      group "a\\u001b[2J\\nb" of "work" waits for message "first", which runs again in 60 min; attempt 1 failed: Error: 503\\nforged',
      'held      group "bob" of "work" waits for message "waits", which runs again in 30 min; it was postponed'
    ])
    expect(await change("cancel", { id: "first" })).toBe('Cancelled "first" of "work".')
    await pause(5_000)
    expect([seen, (await jobs.status()).heldGroups]).toMatchObject([["second"], [{ group: "bob" }]])
  })

  test("is counted beyond the named ones, but not if an older package has deleted its message", async () => {
    const { db, jobs } = start()
    await sendMany(db, 13, (at) => ({ group: `tenant ${at}` }))
    jobs.consume(() => fail("503"), { keepOrder: true, retry: "1h", concurrency: 13 })
    await pause(5_000)
    const [key] = await db
      .in(work.messages)
      .list({ prefix: ["waiting"] })
      .keys()
    await db.in(work.messages).delete(...key)
    const { heldGroupCount, heldGroups, lowerBounds } = await jobs.status()
    expect([heldGroupCount, heldGroups.length, lowerBounds]).toEqual([12, 10, undefined])
  })
})

test("a cancel that deletes nothing says why", async () => {
  const { jobs } = start()
  await jobs.send("dies", { id: "dies" })
  const id = await jobs.send("runs")
  jobs.consume(({ value }) => (value === "dies" ? fail("503") : pause(10_000)), { attempts: 1 })
  await pause(2_000)
  expect(await change("cancel", { id })).toStartWith(`in-use: the message "${id}" of work is running`)
  expect(await change("cancel", { id: "dies" })).toStartWith('in-use: the message "dies" of work is a dead letter')
  expect(await change("cancel", { id: "x" })).toStartWith('not-found: there is no waiting or delayed message "x"')
  expect(await jobs.counts()).toEqual({ ...none, running: 1, dead: 1 })
})

describe("a purge of a group", () => {
  test("deletes its messages at every priority and its blocking message, and runs none of them", async () => {
    const { db, jobs } = start()
    await jobs.send("blocks", { group: "ada" })
    const seen = []
    const consumer = jobs.consume(({ value }) => seen.push(value) === 1 && fail("503"), {
      keepOrder: true,
      retry: "1h"
    })
    await pause(2_000)
    await sendMany(db, 300, (at) => ({ group: "ada", priority: [-100, 100][at] ?? 0 }))
    for (const group of ["ada", "bob"]) await jobs.send(group, { id: group, group, delay: "1d" })
    const backlog = await Effect.runPromise(browse().groupBacklog("work", "ada"))
    expect(backlog.count).toBe(302)
    expect(await change("purgeGroup", backlog)).toBe('Purged 302 messages of the group "ada" of "work".')
    await jobs.send("next", { id: "ada", group: "ada" })
    await pause(5_000)
    await consumer.stop()
    expect([seen, await valuesOf(jobs.delayed()), await jobs.purgeGroup("bob")]).toEqual([
      ["blocks", "next"],
      ["bob"],
      1
    ])
    expect(await jobs.status()).toEqual({ ...none, paused: false, oldestWaitingMs: 0 })
    expect(await rows()).not.toContain("waiting")
  })

  test("follows state and limit, and leaves running jobs and a group with the same hash", async () => {
    const { db, jobs } = start()
    await sendMany(db, 4, () => ({ group: "ada" }))
    jobs.consume(() => pause(20_000))
    for (const delay of ["1s", "1d"]) await jobs.send(delay, { group: "ada", delay })
    await store(db, 1, laneOf({ group: "ada" }), () => ({ group: "twin", value: "twin" }))
    await pause(2_000)
    const purge = (options) => jobs.purgeGroup("ada", options)
    expect([await purge({ state: "waiting", limit: 1 }), await purge({ state: "delayed" }), await purge({})]).toEqual([
      1, 1, 3
    ])
    expect([await valuesOf(jobs.waiting()), await valuesOf(jobs.running())]).toEqual([["twin"], ["0"]])
  })

  test("reads neither the backlogs of others nor their plain delayed messages", async () => {
    const { db } = start()
    for (const dueMs of [laneOf({ group: "bob" }), 5_000, (await nowMs()) + 60_000]) await store(db, 50, dueMs)
    await sendMany(db, 2, () => ({ group: "ada" }))
    let scanned = 0
    const snapshot = (options) =>
      observed(world().store.snapshot(options), (_, { page }) => {
        scanned += page.count
      })
    expect([await world().process({}, { snapshot }).in(work).purgeGroup("ada"), scanned]).toEqual([2, 2])
  })

  test("finds delayed messages on several pages", async () => {
    const { db, jobs } = start()
    await sendMany(db, 260, (at) => ({ ...(at % 129 === 0 ? { group: "ada" } : { priority: 1 }), delay: "1h" }))
    expect([await jobs.purgeGroup("ada"), (await jobs.counts()).delayed]).toEqual([3, 257])
  })

  test.each([undefined, null, "", 7])("refuses the group %j", async (group) => {
    const { jobs } = start()
    await jobs.send("stays")
    expect(await jobs.purgeGroup(group).catch(String)).toContain("the group must be a non-empty string")
    expect(await valuesOf(jobs.waiting())).toEqual(["stays"])
  })
})

test("a message that has failed and was then postponed does not wait for a retry", async () => {
  const { jobs } = start()
  await jobs.send("x", { group: "ada" })
  jobs.consume((job) => (job.attempt === 1 ? fail("503") : job.postpone("1h")), { retry: "10ms" })
  await pause(1_000)
  const { delayed, retrying } = await jobs.status()
  expect([delayed, retrying]).toEqual([1, undefined])
})
