/** `bun run sim mutants` finds bugs with different checkers, and prints their failures. */
import { expect, test } from "bun:test"
import { run } from "./runSim.ts"

/** Mutants that their first seeds find, by different checkers. `bun run sim mutants` tests all. */
const quick: ReadonlyArray<readonly [name: string, says: string | RegExp]> = [
  ["split-without-version", "means two things"],
  ["conf-ver-not-raised", "means two things"],
  ["answered-twice", "answered a write twice"],
  ["two-changes-in-force", "the applied entry"],
  ["timestamp-without-lease", "is not above"],
  ["ids-not-saved", /(is|was) (given|allocated) twice|means two things/]
]

test("the search finds mutants and prints the failure", () => {
  const { out, exitCode } = run("mutants", ...quick.map(([name]) => name))
  for (const [name, says] of quick) expect(out.split("\n").find((line) => line.includes(`\`${name}\``))).toMatch(says)
  expect(out).toContain(`${quick.length} of ${quick.length} found`)
  expect(exitCode).toBe(0)
}, 120_000)
