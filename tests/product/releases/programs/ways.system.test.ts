/** One random program in each way to open a database. `main.ts --ways` runs more. */
import { expect, test } from "bun:test"
import { scaled } from "../../../../packages/node/src/testing/deadlines.ts"
import { seedOr } from "../../../../scripts/testSeed.ts"
import { root } from "../../../../scripts/tiers.ts"
import { sampledWayCases } from "./cases.ts"
import { compareWays } from "./compareWays.ts"

test(
  "a program behaves alike in memory, in a shared directory and on a node, and stdout stays empty",
  async () => {
    const problems: Array<string> = []
    const onCase = (name, own) => problems.push(...own.map((problem) => `${name}: ${problem}`))
    const { totals } = await compareWays({ today: root, cases: sampledWayCases(seedOr(0)), onCase })
    expect(problems).toEqual([])
    expect(totals.calls).toBeGreaterThan(0)
  },
  scaled(300_000)
)
