/** `discardGroup` and `deleteGroup`. */
import { expect, test } from "bun:test"
import { packKey } from "../../src/format/key.ts"
import { join, rowsOf } from "../../src/format/layout.ts"
import { jobWorld, never, none, work } from "./jobWorld.ts"

const { events, pause, rows, start, world } = jobWorld()

const failAll = async (jobs) => {
  const consumer = jobs.consume(() => Promise.reject(new Error("no")), { attempts: 1, concurrency: 16 })
  await pause(5_000)
  await consumer.stop()
}
const damageWaiting = async (db) => {
  const keys = await db
    .in(work.messages)
    .list({ prefix: ["waiting"] })
    .keys()
  await world().store.transaction(async (txn) => {
    for (const key of keys.map((key) => join(rowsOf("work"), packKey(key)))) {
      txn.put(key, join(Uint8Array.of(0x1c), await txn.get(key)))
    }
  })
}
const valuesOf = async (list) => (await Array.fromAsync(list)).map(({ value }) => value)

test("discardGroup deletes the dead letters of one group, and nothing else", async () => {
  const { jobs } = start()
  for (const group of ["A", "ab"]) await jobs.send(group, { group })
  await jobs.send("plain")
  for (let i = 0; i < 70; i++) await jobs.send("a", { group: "a", id: `a/${i}`, priority: i % 2 })
  await failAll(jobs)
  await jobs.send("waits", { group: "a" })
  for (const group of [undefined, ""]) await expect(jobs.discardGroup(group)).rejects.toThrow("the group must be")
  expect([await jobs.discardGroup("a"), await jobs.discardGroup("a")]).toEqual([70, 0])
  expect(await valuesOf(jobs.dead())).toEqual(["A", "ab", "plain"])
  expect(await valuesOf(jobs.waiting())).toEqual(["waits"])
  expect((await rows()).filter((kind) => kind.includes("a/"))).toEqual([])
})

test.each(["returns", "throws", "postpones", "calls done"])("a running job that %s leaves no row", async (end) => {
  const { db, jobs } = start()
  const gate = Promise.withResolvers<void>()
  const errors: Array<string> = []
  await jobs.send("a", { group: "a", id: "a/1", keepId: "1d" })
  const handle = async (job) => {
    await gate.promise
    if (end === "throws") throw new Error("no")
    if (end === "postpones") await job.postpone("1h").catch(({ reason }) => errors.push(reason))
    if (end === "calls done") await db.transaction((tx) => job.done(tx)).catch(({ reason }) => errors.push(reason))
  }
  const consumer = jobs.consume(handle, { attempts: 1, groupConcurrency: 1 })
  await pause(15_000)
  expect([await start().jobs.deleteGroup("a"), await rows()]).toEqual([1, ["slot:a"]])
  await pause(60_000)
  expect(await rows()).toEqual(["slot:a"])
  gate.resolve()
  await consumer.stop()
  expect(await rows()).toEqual([])
  expect(errors).toEqual(["returns", "throws"].includes(end) ? [] : ["conflict"])
})

test("the slot of a dead process is deleted once its lease has ended", async () => {
  const { jobs, kill } = start()
  await jobs.send("a", { group: "a" })
  jobs.consume(never, { groupConcurrency: 1 })
  await pause(1_000)
  kill()
  await pause(31_000)
  expect(await start().jobs.deleteGroup("a")).toBe(1)
  expect(await rows()).toEqual([])
})

test("a held group leaves no row, and the id of another group's message stays in use", async () => {
  const { jobs } = start()
  for (let i = 0; i < 140; i++) await jobs.send("a", { group: "a" })
  await jobs.send("later", { group: "a", delay: "1h" })
  const consumer = jobs.consume(() => Promise.reject(new Error("no")), { keepOrder: true, retry: "1h" })
  await pause(1_000)
  await consumer.stop()
  expect((await jobs.status()).heldGroupCount).toBe(1)
  await jobs.send("b", { group: "b", id: "a/1" })
  expect(await jobs.deleteGroup("a", { idPrefix: "a/" })).toBe(141)
  await jobs.send("duplicate", { id: "a/1" })
  expect(await jobs.counts()).toEqual({ ...none, waiting: 1 })
  expect([await jobs.cancel("a/1"), await rows()]).toEqual([true, []])
})

test.each([false, true])("a damaged message is found by its remains: as a dead letter %p", async (isDead) => {
  const { db, jobs } = start()
  for (const group of ["a", "ab"]) {
    await jobs.send(group, { group })
    await jobs.send(group, { group, delay: "1s" })
  }
  await damageWaiting(db)
  if (isDead) {
    await failAll(jobs)
    expect(events.splice(0).filter(({ type }) => type === "job-dead")).toHaveLength(4)
    // The next consumer deletes the promotions of the messages that were delayed.
    await failAll(jobs)
  }
  expect([await jobs.deleteGroup("a"), await jobs.deleteGroup("ab")]).toEqual([2, 2])
  expect(await rows()).toEqual([])
})

test("deleteGroup refuses a missing name, and gives up on a group that still has a sender", async () => {
  const { jobs } = start()
  await expect(jobs.deleteGroup(undefined)).rejects.toThrow("the group must be a non-empty string")
  for (const idPrefix of ["", undefined]) {
    await expect(jobs.deleteGroup("a", { idPrefix })).rejects.toThrow("idPrefix must be a non-empty string")
  }
  const transaction = async (body, options) => {
    await jobs.send("again", { group: "a" })
    return world().store.transaction(body, options)
  }
  const deleting = world().process({}, { transaction }).in(work).deleteGroup("a")
  await expect(deleting).rejects.toThrow("keeps getting new messages")
})

test.each(["renews its lease", "postpones itself"])("a job that %s during each slow pass is deleted", async (how) => {
  const { jobs } = start()
  await jobs.send("a", { group: "a" })
  await jobs.send("b", { group: "b", delay: "1d" })
  const gate = Promise.withResolvers<void>()
  const consumer = jobs.consume((job) => (how === "renews its lease" ? gate.promise : job.postpone("1s")))
  await pause(100)
  // The pause stands for the scan of a large queue.
  const transaction = (body, options) => pause(11_000).then(() => world().store.transaction(body, options))
  expect(await world().process({}, { transaction }).in(work).deleteGroup("a")).toBe(1)
  gate.resolve()
  await consumer.stop()
  expect([await jobs.counts(), await jobs.deleteGroup("b"), await rows()]).toEqual([{ ...none, delayed: 1 }, 1, []])
})

test("a group with the same hash keeps its messages, and the row that holds it back", async () => {
  const { jobs } = start()
  const [doomed, twin] = ["17e823e133c", "447d54643ee"]
  for (const value of ["first", "second"]) await jobs.send(value, { group: twin })
  await jobs.send("doomed", { group: doomed })
  const seen: Array<string> = []
  const handle = ({ attempt, value }) => {
    seen.push(value)
    if (value === "first" && attempt === 1) throw new Error("no")
  }
  const consumer = jobs.consume(handle, { keepOrder: true, retry: "1m" })
  await pause(1_000)
  expect(await jobs.deleteGroup(doomed)).toBe(1)
  await pause(120_000)
  await consumer.stop()
  expect(seen).toEqual(["first", "first", "second"])
})

test("a damaged message is not deleted because its value names the group", async () => {
  const { db, jobs } = start()
  const value = { group: "a" } as never
  for (const options of [{ group: "b" }, {}]) await jobs.send(value, { ...options, delay: "1d" })
  await damageWaiting(db)
  expect([await jobs.deleteGroup("a"), await jobs.deleteGroup("b")]).toEqual([0, 1])
})

test("the damaged dead letter of a schedule is found by its remains", async () => {
  const { db, jobs } = start()
  await jobs.repeat("report", { group: "a" } as never, { cron: "1 0 * * *", group: "b" })
  await pause(90_000)
  await damageWaiting(db)
  await failAll(jobs)
  expect(events.splice(0).filter(({ type }) => type === "job-dead")).toHaveLength(1)
  expect([await jobs.deleteGroup("a"), await jobs.deleteGroup("b"), await rows()]).toEqual([0, 1, []])
})

test("a kept id that another group sends after the scan stays in use", async () => {
  const { jobs } = start()
  await jobs.send("a", { group: "a", id: "a/1", keepId: "1s" })
  const consumer = jobs.consume(() => {})
  await pause(2_000)
  await consumer.stop()
  let count = 0
  const transaction = async (body, options) => {
    if (++count === 2) await jobs.send("b", { group: "b", id: "a/1" })
    return world().store.transaction(body, options)
  }
  expect(await world().process({}, { transaction }).in(work).deleteGroup("a", { idPrefix: "a/" })).toBe(0)
  expect([await jobs.cancel("a/1"), await rows()]).toEqual([true, []])
})
