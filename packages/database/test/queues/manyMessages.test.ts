/** Queues with many groups, or with many delayed messages. */
import { expect, test } from "bun:test"
import { laneOf } from "../../src/format/lanes.ts"
import { jobWorld, never, none, work } from "./jobWorld.ts"

const { pause, rows, start } = jobWorld()

const sendAll = (count: number, optionsOf: (i: number) => object) =>
  start().db.transaction((tx) =>
    Promise.all(Array.from({ length: count }, (_, i) => tx.in(work).send(String(i), optionsOf(i))))
  )

test("a take reads no group that is still at its limit, and goes on when another process frees the slots", async () => {
  await sendAll(60, (i) => ({ group: String(i % 30) }))
  const gate = Promise.withResolvers<void>()
  const holder = start().jobs.consume(() => gate.promise, { concurrency: 30, groupConcurrency: 1 })
  await pause(10)
  const { cost, jobs } = start()
  const got = []
  jobs.consume(({ value }) => got.push(value), { groupConcurrency: 1 })
  await pause(10)
  cost.scanned = 0
  await sendAll(20, () => ({ group: "free" }))
  await pause(10)
  expect(got.length).toBe(20)
  expect(cost.scanned).toBeLessThan(4 * 20)
  void holder.stop()
  gate.resolve()
  await pause(10)
  expect([got.length, await rows()]).toEqual([50, []])
})

test("two groups with the same hash each keep their order and their limit", async () => {
  const groups = ["17e823e133c", "447d54643ee"]
  expect(laneOf({ group: groups[0] })).toBe(laneOf({ group: groups[1] }))
  const groupOf = [0, 0, 1, 0, 1, 1, 1, 0]
  await sendAll(8, (i) => ({ group: groups[groupOf[i]] }))
  const seen = groups.map(() => "")
  const handle = async ({ attempt, value }) => {
    seen[groupOf[value]] += value
    await pause(10 + Number(value))
    seen[groupOf[value]] += "."
    if (attempt === 1 && ["1", "2"].includes(value)) throw new Error("no")
  }
  for (const _ of groups) start().jobs.consume(handle, { concurrency: 3, keepOrder: true, retry: "50ms" })
  await pause(300)
  expect([seen, await rows()]).toEqual([["0.1.1.3.7.", "2.2.4.5.6."], []])
})

test.each([
  ["30s", "20s"],
  ["2h", "1h"]
])("counts finds the jobs with a lease of %s behind many messages with a delay of %s", async (lease, delay) => {
  await sendAll(300, (i) => ({ delay: i < 280 ? delay : "1d" }))
  await sendAll(4, (i) => ({ priority: i % 2 }))
  start().jobs.consume(never, { concurrency: 2, lease })
  await pause(10)
  start().jobs.consume(never, { lease: lease === "2h" ? "1m" : "1s" })
  await pause(10)
  expect(await start().jobs.counts()).toEqual({ ...none, waiting: 1, delayed: 300, running: 3 })
})
