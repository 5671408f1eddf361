import { expect, test } from "bun:test"
import { jobWorld, never, none, work } from "./jobWorld.ts"

const { nowMs, pause, rows, start } = jobWorld()

test("a message is due at its time, and one in the past at once", async () => {
  const { jobs } = start()
  const got = []
  jobs.consume(({ value }) => got.push(value))
  await pause(10)
  await jobs.send("later", { at: new Date((await nowMs()) + 20_000) })
  await jobs.send("past", { at: new Date(0) })
  await pause(19_900)
  expect([got, await jobs.counts()]).toEqual([["past"], { ...none, delayed: 1 }])
  await pause(200)
  expect([got, await rows()]).toEqual([["past", "later"], []])
})

test("an id with keepId is refused while its message waits, runs or waits for a retry, and is free afterwards", async () => {
  const { jobs } = start()
  const got = []
  const again = async () => expect(await jobs.send("duplicate", { id: "7-1" })).toBe("7-1")
  await jobs.send("first", { id: "7-1", keepId: "1ms" })
  await again()
  const handle = async ({ attempt, id, value }) => {
    got.push(`${id} ${value}`)
    await pause(2_000)
    if (value === "first" && attempt === 1) throw new Error("once")
  }
  jobs.consume(handle, { lease: "1s", concurrency: 5 })
  for (let i = 0; i < 9; i++) await pause(500).then(again)
  await pause(60_000)
  expect(await rows()).toEqual([])
  await jobs.send("second", { id: "7-1" })
  await pause(10)
  expect(got).toEqual(["7-1 first", "7-1 first", "7-1 second"])
})

test("one message is sent for an id by many processes at once, and by many calls of one transaction", async () => {
  const { db, jobs } = start()
  await Promise.all([1, 2, 3, 4].map(() => start().db.transaction((tx) => tx.in(work).send("a", { id: "a" }))))
  await db.transaction((tx) => Promise.all([1, 2, 3].map(() => tx.in(work).send("b", { id: "b" }))))
  expect(await jobs.counts()).toEqual({ ...none, waiting: 2 })
})

test.each(["returns", "calls done"])("keepId refuses the id for its time after a job that %s", async (how) => {
  const { db, jobs } = start()
  const got = []
  jobs.consume(async (job) => {
    got.push(job.value)
    await pause(5_000)
    if (how === "calls done") await db.transaction(job.done)
  })
  await jobs.send("first", { id: "hook", keepId: "20s" })
  await pause(24_000)
  await jobs.send("duplicate", { id: "hook" })
  expect(await jobs.cancel("hook")).toBe(false)
  await pause(2_000)
  await jobs.send("second", { id: "hook", keepId: "50s" })
  await pause(40_000)
  expect([got, await rows()]).toEqual([
    ["first", "second"],
    ["id:hook", "kept"]
  ])
  await pause(60_000)
  expect(await rows()).toEqual([])
})

test("a dead letter frees its id, and is resent only while no other message has it", async () => {
  const { jobs } = start()
  const consumer = jobs.consume(() => Promise.reject("no"), { attempts: 1 })
  for (const value of ["a", "b"]) await jobs.send(value, { id: "x", keepId: "1h" }).then(() => pause(10))
  await consumer.stop()
  expect(await Array.fromAsync(jobs.dead(), ({ id, value }) => `${id} ${value}`)).toEqual(["x a", "x b"])
  expect([await jobs.cancel("x"), await jobs.resend("x"), await jobs.resend("x")]).toEqual([false, true, false])
  expect(await jobs.counts()).toEqual({ ...none, waiting: 1, dead: 1 })
  expect([await jobs.discard("x"), await jobs.discard("x"), await jobs.cancel("x")]).toEqual([true, false, true])
  expect(await rows()).toEqual([])
})

test("cancel finds a message among many without a scan, and leaves a running job alone", async () => {
  const { cost, db, jobs } = start()
  const [running, retried] = [await jobs.send("runs"), await jobs.send("fails")]
  const handle = ({ value }) => (value === "fails" ? Promise.reject("no") : never())
  start().jobs.consume(handle, { concurrency: 2, retry: "1h" })
  await jobs.send("runs", { id: "named" })
  await pause(15_000)
  await db.transaction((tx) => Promise.all(Array.from({ length: 100 }, () => tx.in(work).send("other"))))
  const ids = [retried, await jobs.send("a"), await jobs.send("b", { delay: "9d" }), await jobs.send("c", { id: "c" })]
  for (const id of ids) expect(await jobs.cancel(id)).toBe(true)
  for (const id of [running, "named", "unknown", "2027-1"]) expect(await jobs.cancel(id)).toBe(false)
  expect(cost.scanned).toBe(0)
  expect(await jobs.cancel(ids[1])).toBe(false)
  expect(cost.scanned).toBeLessThan(100)
  expect(await jobs.counts()).toEqual({ ...none, waiting: 100, running: 2 })
})

test("cancel happens with its transaction or not at all, and frees the id in it", async () => {
  const { db, jobs } = start()
  await jobs.send("old", { id: "x", delay: "1h" })
  const failing = db.transaction(async (tx) => Promise.reject(await tx.in(work).cancel("x")))
  await expect(failing).rejects.toBe(true)
  expect(await jobs.counts()).toEqual({ ...none, delayed: 1 })
  await db.transaction((tx) =>
    tx
      .in(work)
      .cancel("x")
      .then(() => tx.in(work).send("new", { id: "x" }))
  )
  expect(await jobs.counts()).toEqual({ ...none, waiting: 1 })
})

test("a message whose process has died waits, and can be cancelled", async () => {
  const { jobs, kill } = start()
  const id = await jobs.send("poison")
  jobs.consume(never, { lease: "1s" })
  await pause(10).then(kill)
  await pause(1_000)
  const after = start().jobs
  expect([await after.counts(), await after.cancel(id), await rows()]).toEqual([{ ...none, waiting: 1 }, true, []])
})

test("cancel finds the message of a dead process behind a backlog", async () => {
  const { db, jobs, kill } = start()
  const id = await jobs.send("taken")
  await db.transaction((tx) => Promise.all(Array.from({ length: 4_200 }, () => tx.in(work).send("other"))))
  jobs.consume(never, { lease: "1s" })
  await pause(10).then(kill)
  await pause(1_000)
  const after = start().jobs
  expect([await after.cancel(id), await after.cancel(id)]).toEqual([true, false])
  expect(await after.counts()).toEqual({ ...none, waiting: 4_200 })
})

test("an ordinary message costs one write to send, two to take and one to delete", async () => {
  const { cost, jobs } = start()
  await jobs.cancel(await jobs.send("stores the shape"))
  cost.writes = 0
  await jobs.send("a")
  jobs.consume(() => {})
  await pause(10)
  expect([cost.writes, await rows()]).toEqual([4, []])
})

test.each([
  [{ id: "" }, "the id must be a non-empty string"],
  [{ id: 7 }, "the id must be a non-empty string, got 7"],
  [{ id: "é".repeat(257) }, "the id takes 514 bytes, and the limit is 512"],
  [{ at: Date.UTC(2030) }, "at must be a valid Date"],
  [{ at: new Date("soon") }, "at must be a valid Date"],
  [{ at: new Date(0), delay: "1s" }, "at or delay, not both"],
  [{ keepId: "1h" }, "keepId needs an id"]
])("wrong options of send are refused: %#", async (options, message) => {
  await expect(start().jobs.send("a", options)).rejects.toThrow(message)
  expect(await rows()).toEqual([])
})

test.each(["send", "send and done", "done and send", "keepId", "a generated id"])(
  "a job sends the next message with its own id, once: %s",
  async (how) => {
    const { db, jobs } = start()
    const got = []
    const keep = how === "keepId" ? { keepId: "1s" } : {}
    await jobs.send("1", how === "a generated id" ? {} : { id: "poll", ...keep })
    jobs.consume(async ({ done, id, value }) => {
      if (got.push(value) === 3) return
      const next = (to) => to.in(work).send(`${got.length + 1}`, { id, delay: "1s", ...keep })
      if (how === "send and done") await db.transaction((tx) => next(tx).then(() => done(tx)))
      else if (how === "done and send" || how === "keepId") await db.transaction((tx) => done(tx).then(() => next(tx)))
      else await next(db)
      await jobs.send("duplicate", { id })
    })
    await pause(65_000)
    expect([got, await rows()]).toEqual([["1", "2", "3"], []])
  }
)

test.each([
  ["inherits", {}, 1],
  ["replaces", { keepId: "1s" }, 2]
])("a job that sends its own id again %s keepId", async (_, keep, expected) => {
  const { jobs } = start()
  let hooks = 0
  jobs.consume(({ id, value }) => value === "hook" && ++hooks && jobs.send("poll", { id, delay: "1s", ...keep }))
  for (const _ of ["first", "duplicate"]) {
    await jobs.send("hook", { id: "x", keepId: "1h" })
    await pause(5_000)
  }
  expect(hooks).toBe(expected)
})

test("while a job with keepId runs, its id is a duplicate for other jobs and other code of its process", async () => {
  const { db, jobs } = start()
  await jobs.send("runs", { id: "x", keepId: "1s" })
  await jobs.send("sends", { id: "y" })
  jobs.consume(({ id }) => (id === "x" ? never() : jobs.send("duplicate", { id: "x" })), { concurrency: 2 })
  await pause(10)
  await jobs.send("duplicate", { id: "x" })
  await db.transaction((tx) => tx.in(work).send("duplicate", { id: "x" }))
  expect(await jobs.counts()).toEqual({ ...none, running: 1 })
})

test.each([
  ["1h", { id: "x" }, 2],
  ["1h", {}, 2],
  ["1s", { id: "x" }, 1]
])("cancel ends a job that has sent its id again and then failed: %s %j", async (delay, options, delayed) => {
  const { jobs } = start()
  const id = await jobs.send("first", options)
  const handle = async ({ value }) => {
    if (value === "first") await jobs.send("next", { id, delay }).then(() => Promise.reject("no"))
  }
  jobs.consume(handle, { retry: "10s" })
  await pause(15_000)
  await jobs.send("duplicate", { id })
  expect(await jobs.counts()).toEqual({ ...none, delayed })
  expect([await jobs.cancel(id), await rows()]).toEqual([true, []])
})
