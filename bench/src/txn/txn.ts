/**
 * `bench txn`: transactions beside raw calls, on one cluster with API version V2, through the TypeScript client. The rounds of the
 * operations alternate, so that other load on the machine affects all of them equally. With `--against` the same client also calls a
 * cluster of the other checkout. The two isolations are also compared on an embedded store with files.
 */

import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { connect, type Kv, type KvSnapshot } from "@reefkv/client"
import { open as openEmbedded } from "@reefkv/embedded"
import { counted } from "@reefkv/wire"
import { median } from "../cluster/closedLoop.ts"
import { type EtcdTarget, etcdVersion, startEtcd } from "../cluster/etcd.ts"
import { keepRegions } from "../cluster/keepRegions.ts"
import { type Engine, startReef } from "../cluster/reefkv.ts"
import { type Entrant, etcdName, versionsOf } from "../cluster/systems.ts"
import { versionTable } from "../cluster/versions.ts"
import { writeAll } from "../cluster/writeAll.ts"
import { keyOf, randomBytes, seedDefault, seededRandom } from "../process/seeded.ts"
import { type Cell, environment, environmentLine, table, writeJson } from "../report.ts"
import { loop, type Round } from "./loop.ts"
import { inTransaction, operations } from "./operations.ts"

export interface TxnBenchOptions {
  readonly engines: ReadonlyArray<Engine>
  readonly concurrency: number
  readonly rounds: number
  readonly seconds: number
  readonly keys: number
  /** Only the operations whose name contains this text. */
  readonly only: string | undefined
  /** The directory of another checkout, whose clusters are measured in the same run. */
  readonly against: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const txnDefaults = { concurrency: 64, rounds: 5, seconds: 2, keys: 20_000 } as const

const embeddedName = "embedded"
const valueBytes = 256
/** etcd takes at most 128 operations in a transaction. */
const fillAtOnce = 100
const fillCallers = 4

/** A project's goal: how many times as many transactions as etcd, whose own transaction has a compare and a put. */
const etcdGoal = 1.5
const inEtcd = "compare and put in a transaction"

/** One operation on one system, with the results of its rounds. */
interface Measured {
  readonly system: string
  readonly operation: string
  readonly concurrency: number
  readonly beside: string | undefined
  readonly goal: number | undefined
  readonly pids: ReadonlyArray<number>
  readonly run: () => Promise<unknown>
  readonly rounds: Array<Round>
}

interface Cluster {
  readonly name: string
  readonly kv: Kv
  readonly pids: ReadonlyArray<number>
  close(): Promise<void>
}

export const benchTxn = async (options: TxnBenchOptions): Promise<void> => {
  const version = etcdVersion()
  console.log(environmentLine(environment(version)))
  const results: Array<object> = []
  for (const engine of options.engines) {
    const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-bench-txn-"))
    const clusters: Array<Cluster> = []
    let etcd: EtcdTarget | undefined
    try {
      for (const entrant of await versionsOf(engine, options.against)) clusters.push(await open(entrant, directory))
      if (engine === "sqlite") {
        const kv = await openEmbedded(join(directory, embeddedName))
        clusters.push({ name: embeddedName, kv, pids: [], close: kv.close })
      }
      if (version !== undefined && inEtcd.includes(options.only ?? "")) etcd = await startEtcd(directory)
      const measured = await measure(clusters, etcd, options)
      const rows = rowsOf(measured)
      results.push({ engine, rows })
      console.log(
        `\n${engine}, ${counted(options.concurrency, "caller")}, ${valueBytes}-byte values, medians of ${counted(options.rounds, "round")}`
      )
      console.log(table(["operation", "system", "per second", "ratio", "goal", "server µs", "client µs"], rows))
      const versions = versionTable(measured.filter(({ system }) => system !== embeddedName))
      if (versions !== undefined) console.log(`\nRate of this version, divided by the other's:\n${versions}`)
    } finally {
      for (const cluster of clusters) await cluster.close()
      await etcd?.close()
      await rm(directory, { recursive: true, force: true })
    }
  }
  await writeJson(options.json, { bench: "txn", environment: environment(version), options, results })
}

const open = async ({ name, root, system }: Entrant, directory: string): Promise<Cluster> => {
  if (system === etcdName) throw new Error("etcd is not a cluster of ReefKV")
  // In an earlier version only v2 has both kinds of keys.
  const storeFlags = root === undefined ? {} : { "storage.api-version": "v2" }
  const cluster = await startReef({ engine: system, directory: join(directory, name), stores: 3, storeFlags, root })
  await keepRegions(cluster)
  const kv = await connect(cluster.schedulerAddress)
  return {
    name,
    kv,
    pids: [cluster.scheduler, ...cluster.stores.map(({ child }) => child)].map(({ pid }) => pid),
    close: async () => {
      await kv.close()
      await cluster.stop()
    }
  }
}

const measure = async (
  clusters: ReadonlyArray<Cluster>,
  etcd: EtcdTarget | undefined,
  { concurrency, keys, only = "", rounds, seconds }: TxnBenchOptions
): Promise<ReadonlyArray<Measured>> => {
  const random = seededRandom(seedDefault)
  const names = Array.from({ length: keys }, (_, i) => keyOf(i))
  const value = randomBytes(random, valueBytes)
  const key = (): Uint8Array => names[Math.floor(random() * keys)]!
  for (const { kv } of clusters) await fill(kv, names, value)
  if (etcd !== undefined) {
    const keyAt = (i: number): Uint8Array => names[i]!
    await writeAll(etcd, { keys, batchSize: fillAtOnce, callers: fillCallers, keyAt, value: () => value })
  }
  let snapshots: ReadonlyArray<KvSnapshot> = []
  const chosen = operations.filter(({ name }) => name.includes(only))
  const all = chosen.flatMap(({ beside, name, run, ...operation }) =>
    clusters.flatMap(({ kv, name: system, pids }, i): Array<Measured> => {
      const here = system === embeddedName ? operation.embedded : operation
      if (here === undefined) return []
      const call = () => run(kv, key, value, snapshots[i]!)
      return [{ system, operation: name, concurrency, beside, goal: here.goal, pids, run: call, rounds: [] }]
    })
  )
  if (etcd !== undefined) all.push(etcdTransaction(etcd, concurrency, key, value))
  for (let round = 0; round <= rounds; round++) {
    // At the time of its first read. Older ones would have to look behind all that the other operations have written since.
    snapshots = clusters.map(({ kv }) => kv.snapshot())
    for (const one of all) {
      const result = await loop(one.run, concurrency, seconds, one.pids)
      // The first round warms up.
      if (round > 0) one.rounds.push(result)
    }
  }
  return all
}

const fill = async (kv: Kv, names: ReadonlyArray<Uint8Array>, value: Uint8Array): Promise<void> => {
  for (let from = 0; from < names.length; from += fillAtOnce) {
    const some = names.slice(from, from + fillAtOnce)
    await kv.putMany(some.map((one) => [one, value] as const))
    await kv.transaction((tx) => {
      for (const one of some) tx.put(one, value)
    })
  }
}

const etcdTransaction = (
  etcd: EtcdTarget,
  concurrency: number,
  key: () => Uint8Array,
  value: Uint8Array
): Measured => ({
  system: etcdName,
  operation: inEtcd,
  concurrency,
  beside: undefined,
  goal: undefined,
  pids: etcd.pids,
  run: () =>
    new Promise((resolve, reject) =>
      etcd.putIfExists(key(), value, (ok) =>
        ok ? resolve(undefined) : reject(new Error("etcd refused a transaction"))
      )
    ),
  rounds: []
})

const medianOf = (one: Measured, part: keyof Round): number => median(one.rounds.map((round) => round[part]))

const rowsOf = (all: ReadonlyArray<Measured>): ReadonlyArray<ReadonlyArray<Cell>> => {
  const ratio = (above: Measured, below: Measured | undefined): number | undefined =>
    below === undefined ? undefined : medianOf(above, "keysPerSecond") / medianOf(below, "keysPerSecond")
  const rows = all.map((one) => [
    one.operation,
    one.system,
    medianOf(one, "keysPerSecond"),
    ratio(
      one,
      all.find(({ operation, system }) => operation === one.beside && system === one.system)
    ),
    one.goal,
    medianOf(one, "serverMicros"),
    medianOf(one, "clientMicros")
  ])
  const etcd = all.find(({ system }) => system === etcdName)
  if (etcd === undefined) return rows
  const own = all.filter(({ operation }) => operation === inTransaction)
  return [
    ...rows,
    ...own.map((one) => [`${inTransaction} ÷ etcd's`, one.system, undefined, ratio(one, etcd), etcdGoal])
  ]
}
