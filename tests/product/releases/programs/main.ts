/**
 * Runs seeded random programs on the previous release and on today's code, and fails at any difference that accepted.ts
 * does not list.
 *
 *     bun tests/product/releases/programs/main.ts [FLAGS] [NAME...]
 *
 * NAME is one program, such as `rows/zod/17`, or the start of names, such as `deploys` or `rows/zod`.
 *
 *     --seed N        the number of the first program (default 1, or REEFKV_SEED)
 *     --sample        runs only a few programs of each kind and library, as CI does
 *     --ways          compares today's code with itself: in memory, in a process that shares a directory, and on a node
 *     --list          prints the names, and runs nothing
 *     --trace         prints each call with its outcome
 *
 * The variable TEST_CHECKOUT names an installed checkout that takes the place of today's code.
 */
import { relative, resolve } from "node:path"
import { parseArgs } from "node:util"
import { inPart } from "../../../../scripts/hunt/part.ts"
import { parseSeed, seedOr } from "../../../../scripts/testSeed.ts"
import { root } from "../../../../scripts/tiers.ts"
import { parseOrExit } from "../../sweepArguments.ts"
import { checkoutOf, previousRelease } from "../checkout.ts"
import { accepted } from "./accepted.ts"
import { baseCases, completeCases, parseCase, sampledCases, sampledWayCases, wayCases } from "./cases.ts"
import { compare } from "./compare.ts"
import { compareWays } from "./compareWays.ts"
import type { Trace } from "./Trace.ts"

/** Later differences of a program often follow from the first ones. */
const shownProblemsMax = 3

const { positionals: names, values: flags } = parseOrExit(import.meta.path, () =>
  parseArgs({
    allowPositionals: true,
    options: {
      list: { type: "boolean" },
      sample: { type: "boolean" },
      seed: { type: "string" },
      trace: { type: "boolean" },
      ways: { type: "boolean" }
    }
  })
)
const checkout = process.env["TEST_CHECKOUT"]

const chooseCases = (): Array<string> => {
  const [sampled, complete] = flags.ways ? [sampledWayCases, wayCases] : [sampledCases, completeCases]
  const drawn = (flags.sample ? sampled : complete)(parseSeed(flags.seed) ?? seedOr(1))
  const all = flags.ways ? drawn : [...baseCases, ...accepted.map(({ example }) => example), ...drawn]
  if (names.length === 0) return inPart([...new Set(all)])
  const chosen = names.flatMap((name) => {
    const some = /\/\d+$/.test(name) ? [name] : all.filter((one) => one.startsWith(`${name}/`))
    if (some.length === 0) throw new Error(`no program's name starts with ${name}/`)
    for (const one of some) parseCase(one)
    return some
  })
  return [...new Set(chosen)]
}

const printTrace = ({ steps }: Trace): void => {
  for (const { calls, events, name, outcome, stored } of steps) {
    console.log(`${name} → ${outcome}`)
    for (const call of calls) console.log(`    ${call.name}(${call.args}) → ${call.outcome}`)
    for (const event of events) console.log(`    event ${event}`)
    for (const change of stored) console.log(`    stored ${change}`)
  }
}

const mode = flags.ways ? " --ways" : ""
const command = `${checkout ? `TEST_CHECKOUT=${checkout} ` : ""}bun ${relative(root, import.meta.path)}${mode}`
const cases = parseOrExit(import.meta.path, chooseCases)
if (flags.list) {
  await Bun.write(Bun.stdout, `${cases.join("\n")}\n`)
  process.exit(0)
}
let failed = 0
const { problems, totals } = await (flags.ways ? compareWays : compare)({
  previous: flags.ways ? undefined : await checkoutOf(previousRelease.commit),
  today: resolve(checkout ?? root),
  cases,
  accepted,
  onCase: (name, own, [, today]) => {
    if (flags.trace && !(today instanceof Error)) printTrace(today)
    if (own.length === 0) return
    failed++
    console.log(`\n${name}: ${today.steps?.at(-1).traits.join(", ") ?? ""}`)
    for (const problem of own.slice(0, shownProblemsMax)) console.log(`  ${problem}`)
    if (own.length > shownProblemsMax) console.log(`  and ${own.length - shownProblemsMax} more`)
    console.log(`  repeat: ${command} ${name}`)
  }
})
for (const problem of problems) console.log(`\n${problem}\n  repeat: ${command} --sample`)
console.log(
  `\n${failed} of ${cases.length} programs failed ${flags.ways ? "in three ways" : `beside ${previousRelease.version}`}. Compared ${totals.steps} steps with ${totals.calls} calls, ` +
    `of which ${totals.refused} were refused. Accepted ${totals.accepted} differences. CPU time: ${Math.round(totals.cpuMs / 1000)} s.`
)
process.exit(failed + problems.length === 0 ? 0 : 1)
