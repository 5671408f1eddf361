/**
 * `bench scheduler`: the CPU time of the real scheduler, on SQLite and virtual time, for a cluster that no single machine could run,
 * and for a tenth of it. Messages are decoded, but cross no socket.
 */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { defaultStoreConfig } from "@reefkv/core"
import { Engine } from "@reefkv/engine"
import { makeSqliteEngine } from "@reefkv/engine-sqlite"
import { makeScheduler, type SchedulerServiceShape } from "@reefkv/scheduler"
import { decode, metapb, pdpb } from "@reefkv/wire"
import { Effect, Random } from "effect"
import { TestClock } from "effect/testing"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import { heartbeatOf, regionsOf, reportOf, type Size } from "./simulatedStores.ts"

export interface SchedulerBenchOptions extends Size {
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const schedulerDefaults = { stores: 100, regions: 200_000 } as const

const timerSeconds = 10
const storesMin = 60

const cpuMsOf = Effect.fnUntraced(function* <E, R>(work: Effect.Effect<unknown, E, R>) {
  const before = process.cpuUsage()
  yield* work
  const { system, user } = process.cpuUsage(before)
  return (system + user) / 1_000
})

const measure = Effect.fnUntraced(function* (size: Size) {
  const regions = regionsOf(size)
  const heartbeats = regions.map(heartbeatOf)
  const led = Map.groupBy(regions, ({ peers }) => peers[0]?.storeId ?? 0)
  const storeIds = [...led.keys()]
  const storesBeat = (scheduler: SchedulerServiceShape) =>
    Effect.forEach(storeIds, (storeId) =>
      scheduler.storeHeartbeat(pdpb.StoreStats.create({ storeId, capacity: 2 ** 41, available: 2 ** 40 }))
    )
  const regionsBeat = (scheduler: SchedulerServiceShape) =>
    Effect.forEach(heartbeats, (bytes) => scheduler.regionHeartbeat(decode(pdpb.RegionHeartbeatRequest, bytes)), {
      discard: true
    })

  const steady = yield* Effect.scoped(
    Effect.gen(function* () {
      const scheduler = yield* makeScheduler()
      // Ids for the stores, and for each region and its peers.
      yield* Effect.replicateEffect(scheduler.allocId(100), Math.ceil((size.stores + 4 * size.regions) / 100))
      const storeOf = (id: number) => metapb.Store.create({ id, address: `store-${id}:20160`, version: "8.5.0" })
      const peers = regions[0]?.peers.slice(0, 1) ?? []
      const first = metapb.Region.create({ id: regions[0]?.id ?? 0, regionEpoch: { version: 1, confVer: 1 }, peers })
      yield* scheduler.bootstrap(storeOf(1), first)
      for (const id of storeIds) yield* scheduler.putStore(storeOf(id))
      yield* storesBeat(scheduler)
      yield* regionsBeat(scheduler)
      const heartbeatsMs = yield* cpuMsOf(regionsBeat(scheduler))

      let reportIntervalMs = size.regions / size.stores
      let reportsMs = 0
      for (const round of [1n, 2n]) {
        const reports = storeIds.map((id) => [id, reportOf(led.get(id) ?? [], round * 1_000n + BigInt(id))] as const)
        const report = ([id, bytes]: (typeof reports)[number]) =>
          Effect.map(scheduler.reportResolvedTs(id, round, decode(pdpb.GcReport, bytes)), (orders) => {
            reportIntervalMs = Math.max(reportIntervalMs, orders?.intervalMs ?? 0)
          })
        reportsMs = yield* cpuMsOf(Effect.forEach(reports, report))
      }

      const second = Effect.andThen(storesBeat(scheduler), TestClock.adjust(1_000))
      const seconds = Effect.replicateEffect(second, timerSeconds)
      // The first seconds write all regions to the disk.
      yield* seconds
      const timersMs = (yield* cpuMsOf(seconds)) / timerSeconds
      const heartbeatsPerSecond = (1_000 * heartbeatsMs) / defaultStoreConfig.regionHeartbeatIntervalMs
      const reportsPerSecond = (1_000 * reportsMs) / reportIntervalMs
      return {
        "a region's heartbeat, µs": (1_000 * heartbeatsMs) / size.regions,
        "a store's resolved timestamps, ms": reportsMs / size.stores,
        "the status, ms": yield* cpuMsOf(scheduler.problems),
        "heartbeats of regions, ms a second": heartbeatsPerSecond,
        "resolved timestamps, ms a second": reportsPerSecond,
        "patrol, balancers and heartbeats of stores, ms a second": timersMs,
        "in all, ms a second": heartbeatsPerSecond + reportsPerSecond + timersMs
      }
    })
  )

  // A new leader of the group makes a scheduler from its records, and then all regions report.
  const successor = yield* Effect.cached(makeScheduler())
  const loadMs = yield* cpuMsOf(successor)
  const scheduler = yield* successor
  yield* storesBeat(scheduler)
  const reportedMs = yield* cpuMsOf(regionsBeat(scheduler))
  return { ...steady, "failover: until it serves, ms": loadMs, "failover: all heartbeats, ms": reportedMs }
})

const measureIn = async (parent: string | undefined, size: Size): Promise<Readonly<Record<string, number>>> => {
  const directory = await mkdtemp(join(parent ?? tmpdir(), "reefkv-bench-scheduler-"))
  try {
    const run = Effect.flatMap(makeSqliteEngine({ directory }), (engine) =>
      Effect.provideService(measure(size), Engine, engine)
    )
    return await Effect.runPromise(
      Effect.scoped(run).pipe(Random.withSeed("bench"), Effect.provide(TestClock.layer({ warningDelay: "1 hour" })))
    )
  } finally {
    await rm(directory, { recursive: true, force: true })
  }
}

export const benchScheduler = async (options: SchedulerBenchOptions): Promise<void> => {
  const { regions, stores } = options
  if (stores < storesMin || regions < stores) {
    throw new Error(
      `--stores must be at least ${storesMin}, and --regions at least as many; found ${stores} and ${regions}`
    )
  }
  const env = environment(undefined)
  console.log(environmentLine(env))
  const tenth = { stores: Math.round(stores / 10), regions: Math.round(regions / 10) }
  // The first run only lets the runtime compile the code.
  await measureIn(options.directory, tenth)
  const small = await measureIn(options.directory, tenth)
  const large = await measureIn(options.directory, { stores, regions })
  const nameOf = (size: Size): string => `${size.stores} stores, ${size.regions} regions`
  const rows = Object.entries(large).map(([what, ms]) => [what, small[what], ms, ms / (small[what] ?? Number.NaN)])
  console.log(`\n${table(["CPU time", nameOf(tenth), nameOf(options), "ratio"], rows)}`)
  await writeJson(options.json, { bench: "scheduler", environment: env, options, results: { small, large } })
}
