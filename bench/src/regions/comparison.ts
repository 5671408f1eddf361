/** What the comparisons of splits and of idle clusters share: their options, their setup and their table. */
import { median } from "../cluster/closedLoop.ts"
import { type Entrant, entrantsOf, type SystemName } from "../cluster/systems.ts"
import { tikvName, tikvVersion } from "../cluster/tikv.ts"
import { temporaryDirectory } from "../process/temporaryDirectory.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"

export const comparisonDefaults = { stores: 3, regions: 1_000, rounds: 3 } as const

/** Longer than the client's default, so that a long pause is measured to its end. */
export const timeoutMs = 120_000

export interface ComparisonOptions<Part> {
  readonly systems: ReadonlyArray<SystemName>
  readonly parts: ReadonlyArray<Part>
  readonly stores: number
  readonly regions: number
  readonly rounds: number
  readonly against: string | undefined
  /** The systems that `against` applies to. Default: all. */
  readonly againstSystems?: ReadonlyArray<string> | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}

export interface Comparison {
  readonly entrants: ReadonlyArray<Entrant>
  readonly directory: string
  /** Adds a sample. For every figure, less is better. */
  readonly record: (system: string, figure: string, value: number) => void
}

interface Sample {
  readonly system: string
  readonly figure: string
  readonly value: number
}

export const rowsOf = (samples: ReadonlyArray<Sample>) =>
  [...Map.groupBy(samples, ({ figure }) => figure)].flatMap(([figure, all]) => {
    const valuesOf = (name: string) => all.filter(({ system }) => system === name).map(({ value }) => value)
    const tikv = valuesOf(tikvName)
    return Array.from(new Set(all.map(({ system }) => system)), (system) => {
      const values = valuesOf(system)
      const ratioToTikv = system === tikvName || tikv.length === 0 ? undefined : median(values) / median(tikv)
      return { figure, system, median: median(values), max: Math.max(...values), ratioToTikv, values }
    })
  })

/** If `measure` fails, the samples so far are printed before the run fails. */
export const compare = async (
  bench: string,
  options: ComparisonOptions<string>,
  measure: (comparison: Comparison) => Promise<void>
): Promise<void> => {
  const tikv = options.systems.includes(tikvName) ? tikvVersion() : undefined
  const env = environment(undefined)
  console.log(`${environmentLine(env)}${tikv === undefined ? "" : `, ${tikv}`}; stores: ${options.stores}\n`)
  using directory = temporaryDirectory(options.directory)
  const entrants = await entrantsOf(options.systems, options.against, options.againstSystems)
  const samples: Array<Sample> = []
  try {
    await measure({
      entrants,
      directory: directory.path,
      record: (system, figure, value) => samples.push({ system, figure, value })
    })
  } finally {
    const lines = rowsOf(samples).map((row) => [row.figure, row.system, row.median, row.max, row.ratioToTikv])
    console.log(table(["figure (less is better)", "system", "median", "max", "÷ tikv"], lines))
  }
  await writeJson(options.json, { bench, environment: env, tikv, options, results: rowsOf(samples) })
}
