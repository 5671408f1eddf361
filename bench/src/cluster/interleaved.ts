/**
 * Measures the same operation on several systems, whose rounds alternate (A B C A B C …), so that other load on the machine affects
 * all of them equally.
 */

import { sized } from "../tiny.ts"
import { type LoadResult, median } from "./closedLoop.ts"
import { etcdName } from "./systems.ts"

export interface Contestant {
  readonly name: string
  run(seconds: number): Promise<LoadResult>
}

export interface Contest {
  readonly operation: string
  readonly concurrency: number
  readonly rounds: number
  readonly seconds: number
}

/** The medians of a system for one operation, and the rounds behind them. */
export interface ClusterRow extends LoadResult {
  readonly system: string
  readonly operation: string
  readonly concurrency: number
  readonly rounds: ReadonlyArray<LoadResult>
}

const warmUpSeconds = sized(1, 0.02)

export const interleaved = async (
  contestants: ReadonlyArray<Contestant>,
  { concurrency, operation, rounds, seconds }: Contest
): Promise<ReadonlyArray<ClusterRow>> => {
  const results = contestants.map((): Array<LoadResult> => [])
  for (const one of contestants) await one.run(warmUpSeconds)
  for (let round = 0; round < rounds; round++) {
    for (const [i, one] of contestants.entries()) results[i]!.push(await one.run(seconds))
  }
  process.stderr.write(`  measured ${operation} at ${concurrency}\n`)
  return contestants.map(({ name }, i) => ({
    system: name,
    operation,
    concurrency,
    rounds: results[i]!,
    ...medians(results[i]!)
  }))
}

const medians = (rounds: ReadonlyArray<LoadResult>): LoadResult => ({
  keysPerSecond: median(rounds.map((one) => one.keysPerSecond)),
  p50Ms: median(rounds.map((one) => one.p50Ms)),
  p99Ms: median(rounds.map((one) => one.p99Ms)),
  errors: rounds.reduce((sum, one) => sum + one.errors, 0),
  serverCpuMicros: median(rounds.map((one) => one.serverCpuMicros)),
  clientCpuMicros: median(rounds.map((one) => one.clientCpuMicros))
})

/** Undefined for etcd, and if it was not measured. */
export const ratioToEtcd = (rows: ReadonlyArray<ClusterRow>, row: ClusterRow): number | undefined => {
  const etcd = rows.find(
    (one) => one.system === etcdName && one.operation === row.operation && one.concurrency === row.concurrency
  )
  return etcd === undefined || etcd === row ? undefined : row.keysPerSecond / etcd.keysPerSecond
}
