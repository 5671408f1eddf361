/** The fault `lateRequests` of `simulate`. */
import { expect, test } from "bun:test"
import { simulate } from "../../../packages/reefkv/src/testing.ts"

const add = async (db, { state }) => {
  for (let i = 0; i < 10; i++) {
    state.begun++
    await db.add(["visits"], 1n)
    state.done++
  }
}
const options = {
  seeds: 3,
  state: () => ({ begun: 0n, done: 0n }),
  processes: { ada: add, bob: add },
  check: async (db, { state }) => {
    const total = await db.total(["visits"])
    expect([total >= state.done, total <= state.begun]).toEqual([true, true])
  }
}

test("late requests are off by default, and the report counts them only if they are on", async () => {
  const usual = await simulate(options)
  expect(usual.faults).not.toHaveProperty("lateRequests")
  expect(await simulate({ ...options, faults: { lateRequests: false } })).toEqual(usual)
  const late = await simulate({ ...options, faults: { lateRequests: true } })
  expect(late.faults.lateRequests).toBeGreaterThan(0)
  expect(late.seeds).not.toEqual(usual.seeds)
}, 120_000)

test("the option must be a boolean", async () => {
  const error = await simulate({ ...options, faults: { lateRequests: 1 } }).catch((thrown) => thrown)
  expect(error.message).toContain("faults.lateRequests must be true or false")
})
