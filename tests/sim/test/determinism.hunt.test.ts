/** The same seed gives the same run, also in another process. */

import { expect, test } from "bun:test"
import { join } from "node:path"
import { Trace } from "@reefkv/sim"
import { inPart } from "../../../scripts/hunt/part.ts"
import { seedOr } from "../../../scripts/testSeed.ts"
import { runSeed } from "../src/runSeed.ts"
import { workloads } from "../src/workloads/index.ts"
import { mix } from "../src/workloads/mix.ts"

const main = join(import.meta.dir, "../src/main.ts")
const inAnotherProcess = (seed: number): string => {
  const { stdout } = Bun.spawnSync(["bun", main, "--seeds", `${seed}..${seed + 1}`])
  return stdout.toString().trim().split("\n").at(-1) ?? ""
}

test("a seed gives the same run after another one, which differs, and in another process", () => {
  const first = runSeed(mix, 1)
  expect(first.failure).toBeUndefined()
  expect(runSeed(mix, 2).hash).not.toBe(first.hash)
  expect(runSeed(mix, 1)).toEqual(first)
  // The last line is the hash of all runs.
  const all = new Trace(0)
  all.add(0, first.hash)
  expect(inAnotherProcess(1)).toBe(`hash ${all.hash()}`)
})

const seed = seedOr(1)

// The year is too long to run twice. `gc/three-weeks-of-churn` has the same plot.
for (const workload of inPart(workloads.filter(({ name }) => name !== "aging/year"))) {
  test(`${workload.name}: the same seed gives the same run`, () => {
    const first = runSeed(workload, seed)
    expect(runSeed(workload, seed)).toEqual(first)
    expect(first.failure).toBeUndefined()
  })
}
