/** Programs that watch a run, such as the page of apps/tab, must not change it. */
import { expect, test } from "bun:test"
import { runSeed } from "../src/runSeed.ts"
import { workloadNamed } from "../src/workloads/index.ts"

test("a run with an observer has the same hash, and the observer sees transactions", () => {
  const scenario = workloadNamed("scenario/txn/lock-expires-under-its-client")!
  const steps = new Set<string>()
  const watched = runSeed(scenario, 1, {
    watch: ({ cluster }) => {
      cluster.checkers.push({ onTransactionStep: ({ step }) => steps.add(step) })
    }
  })
  expect(watched.hash).toBe(runSeed(scenario, 1).hash)
  expect([...steps]).toContain("lock")
})
