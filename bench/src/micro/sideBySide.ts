/**
 * Measures the engines of this checkout. Each has a process of its own, so that none inherits another's garbage or compiled code.
 * They take turns in the rounds of a row, so that a change of the machine's speed affects them all.
 */
import type { Progress } from "./progress.ts"
import type { Part, Row, Runner, RunnerOptions } from "./Runner.ts"
import { type Estimate, estimateOf, roundsPerRow } from "./ranking.ts"
import { type MicroResult, resultOf, warmUpMsOf } from "./results.ts"
import type { Trial } from "./sample.ts"
import { startRunner } from "./startRunner.ts"

export type Measured = MicroResult & Estimate & Pick<Row, "label">

export interface SideBySideOptions extends RunnerOptions {
  readonly parts: ReadonlyArray<Part>
  readonly isChosen: (row: Row) => boolean
  readonly timeMs: number
  readonly progress: Progress
}

interface Entrant {
  readonly runner: Pick<Runner, "prepare" | "sample" | "finish">
  readonly row: Row
}

export const measureInTurns = async (entrants: ReadonlyArray<Entrant>, timeMs: number): Promise<Array<Measured>> => {
  const tallies = entrants.map((entrant) => ({ ...entrant, trials: [] as Trial[] }))
  for (const { row, runner } of tallies) await runner.prepare(row.name, warmUpMsOf(timeMs))
  for (let round = 0; round < roundsPerRow; round++) {
    for (const { row, runner, trials } of round % 2 === 0 ? tallies : tallies.toReversed())
      trials.push(await runner.sample(row.name, timeMs / roundsPerRow, 1))
  }
  const results: Array<Measured> = []
  for (const { row, runner, trials } of tallies) {
    const result = resultOf(row, trials, await runner.finish(row.name))
    results.push({ ...result, ...estimateOf(trials, row.items), label: row.label })
  }
  return results
}

export const measureSideBySide = async (options: SideBySideOptions): Promise<ReadonlyArray<Measured>> => {
  const { cacheBytes, directory, isChosen, parts, progress, root, timeMs } = options
  await using stack = new AsyncDisposableStack()
  progress.show("starting a process for each engine")
  const start = async (variant: string) => {
    const engines = variant === "" ? [] : [variant]
    const runner = await startRunner(variant || "bench micro", { root, engines, cacheBytes, directory }, stack)
    return [variant, runner] as const
  }
  const runners = new Map(await Promise.all([...new Set(parts.map(({ variant }) => variant))].map(start)))
  const suites = [...Map.groupBy(parts, ({ suite }) => suite).values()]
  const results: Array<Measured> = []
  for (const [suiteIndex, ofSuite] of suites.entries()) {
    const opened = await Promise.all(
      ofSuite.map(async (part) => {
        const runner = runners.get(part.variant)!
        return { runner, rows: await runner.open(part) }
      })
    )
    const entrants = opened.flatMap(({ rows, runner }) => rows.filter(isChosen).map((row) => ({ row, runner })))
    const rows = [...Map.groupBy(entrants, ({ row }) => row.label)]
    const place = suites.length === 1 ? "" : `suite ${suiteIndex + 1}/${suites.length}, `
    for (const [rowIndex, [label, ofRow]] of rows.entries()) {
      progress.show(`${place}row ${rowIndex + 1}/${rows.length}: ${label}`)
      results.push(...(await measureInTurns(ofRow, timeMs)))
    }
    await Promise.all(opened.map(({ runner }) => runner.close()))
  }
  return results
}
