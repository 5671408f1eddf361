/**
 * `bench micro`: benchmarks of single components, one after the other in one process. Shows the time per item (a put, an
 * entry, a lookup). The engines stand side by side, and a wrong answer ends the run. against.ts compares two checkouts.
 */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join, resolve } from "node:path"
import { seedDefault } from "../process/seeded.ts"
import { environment, environmentLine, writeJson } from "../report.ts"
import { compareCheckouts } from "./against.ts"
import { makeRunner, type Part, type Row, type SuiteName } from "./Runner.ts"
import { type MicroResult, measureRow, samplesMin } from "./results.ts"
import { printComparison, printResults } from "./tables.ts"

export interface MicroOptions {
  /** Names, paths of modules or packages. */
  readonly engines: ReadonlyArray<string>
  readonly only: string | undefined
  readonly timeMs: number
  /** `root` is a result of `checkCheckout`. */
  readonly against: { readonly root: string; readonly rounds: number } | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const microDefaults = { timeMs: 400, rounds: 5 } as const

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

export const benchMicro = async (options: MicroOptions): Promise<void> => {
  const { against, json, only, timeMs } = options
  await using stack = new AsyncDisposableStack()
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-micro-"))
  stack.defer(() => rm(directory, { recursive: true, force: true }))
  const engines = [...new Set(options.engines)]
  const own = { root: resolve(import.meta.dir, "../../.."), engines, directory }
  const parts = partsOf(engines)
  const isChosen = ({ name }: Row): boolean => name.includes(only ?? "")
  const noRows = () => new Error(`--only: no benchmark has "${only}" in its name`)
  const env = environment(undefined)
  const head = { bench: "micro", environment: env, seed: seedDefault, samplesMin }

  if (against !== undefined) {
    const { root, rounds } = against
    console.log(`${environmentLine(env)}\nthis: ${own.root}, other: ${root}`)
    const compared = await compareCheckouts({ ...own, otherRoot: root, parts, isChosen, rounds, timeMs })
    if (compared.comparisons.length === 0) throw noRows()
    printComparison(compared, rounds)
    const { comparisons, otherResults, results } = compared
    return writeJson(json, { ...head, results, against: { root, rounds, results: otherResults, comparisons } })
  }

  const runner = await makeRunner(own)
  stack.defer(runner.close)
  console.log(environmentLine(env))
  const results: Array<MicroResult> = []
  for (const part of parts) {
    for (const row of (await runner.open(part)).filter(isChosen))
      results.push(await measureRow(runner, part, row, timeMs))
    await runner.close()
  }
  if (results.length === 0) throw noRows()
  printResults(results)
  await writeJson(json, { ...head, results })
}
