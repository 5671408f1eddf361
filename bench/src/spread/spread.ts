/**
 * `bench spread`: what more regions and more leaders cost on three nodes. It has three parts:
 *
 * - `default`: puts on nodes with default settings after a long load, beside nodes that keep one region.
 * - `regions`: puts into 16 and 256 regions with three leaders, beside one region.
 * - `fill`: scattered keys into new stores with default settings, beside another checkout.
 *
 * `bench spread` starts three nodes for each number of regions, with the same number of leaders on each node. The
 * clusters run one at a time, and the others are frozen meanwhile, because their heartbeats would take CPU time. Each cluster
 * first gets 15 s of load, so that its hot code is compiled.
 */

import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { counted } from "@reefkv/wire"
import { median } from "../cluster/closedLoop.ts"
import type { DefaultCluster } from "../cluster/defaultNodes.ts"
import { interleaved } from "../cluster/interleaved.ts"
import { keepRegions } from "../cluster/keepRegions.ts"
import { Load } from "../cluster/load.ts"
import { startReef } from "../cluster/reefkv.ts"
import { reefTarget } from "../cluster/reefTarget.ts"
import { splitEvenly } from "../cluster/splitEvenly.ts"
import { readStoreCounters } from "../cluster/storeCounters.ts"
import { type Entrant, versionsOf, withTargets } from "../cluster/systems.ts"
import { writeAll } from "../cluster/writeAll.ts"
import { cpuSeconds } from "../process/procfs.ts"
import { keyOf, scattered, seedDefault, seededRandom, valuesOf } from "../process/seeded.ts"
import { type Cell, environment, environmentLine, table, writeJson } from "../report.ts"
import { sized } from "../tiny.ts"
import { whileFrozen, whileThawed } from "./frozen.ts"

export const spreadParts = ["default", "regions", "fill"] as const

export interface SpreadOptions {
  readonly parts: ReadonlyArray<(typeof spreadParts)[number]>
  readonly concurrency: number
  readonly rounds: number
  readonly seconds: number
  /** How long the nodes with default settings are loaded before they are measured. */
  readonly windowSeconds: number
  /** The keys of the part `fill`. */
  readonly keys: number
  /** The directory of another checkout, which is measured in the same run. */
  readonly against: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}

export const spreadDefaults = { concurrency: 64, rounds: 5, seconds: 1, windowSeconds: 60, keys: 400_000 } as const

const putKeys = 20_000
const valueBytes = 256
const batchSize = 64
const fillCallers = 16
/**
 * The runtime compiles the hot code during the first seconds of a load, on threads that compete with the nodes. One region gets
 * as long as many regions, because a shorter time would lower its rate and so raise the ratios.
 */
const warmUpSeconds = sized(15, 0.05)

interface Table {
  readonly title: string
  readonly header: ReadonlyArray<string>
  readonly rows: ReadonlyArray<ReadonlyArray<Cell>>
}

/** A number of regions that stays as it is, or `default` for a cluster whose scheduler decides. */
type Layout = number | "default"

/** The number of regions that each store leads, such as `6+5+5`. */
const leadersOf = async ({ control }: DefaultCluster): Promise<string> =>
  [...Map.groupBy(await control.regions(), ({ address }) => address).values()].map((led) => led.length).join("+")

const countedEvents = ["proposedWrites", "entriesApplied", "logAppends", "raftMessagesSent"] as const

/** The sums over all stores, in the order of `countedEvents`. */
const countsOf = async ({ stores }: DefaultCluster): Promise<ReadonlyArray<number>> => {
  const counters = await Promise.all(stores.map(({ statusAddress }) => readStoreCounters(statusAddress)))
  return countedEvents.map((name) => counters.reduce((sum, counter) => sum + counter(name), 0))
}

/** Measures each version with one region, and with each of the layouts. */
const comparePuts = (
  versions: ReadonlyArray<Entrant>,
  layouts: ReadonlyArray<Layout>,
  options: SpreadOptions
): Promise<Table> => {
  const { concurrency, rounds, seconds } = options
  const entrants = versions.flatMap((version) =>
    [1, ...layouts].map((layout) => ({ ...version, name: `${version.name}, ${layout}`, layout }))
  )
  return withTargets({ entrants, parent: options.directory }, async (targets) => {
    const clusters = targets.map(({ cluster }) => cluster!)
    await Promise.all(
      entrants.map(({ layout }, i) => {
        if (layout === "default") return undefined
        return layout === 1 ? keepRegions(clusters[i]!) : splitEvenly(clusters[i]!, putKeys, layout)
      })
    )
    const contestants = targets.map((target) => {
      const load = new Load(target, { keys: putKeys, valueBytes, seed: seedDefault })
      const run = (seconds: number) =>
        whileThawed(target, () => load.run({ operation: "put", concurrency, batchSize, seconds }))
      return { name: target.name, run }
    })
    const before: Array<ReadonlyArray<number>> = []
    const results = await whileFrozen(targets, async () => {
      for (const [i, { run }] of contestants.entries()) {
        await run(entrants[i]!.layout === "default" ? options.windowSeconds : warmUpSeconds)
        before.push(await whileThawed(targets[i]!, () => countsOf(clusters[i]!)))
      }
      return interleaved(contestants, { operation: "put", concurrency, rounds, seconds })
    })
    const rows = results.map(async (row, i) => {
      const [puts = 0, applied = 0, ...counts] = (await countsOf(clusters[i]!)).map(
        (count, at) => count - before[i]![at]!
      )
      const oneRegion = results[i - (i % (layouts.length + 1))]!
      const ratio = median(row.rounds.map((round, at) => round.keysPerSecond / oneRegion.rounds[at]!.keysPerSecond))
      const regions = await leadersOf(clusters[i]!)
      // Each store applies each entry.
      const perPut = [applied / clusters[i]!.stores.length, ...counts].map((count) => count / puts)
      return [row.system, regions, row.keysPerSecond, ratio, row.p99Ms, row.serverCpuMicros, ...perPut]
    })
    return {
      title: `puts from ${counted(concurrency, "caller")}, medians of ${counted(rounds, "interleaved round")} of ${seconds} s; the last four columns are per put`,
      header: ["system", "regions", "puts/s", "÷ one region", "p99 ms", "server µs", "entries", "syncs", "messages"],
      rows: await Promise.all(rows)
    }
  })
}

/** Three stores and one scheduler, because an older checkout may have no nodes. */
const fillOnce = async ({ name, root }: Entrant, { directory: parent = tmpdir(), keys }: SpreadOptions) => {
  await using stack = new AsyncDisposableStack()
  const directory = await mkdtemp(join(parent, "reefkv-bench-"))
  stack.defer(() => rm(directory, { recursive: true, force: true }))
  const cluster = await startReef({ engine: "sqlite", directory, stores: 3, root })
  const target = await reefTarget(cluster, name)
  stack.defer(target.close)
  const pids = [...target.pids, cluster.scheduler.pid]
  const value = valuesOf(seededRandom(seedDefault), valueBytes)
  const [startedMs, cpuBefore] = [performance.now(), cpuSeconds(pids)]
  await writeAll(target, { keys, batchSize, callers: fillCallers, keyAt: (i) => keyOf(scattered(i)), value })
  return {
    keysPerSecond: (1000 * keys) / (performance.now() - startedMs),
    serverMicros: (1e6 * (cpuSeconds(pids) - cpuBefore)) / keys,
    regions: (await cluster.control.regions()).length
  }
}

const compareFills = async (versions: ReadonlyArray<Entrant>, options: SpreadOptions): Promise<Table> => {
  const runs = versions.map((): Array<Awaited<ReturnType<typeof fillOnce>>> => [])
  for (let round = 0; round < options.rounds; round++) {
    for (const [i, version] of versions.entries()) runs[i]!.push(await fillOnce(version, options))
  }
  const [own = [], other] = runs
  const ratio = other && median(own.map((run, round) => run.keysPerSecond / other[round]!.keysPerSecond))
  return {
    title: `${options.keys} scattered keys in batches of ${batchSize} from ${fillCallers} callers, medians of ${options.rounds} interleaved runs`,
    header: ["system", "regions", "keys/s", "÷ the other", "server µs a key"],
    rows: runs.map((ofVersion, i) => [
      versions[i]!.name,
      String(Math.max(...ofVersion.map(({ regions }) => regions))),
      median(ofVersion.map(({ keysPerSecond }) => keysPerSecond)),
      i === 0 ? ratio : undefined,
      median(ofVersion.map(({ serverMicros }) => serverMicros))
    ])
  }
}

export const benchSpread = async (options: SpreadOptions): Promise<void> => {
  const env = environment(undefined)
  console.log(environmentLine(env))
  const versions = await versionsOf("sqlite", options.against)
  const measure = {
    default: () => comparePuts(versions, ["default"], options),
    regions: () => comparePuts(versions, [16, 256], options),
    fill: () => compareFills(versions, options)
  }
  const results: Array<Table> = []
  for (const part of options.parts) {
    const result = await measure[part]()
    console.log(`\n${result.title}\n${table(result.header, result.rows)}`)
    results.push(result)
  }
  await writeJson(options.json, { bench: "spread", environment: env, options, results })
}
