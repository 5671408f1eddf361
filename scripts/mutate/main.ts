/**
 * `bun run mutate`: plants bugs, one at a time and only in memory, and lists those that the quick tests do not catch.
 */
import { join, relative, resolve } from "node:path"
import { parseArgs } from "node:util"
import { Checkout } from "../changed/Checkout.ts"
import { readRecord } from "../changed/record.ts"
import { select } from "../changed/runChanged.ts"
import { filesOf, root } from "../tiers.ts"
import { candidatesOf, withinBudget } from "./candidates.ts"
import { allLines, draw, isProduct, linesSince } from "./draw.ts"
import { Judge } from "./Judge.ts"
import { applyMutant, type Mutant, mutantsOf } from "./mutants.ts"
import { runPlanted } from "./runPlanted.ts"

const usage = `Usage: bun run mutate [--since COMMIT] [FOLDER|FILE...] [--count 20] [--seed 1]
       bun run mutate --only BUG

  --since COMMIT    plants bugs in the lines changed since the merge base with this commit, within any given folders
  --only BUG        plants this bug again; FILE:LINE plants all bugs of that line. Can be repeated
  --test FILE       runs this test file instead of those that the record suggests. Can be repeated
  --budget SECONDS  the CPU time per bug for the tests of other packages (default 10)
  --list            prints the bugs, and runs nothing`

const refuse = (message: string): never => {
  console.error(`${message}\n\n${usage}`)
  process.exit(2)
}

const orRefuse = <A>(make: () => A): A => {
  try {
    return make()
  } catch (error) {
    return refuse(error instanceof Error ? error.message : String(error))
  }
}

const { positionals, values } = orRefuse(() =>
  parseArgs({
    allowPositionals: true,
    options: {
      since: { type: "string" },
      count: { type: "string", default: "20" },
      seed: { type: "string", default: "1" },
      budget: { type: "string", default: "10" },
      only: { type: "string", multiple: true },
      test: { type: "string", multiple: true },
      list: { type: "boolean" },
      help: { type: "boolean", short: "h" }
    }
  })
)
if (values.help === true) {
  console.log(usage)
  process.exit(0)
}
const numberOf = (flag: "count" | "seed" | "budget"): number =>
  /^\d+$/.test(values[flag]) ? Number(values[flag]) : refuse(`--${flag} needs a whole number, not "${values[flag]}".`)
const [count, seed, budgetMs] = [numberOf("count"), numberOf("seed"), numberOf("budget") * 1_000]
const fromRoot = (path: string): string => relative(root, resolve(path))
const checkout = new Checkout(root)

const named = (name: string): ReadonlyArray<Mutant> => {
  const file = fromRoot(name.split(":")[0] ?? "")
  const prefix = `${[file, ...name.split(":").slice(1)].join(":")}:`
  const all = isProduct(file) ? mutantsOf(file, checkout.textOf(file)) : []
  const found = all.filter(({ id }) => `${id}:`.startsWith(prefix))
  return found.length > 0 ? found : refuse(`There is no bug ${name}. Has its line moved?`)
}

const filesIn = (path: string): ReadonlyArray<string> => {
  const prefix = join(fromRoot(path), "/").replace(/^\/$/, "")
  const files = checkout.files.filter((file) => isProduct(file) && `${file}/`.startsWith(prefix))
  return files.length > 0 ? files : refuse(`${path} contains no source of the product.`)
}

const choose = (): ReadonlyArray<Mutant> => {
  const { only, since } = values
  if (only !== undefined) return only.flatMap(named)
  if (since === undefined && positionals.length === 0) return refuse("Say where to plant the bugs.")
  const files = positionals.flatMap(filesIn)
  const lines = since === undefined ? allLines(checkout, files) : orRefuse(() => linesSince(checkout, since))
  const wanted = new Map([...lines].filter(([file]) => files.length === 0 || files.includes(file)))
  return draw((file) => checkout.textOf(file), wanted, count, seed)
}

const short = (code: string): string => code.replace(/\s+/g, " ").replace(/^(.{120}).+/, "$1...")
const describe = ({ from, id, to }: Mutant): string => `${id}\n    ${short(from)}  =>  ${short(to)}`

const mutants = choose()
if (values.list === true) {
  for (const mutant of mutants) console.log(describe(mutant))
  process.exit(0)
}

const given = values.test?.map(fromRoot)
for (const file of given ?? [])
  if (!checkout.has(file) || !/\.test\.tsx?$/.test(file)) refuse(`${file} is no test file.`)
const record = readRecord(root)
if (record.size === 0 && given === undefined)
  refuse("There is no record of the tests. `bun run test --changed` makes it.")
const tests = filesOf("quick")
const outdated = given === undefined ? [...select(checkout, record, tests).keys()] : []
/** For the limit of CPU time of a given file that is not in the record. */
const givenCpuMs = 10_000
const judge = new Judge((plant, some) => runPlanted(root, plant, some))

const results: Array<{ readonly mutant: Mutant; readonly isCaught: boolean }> = []
for (const [at, mutant] of mutants.entries()) {
  const all =
    given?.map((file) => ({ file, cpuMs: record.get(file)?.cpuMs ?? givenCpuMs, isNear: true })) ??
    candidatesOf(checkout, record, tests, outdated, mutant)
  const chosen = withinBudget(all, budgetMs)
  const plant = { path: join(root, mutant.file), contents: applyMutant(checkout.textOf(mutant.file), mutant) }
  const failure = await judge.firstFailure(plant, chosen)
  const passed = chosen.filter(({ file }) => !judge.broken.has(file)).length
  const survival =
    all.length === 0 ? "SURVIVED: no quick test executes it" : `SURVIVED ${passed} of ${all.length} test files`
  const verdict = failure === undefined ? survival : `caught by ${failure.file}: ${failure.how}`
  console.log(`${at + 1}/${mutants.length} ${describe(mutant)}\n    ${verdict}`)
  results.push({ mutant, isCaught: failure !== undefined })
}

const survivors = results.filter(({ isCaught }) => !isCaught)
if (survivors.length > 0) console.log("\nThe survivors:")
for (const { mutant } of survivors) console.log(`bun run mutate --only ${describe(mutant)}`)
for (const file of judge.broken) console.log(`Not counted, because it fails without a bug: ${file}`)
console.log()
for (const [name, some] of Map.groupBy(results, ({ mutant }) => mutant.file.split("/")[1]))
  console.log(`${name}: ${some.filter(({ isCaught }) => isCaught).length} of ${some.length} caught`)
const seconds = (judge.cpuMs / 1_000).toFixed(0)
console.log(
  `${results.length - survivors.length} caught, ${survivors.length} survived, ${seconds} s of CPU time in tests`
)
