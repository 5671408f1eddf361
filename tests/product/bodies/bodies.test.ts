/**
 * Generated transactions that start overlapping calls at once, beside a rival, compared with a model (model.ts).
 * `REEFKV_SEED=N` begins at the seed N, and runs more seeds.
 */
import { expect, test } from "bun:test"
import { seedRange } from "../../../scripts/testSeed.ts"
import { runBody } from "./runBody.ts"

test("overlapping calls give the results of the same calls in their order", async () => {
  const seen = new Set<string>()
  for (const seed of seedRange(15_000, { fixed: 200 })) {
    const { broken, outcome, runs, trace } = await runBody(seed)
    expect(broken, `seed ${seed}\n${trace.join("\n")}`).toEqual([])
    seen.add(`${outcome} ${runs === 1 ? "at once" : "after a conflict"}`)
  }
  expect([...seen].sort()).toEqual([
    "committed after a conflict",
    "committed at once",
    "exists after a conflict",
    "exists at once"
  ])
}, 900_000)

// Fixed seed: a rerun's function locks the key of its rerun lock at that lock's own timestamp.
test.each([944, 2665])("the release of a rerun lock leaves the function's lock (seed %d)", async (seed) => {
  expect((await runBody(seed)).broken).toEqual([])
})
