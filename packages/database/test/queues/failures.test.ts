import { expect, spyOn, test } from "bun:test"
import { queue, unchecked } from "../../../reefkv/src/index.ts"
import { makeWarn } from "../../src/events/events.ts"
import { aborted, jobWorld, never, none, work } from "./jobWorld.ts"

const { events, failures, pause, rows, start, world } = jobWorld()
const other = queue("other", { value: unchecked<string>() })
const blames = () => failures().filter((text) => !text.startsWith("job-suspected"))

test("each failed attempt is reported with the error itself, and the last one as a dead letter", async () => {
  const { jobs } = start()
  const error = new TypeError("a typo")
  const id = await jobs.send("a")
  jobs.consume(() => Promise.reject(error), { attempts: 2 })
  await pause(2_000)
  expect(failures()).toEqual([`job-failed ${id} 1`, `job-failed ${id} 2`, `job-dead ${id} 2`])
  for (const event of events) expect(event.queue === "work" && event.error).toBe(error)
  expect(await rows()).toEqual(["dead"])
})

test("a migration that throws is a failed attempt, and a message of a newer program is none", async () => {
  const { db, jobs } = start()
  const broken = queue("work", { value: unchecked(), migrations: [() => JSON.parse("{")] })
  const id = await jobs.send("old")
  const first = db.in(broken).consume(() => {}, { attempts: 1 })
  await pause(100)
  await first.stop()
  expect(failures()).toEqual([`job-failed ${id} 1`, `job-dead ${id} 1`])

  events.length = 0
  const got = []
  await db.in(broken).send("new")
  await jobs.send("behind it")
  jobs.consume(({ value }) => got.push(`older: ${value}`), { attempts: 1 })
  await pause(10_000)
  expect(events.splice(0).map(({ error }) => error.message)).toEqual([
    expect.stringContaining("waits for a newer consumer")
  ])
  await db.close()
  start()
    .db.in(broken)
    .consume(({ attempt, value }) => got.push(`newer: ${value} ${attempt}`))
  await pause(2_000)
  expect(got).toEqual(["older: behind it", "newer: new 1"])
})

test("a million failures are a few warnings, and do not hide those of another queue", () => {
  const printed = []
  using _ = spyOn(process, "emitWarning").mockImplementation((text) => void printed.push(text))
  let nowMs = 0
  const warn = makeWarn(() => nowMs)
  const failure = {
    type: "job-failed",
    queue: "mails",
    id: "7",
    attempt: 1,
    error: new Error("a\x1b[2J typo")
  } as const
  for (let i = 0; i < 1_000_000; i++) warn(failure)
  warn({ ...failure, type: "job-dead", queue: "other" })
  nowMs = 600_000
  warn(failure)
  expect(printed).toHaveLength(9)
  expect(printed[0]).toMatch(/^reefkv: mails: the job "7" has failed in attempt 1: Error: a.* typo$/)
  expect(printed[6]).toContain('other: the job "7" is a dead letter')
  expect(printed[7]).toBe("reefkv: mails: failed attempts: 999995 more were not printed")
  expect(printed.join()).not.toContain("\x1b")
})

test("a listener that throws stops no consumer", async () => {
  using warning = spyOn(process, "emitWarning").mockImplementation(() => {})
  const jobs = world()
    .process({ onEvent: () => JSON.parse("{") })
    .in(work)
  for (const value of ["a", "b"]) await jobs.send(value)
  jobs.consume(() => Promise.reject("no"), { attempts: 1 })
  await pause(100)
  expect([await jobs.counts(), warning.mock.calls.length]).toEqual([{ ...none, dead: 2 }, 4])
})

test("after its timeout a job has failed: the signal is aborted, the slot is free, and done is refused", async () => {
  const { db, jobs } = start()
  const got = []
  await jobs.send("slow", { id: "slow" })
  await jobs.send("next")
  const handle = async (job) => {
    if (job.value === "next") return got.push("next")
    await aborted(job.signal)
    got.push(job.signal.reason.reason, await db.transaction(job.done).catch(String))
    await never()
  }
  jobs.consume(handle, { timeout: "45s", attempts: 1 })
  await pause(44_000)
  expect([got, await jobs.counts()]).toEqual([[], { ...none, waiting: 1, running: 1 }])
  await pause(2_000)
  expect(got.toSorted()).toEqual([expect.stringContaining("timed out after 45 s"), "deadline", "next"])
  expect([failures(), await jobs.counts()]).toEqual([["job-failed slow 1", "job-dead slow 1"], { ...none, dead: 1 }])
})

test.each([1, 3])("a message that kills its process takes no others with it, with %d attempts", async (attempts) => {
  const { db, jobs } = start()
  for (const value of ["a", "poison", "b"]) await jobs.send(value, { id: value })
  await db.in(other).send("c")
  const done = []
  let deaths = 0
  const supervise = () => {
    const { db, isDead, kill } = start()
    const handle = async ({ value }) => {
      await pause(value === "poison" ? 50 : 200)
      if (isDead()) return
      if (value !== "poison") return done.push(value)
      deaths += 1
      kill()
      supervise()
    }
    for (const one of [work, other]) db.in(one).consume(handle, { attempts, concurrency: 4, lease: "1s" })
  }
  supervise()
  await pause(10_000)
  expect([done.toSorted(), deaths]).toEqual([["a", "b", "c"], attempts + 2])
  const blamed = Array.from({ length: attempts }, (_, i) => `job-failed poison ${i + 3}`)
  expect(blames()).toEqual([...blamed, `job-dead poison ${attempts + 2}`])
  expect(await Array.fromAsync(jobs.dead())).toMatchObject([
    { id: "poison", error: expect.stringContaining("ran alone") }
  ])
  expect(await rows()).toEqual(["dead", "dead:poison"])
})

/** Leaves messages during which processes have died. The last lease ends in a second. */
const loseLeases = async (values: Array<string>, deaths = 2) => {
  for (const value of values) await start().jobs.send(value, { id: value })
  for (let death = 0; death < deaths; death++) {
    const { jobs, kill } = start()
    jobs.consume(never, { lease: "1s", concurrency: values.length })
    await pause(death === 0 ? 10 : 1_000)
    kill()
  }
}

test.each([{ deaths: 1, waitMinutes: 0, minutes: 1, suspected: 0 }])(
  "other queues wait for interrupted jobs: %j",
  async ({ deaths, minutes, suspected, waitMinutes }) => {
    await loseLeases([..."abcdefghijkl"], deaths)
    await pause(1_000)
    const { db, jobs } = start()
    jobs.consume(() => pause(59_000), { concurrency: 12, lease: "1h" })
    await pause(100)
    const sentMs = world().clock.nowMs()
    await db.in(other).send("mail")
    await new Promise((resolve) => db.in(other).consume(resolve))
    expect(Math.floor((world().clock.nowMs() - sentMs) / 60_000)).toBe(waitMinutes)
    await pause(sentMs + minutes * 60_000 - world().clock.nowMs())
    expect([await rows(), blames(), events.length]).toEqual([[], [], suspected])
  }
)

test("a suspect whose job has thrown is retried beside other jobs", async () => {
  await loseLeases(["suspect"])
  const { db, jobs } = start()
  const attempts = []
  const handle = ({ attempt }) => {
    attempts.push(attempt)
    if (attempt === 3) throw new Error("an ordinary failure")
  }
  jobs.consume(handle, { retry: "10s" })
  await pause(2_000)
  await db.in(other).send("long")
  db.in(other).consume(never)
  await pause(10_000)
  expect([attempts, await jobs.counts()]).toEqual([[3, 4], none])
})

test.each([
  ["stop", 5_000],
  ["close", 1_000]
])("%s lets a short job finish, and hands the others back without an attempt", async (how, graceMs) => {
  const { db, jobs } = start()
  const handlers = {
    short: () => pause(500),
    returns: aborted,
    throws: (signal) => aborted(signal).then(() => signal.throwIfAborted()),
    ignores: never
  }
  for (const value of Object.keys(handlers)) await jobs.send(value)
  const consumer = jobs.consume(({ signal, value }) => handlers[value](signal), {
    attempts: 1,
    concurrency: 4,
    stopTimeout: "5s"
  })
  await pause(10)
  const startMs = world().clock.nowMs()
  await (how === "stop" ? consumer.stop() : db.close())
  expect(world().clock.nowMs() - startMs).toBeWithin(graceMs, graceMs + 600)
  const next = start().jobs
  expect(await next.counts()).toEqual({ ...none, waiting: 3 })
  const got = []
  next.consume(({ attempt, value }) => got.push(`${value} ${attempt}`), { attempts: 1 })
  await pause(10)
  expect([got, failures(), await rows()]).toEqual([["returns 1", "throws 1", "ignores 1"], [], []])
})

test("without stopTimeout, stop waits for a long job and does not abort it", async () => {
  const { jobs } = start()
  await jobs.send("a")
  const got = []
  const consumer = jobs.consume(({ signal }) => pause(60_000).then(() => got.push(signal.aborted)))
  await pause(10)
  await consumer.stop()
  expect([got, await rows()]).toEqual([[false], []])
})

test("messages that are being taken during a stop go back without a start", async () => {
  const { jobs } = start()
  await jobs.send("a")
  const got = []
  await jobs.consume(({ value }) => got.push(value)).stop()
  expect([got, await jobs.counts()]).toEqual([[], { ...none, waiting: 1 }])
})

test("the transaction of a job that has timed out holds no lock against the next attempt and other jobs", async () => {
  const { db, jobs } = start()
  for (const id of ["hangs", "other"]) await jobs.send(id, { id })
  const handle = (job) =>
    db.transaction(async (tx) => {
      await tx.add(["paid"], 1n)
      if (job.id === "hangs" && job.attempt === 1) await never()
      await job.done(tx)
    })
  jobs.consume(handle, { timeout: "2s", retry: "50ms", attempts: 2 })
  await pause(5_000)
  expect([failures(), await db.total(["paid"]), await jobs.counts()]).toEqual([["job-failed hangs 1"], 2n, none])
})

test("the signal of a job or a lock that has ended is not tied to the database, which would keep its listeners", async () => {
  const { db, jobs } = start()
  const signals = []
  await db.lock(["ended"], { ttl: "10s" }, ({ signal }) => signals.push(signal))
  for (const value of ["ends", "runs"]) await jobs.send(value)
  const keep = ({ signal }) => signals.push(signal) && aborted(signal)
  jobs.consume((job) => (job.value === "ends" ? signals.push(job.signal) : keep(job)))
  await pause(1_000)
  const locked = db.lock(["held"], { ttl: "10s" }, keep)
  await pause(1_000)
  await Promise.all([db.close(), locked])
  expect(signals.map((signal) => signal.aborted)).toEqual([false, false, true, true])
})

test("stopTimeout also bounds a stop while the store does not answer", async () => {
  await world().process().in(work).send("waiting")
  const consumer = world().process({}, { transaction: never }).in(work).consume(never, { stopTimeout: "1s" })
  await pause(100)
  const startMs = world().clock.nowMs()
  await consumer.stop()
  expect(world().clock.nowMs() - startMs).toBeWithin(1_000, 5_000)
})
