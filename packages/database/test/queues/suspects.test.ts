/** Messages during which two processes have died. */
import { expect, test } from "bun:test"
import { queue, unchecked } from "../../../reefkv/src/index.ts"
import { jobWorld, never, work } from "./jobWorld.ts"

const { failures, pause, rows, start } = jobWorld()
const other = queue("other", { value: unchecked<string>() })
const blames = () => failures().filter((text) => !text.startsWith("job-suspected"))

/** The last leases end in a second. */
const crashTwice = async (values: Array<string>, queues = [work]) => {
  const { db } = start()
  for (const one of queues) for (const value of values) await db.in(one).send(value, { id: `${one.name} ${value}` })
  for (const ms of [10, 1_000]) {
    const { db, kill } = start()
    for (const one of queues) db.in(one).consume(never, { lease: "1s", concurrency: values.length })
    await pause(ms)
    kill()
  }
}

test("suspects hold back no other queue, and take turns in their own for five minutes", async () => {
  await crashTwice([..."abcdefghi"], [work, other])
  const { db, jobs } = start()
  const started = { work: 0, other: 0 }
  jobs.consume(() => ++started.work && pause(59_000), { concurrency: 9, lease: "1h" })
  await pause(2_000)
  await db.in(other).send("new")
  db.in(other).consume(() => ++started.other)
  await pause(100)
  expect(started).toEqual({ work: 1, other: 10 })
  await pause(340_000)
  expect(started.work).toBe(6)
  await pause(80_000)
  expect([await rows(), blames()]).toEqual([[], []])
})

test("the poison message of another queue costs a healthy suspect one attempt", async () => {
  await crashTwice(["a"], [work, other])
  const supervise = () => {
    const { db, jobs, kill } = start()
    jobs.consume(() => pause(50).then(kill).then(supervise), { lease: "1s" })
    db.in(other).consume(() => pause(200), { lease: "1s" })
  }
  supervise()
  await pause(10_000)
  expect(blames().filter((text) => !text.startsWith("job-failed work"))).toEqual([
    "job-failed other a 3",
    "job-dead work a 7"
  ])
})

test("a suspect waits for the jobs of its queue, holds them back, and is not blamed for a death while it waits", async () => {
  await crashTwice(["suspect"])
  const first = start()
  await first.jobs.send("long")
  first.jobs.consume(never, { lease: "1h" })
  await pause(10)
  const log = []
  const handle = ({ attempt, value }) => log.push(`${value} ${attempt}`) && pause(2_000).then(() => log.push("end"))
  first.jobs.consume(handle, { attempts: 1, lease: "1s" })
  await pause(3_000)
  first.kill()
  const { jobs } = start()
  await jobs.send("before")
  await jobs.send("after", { delay: "1500ms" })
  jobs.consume(handle, { attempts: 1, concurrency: 5 })
  await pause(7_000)
  expect([log, blames()]).toEqual([["before 1", "end", "suspect 3", "end", "after 1", "end"], []])
})

test.each([
  ["0ms", "other", "suspect"],
  ["2s", "suspect", "other"]
])("with a delay of %s, a hung %s job holds the %s one back for five minutes", async (delay, first, second) => {
  await crashTwice(["suspect"])
  const { jobs, kill } = start()
  await jobs.send("other", { delay })
  const got = []
  jobs.consume(({ value }) => got.push(value) && never(), { concurrency: 2, lease: "2m" })
  await pause(299_000)
  expect(got).toEqual([first])
  await pause(3_000)
  expect(got).toEqual([first, second])
  kill()
  start().jobs.consume(() => {})
  await pause(121_000)
  expect([await rows(), blames()]).toEqual([[], []])
})
