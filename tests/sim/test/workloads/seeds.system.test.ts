/** Fixed seeds of the workloads without a plot. Scenarios and generic runs have their own tests. */
import { expect, test } from "bun:test"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { runSeed } from "../../src/runSeed.ts"
import { workloadNamed } from "../../src/workloads/index.ts"
import { fixedSeeds } from "./fixedSeeds.ts"

for (const [name, seeds] of Object.entries(fixedSeeds)) {
  for (const seed of ciOrHunt(seeds.slice(0, 1), seeds)) {
    test(`${name} seed ${seed}`, () => {
      const { failure, counts } = runSeed(workloadNamed(name)!, seed)
      expect(failure).toBeUndefined()
      expect(counts["operations"]).toBeGreaterThan(10)
      expect(counts["undecided"]).toBe(0)
    })
  }
}

// Any change of the code changes what a seed does, so this test takes as many as it needs.
test("deploys lose no write unseen, also when a container sets its unsent writes aside", () => {
  let copies = 0
  for (let seed = 1; seed <= 12 && copies === 0; seed++) {
    const { failure, counts } = runSeed(workloadNamed("deploys")!, seed)
    expect(failure).toBeUndefined()
    copies = counts["unsentCopies"] ?? 0
  }
  expect(copies).toBeGreaterThan(0)
}, 120_000)

test("a recovery after the loss of the scheduler waits for late stores, and turns failed ones away", () => {
  const unreached = new Set(["refusedForLateStores", "refusedComebacks"])
  for (let seed = 1; seed <= 40 && unreached.size > 0; seed++) {
    const { failure, counts } = runSeed(workloadNamed("recovery")!, seed)
    expect(failure).toBeUndefined()
    for (const name of unreached) if (counts[name] > 0) unreached.delete(name)
  }
  expect([...unreached]).toEqual([])
}, 120_000)

test.each(ciOrHunt([1], [1, 2]))(
  "standbys show whole transactions and catch up with seed %d",
  (seed) => {
    const { failure, counts } = runSeed(workloadNamed("standbys")!, seed)
    expect(failure).toBeUndefined()
    expect(counts["convergedRuns"]).toBe(1)
  },
  120_000
)

test.each(ciOrHunt([1], [1, 2]))("embedded watches miss no delayed write with seed %d", (seed) => {
  const { failure, counts } = runSeed(workloadNamed("embedded-watch")!, seed)
  expect(failure).toBeUndefined()
  expect(counts["embeddedWatchStarts"]).toBeGreaterThan(10)
})
