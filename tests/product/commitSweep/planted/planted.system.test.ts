/** Each planted bug breaks a rule in its case, and the same case keeps all rules without the bug. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { sampleOf } from "../../../../scripts/sample.ts"
import { changedBy } from "../../../sim/src/mutants/plant.ts"
import { plantedBugs } from "./plantedBugs.ts"
import { runCase } from "./runCase.ts"

const cases = plantedBugs.map((bug) => [bug.name, bug] as const)

test.each(cases)(
  "without the bug: %s",
  async (_, bug) => {
    expect(await runCase(bug)).toEqual([])
    expect(changedBy(bug).size).toBeGreaterThan(0)
  },
  120_000
)

test.each(sampleOf(cases, (_, at) => at === 0))(
  "with the bug: %s",
  async (name, bug) => {
    const child = Bun.spawn([process.execPath, join(import.meta.dir, "findPlanted.ts"), name], { stderr: "inherit" })
    expect(await child.stdout.text()).toContain(bug.breaks)
    expect(await child.exited).toBe(0)
  },
  120_000
)
