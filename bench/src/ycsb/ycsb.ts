/**
 * `bench ycsb`: go-ycsb on three servers of each system, in alternating rounds. It is a judge that ReefKV's own client does not
 * flatter. A ReefKV cluster serves its raw and its transactional driver, each with records of its own.
 * go-ycsb's drivers give the two systems different work, so both are also measured with the drivers of `bench/go/equal.go`.
 *
 * With `stores`, each system is one scheduler and that many stores, and TiKV can take part. Each driver then gets new clusters,
 * because TiKV's default API version cannot hold raw and transactional keys together.
 */

import { readdirSync, statSync } from "node:fs"
import { mkdtemp } from "node:fs/promises"
import { join } from "node:path"
import { counted } from "@reefkv/wire"
import { startDefaultNodes } from "../cluster/defaultNodes.ts"
import { etcdVersion, planEtcd } from "../cluster/etcd.ts"
import { ownRoot } from "../cluster/reefkv.ts"
import { startServers } from "../cluster/startServers.ts"
import { type Entrant, entrantsOf, etcdName, otherName, type SystemName } from "../cluster/systems.ts"
import { tikvName, tikvVersion } from "../cluster/tikv.ts"
import { type WorkloadName, workloadNames } from "../mixed/workloads.ts"
import { cpuSeconds, totalMemory } from "../process/procfs.ts"
import { temporaryDirectory } from "../process/temporaryDirectory.ts"
import { untilQuiet } from "../process/untilQuiet.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import { buildGoYcsb, type GoYcsb, type Settings } from "./goYcsb.ts"
import { loadParts, type Round, type Row, rowOf } from "./rows.ts"

export const driverNames = ["txn", "raw"] as const
type Driver = (typeof driverNames)[number]

export interface YcsbOptions {
  readonly systems: ReadonlyArray<SystemName>
  readonly workloads: ReadonlyArray<WorkloadName>
  readonly drivers: ReadonlyArray<Driver>
  /** Undefined stands for three nodes. */
  readonly stores: number | undefined
  readonly records: number
  readonly concurrency: number
  readonly rounds: number
  readonly seconds: number
  readonly against?: string | undefined
  /** The systems that `against` applies to. Default: all. */
  readonly againstSystems?: ReadonlyArray<string> | undefined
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
  readonly dataDirectories: ReadonlyArray<string>
  readonly settings: Settings
}

const equalSuffix = ", equal work"

const withEqualWork = ({ name, settings, ...servers }: Contestant): Contestant => ({
  ...servers,
  name: `${name}${equalSuffix}`,
  settings: { ...settings, equalwork: true, table: "equal" }
})

const startEtcd = async (parent: string, stack: AsyncDisposableStack): Promise<Contestant> => {
  const directory = await mkdtemp(join(parent, "etcd-"))
  const { clientPorts, leader, spawn } = planEtcd(directory)
  const children = clientPorts.map((_, i) => spawn(i))
  stack.defer(async () => void (await Promise.all(children.map((child) => child.stop()))))
  // Only the leader, which is faster than all three.
  const settings = { db: "etcd", "etcd.endpoints": `127.0.0.1:${clientPorts[await leader()]}` }
  return { name: etcdName, pids: children.map(({ pid }) => pid), dataDirectories: [directory], settings }
}

const start = async (
  entrant: Entrant,
  { drivers, stores }: Pick<YcsbOptions, "drivers" | "stores">,
  parent: string,
  stack: AsyncDisposableStack
): Promise<Array<Contestant>> => {
  const { name, root, system } = entrant
  if (system === etcdName) {
    // Each driver has its own cluster, because etcd counts all keys after the start of a scan, also those of another table.
    return [await startEtcd(parent, stack), withEqualWork(await startEtcd(parent, stack))]
  }
  const driversOn = (address: string, pids: ReadonlyArray<number>, dataDirectories: ReadonlyArray<string>) =>
    drivers.map((type) => ({
      name: `${name}, ${type}`,
      pids,
      dataDirectories,
      // One connection to each store, as etcd's driver has; the driver's default is 128.
      settings: { db: "tikv", "tikv.pd": address, "tikv.conncount": 1, "tikv.type": type }
    }))
  if (stores !== undefined) {
    const servers = stack.use(await startServers(entrant, stores, parent))
    return driversOn(servers.address, servers.pids(), servers.dataDirectories)
  }
  const directory = await mkdtemp(join(parent, "nodes-"))
  const cluster = await startDefaultNodes({ engine: system, directory, root })
  stack.defer(cluster.stop)
  const pids = cluster.stores.map(({ child }) => child.pid)
  return driversOn(cluster.schedulerAddress, pids, [directory]).flatMap((one) =>
    one.settings["tikv.type"] === "txn" ? [one, withEqualWork(one)] : [one]
  )
}

/** Counts neither holes nor the blocks that are reserved past a file's end, of which an empty TiKV has about 150 MB. */
const filledMb = (directory: string): number =>
  readdirSync(directory, { recursive: true, encoding: "utf8" })
    .flatMap((name) => statSync(join(directory, name), { throwIfNoEntry: false }) ?? [])
    .reduce((sum, { blocks, size }) => sum + Math.min(size, blocks * 512), 0) / 1e6

const measure = async (
  ycsb: GoYcsb,
  contestants: ReadonlyArray<Contestant>,
  { concurrency, records, rounds, seconds, workloads }: YcsbOptions
): Promise<Array<Row>> => {
  const common = { recordcount: records, threadcount: concurrency, "measurement.interval": 3_600 }
  const allPids = new Set(contestants.flatMap(({ pids }) => pids))
  const run = async (one: Contestant, workload: string, more: Settings): Promise<Round> => {
    const { dataDirectories, name, pids, settings } = one
    const others = [...allPids].filter((pid) => !pids.includes(pid))
    const [before, othersBefore] = [cpuSeconds(pids), cpuSeconds(others)]
    const result = await ycsb.run(workload, { ...common, ...settings, ...more })
    const [after, othersAfter, memory] = [cpuSeconds(pids), cpuSeconds(others), totalMemory(pids)]
    await untilQuiet(name, pids)
    return {
      ...result,
      ...memory,
      serverCpuSeconds: after - before,
      deferredCpuSeconds: cpuSeconds(pids) - after,
      othersCpuSeconds: othersAfter - othersBefore,
      diskMb: dataDirectories.reduce((sum, directory) => sum + filledMb(directory), 0)
    }
  }
  const rows: Array<Row> = []
  const alternate = async (label: string, workload: string, ofRounds: ReadonlyArray<Settings>) => {
    const runs = contestants.map((): Array<Round> => [])
    for (const settings of ofRounds) {
      for (const [i, one] of contestants.entries()) runs[i]!.push(await run(one, workload, settings))
    }
    rows.push(...contestants.map(({ name }, i) => rowOf(label, name, runs[i]!)))
    process.stderr.write(`  measured ${label}\n`)
  }
  for (const { name, pids } of contestants) await untilQuiet(name, pids)
  const parts = loadParts(records, rounds, concurrency).map((part) => ({ ...part, dotransactions: false }))
  await alternate("load", "a", parts)
  // The time ends a round, long before this count.
  const timed = Array.from({ length: rounds }, () => ({
    dotransactions: true,
    operationcount: 100_000_000,
    duration: `${seconds}s`
  }))
  for (const workload of workloads) await alternate(workload, workload, timed)
  return rows
}

const withRatios = (rows: ReadonlyArray<Row>) =>
  rows.map((row) => {
    const ratioTo = (baseline: string): number | undefined => {
      const other = rows.find(({ system, workload }) => system === baseline && workload === row.workload)
      return other === undefined || other === row ? undefined : row.opsPerSecond / other.opsPerSecond
    }
    return {
      ...row,
      ratioToEtcd: ratioTo(row.system.endsWith(equalSuffix) ? `${etcdName}${equalSuffix}` : etcdName),
      ratioToTikv: ratioTo(row.system.replace(/^.*(?=, )/, tikvName)),
      ratioToOther: ratioTo(row.system.replace(/^[^,]*/, otherName))
    }
  })

const print = (rows: ReturnType<typeof withRatios>, { concurrency, records, rounds, seconds, stores }: YcsbOptions) => {
  console.log(
    `\n${records} records of 1 KB, ${counted(concurrency, "thread")}, medians of ${counted(rounds, "round")} of ${seconds} s; ` +
      `conflicts and failures do not count as operations${stores === undefined ? "" : `; stores: ${stores}`}`
  )
  const peer = stores === undefined ? etcdName : tikvName
  console.log(
    table(
      [
        ...["workload", "system", "ops/s", "server µs", "client µs", "conflicts", "failed", `÷ ${peer}`],
        ...["÷ the other", "p99 ms", "total µs", "resident MB", "anonymous MB", "disk MB", "others %"]
      ],
      rows.map((row) => [
        ...[row.workload, row.system, row.opsPerSecond, row.serverCpuMicros, row.clientCpuMicros],
        ...[String(row.conflicts), String(row.failed), row.ratioToEtcd ?? row.ratioToTikv, row.ratioToOther],
        ...[row.p99Ms, row.totalServerCpuMicros, row.residentMb, row.anonymousMb, row.diskMb, row.othersCpuPercent]
      ])
    )
  )
}

export const benchYcsb = async (options: YcsbOptions): Promise<void> => {
  const { stores, systems } = options
  const tikv = systems.includes(tikvName) ? tikvVersion() : undefined
  if (Bun.which("go") === null) return console.log("Go is not installed, so go-ycsb cannot be built.")
  const env = environment(etcdVersion())
  using directory = temporaryDirectory(options.directory)
  // Go does not link the program again if it is up to date.
  const ycsb = await buildGoYcsb(join(ownRoot, "node_modules/.cache/go-ycsb"))
  console.log(`${environmentLine(env)}, go-ycsb ${ycsb.version}${tikv === undefined ? "" : `, ${tikv}`}`)
  const entrants = await entrantsOf(systems, options.against, options.againstSystems)
  const rows: Array<Row> = []
  for (const drivers of stores === undefined ? [options.drivers] : options.drivers.map((driver) => [driver])) {
    await using stack = new AsyncDisposableStack()
    const contestants: Array<Contestant> = []
    for (const entrant of entrants)
      contestants.push(...(await start(entrant, { drivers, stores }, directory.path, stack)))
    rows.push(...(await measure(ycsb, contestants, options)))
  }
  const results = withRatios(rows)
  print(results, options)
  await writeJson(options.json, { bench: "ycsb", environment: env, goYcsb: ycsb.version, tikv, options, results })
  if (stores !== undefined && rows.some(({ failed }) => failed > 0)) throw new Error("calls have failed; see the table")
}
