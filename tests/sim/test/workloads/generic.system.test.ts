/** The generic runs, and tests that their checks find violations. */
import { expect, setDefaultTimeout, test } from "bun:test"
import { huntTest, sampleOf } from "../../../../scripts/sample.ts"
import type { Run } from "../../src/Run.ts"
import { runSeed } from "../../src/runSeed.ts"
import type { Workload } from "../../src/Workload.ts"
import { genericRuns, genericWorkloads } from "../../src/workloads/generic/index.ts"
import type { RunOptions } from "../../src/workloads/options.ts"

// The runs use virtual time. This timeout is for a busy machine.
setDefaultTimeout(120_000)

const seed = 11
const named = (name: string) => genericWorkloads.find((one) => one.name === `generic/${name}`)!
const everything = named("split-conf-change-snapshot-unreliable-recover-concurrent-partition")

test("there are 34 different generic runs", () => {
  expect(genericWorkloads).toHaveLength(34)
  expect(new Set(genericWorkloads.map(({ name }) => name)).size).toBe(34)
  expect(new Set(genericRuns.map(({ clients, faults }) => `${clients} ${[...faults].sort().join("")}`)).size).toBe(27)
})

/** CI runs the scripted plots, the simplest run with each kind of fault, and the run with all kinds at once. */
const simplest = ["", ..."UPRSCX"].map((fault) => genericRuns.find(({ faults }) => faults.includes(fault)))
const onlyInHunt = genericRuns.filter((run) => !simplest.includes(run)).map(({ name }) => named(name))

// Each run itself asserts that its faults have happened.
for (const workload of sampleOf(genericWorkloads, (one) => one === everything || !onlyInHunt.includes(one))) {
  test(workload.name, () => {
    const { failure, counts, virtualMs } = runSeed(workload, seed)
    expect(failure).toBeUndefined()
    expect(counts["operations"]).toBeGreaterThan(10)
    expect(counts["undecided"]).toBe(0)
    expect(virtualMs).toBeLessThan(40_000)
  })
}

huntTest("a seed with all kinds of faults gives the same run again", () => {
  const first = runSeed(everything, seed)
  expect(first.failure).toBeUndefined()
  expect(runSeed(everything, seed)).toEqual(first)
  expect(runSeed(everything, seed + 1).hash).not.toBe(first.hash)
})

/** The workload with another client, which calls `act` every 50 ms. */
const withOther = (workload: Workload, act: (other: ReturnType<Run["client"]>) => void): Workload => ({
  ...workload,
  play: (run) => {
    const other = run.client("other")
    run.world.repeat(
      () => 50,
      () => run.world.after(0, run.cluster.clients, () => (other.busy ? undefined : act(other)))
    )
    workload.play(run)
  }
})

huntTest("a lost write and a value that the client did not write are found", () => {
  const loses = withOther(named("basic"), (other) => other.delete("g00-0000", () => {}))
  expect(runSeed(loses, seed).failure).toContain("the acknowledged key g00-0000 is missing")
  const adds = withOther(named("basic"), (other) => other.put("g00-9999", () => {}))
  expect(runSeed(adds, seed).failure).toContain("g00-9999 was not written by this client, or is out of order")
  const changes = withOther(named("basic"), (other) => other.put("g00-0000", () => {}, "other"))
  expect(runSeed(changes, seed).failure).toContain('g00-0000 is "other" and should be "x 0 0 0 y')
})

huntTest("a log that is never compacted and a region that is not split are found", () => {
  const without = (change: Partial<RunOptions["store"]>) => (options: RunOptions) => ({
    ...options,
    store: { ...options.store, ...change }
  })
  const untrimmed = runSeed(named("snapshot-recover"), seed, { change: without({ logGcIntervalMs: 1_000_000 }) })
  expect(untrimmed.failure).toContain("every log is compacted to twice its limit")
  const whole = runSeed(named("split-recover"), seed, { change: without({ regionMaxBytes: 1 << 20 }) })
  expect(whole.failure).toContain("not within 10000 ms: a region is split")
})
