/** Measures a row, and converts its samples into the figures of the tables and the JSON. */
import type { Row, Runner } from "./Runner.ts"
import type { Footprint } from "./Suite.ts"
import { statisticsOf, type Trial } from "./sample.ts"

/** A row runs until it has this many samples, even if its time is over. */
export const samplesMin = 10

export interface MicroResult {
  readonly name: string
  /** The engine as it was given, or empty if the operation uses none. */
  readonly variant: string
  readonly unit: string
  readonly itemsPerSecond: number
  /** Median time per item. */
  readonly p50Micros: number
  /** 99th percentile of the time per call, which may have many items. */
  readonly callP99Micros: number
  readonly calls: number
  /** Each call is one sample. */
  readonly samples: number
  /** Mean time per item. */
  readonly meanMicros: number
  /** tinybench's margin of error of the mean, at 95% confidence: per item, and relative to the mean. */
  readonly marginMicros: number
  readonly marginPercent: number
  /** The CPU time of all threads, relative to the wall time. */
  readonly cpuPercent: number
  /** The share of the wall time in which the calling thread waited for something other than a core. */
  readonly blockedPercent: number | undefined
  readonly waitsForDisk: boolean
  readonly footprint: Footprint | undefined
}

export const resultOf = (row: Row, trials: ReadonlyArray<Trial>, footprint: Footprint | undefined): MicroResult => {
  const { mean, moe, p50, p99, rme, samplesCount } = statisticsOf(trials)
  const microsPerItem = (ms: number): number => (ms * 1000) / row.items
  const total = (of: (trial: Trial) => number): number => trials.reduce((sum, trial) => sum + of(trial), 0)
  const percent = (of: (trial: Trial) => number): number => (100 * total(of)) / total(({ wallMs }) => wallMs)
  return {
    name: row.name,
    variant: row.variant,
    unit: row.unit,
    itemsPerSecond: (row.items * 1000) / mean,
    p50Micros: microsPerItem(p50),
    callP99Micros: p99 * 1000,
    calls: samplesCount,
    samples: samplesCount,
    meanMicros: microsPerItem(mean),
    marginMicros: microsPerItem(moe),
    marginPercent: rme,
    cpuPercent: percent(({ cpuMs }) => cpuMs),
    blockedPercent: trials[0]?.blockedMs === undefined ? undefined : percent(({ blockedMs = 0 }) => blockedMs),
    waitsForDisk: row.waitsForDisk,
    footprint
  }
}

export const warmUpMsOf = (timeMs: number): number => timeMs / 4

export const measureRow = async (runner: Runner, row: Row, timeMs: number): Promise<MicroResult> => {
  await runner.prepare(row.name, warmUpMsOf(timeMs))
  const trial = await runner.sample(row.name, timeMs, samplesMin)
  return resultOf(row, [trial], await runner.finish(row.name))
}
