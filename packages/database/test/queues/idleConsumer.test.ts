/** A consumer with spare capacity runs no take in vain, and still misses no message. */
import { expect, test } from "bun:test"
import { jobWorld, work } from "./jobWorld.ts"

const { nowMs, pause, start, world } = jobWorld()

/** The transactions of a consumer for messages that become due together, while it waits. */
const transactionsFor = async (groups: ReadonlyArray<string | undefined>, jobMs: number): Promise<number> => {
  const [{ jobs }, worker] = [start(), start()]
  const at = new Date((await nowMs()) + 1_050)
  for (const group of groups) await jobs.send("reminder", { at, ...(group && { group }) })
  let done = 0
  const handle = async () => {
    if (jobMs > 0) await pause(jobMs)
    done++
  }
  worker.jobs.consume(handle, { concurrency: 8 })
  await pause(1_040)
  worker.cost.runs = 0
  await pause(60)
  expect(done).toBe(groups.length)
  return worker.cost.runs
}

test.each([0, 20])("a plain job of %d ms costs one take to lease it and one to delete it", async (jobMs) => {
  expect(await transactionsFor([undefined], jobMs)).toBe(2)
})

test.each([0, 20])("a delayed job of %d ms in a group also costs a take, a scan and a move", async (jobMs) => {
  expect(await transactionsFor(["a"], jobMs)).toBe(5)
})

test("four groups have a move each, and share three takes and one scan", async () => {
  expect(await transactionsFor(["a", "b", "c", "d"], 0)).toBe(8)
})

test("a message that becomes due soon after a take starts on time", async () => {
  const { jobs } = start()
  const firstMs = (await nowMs()) + 1_000
  for (const afterMs of [0, 30, 250]) await jobs.send("x", { at: new Date(firstMs + afterMs) })
  const starts: Array<number> = []
  const handle = async () => {
    starts.push((await nowMs()) - firstMs)
    await pause(500)
  }
  jobs.consume(handle, { concurrency: 8 })
  await pause(2_000)
  expect(starts).toEqual([0, 30, 250])
})

test.each([{}, { group: "a" }])("a message that is sent during a take ends the next wait: %j", async (options) => {
  const { jobs } = start()
  let duringTake: (() => Promise<void>) | undefined
  const { store } = world()
  const transaction: typeof store.transaction = async (body, limits) => {
    const result = await store.transaction(body, limits)
    const once = duringTake
    duringTake = undefined
    await once?.()
    return result
  }
  const got: Array<string> = []
  const slow = world().process({}, { transaction }).in(work)
  slow.consume(({ value }) => pause(500 * got.push(value)), { concurrency: 8 })
  await jobs.send("first", { ...options, delay: "1h" })
  await pause(1_050)
  duringTake = async () => {
    await jobs.send("during", options)
    await pause(20)
  }
  await jobs.send("before", options)
  await pause(50)
  expect(got).toEqual(["before", "during"])
})

test("a job of the last take that is postponed starts again on time", async () => {
  const { jobs } = start()
  await jobs.send("x", { delay: "1s" })
  const attempts: Array<number> = []
  jobs.consume(
    async (job) => {
      if (attempts.push(await nowMs()) > 1) return
      await job.postpone("30ms")
      await pause(10)
    },
    { concurrency: 8 }
  )
  await pause(1_500)
  expect(attempts.map((atMs) => atMs - Math.min(...attempts))).toEqual([0, 30])
})

test("a take among recent messages does not read ahead, because the next take reads them again", async () => {
  const [{ jobs }, worker] = [start(), start()]
  for (let i = 0; i < 40; i++) await jobs.send("x")
  const scanned: Array<number> = []
  worker.jobs.consume(() => scanned.push(worker.cost.scanned))
  await pause(50)
  expect([scanned.length, Number(scanned[11]) - Number(scanned[10])]).toEqual([40, 2])
})

test("a message that the consumer took last ends its wait when another process makes it due again", async () => {
  const { jobs } = start()
  const id = await jobs.send("x")
  let runs = 0
  start().jobs.consume((job) => runs++ === 0 && job.postpone("1h"), { concurrency: 8 })
  await pause(2_000)
  await jobs.runNow(id)
  await pause(20)
  expect(runs).toBe(2)
})
