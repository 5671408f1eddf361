/**
 * `bench path`: what one put costs when no other runs. One caller writes to three stores, and each store's counters are
 * read before and after: passes of its loop, raft messages, synced appends, writes to the engine, waits of its threads,
 * written bytes and CPU time. These numbers depend less on other load than latencies do.
 */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { median } from "../cluster/closedLoop.ts"
import { keepRegions } from "../cluster/keepRegions.ts"
import { type Engine, type ReefCluster, startReef } from "../cluster/reefkv.ts"
import { reefTarget } from "../cluster/reefTarget.ts"
import { readStoreCounters } from "../cluster/storeCounters.ts"
import { versionsOf } from "../cluster/systems.ts"
import type { Target } from "../cluster/Target.ts"
import { cpuSeconds, threadWaits, writtenBytes } from "../process/procfs.ts"
import { keyOf } from "../process/seeded.ts"
import { type Cell, environment, environmentLine, table, writeJson } from "../report.ts"
import { sized } from "../tiny.ts"

export interface PathOptions {
  readonly engine: Engine
  readonly keys: number
  /** The directory of another checkout, which is measured afterwards. */
  readonly against: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}

export const pathDefaults = { engine: "sqlite" as Engine, keys: 2_000 } as const

const valueBytes = 256
/** Puts before the measurement, many at the same time, so that the runtime has compiled the code. */
const warmUp = { puts: sized(20_000, 64), callers: 64 } as const

/** Counters of a store, for one put. */
const counted = [
  ["passes", "passes"],
  ["messages sent", "raftMessagesSent"],
  ["log appends", "logAppends"],
  ["engine writes", "engineWrites"]
] as const

interface Reading {
  readonly isLeader: boolean
  readonly values: ReadonlyArray<number>
}

const columns = [...counted.map(([title]) => title), "thread waits", "bytes written", "CPU µs"]

const readStores = (cluster: ReefCluster, leader: string): Promise<ReadonlyArray<Reading>> =>
  Promise.all(
    cluster.stores.map(async ({ address, child: { pid }, statusAddress }) => {
      const counter = await readStoreCounters(statusAddress)
      const values = [
        ...counted.map(([, name]) => counter(name)),
        threadWaits(pid),
        writtenBytes(pid),
        cpuSeconds([pid]) * 1e6
      ]
      return { isLeader: address === leader, values }
    })
  )

const put = (target: Target, i: number): Promise<number> =>
  new Promise((resolve, reject) => {
    const startedMs = performance.now()
    target.put(keyOf(i), new Uint8Array(valueBytes), (ok) =>
      ok ? resolve(performance.now() - startedMs) : reject(new Error("a put failed"))
    )
  })

const measure = async (name: string, root: string | undefined, options: PathOptions) => {
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-path-"))
  const cluster = await startReef({ engine: options.engine, directory, stores: 3, root })
  await keepRegions(cluster)
  const target = await reefTarget(cluster, name)
  try {
    let next = 0
    const caller = async () => {
      while (next < warmUp.puts) await put(target, next++)
    }
    await Promise.all(Array.from({ length: warmUp.callers }, caller))
    const leader = (await cluster.control.regions())[0]?.address ?? ""
    const before = await readStores(cluster, leader)
    const latencies: Array<number> = []
    for (let i = 0; i < options.keys; i++) latencies.push(await put(target, i))
    const after = await readStores(cluster, leader)
    const rows = after.map(({ isLeader, values }, i) => ({
      system: name,
      store: isLeader ? "leader" : "follower",
      each: values.map((value, column) => (value - before[i]!.values[column]!) / options.keys)
    }))
    return { p50Ms: median(latencies), rows }
  } finally {
    await target.close()
    await rm(directory, { recursive: true, force: true })
  }
}

export const benchPath = async (options: PathOptions): Promise<void> => {
  const env = environment(undefined)
  console.log(environmentLine(env))
  const results = []
  const lines: Array<ReadonlyArray<Cell>> = []
  for (const { name, root } of await versionsOf(options.engine, options.against)) {
    const result = await measure(name, root, options)
    results.push({ system: name, ...result })
    for (const { each, store } of result.rows) lines.push([name, store, ...each])
    console.log(`  ${name}: p50 ${result.p50Ms.toFixed(2)} ms`)
  }
  console.log(`\nfor each of ${options.keys} puts, one after the other`)
  console.log(table(["system", "store", ...columns], lines))
  await writeJson(options.json, { bench: "path", environment: env, options, columns, results })
}
