/** Consumers and locks wake on a commit itself. On TiKV the tests run without any resolved timestamp. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { queue, unchecked } from "../../../reefkv/src/index.ts"

let world: VirtualStore
beforeEach(async () => {
  world = await virtualStore()
  world.front?.hooks.resolveEvery(Number.POSITIVE_INFINITY)
})
afterEach(() => world.close())

test("each waiting consumer of a process wakes when a job is sent", async () => {
  const jobs = queue("jobs", { value: unchecked() })
  const [worker, sender] = [world.process(), world.process()]
  const started: Array<string> = []
  const handle = async ({ value }) => {
    started.push(value)
    await world.clock.pause(1_000)
  }
  for (const value of ["first", "second"]) {
    worker.in(jobs).consume(handle, { concurrency: 1 })
    await world.clock.pause(300)
    await sender.in(jobs).send(value)
    await world.clock.pause(20)
    expect(started.at(-1)).toBe(value)
  }
})

test("a lock passes to the next process when it is released", async () => {
  const times: Array<number> = []
  const hold = () =>
    world.process().lock(["report"], { ttl: "30s", wait: "1m" }, async () => {
      times.push(world.clock.nowMs())
      await world.clock.pause(300)
    })
  await Promise.all([hold(), hold()])
  expect(times[1] - times[0]).toBeWithin(300, 320)
})
