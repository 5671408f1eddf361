/** Fixed seeds of the workloads without a plot. Scenarios and generic runs have their own tests. */
import { expect, test } from "bun:test"
import { runSeed } from "../../src/index.ts"
import { workloadNamed } from "../../src/workloads/index.ts"

const fixed: Readonly<Record<string, ReadonlyArray<number>>> = {
  mix: [4, 8, 12, 13, 15, 16, 19, 20],
  small: [1, 2, 3],
  lifecycle: [1, 3, 20],
  changes: [1, 2, 3, 4],
  raw: [1, 2, 3, 4],
  ttl: [1, 2, 3, 4],
  watch: [3, 72],
  backup: [11, 12],
  swaps: [1, 2],
  "narrow-links": [1],
  group: [1, 4, 6],
  snapshots: [1797504794001]
}

for (const [name, seeds] of Object.entries(fixed)) {
  for (const seed of seeds) {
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
