import { expect, spyOn, test } from "bun:test"
import { UnrecoverableError } from "../../../reefkv/src/index.ts"
import { jobWorld, never, none, work } from "./jobWorld.ts"

const { events, failures, nowMs, pause, rows, start, world } = jobWorld()
const dayMs = 86_400_000

/** How long the only message still waits. */
const waitMs = async () => {
  const [[key]] = await start()
    .db.in(work.messages)
    .list({ prefix: ["waiting"] })
    .toArray()
  return key[1] - (await nowMs())
}
/** Lets a long time pass without the work of each five seconds. */
const skip = async (ms: number) => {
  world().block(ms)
  await pause(10)
}
const fail = () => Promise.reject(new Error("no"))

class InvalidAddress extends UnrecoverableError {}
const copy = await import(`../../src/queues/definitions/UnrecoverableError.ts?${"copy"}`)

test.each([
  ["its class", UnrecoverableError],
  ["a subclass", InvalidAddress],
  ["another copy of the package", copy.UnrecoverableError]
])("an UnrecoverableError of %s makes a dead letter at once", async (_, Class) => {
  const { jobs } = start()
  await jobs.send("a", { id: "x" })
  jobs.consume(() => Promise.reject(new Class("gone", { cause: "410" })))
  await pause(10)
  expect(failures()).toEqual(["job-failed x 1", "job-dead x 1"])
  const letter = { attempts: 1, error: "UnrecoverableError: gone", causes: ["410"] }
  expect(await Array.fromAsync(jobs.dead())).toMatchObject([letter])
})

test.each([
  ["40m", [2_400_000, 3_600_000]],
  ["6h", [21_600_000, 21_600_000]],
  ["40d", [40 * dayMs, 40 * dayMs]]
])("retry %s doubles up to an hour, and is never shortened", async (retry, delays) => {
  const { jobs } = start()
  await jobs.send("a")
  jobs.consume(fail, { retry })
  await pause(10)
  for (const ms of delays) {
    expect(await waitMs()).toBeWithin(ms - 20, ms + 1)
    await skip(ms)
  }
  expect(events).toHaveLength(3)
})

test("a lease and a time limit can be longer than a timer", async () => {
  const { jobs } = start()
  const id = await jobs.send("a")
  jobs.consume(never, { lease: "100d", timeout: "60d", attempts: 1 })
  await pause(10)
  await skip(34 * dayMs)
  expect([events, await waitMs()]).toEqual([[], expect.closeTo(100 * dayMs, -2)])
  await skip(26 * dayMs)
  expect(failures()).toEqual([`job-failed ${id} 1`, `job-dead ${id} 1`])
})

test("backoff gets the attempt and the error, and is not asked after the last attempt", async () => {
  const { jobs } = start()
  const asked = []
  await jobs.send("a")
  const backoff = (attempt, error) => (asked.push(`${attempt} ${error}`) === 1 ? "0ms" : "400d")
  jobs.consume(fail, { attempts: 3, backoff })
  await pause(10)
  expect(await waitMs()).toBeWithin(400 * dayMs - 20, 400 * dayMs)
  await skip(400 * dayMs)
  expect([asked, await jobs.counts()]).toEqual([["1 Error: no", "2 Error: no"], { ...none, dead: 1 }])
})

test.each<[() => unknown, string]>([
  [() => JSON.parse("{"), "work: backoff threw SyntaxError"],
  [() => 5_000, 'the result of backoff must be a duration like "500ms", "30s", "5m", "1.5h" or "7d", got 5000'],
  [() => undefined, "got undefined"],
  [() => "NaNs", 'got "NaNs"'],
  [() => "-1s", 'got "-1s"'],
  [() => "999999d", "between 0ms and 365000d"],
  [fail, "not a promise"]
])("a wrong backoff is reported, and retry applies: %#", async (backoff, message) => {
  const { jobs } = start()
  await jobs.send("a")
  jobs.consume(fail, { backoff, retry: "7s" })
  await pause(10)
  expect(events.splice(0).map(({ error }) => error.message)).toEqual([expect.stringContaining(message), "no"])
  expect(await waitMs()).toBeWithin(6_980, 7_001)
})

test.each([{ retry: "100s" }, { backoff: () => "100s" }])(
  "jitter shortens a delay by its share: %#",
  async (options) => {
    using _ = spyOn(Math, "random").mockReturnValue(0.5)
    const { jobs } = start()
    await jobs.send("a")
    jobs.consume(fail, { ...options, jitter: 0.4 })
    await pause(10)
    expect(await waitMs()).toBeWithin(79_980, 80_001)
  }
)

test.each([
  [{ backoff: { type: "exponential" } }, "backoff must be a function"],
  [{ jitter: 1.5 }, "jitter must be a number between 0 and 1, got 1.5"],
  [{ jitter: Number.NaN }, "got NaN"],
  [{ jitter: "0.5" }, 'got "0.5"']
])("consume refuses %j", (options, message) => {
  expect(() => start().jobs.consume(fail, options)).toThrow(message)
})

test.each(["alone", "in a transaction", "without await", "until a date"])(
  "a job that is postponed %s keeps its id, and counts no attempt",
  async (how) => {
    const { db, jobs } = start()
    const got = []
    await jobs.send("a", { id: "x" })
    // The delay equals the lease, so the message can return under the very key that it has.
    const handle = async (job) => {
      if (got.push(job.attempt) === 4) return
      if (how === "alone") await job.postpone("3s")
      if (how === "without await") void job.postpone("3s")
      if (how === "until a date") await job.postpone(new Date((await nowMs()) + 3_000))
      if (how === "in a transaction") await db.transaction((tx) => job.postpone("3s", tx))
    }
    jobs.consume(handle, { attempts: 1, lease: "3s" })
    await pause(2_900)
    await jobs.send("duplicate", { id: "x" })
    expect([got, await jobs.counts()]).toEqual([[1], { ...none, delayed: 1 }])
    await pause(6_500)
    expect([got, events, await rows()]).toEqual([[1, 1, 1, 1], [], []])
  }
)

test("a job that goes on after postpone leaves the message alone, also if another job has it by then", async () => {
  const { jobs } = start()
  await jobs.send("a")
  const first = jobs.consume((job) => job.postpone("1s").then(() => pause(5_000)), { lease: "3s" })
  await pause(10)
  start().jobs.consume((job) => pause(6_000).then(() => job.postpone("1h")))
  await first.stop()
  expect(await jobs.counts()).toEqual({ ...none, running: 1 })
  await pause(3_000)
  expect([events, await jobs.counts()]).toEqual([[], { ...none, delayed: 1 }])
})

test("postpone is rolled back with its transaction, and works after the lease was renewed", async () => {
  const { db, jobs } = start()
  const id = await jobs.send("a")
  const handle = async (job) => {
    await pause(2_500)
    await db.transaction((tx) => job.postpone("9d", tx).then(() => job.attempt === 1 && fail()))
  }
  jobs.consume(handle, { lease: "1s" })
  await pause(6_100)
  expect(failures()).toEqual([`job-failed ${id} 1`])
  expect(await waitMs()).toBeWithin(9 * dayMs - 200, 9 * dayMs)
  expect([await jobs.cancel(id), await rows()]).toEqual([true, []])
})

test.each([{}, { group: "a" }])("a transaction that does not await postpone loses no message: %j", async (options) => {
  const { db, jobs } = start()
  for (let i = 0; i < 40; i++) await jobs.send(`${i}`, options)
  const handle = (job) =>
    db.transaction(async (tx) => {
      void job.postpone("1h", tx)
      for (let i = 0; i < 3 * Number(job.value); i++) await undefined
    })
  jobs.consume(handle, { retry: "1h", groupConcurrency: 1 })
  await pause(500)
  expect(await jobs.counts()).toEqual({ ...none, delayed: 40 })
})

test.each<[(db) => Array<unknown>, string]>([
  [() => [5_000], "the time of postpone must be a duration like"],
  [() => [], "got undefined"],
  [() => [new Date("soon")], "got an invalid Date"],
  [() => ["1s", null], "must be the tx of db.transaction"],
  [(db) => ["1s", db], "must be the tx of db.transaction"]
])("a wrong postpone fails the attempt, even if the handler returns: %#", async (argumentsOf, message) => {
  const { db, jobs } = start()
  await jobs.send("a")
  jobs.consume((job) => void job.postpone(...argumentsOf(db)))
  await pause(10)
  expect(events.map(({ error }) => error.message)).toEqual([expect.stringContaining(message)])
  expect(await jobs.counts()).toEqual({ ...none, delayed: 1 })
})

test("a consumer that has lost its lease leaves alone what the next one has handed back", async () => {
  let isCutOff = false
  const transaction = (body, options) => (isCutOff ? fail() : world().store.transaction(body, options))
  const first = world()
    .process({ onEvent: () => {} }, { transaction })
    .in(work)
  await first.send("a")
  const stale = first.consume(never, { lease: "1s", stopTimeout: "0ms" })
  await pause(10)
  isCutOff = true
  const { jobs } = start()
  const got = []
  const next = jobs.consume(({ attempt }) => got.push(attempt) && never(), { stopTimeout: "0ms" })
  await pause(1_200)
  await next.stop()
  isCutOff = false
  await stale.stop()
  jobs.consume(({ attempt }) => got.push(attempt))
  await pause(100)
  expect(got).toEqual([2, 2])
})

test("postpone rejects as soon as the attempt has timed out, so the attempt counts", async () => {
  const { jobs } = start()
  await jobs.send("a")
  const { promise, resolve } = Promise.withResolvers()
  const handle = (job) => {
    job.signal.addEventListener("abort", () => resolve(job.postpone("1h").catch(String)))
    return never()
  }
  jobs.consume(handle, { attempts: 1, timeout: "1s" })
  await pause(1_100)
  expect(await promise).toContain("the job timed out")
  expect(await jobs.counts()).toEqual({ ...none, dead: 1 })
})
