/** The first seed of its scenario finds each planted bug of the recovery. */
import { expect, test } from "bun:test"
import { inRecovery } from "../../src/mutants/inRecovery.ts"
import { run } from "./runSim.ts"

for (const [name, { workload }] of Object.entries(inRecovery)) {
  test(name, () => {
    const { exitCode, out } = run("--seed", "1", "--workload", workload, "--mutant", name)
    expect(out).toContain(`${workload} seed 1 FAILED`)
    expect(out).not.toMatch(/FAILED.*(Reference|Type|Syntax)Error/)
    expect(exitCode).toBe(1)
  }, 120_000)
}
