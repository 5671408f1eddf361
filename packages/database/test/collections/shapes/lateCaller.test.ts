/** Calls share the read of a shape, and the store does not answer for a little longer than one timeout. */
import { expect, test } from "bun:test"
import { collection, KvError, unchecked } from "../../../../reefkv/src/index.ts"
import { virtualStore } from "../../../../reefkv/test/virtualStore.ts"

const rows = collection("rows", { key: [Number], value: unchecked() })
const timeoutMs = 15_000

const put = (db, id = -1) => db.in(rows).put([id], 1)

/** Returns the outcome of a call at each of the times, and how many reads have met the outage. */
const duringOutage = async (call, { isKnown, outageMs, startsMs }) => {
  await using world = await virtualStore()
  const { clock, store } = world
  let endMs = 0
  let reads = 0
  const snapshot = (options) => {
    const real = store.snapshot(options)
    const get = async (...args) => {
      const waitMs = endMs - clock.nowMs()
      if (waitMs > 0) {
        reads++
        await clock.pause(Math.min(waitMs, timeoutMs))
      }
      if (waitMs > timeoutMs) throw new KvError({ reason: "deadline", message: "timed out" })
      return real.get(...args)
    }
    return { ...real, get }
  }
  const db = world.process({ leaseMs: 100 }, { snapshot })
  await put(isKnown ? db : world.process())
  await clock.pause(200)
  endMs = clock.nowMs() + outageMs
  const outcomes = startsMs.map(async (ms) => {
    await clock.pause(ms)
    return call(db, ms).then(
      () => "done",
      ({ reason }) => reason
    )
  })
  return { outcomes: await Promise.all(outcomes), reads }
}

test.each([
  ["a write whose lease has ended", put, true],
  ["the first write of a definition", put, false],
  ["the first read of a definition", (db) => db.in(rows).get([1]), false]
])("%s does not fail with the timeout of an earlier call", async (_, call, isKnown) => {
  const { outcomes } = await duringOutage(call, { isKnown, outageMs: 16_000, startsMs: [0, 5_000, 14_000] })
  expect(outcomes).toEqual(["deadline", "done", "done"])
})

test("calls that wait for an outage start one read a second", async () => {
  const startsMs = Array.from({ length: 30 }, (_, i) => 90 * i)
  const { outcomes, reads } = await duringOutage(put, { isKnown: true, outageMs: 4_000, startsMs })
  expect([new Set(outcomes), reads]).toEqual([new Set(["done"]), 3])
})
