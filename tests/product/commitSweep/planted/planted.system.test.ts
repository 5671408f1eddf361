/** Each planted bug breaks a rule in its case, and the same case keeps all rules without the bug. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { plantedBugs } from "./plantedBugs.ts"
import { runCase } from "./runCase.ts"

test.each(plantedBugs.map((bug) => [bug.name, bug] as const))(
  "%s",
  async (name, bug) => {
    expect(await runCase(bug)).toEqual([])
    const child = Bun.spawn([process.execPath, join(import.meta.dir, "findPlanted.ts"), name], { stderr: "inherit" })
    expect(await child.stdout.text()).toContain(bug.breaks)
    expect(await child.exited).toBe(0)
  },
  120_000
)
