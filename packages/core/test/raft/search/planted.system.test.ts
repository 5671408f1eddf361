/** The search finds each planted bug. search.test.ts runs the same bounds without a bug. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { sampleOf } from "../../../../../scripts/sample.ts"
import { changedBy } from "../../../../../tests/sim/src/mutants/plant.ts"
import { plantedBugs } from "./plantedBugs.ts"

test("each planted bug fits the source", () => {
  for (const bug of plantedBugs) expect(changedBy(bug).size).toBeGreaterThan(0)
})

test.each(sampleOf(plantedBugs, (_, at) => at === 0).map(({ name, breaks }) => [name, breaks]))(
  "%s",
  async (name, breaks) => {
    const child = Bun.spawn([process.execPath, join(import.meta.dir, "findPlanted.ts"), name], { stderr: "inherit" })
    expect(await child.stdout.text()).toStartWith(breaks)
    expect(await child.exited).toBe(0)
  },
  120_000
)
