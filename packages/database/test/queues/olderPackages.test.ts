/** A consumer of an older package moves and deletes a message, copies its fields, and knows no other rows. These tests write as it does. */
import { expect, test } from "bun:test"
import { jobWorld, none, work } from "./jobWorld.ts"

const { failures, nowMs, pause, rows, start } = jobWorld()

/** Takes the first message. `to` makes its next key from the time; without it, the message is done. */
const older = (to?: (nowMs: number) => [string, number], fields = {}) =>
  start().db.transaction(async (tx) => {
    const table = tx.in(work.messages)
    const [[key, message]] = await table.list({ from: ["waiting", 0] }).toArray()
    await table.delete(...key)
    if (to === undefined) return
    await table.put([...to(await nowMs()), key[2], key[3]], { ...message, attempts: message.attempts + 1, ...fields })
  })
const leased = (ms: number) => ["waiting", ms + 1_000]

test("only messages lie where an older consumer looks for them", async () => {
  const { jobs } = start()
  await jobs.send("a", { id: "zzz", delay: "1h" })
  await jobs.repeat("zzz", "b", { cron: "@daily" })
  expect((await rows()).filter((kind) => kind >= "waiting")).toEqual(["waiting"])
})

test("an id is in use while an older consumer has its message, and free when that has ended it", async () => {
  const { jobs } = start()
  await jobs.send("a", { id: "x" })
  await older(leased)
  await jobs.send("duplicate", { id: "x" })
  expect([await jobs.counts(), await jobs.cancel("x")]).toEqual([{ ...none, running: 1 }, false])
  await older()
  await jobs.send("b", { id: "x", keepId: "10s" })
  await older()
  await jobs.send("duplicate", { id: "x" })
  expect(await jobs.counts()).toEqual(none)
  await pause(10_001)
  await jobs.send("c", { id: "x", keepId: "10s" })
  await older(() => ["dead", 0], { error: "no" })
  await jobs.send("d", { id: "x" })
  expect(await jobs.counts()).toEqual({ ...none, waiting: 1, dead: 1 })
  expect([await jobs.discard("x"), await jobs.cancel("x"), await rows()]).toEqual([true, true, []])
})

test.each([{}, { attempts: 2, error: "an earlier attempt" }])(
  "a last attempt that an older consumer has lost makes no dead letter: %j",
  async (fields) => {
    const { jobs } = start()
    await jobs.send("a")
    await older(leased, fields)
    const got = []
    jobs.consume(({ attempt }) => got.push(attempt), { attempts: fields.attempts ?? 1 })
    await pause(1_100)
    expect([got, failures(), await rows()]).toEqual([[(fields.attempts ?? 1) + 1], [], []])
  }
)

test("a delayed message of an older sender can be cancelled behind many others", async () => {
  const { db, jobs } = start()
  const sent = await db.snapshot().timestamp()
  await db.in(work.messages).put(["waiting", (await nowMs()) + 9e9, sent, 0], { value: "a", attempts: 0 })
  await db.transaction((tx) => Promise.all(Array.from({ length: 100 }, () => tx.in(work).send("other"))))
  expect([await jobs.cancel(`${sent}-0`), await jobs.counts()]).toEqual([true, { ...none, waiting: 100 }])
})

test("a message keeps the fields of a newer package through a retry, its death and a resend", async () => {
  const { db, jobs } = start()
  const id = await jobs.send("a")
  await older((ms) => ["waiting", ms], { attempts: 0, colour: 3 })
  const consumer = jobs.consume(() => Promise.reject("no"), { attempts: 2 })
  await pause(1_100)
  await consumer.stop()
  expect(await jobs.resend(id)).toBe(true)
  const [[, message]] = await db
    .in(work.messages)
    .list({ prefix: ["waiting"] })
    .toArray()
  expect(message).toEqual({ value: "a", attempts: 0, colour: 3, hasPlace: true })
})

test("what an older consumer leaves of its messages is deleted, but not the id of one that it still has or that is kept", async () => {
  const { jobs } = start()
  await jobs.send("a", { id: "done" })
  await jobs.send("b", { id: "kept", keepId: "1h" })
  await jobs.send("c", { id: "retried" })
  await older()
  await older()
  await older((ms) => ["waiting", ms + 3_600_000], { error: "no" })
  jobs.consume(() => {})
  await pause(61_000)
  expect(await rows()).toEqual(["id:kept", "id:retried", "place", "place", "waiting"])
})
