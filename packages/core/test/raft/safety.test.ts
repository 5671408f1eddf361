/** The safety properties of Raft in randomly driven groups; see support/World.ts. */
import { describe, expect, test } from "bun:test"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { World, type WorldOptions } from "./support/World.ts"

/** A longer search: `REEFKV_SEED=7 RAFT_RUNS=2000 RAFT_STEPS=12000 bun test packages/core/test/raft/safety.test.ts`. */
const runs = Number(process.env["RAFT_RUNS"] ?? ciOrHunt(8, 20))
const steps = Number(process.env["RAFT_STEPS"] ?? 4000)
const base: WorldOptions = {
  voters: 3,
  spares: 2,
  preVote: true,
  checkQuorum: true,
  readOnly: "safe",
  loss: 0.03,
  crash: 0.01
}
const worlds: ReadonlyArray<readonly [string, Partial<WorldOptions>]> = [
  ["pre-vote and check quorum", {}],
  ["lease reads", { readOnly: "leaseBased" }],
  ["neither pre-vote nor check quorum", { preVote: false, checkQuorum: false }],
  ["check quorum without pre-vote", { preVote: false }],
  ["pre-vote without check quorum", { checkQuorum: false }],
  ["many lost messages", { loss: 0.2, readOnly: "leaseBased" }],
  ["many crashes", { crash: 0.05, readOnly: "leaseBased" }],
  ["one voter that grows", { voters: 1, spares: 4 }],
  ["two voters", { voters: 2, spares: 1, readOnly: "leaseBased" }],
  ["five voters, no spares", { voters: 5, spares: 0, readOnly: "leaseBased" }]
]

describe("a randomly driven group", () => {
  for (const [name, options] of worlds) {
    test(`is safe, and commits again after recovery, with ${name}`, async () => {
      const totals: Record<string, number> = {}
      await fc.assert(
        fc.property(fc.integer({ min: 0, max: 2 ** 31 }), (life) => {
          const world = new World(life, { ...base, ...options })
          for (let i = 0; i < steps; i++) world.step()
          if (!world.recovers()) throw new Error("no leader commits after everything healed")
          for (const [key, count] of Object.entries(world.seen)) totals[key] = (totals[key] ?? 0) + count
        }),
        {
          numRuns: runs,
          endOnFailure: true,
          noDefaultPlugins: true,
          plugins: [fc.defaultReporter({ includeErrorInReport: true })]
        }
      )
      // The runs must have exercised the interesting cases.
      if (process.env["RAFT_TOTALS"]) console.log(name, JSON.stringify(totals))
      expect(totals["commits"]).toBeGreaterThan(runs)
      expect(totals["leaders"]).toBeGreaterThan(runs)
      expect(totals["reads"]).toBeGreaterThan(0)
      if (options.spares !== 0) expect(totals["confChanges"]).toBeGreaterThan(0)
    }, 1_800_000)
  }
})
