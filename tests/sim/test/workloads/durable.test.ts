import { expect, test } from "bun:test"
import { runSeed } from "../../src/runSeed.ts"
import { workloadNamed } from "../../src/workloads/index.ts"

test("durable containers lose nothing that they have acknowledged or shown", () => {
  const { counts, failure } = runSeed(workloadNamed("durable")!, 3)
  expect(failure).toBeUndefined()
  expect(counts["acknowledgedWrites"]).toBeGreaterThan(10)
}, 120_000)
