/** Simulated clusters that split, merge and change their members, also under crashes, partitions and damage. */
import { expect, test } from "bun:test"
import { runSeed } from "../../src/runSeed.ts"
import { scenarios } from "../../src/workloads/scenarios/index.ts"
import { quickScenarios } from "./quickScenarios.ts"

test.each(quickScenarios)("%s", (name) => {
  const scenario = scenarios.find((one) => one.name === name)
  expect(scenario).toBeDefined()
  // Fixed seed: the hunt gives these scenarios new seeds through scenarios.system.test.ts.
  const { failure, counts } = runSeed(scenario, 1)
  expect(failure).toBeUndefined()
  expect(counts["undecided"]).toBe(0)
})
