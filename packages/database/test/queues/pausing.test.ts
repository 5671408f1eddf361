import { expect, test } from "bun:test"
import { jobWorld, none } from "./jobWorld.ts"

const { pause, rows, start } = jobWorld()

test("a pause holds for all processes, and its calls take effect in their order", async () => {
  const [{ jobs }, other] = [start(), start()]
  expect(await jobs.status()).toEqual({ ...none, paused: false, oldestWaitingMs: 0 })
  expect(await Promise.all([jobs.pause(), jobs.pause(), jobs.resume(), jobs.pause()])).toEqual([
    true,
    false,
    true,
    true
  ])
  expect([await other.jobs.counts(), (await other.jobs.status()).paused]).toEqual([none, true])
  expect([await other.jobs.resume(), await jobs.resume(), await rows()]).toEqual([true, false, []])
})

test("the row of a pause has a kind that 0.4 knows, and lies before its messages", async () => {
  await start().jobs.pause()
  const [kind] = await rows()
  expect(kind).toMatch(/^(?:(?:dead|place|timer|kept)$|(?:id|dead|schedule):)/)
})

test("the oldest waiting message is as old as it has been due", async () => {
  const { jobs } = start()
  await jobs.send("later", { delay: "1m" })
  expect(await jobs.status()).toEqual({ ...none, delayed: 1, paused: false, oldestWaitingMs: 0 })
  await pause(90_000)
  await jobs.send("now")
  const { oldestWaitingMs, waiting } = await jobs.status()
  expect([waiting, Math.round(oldestWaitingMs / 1_000)]).toEqual([2, 30])
})
