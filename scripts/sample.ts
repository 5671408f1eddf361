/**
 * Divides a test file between CI, which runs a sample, and `bun run hunt`, which also runs the further seeds, sizes and
 * variants. `TEST_HUNT=1 bun test ./FILE` runs a file in full.
 *
 * The hunt finds these files by their import of this module, so only test files may import it.
 */
import { test } from "bun:test"

export const isHunt = process.env["TEST_HUNT"] === "1"

/** Chooses a size or a list of cases. */
export const ciOrHunt = <Value>(inCi: Value, inHunt: Value): Value => (isHunt ? inHunt : inCi)

/** Returns all cases in the hunt, and otherwise the chosen ones. An empty sample fails, because it would test nothing. */
export const sampleOf = <Case>(cases: ReadonlyArray<Case>, isInCi: (one: Case, at: number) => boolean): Array<Case> => {
  const chosen = cases.filter(isInCi)
  if (chosen.length === 0) throw new Error(`the sample has none of the ${cases.length} cases`)
  return ciOrHunt(chosen, [...cases])
}

/** Accepts chains such as `.concurrent.each(rows)(name, body)`. `test.skip` would hide the tests that a machine skips. */
const ignored: typeof test = new Proxy(test, { get: () => ignored, apply: () => ignored })

/** A `test` that only the hunt runs. */
export const huntTest: typeof test = isHunt ? test : ignored
