/** One seed of each disturbance. The hunt runs new ones. */
import { expect, test } from "bun:test"
import { runSeed } from "../../src/runSeed.ts"
import { disturbedWorkloads } from "../../src/workloads/disturbed/index.ts"

/** Besides the seed, the counts that show that the run has disturbed something and applied its checks. */
const runs = {
  "disturbed/read-errors": [1, "failedReads"],
  "disturbed/read-outages": [1, "failedReads"],
  "disturbed/scheduler-read-errors": [1, "failedReads", "protectedCalls"],
  "disturbed/full-disk": [1, "moves", "protectedCalls"],
  "disturbed/nearly-full-disk": [1, "moves", "protectedCalls"],
  "disturbed/slow-link": [1, "statusNotWell", "protectedCalls"],
  "disturbed/slow-client": [1, "protectedCalls"],
  "disturbed/pauses": [1, "statusNotWell", "protectedCalls"],
  "disturbed/restarts": [1, "protectedCalls"]
}

for (const workload of disturbedWorkloads) {
  test(workload.name, () => {
    const [seed, ...names] = runs[workload.name]
    const { counts, failure } = runSeed(workload, seed)
    expect(failure).toBeUndefined()
    expect(counts["undecided"]).toBe(0)
    expect([...names, "backups"].filter((name) => !(counts[name] > 0))).toEqual([])
  }, 120_000)
}
