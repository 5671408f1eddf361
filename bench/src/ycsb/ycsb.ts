/**
 * `bench ycsb`: go-ycsb on three servers of each system, in alternating rounds. It is a judge that ReefKV's own client does not
 * flatter. A ReefKV cluster serves its raw and its transactional driver, each with records of its own.
 * go-ycsb's drivers give the two systems different work, so both are also measured with the drivers of `bench/go/equal.go`.
 */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { median } from "../cluster/closedLoop.ts"
import { startDefaultNodes } from "../cluster/defaultNodes.ts"
import { etcdVersion, planEtcd } from "../cluster/etcd.ts"
import { type Entrant, entrantsOf, etcdName, type SystemName } from "../cluster/systems.ts"
import { type WorkloadName, workloadNames } from "../mixed/workloads.ts"
import { cpuSeconds } from "../process/procfs.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import { buildGoYcsb, type GoYcsb, type Settings, type YcsbRun } from "./goYcsb.ts"

export interface YcsbOptions {
  readonly systems: ReadonlyArray<SystemName>
  readonly workloads: ReadonlyArray<WorkloadName>
  readonly records: number
  readonly concurrency: number
  readonly rounds: number
  readonly seconds: number
  readonly against?: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const ycsbDefaults = {
  systems: [etcdName, "sqlite"],
  workloads: workloadNames,
  records: 50_000,
  concurrency: 64,
  rounds: 3,
  seconds: 5
} as const

interface Contestant {
  readonly name: string
  readonly pids: ReadonlyArray<number>
  readonly settings: Settings
}

interface Row {
  readonly workload: string
  readonly system: string
  readonly opsPerSecond: number
  readonly serverCpuMicros: number
  readonly clientCpuMicros: number
  readonly conflicts: number
  readonly failed: number
}

const equalSuffix = ", equal work"

const withEqualWork = ({ name, pids, settings }: Contestant): Contestant => ({
  name: `${name}${equalSuffix}`,
  pids,
  settings: { ...settings, equalwork: true, table: "equal" }
})

const startEtcd = async (parent: string, stack: AsyncDisposableStack): Promise<Contestant> => {
  const { clientPorts, leader, spawn } = await planEtcd(await mkdtemp(join(parent, "etcd-")))
  const children = clientPorts.map((_, i) => spawn(i))
  stack.defer(async () => void (await Promise.all(children.map((child) => child.stop()))))
  // Only the leader, which is faster than all three.
  const settings = { db: "etcd", "etcd.endpoints": `127.0.0.1:${clientPorts[await leader()]}` }
  return { name: etcdName, pids: children.map(({ pid }) => pid), settings }
}

const start = async (
  { name, root, system }: Entrant,
  directory: string,
  stack: AsyncDisposableStack
): Promise<Array<Contestant>> => {
  if (system === etcdName) {
    // Each driver has its own cluster, because etcd counts all keys after the start of a scan, also those of another table.
    return [await startEtcd(directory, stack), withEqualWork(await startEtcd(directory, stack))]
  }
  const cluster = await startDefaultNodes({ engine: system, directory: await mkdtemp(join(directory, "nodes-")), root })
  stack.defer(cluster.stop)
  const pids = cluster.stores.map(({ child }) => child.pid)
  // One connection to each store, as etcd's driver has; the driver's default is 128.
  const settings = { db: "tikv", "tikv.pd": cluster.schedulerAddress, "tikv.conncount": 1 }
  const driver = (type: string) => ({ name: `${name}, ${type}`, pids, settings: { ...settings, "tikv.type": type } })
  return [driver("txn"), withEqualWork(driver("txn")), driver("raw")]
}

const measure = async (
  ycsb: GoYcsb,
  contestants: ReadonlyArray<Contestant>,
  options: YcsbOptions
): Promise<Array<Row>> => {
  const common = { recordcount: options.records, threadcount: options.concurrency, "measurement.interval": 3_600 }
  const run = async ({ pids, settings }: Contestant, workload: string, more: Settings) => {
    const before = cpuSeconds(pids)
    const result = await ycsb.run(workload, { ...common, ...settings, ...more })
    return { ...result, serverCpuSeconds: cpuSeconds(pids) - before }
  }
  const rowOf = (
    workload: string,
    system: string,
    runs: ReadonlyArray<YcsbRun & { serverCpuSeconds: number }>
  ): Row => ({
    workload,
    system,
    opsPerSecond: median(runs.map(({ done, seconds }) => done / seconds)),
    serverCpuMicros: median(runs.map(({ done, serverCpuSeconds }) => (1e6 * serverCpuSeconds) / done)),
    clientCpuMicros: median(runs.map(({ clientCpuSeconds, done }) => (1e6 * clientCpuSeconds) / done)),
    conflicts: runs.reduce((sum, { conflicts }) => sum + conflicts, 0),
    failed: runs.reduce((sum, { failed }) => sum + failed, 0)
  })
  const rows: Array<Row> = []
  for (const one of contestants) rows.push(rowOf("load", one.name, [await run(one, "a", { dotransactions: false })]))
  // The time ends a round, long before this count.
  const timed = { dotransactions: true, operationcount: 100_000_000, duration: `${options.seconds}s` }
  for (const workload of options.workloads) {
    const runs = contestants.map((): Array<Awaited<ReturnType<typeof run>>> => [])
    for (let round = 0; round < options.rounds; round++) {
      for (const [i, one] of contestants.entries()) runs[i]!.push(await run(one, workload, timed))
    }
    rows.push(...contestants.map(({ name }, i) => rowOf(workload, name, runs[i]!)))
    process.stderr.write(`  measured ${workload}\n`)
  }
  return rows
}

export const benchYcsb = async (options: YcsbOptions): Promise<void> => {
  if (Bun.which("go") === null) return console.log("Go is not installed, so go-ycsb cannot be built.")
  const env = environment(etcdVersion())
  await using stack = new AsyncDisposableStack()
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-ycsb-"))
  stack.defer(() => rm(directory, { recursive: true, force: true }))
  const ycsb = await buildGoYcsb(directory)
  console.log(`${environmentLine(env)}, go-ycsb ${ycsb.version}`)
  const contestants: Array<Contestant> = []
  for (const entrant of await entrantsOf(options.systems, options.against)) {
    contestants.push(...(await start(entrant, directory, stack)))
  }
  const rows = await measure(ycsb, contestants, options)
  const ratioOf = ({ opsPerSecond, system, workload }: Row): number | undefined => {
    const baseline = system.endsWith(equalSuffix) ? `${etcdName}${equalSuffix}` : etcdName
    const etcd = rows.find((row) => row.system === baseline && row.workload === workload)
    return etcd === undefined || system === baseline ? undefined : opsPerSecond / etcd.opsPerSecond
  }
  console.log(
    `\n${options.records} records of 1 KB, ${options.concurrency} threads, medians of ${options.rounds} rounds of ${options.seconds} s; ` +
      "conflicts and failures do not count as operations"
  )
  console.log(
    table(
      ["workload", "system", "ops/s", "server µs", "client µs", "conflicts", "failed", "÷ etcd"],
      rows.map((row) => [
        ...[row.workload, row.system, row.opsPerSecond, row.serverCpuMicros, row.clientCpuMicros],
        ...[String(row.conflicts), String(row.failed), ratioOf(row)]
      ])
    )
  )
  const results = rows.map((row) => ({ ...row, ratioToEtcd: ratioOf(row) }))
  await writeJson(options.json, { bench: "ycsb", environment: env, goYcsb: ycsb.version, options, results })
}
