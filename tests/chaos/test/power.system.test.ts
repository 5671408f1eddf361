/** A short run of `bun run chaos:power`. */
import { expect } from "bun:test"
import { ciOrHunt, isHunt } from "../../../scripts/sample.ts"
import { play } from "../src/power/play.ts"
import { tracedTest } from "./tracedTest.ts"

const options = { seed: "test", states: 3 }
/** A run with tiny limits has a share of 20. So CI builds 12 states, which one process checks. */
const tinyOptions = { ...options, states: ciOrHunt(0.6, 3) }

for (const scenario of [
  "sqlite/reused-journals",
  "rocksdb/tiny-limits",
  "sqlite/first-open",
  ...ciOrHunt([], ["rocksdb/first-open", "upgrade/killed", "upgrade/closed", "control/sqlite-full"])
]) {
  tracedTest(`${scenario} loses nothing in a power loss`, async () => {
    const { errors, states } = await play(scenario, /tiny|reused/.test(scenario) ? tinyOptions : options)
    expect(errors).toEqual([])
    expect(states).toBeGreaterThanOrEqual(6)
  })
}

if (isHunt) {
  tracedTest("a salvage that reports nothing has every acknowledged write", async () => {
    expect(await play("salvage/sample", { ...options, states: 20 })).toEqual({ errors: [], failedStates: 0, states: 2 })
  })
}

for (const scenario of ciOrHunt(["control/no-syncs"], ["control/sqlite-off", "control/no-syncs"])) {
  tracedTest(`${scenario} loses acknowledged writes, and the check finds that`, async () => {
    const { errors, failedStates } = await play(scenario, options)
    expect(errors).toEqual([])
    expect(failedStates).toBeGreaterThan(0)
  })
}
