/** A renewal can outlast its timeout while it finds out whether it has committed. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import type { Kv } from "@reefkv/client"
import { type VirtualStore, virtualStore } from "../../../../tests/product/virtualStore.ts"
import { queue, unchecked } from "../../../reefkv/src/index.ts"

const work = queue("work", { value: unchecked<string>() })

let world: VirtualStore
beforeEach(async () => {
  world = await virtualStore()
})
afterEach(() => world.close())

test.each([
  ["after the end of the lease aborts the job's signal at that end", 22_000, { isAborted: true, ranMs: 30_000 }],
  ["just before the end of the lease keeps the job running", 19_900, { isAborted: false, ranMs: 60_000 }]
])("a renewal that is answered %s", async (_, delayMs, expected) => {
  let isSlow = false
  const transaction: Kv["transaction"] = async (body, options) => {
    // The first renewal begins after 10 s, and has the rest of the lease as its timeout.
    const isDelayed = isSlow && options?.timeoutMs === 20_000
    if (isDelayed) isSlow = false
    const result = await world.store.transaction(body, options)
    if (isDelayed) await world.clock.pause(delayMs)
    return result
  }
  const jobs = world.process({}, { transaction }).in(work)
  await jobs.send("report")
  const ran = Promise.withResolvers()
  jobs.consume(async ({ signal }) => {
    const startMs = world.clock.nowMs()
    isSlow = true
    await world.clock.pause(60_000, signal)
    ran.resolve({ isAborted: signal.aborted, ranMs: world.clock.nowMs() - startMs })
  })
  expect(await ran.promise).toEqual(expected)
})
