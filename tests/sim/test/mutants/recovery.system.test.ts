/** The first seed of its scenario, or one of the first forty of its workload, finds each planted bug of the recovery. */
import { expect, test } from "bun:test"
import { sampleOf } from "../../../../scripts/sample.ts"
import { inRecovery } from "../../src/mutants/inRecovery.ts"
import { run } from "./runSim.ts"

for (const [name, { workload }] of sampleOf(Object.entries(inRecovery), (_, at) => at === 0)) {
  test(name, () => {
    const seeds = workload.startsWith("scenario/") ? ["--seed", "1"] : ["--seeds", "1..41"]
    const { exitCode, out } = run(...seeds, "--workload", workload, "--mutant", name)
    expect(out).toMatch(new RegExp(`${workload} seed \\d+ FAILED`))
    expect(out).not.toMatch(/FAILED.*(Reference|Type|Syntax)Error/)
    expect(exitCode).toBe(1)
  }, 120_000)
}
