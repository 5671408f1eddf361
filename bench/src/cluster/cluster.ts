/**
 * `bench cluster`: three etcd processes and three nodes with default settings on each engine, loaded alternately by one client in one
 * run. The measurements are interleaved (A B C A B C …), so that other load on the machine affects all systems equally. Shows
 * medians and the ratio of each ReefKV cluster to etcd.
 */
import { counted } from "@reefkv/wire"
import { memoryOf } from "../process/procfs.ts"
import { seedDefault } from "../process/seeded.ts"
import { type Environment, environment, environmentLine, table, writeJson } from "../report.ts"
import { etcdVersion } from "./etcd.ts"
import { type ClusterRow, interleaved, ratioToEtcd } from "./interleaved.ts"
import { isBatch, Load } from "./load.ts"
import { splitEvenly } from "./splitEvenly.ts"
import { entrantsOf, type SystemName, systemNames, withTargets } from "./systems.ts"
import type { OperationKind } from "./Target.ts"
import { versionTable } from "./versions.ts"

export interface ClusterBenchOptions {
  readonly systems: ReadonlyArray<SystemName>
  readonly operations: ReadonlyArray<OperationKind>
  readonly concurrencies: ReadonlyArray<number>
  readonly batchSize: number
  readonly rounds: number
  readonly seconds: number
  readonly keys: number
  readonly valueBytes: number
  /** With more than one, the keys are split into this many regions, which then stay as they are. Not used by etcd. */
  readonly regions: number
  /** The directory of another checkout, whose clusters are measured in the same run. */
  readonly against: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}

export const clusterDefaults: ClusterBenchOptions = {
  systems: systemNames,
  operations: ["put", "get", "batchPut", "batchGet"],
  concurrencies: [1, 64, 256],
  batchSize: 64,
  rounds: 3,
  seconds: 3,
  keys: 20_000,
  valueBytes: 256,
  regions: 1,
  against: undefined,
  directory: undefined,
  json: undefined
}

/** The project's goals for ReefKV / etcd in keys per second, shown beside the results. */
const targets: ReadonlyArray<{
  readonly system: SystemName
  readonly operation: OperationKind
  readonly concurrencies: ReadonlyArray<number>
  readonly ratio: number
}> = [
  { system: "sqlite", operation: "put", concurrencies: [64, 256], ratio: 2.5 },
  { system: "sqlite", operation: "get", concurrencies: [64, 256], ratio: 8 }
]

export const benchCluster = async (options: ClusterBenchOptions): Promise<void> => {
  const entrants = await entrantsOf(options.systems, options.against)
  const env = environment(etcdVersion())
  console.log(environmentLine(env))
  await withTargets({ entrants, parent: options.directory }, async (targets) => {
    const loads: Array<Load> = []
    for (const target of targets) {
      if (options.regions > 1 && target.cluster) await splitEvenly(target.cluster, options.keys, options.regions)
      const load = new Load(target, { keys: options.keys, valueBytes: options.valueBytes, seed: seedDefault })
      await load.fill(options.batchSize)
      loads.push(load)
    }
    const rows = await measure(loads, options)
    print(rows, options)
    const memory = targets.map(({ name, pids }) => ({
      system: name,
      residentBytes: pids.map((pid) => memoryOf(pid).residentBytes)
    }))
    console.log(
      `\nresident MB of each server process after the load: ${memory
        .map(({ residentBytes, system }) => `${system} ${residentBytes.map((b) => Math.round(b / 1e6)).join(" ")}`)
        .join("; ")}`
    )
    await writeJson(options.json, resultOf(env, options, rows, memory))
  })
}

const measure = async (
  loads: ReadonlyArray<Load>,
  { batchSize, concurrencies, operations, rounds, seconds }: ClusterBenchOptions
): Promise<ReadonlyArray<ClusterRow>> => {
  const rows: Array<ClusterRow> = []
  for (const operation of operations) {
    for (const concurrency of concurrencies) {
      if (isBatch(operation) && concurrency < batchSize) continue
      const contestants = loads.map((load) => ({
        name: load.target.name,
        run: (roundSeconds: number) => load.run({ operation, concurrency, batchSize, seconds: roundSeconds })
      }))
      rows.push(...(await interleaved(contestants, { operation, concurrency, rounds, seconds })))
    }
  }
  return rows
}

const targetOf = (row: ClusterRow): number | undefined =>
  targets.find(
    ({ concurrencies, operation, system }) =>
      system === row.system && operation === row.operation && concurrencies.includes(row.concurrency)
  )?.ratio

const print = (rows: ReadonlyArray<ClusterRow>, options: ClusterBenchOptions): void => {
  console.log(
    `\n${options.valueBytes}-byte values, ${options.keys} keys, ${counted(options.rounds, "interleaved round")} of ${options.seconds} s, medians, ` +
      `${options.regions === 1 ? "default settings" : `${options.regions} regions`}; CPU time per key in µs, of all servers and of the client`
  )
  console.log(
    table(
      ["operation", "c", "system", "keys/s", "p50 ms", "p99 ms", "server µs", "client µs", "errors", "÷ etcd", "goal"],
      rows.map((row) => [
        row.operation,
        String(row.concurrency),
        row.system,
        row.keysPerSecond,
        row.p50Ms,
        row.p99Ms,
        row.serverCpuMicros,
        row.clientCpuMicros,
        String(row.errors),
        ratioToEtcd(rows, row),
        targetOf(row)
      ])
    )
  )
  const versions = versionTable(rows)
  if (versions !== undefined) console.log(`\nKeys per second of this version, divided by the other's:\n${versions}`)
  if (options.operations.some(isBatch)) {
    console.log(
      `\nbatchPut, batchGet: ${options.batchSize} keys a call; ReefKV: RawBatchPut and RawBatchGet, one for each region; ` +
        "etcd: one Txn."
    )
  }
}

const resultOf = (
  env: Environment,
  options: ClusterBenchOptions,
  rows: ReadonlyArray<ClusterRow>,
  memory: unknown
) => ({
  bench: "cluster",
  environment: env,
  options,
  results: rows.map((row) => ({ ...row, ratioToEtcd: ratioToEtcd(rows, row), wantedRatio: targetOf(row) })),
  memory
})
