/** The same seed gives the same run, also in another process. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { runSeed } from "../src/index.ts"
import { workloads } from "../src/workloads/index.ts"
import { mix } from "../src/workloads/mix.ts"

const main = join(import.meta.dir, "../src/main.ts")
const inAnotherProcess = (seed: number): string => {
  const { stdout } = Bun.spawnSync(["bun", main, "--seeds", `${seed}..${seed + 1}`])
  return stdout.toString().trim().split("\n").at(-1) ?? ""
}

test("a seed gives the same trace again after another run in the same process", () => {
  const first = runSeed(mix, 11)
  runSeed(mix, 12)
  expect(runSeed(mix, 11)).toEqual(first)
  expect(first.failure).toBeUndefined()
})

test("two seeds give different runs", () => {
  expect(runSeed(mix, 11).hash).not.toBe(runSeed(mix, 12).hash)
})

test("two processes print the same hash for a seed, in the last line", () => {
  const here = inAnotherProcess(11)
  expect(here).toMatch(/^hash [0-9a-f]{16}$/)
  expect(inAnotherProcess(11)).toBe(here)
})

/** All workloads in `bun run hunt`, which sets a seed; otherwise only some. */
const isTwice = (at: number): boolean => process.env["REEFKV_SEED"] !== undefined || at < 5 || at % 12 === 0

for (const workload of workloads.filter((_, at) => isTwice(at))) {
  test(`${workload.name}: the same seed gives the same run`, () => {
    const first = runSeed(workload, 1)
    expect(runSeed(workload, 1)).toEqual(first)
    expect(first.failure).toBeUndefined()
  })
}
