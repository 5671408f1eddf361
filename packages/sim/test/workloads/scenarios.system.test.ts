/** Runs every scenario once, and in `bun run hunt` with two more seeds. By hand: `bun run sim --workload scenario/NAME --seeds 1..50`, or `weak/NAME`. */
import { expect, test } from "bun:test"
import { runSeed } from "../../src/index.ts"
import { scenarios } from "../../src/workloads/scenarios/index.ts"

const { REEFKV_SEED } = process.env
const seeds = REEFKV_SEED === undefined ? [1] : [1, 2, Number(REEFKV_SEED)]

for (const scenario of scenarios) {
  test(scenario.name, () => {
    for (const seed of seeds) {
      const { failure, counts } = runSeed(scenario, seed)
      expect(failure).toBeUndefined()
      expect(counts["undecided"]).toBe(0)
    }
  })
}

test("the names of scenarios are unique", () => {
  expect(new Set(scenarios.map(({ name }) => name)).size).toBe(scenarios.length)
})
