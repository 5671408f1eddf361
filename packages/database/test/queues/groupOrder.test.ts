/** The order of the messages of a group. */
import { expect, test } from "bun:test"
import { z } from "zod"
import { queue } from "../../../reefkv/src/index.ts"
import { laneOf } from "../../src/format/lanes.ts"
import { queueKeys } from "../../src/format/messages.ts"
import { jobWorld, never, work } from "./jobWorld.ts"

const { pause, rows, start, world } = jobWorld()
const group = "a"

const record = (options = {}, handle = (_job): unknown => undefined, got: Array<string> = []) => {
  start().jobs.consume((job) => got.push(job.value) && handle(job), { groupConcurrency: 1, ...options })
  return got
}
const sendAll = (...values: Array<string>) =>
  start().db.transaction((tx) => Promise.all(values.map((value) => tx.in(work).send(value, { group }))))
const failFirst = ({ value }) => value === "first" && Promise.reject("no")

test.each(["snapshot", "serializable"])("messages start in the order of their commits: %s", async (isolation) => {
  const committed = []
  const send = async (value: string, beforeMs: number, afterMs: number) => {
    const body = async (tx) => {
      await tx.timestamp()
      await pause(beforeMs)
      await tx.in(work).send(value, { group })
      await pause(afterMs)
    }
    await start().db.transaction(body, { isolation })
    committed.push(value)
  }
  await Promise.all([send("late", 90, 0), send("slow", 0, 50), send("both", 20, 20), send("quick", 1, 0)])
  const got = record()
  await pause(10)
  expect([got[0], got, await rows()]).toEqual(["quick", committed, []])
})

test("calls of send that are not awaited keep their order, and do not conflict", async () => {
  const { cost, jobs } = start()
  const values = Array.from({ length: 30 }, (_, i) => `${i}`)
  await Promise.all(values.map((value, i) => jobs.send(value, { group, ...(i % 7 === 0 && { id: value }) })))
  const got = record()
  await pause(10)
  expect(got).toEqual(values)
  expect(cost.runs).toBeLessThan(35)
})

test.each([{}, { priority: 1 }, { group }])(
  "a slow sender runs once beside a consumer, which sees its message at once: %j",
  async (options) => {
    const { db, jobs } = start()
    for (const value of ["0", "1"]) await jobs.send(value, options)
    const got = record({}, () => pause(500))
    let runs = 0
    await db.transaction((tx) =>
      tx
        .in(work)
        .send(`slow ${++runs}`, options)
        .then(() => pause(3_000))
    )
    await pause(10)
    expect(got).toEqual(["0", "1", "slow 1"])
  }
)

test.each(["busy", "absent"])("a delayed message joins when it is due, if the consumer is %s", async (consumer) => {
  const { jobs } = start()
  const got = []
  if (consumer === "busy") record({ concurrency: 2 }, ({ value }) => value === "0" && pause(500), got)
  await jobs.send("4", { group, delay: "300ms" })
  for (const value of ["2a", "2b"]) await jobs.send(value, { group, delay: "100ms" })
  await sendAll("0", "1")
  for (const value of ["3", "5"]) await pause(200).then(() => sendAll(value))
  record({}, undefined, got)
  await pause(200)
  expect([got.join(" "), await rows()]).toEqual(["0 1 2a 2b 3 4 5", []])
})

test("a message that has joined its group late keeps its id", async () => {
  const { jobs } = start()
  const ids = [await jobs.send("first", { group })]
  for (const id of [undefined, "x", undefined, "y"]) ids.push(await jobs.send("late", { group, id, delay: "1ms" }))
  const seen = []
  record({ concurrency: 2 }, ({ id }) => seen.push(id) && pause(100))
  await pause(50)
  await jobs.send("duplicate", { group, id: "x" })
  for (const id of ids.splice(3)) expect(await jobs.cancel(id)).toBe(true)
  await pause(500)
  expect([seen, await rows()]).toEqual([ids, []])
})

test("a schedule does not overlap with its postponed message", async () => {
  await start().jobs.repeat("often", "a", { cron: "* * * * * *", group, overlap: "skip" })
  const got = record({ concurrency: 2, groupConcurrency: 2 }, (job) =>
    got.length === 1 ? job.postpone("10ms") : never()
  )
  await pause(4_000)
  expect(got).toEqual(["a", "a"])
})

test("a dead letter frees its group, and joins its end when it is resent", async () => {
  const { jobs } = start()
  const id = await jobs.send("first", { group })
  await sendAll("1", "2")
  const got = record({ keepOrder: true, attempts: 2, retry: "10ms" }, (job) => failFirst(job) || pause(100))
  await pause(50)
  await jobs.resend(id)
  await sendAll("3")
  await pause(500)
  expect([got.join(" "), await jobs.discard(id), await rows()]).toEqual(["first first 1 2 first first 3", true, []])
})

test.each([
  ["a retry", () => Promise.reject("no"), {}],
  ["a retry without a delay", () => Promise.reject("no"), { backoff: () => "0ms" }],
  ["a postponed message", (job) => job.postpone("1s"), {}],
  ["a timeout", () => pause(200), { timeout: "100ms" }]
])("with keepOrder, %s holds its group back in all processes", async (_, fail, options) => {
  await sendAll("0", "1", "2")
  await start().jobs.send("low", { group, priority: -1 })
  const got = []
  const all = { ...options, keepOrder: true, concurrency: 3, groupConcurrency: undefined }
  for (let i = 0; i < 3; i++) record(all, (job) => [2, 3].includes(got.length) && fail(job), got)
  await pause(3_500)
  expect([got.join(" "), await rows()]).toEqual(["0 1 1 1 2 low", []])
})

test("a retry holds no other group back, and its own only until it is cancelled", async () => {
  const { jobs } = start()
  const id = await jobs.send("first", { group })
  await sendAll("second")
  const got = record({ keepOrder: true, retry: "1h" }, failFirst)
  await pause(70_000)
  await jobs.send("other", { group: "b" })
  await pause(10)
  await jobs.cancel(id)
  await pause(10)
  expect([got, await rows()]).toEqual([["first", "other", "second"], []])
})

test("a busy consumer takes first what another one has put back before its head", async () => {
  await sendAll("0", "1", "2")
  const stopping = start().jobs.consume(never, { stopTimeout: "0s" })
  await pause(10_000)
  const got = record({}, () => pause(1_000))
  await pause(10)
  await stopping.stop()
  // This one handles the promotion, and has no place for the message.
  await start().jobs.send("urgent", { priority: 1 })
  record({}, never)
  await pause(2_500)
  expect(got).toEqual(["1", "0", "2"])
})

test("the rows of a group whose messages an older package has ended hold nothing back, and are deleted", async () => {
  const table = start().db.in(work.messages)
  const other = laneOf({ group: "b" })
  await table.put(queueKeys.hold(laneOf({ group, priority: 100 })), [queueKeys.waiting(9e12, [1n, 1])])
  await table.put(queueKeys.front(other), [queueKeys.waiting(other, [1n, 1])])
  await sendAll("0")
  const got = record({ keepOrder: true })
  await pause(10)
  expect(got).toEqual(["0"])
  world().block(60_000)
  await pause(10)
  expect(await rows()).toEqual([])
})

test("keepOrder must be a boolean", () => {
  expect(() => record({ keepOrder: "yes" })).toThrow('keepOrder must be true or false, got "yes"')
})

test.each([
  ["is slow", () => pause(500).then(() => "free"), [4, 1, 2, 3]],
  ["fails", () => pause(500).then(() => crypto.randomUUID()), [4, 2, 3]],
  ["outlasts the timeout", never, [4, 2, 3]]
])("a message whose read %s holds back only the later ones of its group", async (_, wait, expected) => {
  const { db } = start()
  const n = z.number()
  const plan = z
    .string()
    .prefault("free")
    .transform((name) => (name === "free" ? wait() : name))
  const [older, newer] = [{ n }, { n, plan }].map((fields) => db.in(queue("events", { value: z.object(fields) })))
  await older.send({ n: 1 }, { group })
  for (const n of [2, 3, 4]) await newer.send({ n, plan: "paid" }, { group: n === 4 ? "other" : group })
  const got = []
  newer.consume(({ value }) => got.push(value.n), { attempts: 1, concurrency: 4, timeout: "2s" })
  await pause(5_000)
  expect(got).toEqual(expected)
})
