/** Runs workloads with new seeds. It belongs to `bun run hunt`: a failure is a discovery, and says nothing about the last change. */
import { expect, test } from "bun:test"
import { Rng } from "@reefkv/sim-world/internal"
import { runSeed } from "../../src/index.ts"
import { workloadNamed, workloads } from "../../src/workloads/index.ts"

const { REEFKV_SEED, REEFKV_SIM_SEED } = process.env
const base = Number(REEFKV_SIM_SEED ?? REEFKV_SEED ?? Date.now() % 1_000_000_000)
const rng = new Rng(`random set ${base}`)
const drawn = ["mix", "mix", "small", "lifecycle", "raw", "ttl", "health", "backup", "deploys", "durable"].map(
  (name) => workloadNamed(name)!
)
const others = rng.shuffle(workloads.filter((one) => !drawn.includes(one))).slice(0, 10)

console.log(`random set ${base}: REEFKV_SIM_SEED=${base} bun test packages/sim/test/workloads/random.hunt.test.ts`)

for (const [i, workload] of [...drawn, ...others].entries()) {
  const seed = base + i
  test(`${workload.name} seed ${seed}`, () => {
    expect(runSeed(workload, seed).failure).toBeUndefined()
  })
}
