/**
 * `bench micro`: benchmarks of single components. Shows the time per item (a put, an entry, a lookup), and a wrong answer ends the
 * run. sideBySide.ts compares the engines, and against.ts two checkouts.
 */
import { statSync } from "node:fs"
import { resolve } from "node:path"
import { seedDefault } from "../process/seeded.ts"
import { temporaryDirectory } from "../process/temporaryDirectory.ts"
import { environment, environmentLine, writeJson } from "../report.ts"
import { isTiny } from "../tiny.ts"
import { compareCheckouts } from "./against.ts"
import type { EngineChoice } from "./chooseEngines.ts"
import { type Progress, progressOn } from "./progress.ts"
import type { Part, Row, SuiteName } from "./Runner.ts"
import { samplesMin } from "./results.ts"
import { measureSideBySide } from "./sideBySide.ts"
import { summaryOf } from "./summary.ts"
import { printComparison, printDetails, printFootprints, printWithoutEngine } from "./tables.ts"

export interface MicroOptions extends EngineChoice {
  /** Measures all rows, and prints all their figures. */
  readonly full: boolean
  readonly only: string | undefined
  readonly timeMs: number
  /** `root` is a result of `checkCheckout`. */
  readonly against: { readonly root: string; readonly rounds: number } | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const microDefaults = { timeMs: 300, rounds: 5 } as const

/** The suites, grouped into the steps that the progress lines count. An engine has one step for little data, and one for much. */
const engineSteps: ReadonlyArray<ReadonlyArray<SuiteName>> = [["engineSuite"], ["splitCheckSuite", "largeDataSuite"]]
const otherSteps: ReadonlyArray<ReadonlyArray<SuiteName>> = [["raftSuite"], ["codecSuite"], ["lookupSuite"]]

const partsOf = (engines: ReadonlyArray<string>): ReadonlyArray<Part> =>
  [
    ...engines.flatMap((variant) => engineSteps.map((suites) => ({ variant, suites }))),
    ...otherSteps.map((suites) => ({ variant: "", suites }))
  ].flatMap(({ suites, variant }, i, steps) =>
    suites.map((suite) => ({ suite, variant, position: `${i + 1}/${steps.length}` }))
  )

const withProgress = async <A>(work: (progress: Progress) => Promise<A>): Promise<A> => {
  using progress = progressOn(process.stderr)
  return await work(progress)
}

export const benchMicro = async (options: MicroOptions): Promise<void> => {
  const { against, cacheBytes, engines, full, headings, json, only, timeMs } = options
  if (options.directory !== undefined && !statSync(options.directory, { throwIfNoEntry: false })?.isDirectory())
    throw new Error(`--directory: there is no directory ${resolve(options.directory)}`)
  using directory = temporaryDirectory(options.directory)
  // The other suites take long to write their data, or use no engine.
  const isShort = !full && only === undefined && against === undefined
  const run = {
    root: resolve(import.meta.dir, "../../.."),
    engines,
    cacheBytes,
    directory: directory.path,
    parts: partsOf(engines).filter(({ suite }) => !isShort || suite === "engineSuite"),
    isChosen: ({ label, name }: Row): boolean => [name, label].some((text) => text.includes(only ?? "")),
    timeMs
  }
  const noRows = () => new Error(`--only: no benchmark has "${only}" in its name; --full shows them all`)
  const env = environment(undefined)
  const head = { bench: "micro", environment: env, seed: seedDefault, samplesMin, cacheBytes }
  const cache = cacheBytes === undefined ? "" : `, cache-size ${Number((cacheBytes / 2 ** 20).toPrecision(4))} MiB`

  if (against !== undefined) {
    const { root, rounds } = against
    console.log(`${environmentLine(env)}${cache}\nthis: ${run.root}, other: ${root}`)
    const compared = await withProgress((progress) => compareCheckouts({ ...run, otherRoot: root, rounds, progress }))
    if (compared.comparisons.length === 0) throw noRows()
    printComparison(compared, rounds)
    const { comparisons, otherResults, results } = compared
    return writeJson(json, { ...head, results, against: { root, rounds, results: otherResults, comparisons } })
  }

  const results = await withProgress((progress) => measureSideBySide({ ...run, progress }))
  if (results.length === 0) throw noRows()
  console.log(environmentLine(full ? env : { ...env, packages: {} }) + cache)
  const ofEngines = results.filter(({ variant }) => variant !== "")
  if (ofEngines.length > 0) console.log(summaryOf(ofEngines, headings).trimEnd())
  const named = results.map((result) => ({ ...result, variant: headings.get(result.variant) ?? "" }))
  printWithoutEngine(named.filter(({ variant }) => variant === ""))
  if (full) printDetails(named)
  printFootprints(named)
  if (isTiny) console.log("With --tiny, these figures mean nothing.")
  else if (isShort)
    console.log("These rows use 14 MB of data. --full adds data beyond the caches, other components, and the means.")
  await writeJson(json, { ...head, results })
}
