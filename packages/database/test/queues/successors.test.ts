/** `job.again`, and the group and priority of jobs. */
import { expect, test } from "bun:test"
import { AsyncResource } from "node:async_hooks"
import { jobWorld, none, work } from "./jobWorld.ts"

const { events, pause, start } = jobWorld()
/** Runs a callback as a shared rate limiter does: outside the context of the job. */
const outside = new AsyncResource("limiter")
const limited = (task) => outside.runInAsyncScope(task)

test.each([{ id: "order-7" }, {}, { id: "order-7", group: "ada", priority: 3 }, { group: "ada" }])(
  "again works outside the context of its job, and passes on %j",
  async (options) => {
    const { db, jobs } = start()
    const id = await jobs.send("", options)
    const got = []
    jobs.consume((job) => {
      got.push([job.value, job.id, job.group, job.priority])
      return limited(async () => job.value.length < 2 && got.push(await job.again(`${job.value}x`, { delay: "1s" })))
    })
    await pause(3_000)
    const run = (value) => [value, id, options.group, options.priority ?? 0]
    expect(got).toEqual([run(""), id, run("x"), id, run("xx")])
    expect([events, await db.in(work.messages).count()]).toEqual([[], 0])
  }
)

test("again can change the group and the priority, and cancel ends the chain", async () => {
  const { jobs } = start()
  const id = await jobs.send("first", { group: "ada", priority: 3 })
  jobs.consume((job) => job.again("second", { delay: "1h", group: "bob", priority: 0 }))
  await pause(100)
  expect(await Array.fromAsync(jobs.delayed())).toMatchObject([{ id, group: "bob", priority: 0, value: "second" }])
  expect([await jobs.cancel(id), await jobs.counts()]).toEqual([true, none])
})

test("again in a transaction sends only if that commits, also after done", async () => {
  const { db, jobs } = start()
  await jobs.send("first", { id: "7", keepId: "1h" })
  const got = []
  jobs.consume(async (job) => {
    if (got.push(job.value) > 1) return
    await db.transaction((tx) => job.again("rolled back", {}, tx).then(() => Promise.reject())).catch(() => {})
    await db.transaction(async (tx) => {
      await job.done(tx)
      await limited(() => job.again("second", {}, tx))
    })
  })
  await pause(500)
  await jobs.send("kept", { id: "7" })
  expect([got, await jobs.counts(), events]).toEqual([["first", "second"], none, []])
})

test("the retry of a job that has called again adds no second successor", async () => {
  const { jobs } = start()
  await jobs.send("first")
  jobs.consume(
    async (job) => {
      await job.again("second", { delay: "1h" })
      if (job.attempt === 1) throw new Error("after again")
    },
    { retry: "10ms" }
  )
  await pause(500)
  expect(await jobs.counts()).toEqual({ ...none, delayed: 1 })
})

test("again refuses wrong arguments, and a job whose time is over", async () => {
  const { db, jobs } = start()
  await jobs.send("first")
  const errors = []
  const refused = (call) => call.then(String, ({ message }) => errors.push(message))
  const handle = async (job) => {
    await refused(job.again("x", { id: "other" }))
    await refused(job.again("x", {}, db))
    await db.transaction((tx) => refused(job.again("x", tx)))
    await pause(200)
    await refused(job.again("x"))
  }
  jobs.consume(handle, { attempts: 1, timeout: "100ms" })
  await pause(500)
  expect(errors).toEqual([
    expect.stringContaining("id"),
    "work: the third argument of again must be the tx of db.transaction",
    "work: the transaction must be the third argument, as in job.again(value, {}, tx)",
    expect.stringContaining("timed out")
  ])
  expect(await jobs.counts()).toEqual({ ...none, dead: 1 })
})

test("a dead letter has its group and priority", async () => {
  const { jobs } = start()
  await jobs.send("a", { group: "ada", priority: -2 })
  jobs.consume(() => Promise.reject("no"), { attempts: 1 })
  await pause(100)
  expect(await Array.fromAsync(jobs.dead())).toMatchObject([{ group: "ada", priority: -2 }])
})

test.each([{ id: "7" }, { id: "7", keepId: "1h" }, {}, { group: "ada" }])(
  "done and again work in either order while the earlier steps still run: %j",
  async (options) => {
    const { db, jobs } = start()
    const got = []
    const finishes = {
      "again first": (job) => db.transaction((tx) => job.again("last", {}, tx).then(() => job.done(tx))),
      "done first": (job) => db.transaction((tx) => job.done(tx).then(() => job.again("last", {}, tx))),
      "done before the previous step ends": async (job) => {
        await db.transaction(job.done)
        await pause(1_500)
        await job.again("last")
      }
    }
    const handle = async (job) => {
      if (job.value === "last") return got.push(job.value)
      const [how, left] = job.value
      if (left === 0) return finishes[how](job)
      await job.again([how, left - 1])
      await pause(left * 1_000)
    }
    jobs.consume(handle, { concurrency: 5 })
    for (const how of Object.keys(finishes)) {
      for (const steps of [1, 2, 3]) {
        await jobs.send([how, steps], { ...options, ...(options.id && { id: `${how} ${steps}` }) })
        await pause(how.endsWith("first") ? 500 : 2_000)
        expect(got.splice(0), `${how}, ${steps}`).toEqual(["last"])
        await pause(4_000)
      }
    }
    expect([got, await jobs.counts(), events]).toEqual([[], none, []])
  }
)

test("a job that has lost its message does not restart a finished chain with keepId", async () => {
  const { jobs } = start()
  const got = []
  const handle = async (job) => {
    if (got.push(job.value) === 1) {
      await job.postpone("1s")
      await pause(5_000)
    }
    if (job.value === "first") await job.again("second")
  }
  await jobs.send("first", { id: "7", keepId: "1h" })
  jobs.consume(handle, { concurrency: 2 })
  await pause(10_000)
  expect(got).toEqual(["first", "first", "second"])
})

test.each([{ id: "7" }, {}])("resend never gives an id to a second message: %j", async (options) => {
  const { jobs } = start()
  const id = await jobs.send("first", options)
  const fail = async (job) => {
    if (job.value === "first") await job.again("second", { delay: "1s" })
    throw new Error("no")
  }
  const consumer = jobs.consume(fail, { attempts: 1 })
  await pause(500)
  expect(await jobs.resend(id)).toBe(false)
  await pause(1_000)
  await consumer.stop()
  await jobs.resendAll()
  expect(await jobs.counts()).toEqual({ ...none, waiting: 1, dead: 1 })
})
