/** CI runs every workload of the simulator. A new one needs seeds in fixedSeeds.ts, or a test of its own. */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { tierOf } from "../../../../scripts/tiers.ts"
import { applications } from "../../src/applications/index.ts"
import { runners } from "../../src/runners.ts"
import { disturbedWorkloads } from "../../src/workloads/disturbed/index.ts"
import { genericWorkloads } from "../../src/workloads/generic/index.ts"
import { scenarios } from "../../src/workloads/scenarios/index.ts"
import { fixedSeeds } from "./fixedSeeds.ts"

/** A workload, the test file that runs it, and the code that does so. */
type Claim = readonly [workload: string, file: string, code: string]

const ofTransactions = (workload: string, code: string): Claim => [workload, "transactions.system.test.ts", code]
const ofScenarios = (workload: string): Claim => [workload, "scenarios.system.test.ts", "of inPart(scenarios))"]

const claims: ReadonlyArray<Claim> = [
  ...Object.entries(fixedSeeds)
    .filter(([, seeds]) => seeds.length > 0)
    .map(([name]): Claim => [name, "seeds.system.test.ts", "of Object.entries(fixedSeeds))"]),
  ...scenarios.map(({ name }) => ofScenarios(name)),
  // The generic runs are one workload with several lists of faults. CI runs each fault.
  ...genericWorkloads.map(({ name }): Claim => [name, "generic.system.test.ts", "of sampleOf(genericWorkloads,"]),
  ...disturbedWorkloads.map(({ name }): Claim => [name, "disturbed.system.test.ts", "of disturbedWorkloads)"]),
  ...applications.map(({ name }): Claim => [name, "../applications/applications.system.test.ts", `["${name}", [`]),
  ...["bank", "append", "dual"].map((name) => ofTransactions(name, "of [bank, append, dual])")),
  ...["reshape", "serializable", "reservations", "lookups"].map((name) =>
    ofTransactions(name, `runSeed(${name}, seed)`)
  ),
  ofTransactions("single-writes", "runSeed(singleWrites, seed)"),
  ofTransactions("older-clients", "runSeed(olderClients, seed)"),
  ["late/append", "late.system.test.ts", '["append", '],
  ["rot", "../disk/disk.system.test.ts", "runSeed(rot, seed"],
  ["health", "health.system.test.ts", "runSeed(health, seed)"],
  ["embedded-watch", "seeds.system.test.ts", 'runSeed(workloadNamed("embedded-watch")'],
  ["deploys", "seeds.system.test.ts", 'runSeed(workloadNamed("deploys")'],
  ["standbys", "seeds.system.test.ts", 'runSeed(workloadNamed("standbys")'],
  ["durable", "durable.test.ts", 'runSeed(workloadNamed("durable")']
]

/** Only the hunt runs these. CI runs the same plot for a shorter time. */
const shorterForms: Readonly<Record<string, string>> = { "aging/year": "scenario/gc/three-weeks-of-churn" }

const withoutTest = (names: ReadonlyArray<string>, some: ReadonlyArray<Claim>): ReadonlyArray<string> => {
  // The formatter may break the code into lines.
  const packed = (code: string): string => code.replace(/\s+/g, "")
  const holds = ([, file, code]: Claim): boolean =>
    tierOf(file) !== "hunt" && packed(readFileSync(join(import.meta.dir, file), "utf8")).includes(packed(code))
  const tested = new Set(some.filter(holds).map(([name]) => name))
  return names.filter((name) => !tested.has(shorterForms[name] ?? name))
}

test("every workload has a test in CI", () => {
  // All `late/…` add the same fault to a workload that CI runs, so CI runs only some of them.
  const names = runners.map(({ name }) => (name.startsWith("late/") ? "late/append" : name))
  expect(withoutTest(names, claims)).toEqual([])
})

test("a workload is noticed if it is new, if its test is gone, or if only the hunt runs that test", () => {
  const some: ReadonlyArray<Claim> = [
    ["gone", "durable.test.ts", "runSeed(gone"],
    ["mix", "../determinism.hunt.test.ts", "runSeed(mix"],
    ["durable", "durable.test.ts", "runSeed("]
  ]
  expect(withoutTest(["new", "gone", "mix", "durable"], some)).toEqual(["new", "gone", "mix"])
})
