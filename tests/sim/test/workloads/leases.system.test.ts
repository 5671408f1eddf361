/** The checkers of leases only observe. fixedSeeds.ts has the seeds of the workloads themselves. */
import { expect, test } from "bun:test"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { runSeed } from "../../src/runSeed.ts"
import { workloadNamed } from "../../src/workloads/index.ts"

test.each(ciOrHunt(["leases/regions"], ["leases/regions", "leases/schedulers"]))(
  "a run of %s is the same without the checkers",
  (name) => {
    const checked = runSeed(workloadNamed(name), 3)
    const unchecked = runSeed(workloadNamed(name), 3, {
      watch: (run) => {
        run.world.afterStep = undefined
        run.afterEveryStep = () => {}
      }
    })
    expect(checked.failure).toBeUndefined()
    expect(checked.counts["replays"]).toBeGreaterThan(0)
    expect(unchecked.hash).toBe(checked.hash)
  },
  120_000
)
