/** What a handler holds until it returns, and what its return does to the message. */
import { expect, test } from "bun:test"
import { jobWorld, never, none, work } from "./jobWorld.ts"

const { events, pause, rows, start, world } = jobWorld()
const limited = { concurrency: 5, groupConcurrency: 1, lease: "1s", retry: "1h" } as const
const fail = () => Promise.reject(new Error("rolled back"))
const slots = () =>
  world()
    .process()
    .in(work.messages)
    .list({ prefix: ["slot:a"] })
    .toArray()
const withMessages = async (...ids: Array<string>) => {
  const process = start()
  for (const id of ids) await process.jobs.send(id, { id, group: "a" })
  return process
}

test.each([
  ["done", (job, db) => db.transaction(job.done), {}],
  ["postpone", (job) => job.postpone("1h"), {}],
  ["postpone in a transaction", (job, db) => db.transaction((tx) => job.postpone("1h", tx)), {}],
  ["a timeout", () => {}, { timeout: "100ms" }],
  ["a timeout of the last attempt", () => {}, { timeout: "100ms", attempts: 1 }],
  ["a stop", () => {}, { stopTimeout: "0ms" }]
])("after %s, another process gets the slot when the handler returns", async (_, act, options) => {
  const { db, jobs } = await withMessages("first", "second")
  const consumer = jobs.consume((job) => Promise.all([act(job, db), pause(2_500)]), { ...limited, ...options })
  await pause(10)
  void consumer.stop()
  const got = []
  start().jobs.consume(({ id }) => got.push(id), limited)
  await pause(2_450)
  expect(got).toEqual([])
  await pause(100)
  expect([got.at(-1), await slots()]).toEqual(["second", []])
})

test("a hung handler is named in its slot, and blocks only its group until its process dies", async () => {
  const { jobs, kill } = await withMessages("hangs", "next")
  const got = []
  const handle = ({ value }) => (value === "hangs" ? never() : got.push(value))
  const consumer = jobs.consume(handle, { ...limited, concurrency: 1, timeout: "100ms" })
  await jobs.send("other", { group: "b", delay: "50ms" })
  await pause(200)
  const process = expect.stringMatching(/^.+:\d+$/)
  expect((await slots())[0][1]).toMatchObject({ id: "hangs", isHung: true, process, taken: expect.any(BigInt) })
  world().block(200_000)
  await pause(1_000)
  await consumer.stop()
  expect(got).toEqual(["other"])
  kill()
  start().jobs.consume(handle, limited)
  await pause(6_000)
  expect([got, await slots()]).toEqual([["other", "next"], []])
})

test("the retries of one message count as handlers of their own", async () => {
  const { jobs } = await withMessages("hangs")
  const got = []
  const handle = ({ attempt }) => got.push(attempt) < 3 && pause(2_000)
  jobs.consume(handle, { ...limited, groupConcurrency: 2, retry: "10ms", timeout: "100ms" })
  await pause(1_900)
  expect(got).toEqual([1, 2])
  await pause(500)
  expect([got, await rows()]).toEqual([[1, 2, 3], []])
})

test("a lower limit counts the handlers that began under the higher one", async () => {
  const { jobs } = await withMessages("100", "200", "900", "0")
  const consumer = jobs.consume(({ id }) => pause(Number(id)), { ...limited, groupConcurrency: 3 })
  await pause(10)
  void consumer.stop()
  const got = []
  start().jobs.consume(({ id }) => got.push(id), limited)
  await pause(850)
  expect(got).toEqual([])
  await pause(100)
  expect(got).toEqual(["0"])
})

test("a handler that has lost its lease finishes the message, but leaves the next handler its slot", async () => {
  const { jobs } = await withMessages("first", "second")
  let isCutOff = false
  const transaction = (body, options) => (isCutOff ? fail() : world().store.transaction(body, options))
  const cutOff = async () => {
    isCutOff = true
    await pause(1_500)
    isCutOff = false
  }
  world().process({}, { transaction }).in(work).consume(cutOff, limited)
  await pause(10)
  jobs.consume(never, limited)
  await pause(4_000)
  expect([(await slots()).map(([, { id }]) => id), await jobs.counts()]).toEqual([["first"], { ...none, waiting: 1 }])
})

test.each([
  ["postpone fails", 1, 1],
  ["postpone fails, done fails", 1, 1],
  ["done fails, postpone fails", 1, 1],
  ["postpone commits, done fails", 1, 0],
  ["postpone fails, postpone commits", 1, 0],
  ["postpone fails, done commits", 0, 0],
  ["done fails", 0, 0]
])("%s, and the handler returns: %d delayed, %d failed", async (steps, delayed, failed) => {
  const { db, jobs } = await withMessages("a")
  jobs.consume(async (job) => {
    for (const step of steps.split(", ")) {
      const ask = (tx) => (step.startsWith("done") ? job.done(tx) : job.postpone("1h", tx))
      await db.transaction((tx) => ask(tx).then(() => step.endsWith("fails") && fail())).catch(String)
    }
  }, limited)
  await pause(100)
  expect([await jobs.counts(), await slots()]).toEqual([{ ...none, delayed }, []])
  expect(events.map(({ error }) => error.message)).toEqual(
    Array(failed).fill("work: the handler has returned, but its postpone has not committed")
  )
})
