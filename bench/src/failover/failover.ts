/**
 * `bench failover`: what the loss of one of three nodes costs a client, and what the group costs while all is well. The signalled
 * node leads all regions, and every other time the schedulers too. The signalled member of etcd is its leader.
 */

import { rmSync } from "node:fs"
import { mkdtemp } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { connect, type Kv } from "@reefkv/client"
import { counted } from "@reefkv/wire"
import { median } from "../cluster/closedLoop.ts"
import { etcdVersion } from "../cluster/etcd.ts"
import { keepRegions } from "../cluster/keepRegions.ts"
import { type Engine, startReef } from "../cluster/reefkv.ts"
import { etcdName } from "../cluster/systems.ts"
import { buildPackage } from "../embedded/buildPackage.ts"
import { keyOf, randomBytes, seedDefault, seededRandom } from "../process/seeded.ts"
import { type Cell, environment, environmentLine, table, writeJson } from "../report.ts"
import { isTiny } from "../tiny.ts"
import { loop } from "../txn/loop.ts"
import { startEtcdTrio } from "./etcdTrio.ts"
import { commandSources, startNodes } from "./nodes.ts"
import { measurePause, type Pause, type Signal } from "./pause.ts"
import { closeTrio, type Trio } from "./Trio.ts"

export interface FailoverOptions {
  readonly engine: Engine
  readonly kills: number
  readonly stops: number
  readonly freezes: number
  readonly starts: number
  readonly concurrency: number
  readonly rounds: number
  readonly seconds: number
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const failoverDefaults = {
  engine: "sqlite",
  kills: 30,
  stops: 10,
  freezes: 4,
  starts: 3,
  concurrency: 64,
  rounds: 5,
  seconds: 2
} as const

/** The project's goals. */
const pauseGoalMs: Partial<Record<Signal, number>> = { SIGKILL: 3_000, SIGTERM: 300 }
const firstWriteGoalMs = 2_000
const rateGoal = 0.85

const keys = 20_000
const valueBytes = 256

const buildCommand = async (target: string): Promise<string> => {
  await buildPackage(target)
  const { bin }: { bin: { reefkv: string } } = await Bun.file(join(target, "package.json")).json()
  return join(target, bin.reefkv)
}

type Start = (directory: string) => Trio
type NewDirectory = () => Promise<string>

export const benchFailover = async (options: FailoverOptions): Promise<void> => {
  const version = etcdVersion()
  console.log(environmentLine(environment(version)))
  if (version === undefined) console.log("etcd is not installed: only ReefKV is measured, without a comparison.")
  const parent = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-bench-failover-"))
  process.once("exit", () => rmSync(parent, { recursive: true, force: true, maxRetries: 5 }))
  const newDirectory = () => mkdtemp(join(parent, "cluster-"))
  const systemsWith = (main: string): ReadonlyArray<Start> => [
    (directory) => startNodes(main, options.engine, directory),
    ...(version === undefined ? [] : [startEtcdTrio])
  ]
  // The sources take several times as long to start. The built package has no RocksDB beside it.
  const isBuilt = !isTiny && options.starts > 0 && options.engine === "sqlite"
  const systems = systemsWith(isBuilt ? await buildCommand(join(parent, "package")) : commandSources)
  const firstWrites = await measureFirstWrites(systems, options.starts, newDirectory)
  const pauses = await measurePauses(systems, options, newDirectory)
  const rates = options.rounds === 0 ? [] : await measureRates(options, newDirectory)
  const results = { firstWrites, pauses, rates }
  await writeJson(options.json, { bench: "failover", environment: environment(version), options, results })
}

const print = (title: string, header: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<Cell>>): void => {
  if (rows.length > 0) console.log(`\n${title}\n${table(header, rows)}`)
}

const measureFirstWrites = async (systems: ReadonlyArray<Start>, starts: number, newDirectory: NewDirectory) => {
  const all: Array<{ readonly system: string; readonly ms: number }> = []
  for (let round = 0; round < starts; round++) {
    for (const start of systems) {
      const trio = start(await newDirectory())
      try {
        await trio.write("first")
        all.push({ system: trio.name, ms: performance.now() - trio.children[0]!.startedMs })
      } finally {
        await closeTrio(trio)
      }
    }
  }
  const rows = [...Map.groupBy(all, ({ system }) => system)].map(([system, some]) => {
    const times = some.map(({ ms }) => ms)
    return [system, median(times), Math.max(...times), system === etcdName ? undefined : firstWriteGoalMs]
  })
  print("From the start of three empty servers to their first write", ["system", "median ms", "longest", "goal"], rows)
  return all
}

const measurePauses = async (systems: ReadonlyArray<Start>, options: FailoverOptions, newDirectory: NewDirectory) => {
  const times = [
    ["SIGKILL", options.kills],
    ["SIGTERM", options.stops],
    ["SIGSTOP", options.freezes]
  ] as const
  const all: Array<Pause> = []
  const trios: Array<Trio> = []
  try {
    for (const start of times.some(([, count]) => count > 0) ? systems : []) {
      trios.push(start(await newDirectory()))
      await trios.at(-1)!.write("first")
    }
    for (const [signal, count] of times) {
      for (let i = 0; i < count; i++) {
        for (const trio of trios) {
          const pause = await measurePause(trio, signal, i % 2 === 0 || trio.name === etcdName)
          all.push(pause)
          process.stderr.write(
            `  ${[`${trio.name} ${signal} ${Math.round(pause.ms)} ms`, ...pause.errors].join("; ")}\n`
          )
        }
      }
    }
  } finally {
    for (const trio of trios) await closeTrio(trio)
  }
  const groups = Map.groupBy(all, ({ leadsAll, signal, system }) => {
    const led = system === etcdName ? "" : leadsAll ? " of regions and schedulers" : " of regions"
    return `${signal}, ${system}'s leader${led}`
  })
  const rows = [...groups].map(([name, some]) => {
    const { signal, system } = some[0]!
    const times = some.map(({ ms }) => ms)
    const failed = some.flatMap(({ errors }) => errors).length
    const ours = system === etcdName ? [] : [String(failed), pauseGoalMs[signal]]
    return [name, String(some.length), median(times), Math.max(...times), ...ours]
  })
  print("The pause of writes", ["signal", "times", "median ms", "longest", "failed", "goal"], rows)
  return all
}

const measureRates = async (options: FailoverOptions, newDirectory: NewDirectory) => {
  const { engine } = options
  const closers: Array<() => Promise<void>> = []
  try {
    const storeFlags = { "storage.api-version": "v2" }
    const single = await startReef({ engine, directory: await newDirectory(), stores: 3, storeFlags })
    closers.push(single.stop)
    const nodes = startNodes(commandSources, engine, await newDirectory())
    closers.push(() => closeTrio(nodes))
    // The harder case: one process serves the timestamps and the writes.
    await nodes.chooseVictim(true)
    await Promise.all([keepRegions(single), keepRegions(nodes)])
    const alone = await connect(single.schedulerAddress, { apiVersion: "V2" })
    closers.push(() => alone.close())
    return await compareRates([await nodes.client(), alone], options)
  } finally {
    for (const close of closers.reverse()) await close()
  }
}

/** `clients`: that of the nodes, and that of one scheduler. */
const compareRates = async (clients: readonly [Kv, Kv], { concurrency, rounds, seconds }: FailoverOptions) => {
  const random = seededRandom(seedDefault)
  const value = randomBytes(random, valueBytes)
  const operations = {
    timestamp: (kv: Kv) => kv.snapshot().timestamp(),
    "put in a transaction": (kv: Kv) => kv.transaction((tx) => tx.put(keyOf(Math.floor(random() * keys)), value))
  }
  const all: Array<{ readonly operation: string; readonly nodes: number; readonly oneScheduler: number }> = []
  for (const [operation, run] of Object.entries(operations)) {
    const rates = clients.map((): Array<number> => [])
    for (let round = 0; round <= rounds; round++) {
      for (const [i, kv] of clients.entries()) {
        const { keysPerSecond } = await loop(() => run(kv), concurrency, seconds, [])
        // The first round warms up.
        if (round > 0) rates[i]!.push(keysPerSecond)
      }
    }
    all.push({ operation, nodes: median(rates[0]!), oneScheduler: median(rates[1]!) })
  }
  print(
    `Per second, with ${counted(concurrency, "caller")}: medians of ${counted(rounds, "round")}`,
    ["operation", "three nodes", "one scheduler", "ratio", "goal"],
    all.map((one) => [one.operation, one.nodes, one.oneScheduler, one.nodes / one.oneScheduler, rateGoal])
  )
  return all
}
