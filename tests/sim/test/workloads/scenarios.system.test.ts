/** Runs every scenario once, and in `bun run hunt` with two new seeds. By hand: `bun run sim --workload scenario/NAME --seeds 1..50`, or `weak/NAME`. */

import { expect, test } from "bun:test"
import { inPart } from "../../../../scripts/hunt/part.ts"
import { newSeed } from "../../../../scripts/testSeed.ts"
import { runSeed } from "../../src/runSeed.ts"
import { scenarios } from "../../src/workloads/scenarios/index.ts"
import { quickScenarios } from "./quickScenarios.ts"

// Not the new seed itself, with which determinism.hunt.test.ts runs every scenario.
const seeds = newSeed === undefined ? [1] : [newSeed + 1, newSeed + 2]

for (const scenario of inPart(scenarios)) {
  // quickScenarios.test.ts runs these with the same seed.
  if (newSeed === undefined && quickScenarios.includes(scenario.name)) continue
  test(scenario.name, () => {
    for (const seed of seeds) {
      const { failure, counts } = runSeed(scenario, seed)
      expect(failure, `seed ${seed}`).toBeUndefined()
      expect(counts["undecided"]).toBe(0)
    }
  })
}

test("the names of scenarios are unique", () => {
  expect(new Set(scenarios.map(({ name }) => name)).size).toBe(scenarios.length)
})
