/**
 * `bun tests/product/pairs/main.ts [FLAGS] [CASE...]` runs features at the same time on each way to open a database, and
 * exits with 1 if a case fails. Without names it runs all cases (cases.ts). `TEST_CHECKOUT` selects another release.
 *
 *   --sample   Runs only the sample that CI runs.
 *   --seed     Chooses the sample, which features share a case, and the way of each threshold. Default: `REEFKV_SEED`, or 1.
 *   --only     Runs only the cases whose name matches this regular expression, such as "^guest:.*backup".
 *   --jobs     How many databases are open at a time. Default 2.
 *   --list     Prints the names, and runs nothing.
 *   --verbose  Prints each case that has passed, with its time.
 */
import { parseArgs } from "node:util"
import { parseSeed, seedOr } from "../../../scripts/testSeed.ts"
import { parseOrExit } from "../sweepArguments.ts"
import { allCases, caseOf, nameOf, sampleOf } from "./cases.ts"
import { sweep } from "./sweep.ts"

const { cases, values } = parseOrExit(import.meta.path, () => {
  const { positionals, values } = parseArgs({
    allowPositionals: true,
    options: {
      sample: { type: "boolean" },
      seed: { type: "string" },
      only: { type: "string", default: "" },
      jobs: { type: "string", default: "2" },
      list: { type: "boolean" },
      verbose: { type: "boolean" }
    }
  })
  if (!/^[1-9]\d?$/.test(values.jobs)) throw new Error(`--jobs must be a number from 1 to 99, got ${values.jobs}`)
  const seed = parseSeed(values.seed) ?? seedOr(1)
  const chosen = positionals.length > 0 ? positionals.map(caseOf) : values.sample ? sampleOf(seed) : allCases(seed)
  const cases = chosen.filter((one) => new RegExp(values.only).test(nameOf(one)))
  if (cases.length === 0) throw new Error(`no case matches ${values.only}`)
  return { cases, values }
})

// An exit, unlike a signal, ends the processes of the running cases too.
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1))

if (values.list) console.log(cases.map(nameOf).join("\n"))
else {
  const onPassed = values.verbose ? console.log : undefined
  const failures = await sweep(cases, { jobs: Number(values.jobs), onPassed, onFailed: console.log })
  console.log(`${cases.length - failures.length} of ${cases.length} cases have passed`)
  process.exitCode = failures.length > 0 ? 1 : 0
}
