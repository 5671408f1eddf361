/**
 * `bench mixed`: YCSB's workloads on three servers of each system, in alternating rounds. The light client sends the requests,
 * because YCSB's own clients would use more CPU time than the servers.
 */
import { counted } from "@reefkv/wire"
import { closedLoop } from "../cluster/closedLoop.ts"
import { etcdVersion } from "../cluster/etcd.ts"
import { type ClusterRow, interleaved, ratioToEtcd } from "../cluster/interleaved.ts"
import { entrantsOf, type SystemName, systemNames, withTargets } from "../cluster/systems.ts"
import { versionTable } from "../cluster/versions.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import { Requests } from "./Requests.ts"
import { type WorkloadName, workloadNames, workloads } from "./workloads.ts"
import { recordsMax } from "./zipfian.ts"

export interface MixedOptions {
  readonly systems: ReadonlyArray<SystemName>
  readonly workloads: ReadonlyArray<WorkloadName>
  readonly records: number
  readonly concurrency: number
  readonly rounds: number
  /** Duration of a round. */
  readonly seconds: number
  /** The directory of another checkout, whose clusters are measured in the same run. */
  readonly against: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}

export const mixedDefaults = {
  systems: systemNames,
  workloads: workloadNames,
  records: 100_000,
  concurrency: 64,
  rounds: 3,
  seconds: 5
} as const

export const benchMixed = async (options: MixedOptions): Promise<void> => {
  const { concurrency, records, rounds, seconds } = options
  if (records < 1 || records > recordsMax) throw new Error(`--records: expected 1 to ${recordsMax}, found ${records}`)
  const entrants = await entrantsOf(options.systems, options.against)
  const env = environment(etcdVersion())
  console.log(environmentLine(env))
  const rows: Array<ClusterRow> = []
  await withTargets({ entrants, parent: options.directory }, async (targets) => {
    const all = targets.map((target) => new Requests(target, records))
    for (const requests of all) await requests.fill()
    for (const name of options.workloads) {
      const contestants = all.map((requests) => ({
        name: requests.target.name,
        run: (roundSeconds: number) =>
          closedLoop(requests.target.pids, { callers: concurrency, keysPerCall: 1, seconds: roundSeconds }, (done) =>
            requests.issue(workloads[name], done)
          )
      }))
      rows.push(...(await interleaved(contestants, { operation: name, concurrency, rounds, seconds })))
    }
  })
  print(rows, options)
  await writeJson(options.json, { bench: "mixed", environment: env, options, results: rows.map(resultOf(rows)) })
}

const print = (rows: ReadonlyArray<ClusterRow>, options: MixedOptions): void => {
  console.log(
    `\n${options.records} records of 1 KB, ${counted(options.concurrency, "caller")}, ${counted(options.rounds, "round")} of ${options.seconds} s, medians; ` +
      "CPU time for each request in µs, of all servers and of the client"
  )
  for (const name of options.workloads) console.log(`${name}: ${workloads[name].about}`)
  console.log(
    table(
      ["workload", "system", "ops/s", "p50 ms", "p99 ms", "server µs", "client µs", "errors", "÷ etcd"],
      rows.map((row) => [
        row.operation,
        row.system,
        row.keysPerSecond,
        row.p50Ms,
        row.p99Ms,
        row.serverCpuMicros,
        row.clientCpuMicros,
        String(row.errors),
        ratioToEtcd(rows, row)
      ])
    )
  )
  const versions = versionTable(rows)
  if (versions !== undefined) console.log(`\nRequests per second of this version, divided by the other's:\n${versions}`)
}

const resultOf = (rows: ReadonlyArray<ClusterRow>) => (row: ClusterRow) => ({
  workload: row.operation,
  system: row.system,
  opsPerSecond: row.keysPerSecond,
  p50Ms: row.p50Ms,
  p99Ms: row.p99Ms,
  serverCpuMicros: row.serverCpuMicros,
  clientCpuMicros: row.clientCpuMicros,
  errors: row.errors,
  ratioToEtcd: ratioToEtcd(rows, row)
})
