import { describe, expect, test } from "bun:test"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import type { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { Cluster } from "../../src/cluster/Cluster.ts"
import { livenessOf, noDamage } from "../../src/cluster/StoreInfo.ts"
import { defaultSchedulerConfig, type SchedulerConfig } from "../../src/config/SchedulerConfig.ts"
import { type Command, type CommandLog, makeCommandLog } from "../../src/records/persist.ts"
import { makeHeardTimes, silentBefore } from "../../src/state/HeardTimes.ts"
import { bootstrap, FakeCluster, MemoryDisk, makeStore, run, startScheduler, statsOf } from "../support.ts"

const minute = 60_000
const hour = 60 * minute
const quick: Partial<SchedulerConfig> = {
  storeDisconnectedMs: 1_000,
  storeUnhealthyMs: 2_000,
  maxStoreDownMs: 10_000,
  storePersistIntervalMs: 1_000,
  prepareTimeoutMs: 500
}
const quiet = { haltScheduling: true }

const livenessById = (cluster: FakeCluster) =>
  Effect.map(cluster.service.stores, (stores) =>
    Object.fromEntries(stores.map(({ store, liveness }) => [store.id, liveness]))
  )

/** One region on three of four stores. `restart` stops the scheduler, or crashes its disk first, and starts another one. */
const makeWorld = (config: Partial<SchedulerConfig>) =>
  Effect.gen(function* () {
    const disk = new MemoryDisk()
    let running = yield* startScheduler(disk, config)
    const { region } = yield* bootstrap(running.service)
    let cluster = new FakeCluster(running.service)
    cluster.addRegion(region)
    yield* cluster.listen(1)
    for (const id of [101, 102, 103]) yield* cluster.join(id)
    yield* cluster.settle(3_000)
    const restart = (how: { readonly crash?: boolean; readonly offMs?: number } = {}) =>
      Effect.gen(function* () {
        if (how.crash === true) disk.crash()
        yield* running.stop
        yield* TestClock.adjust(how.offMs ?? 0)
        running = yield* startScheduler(disk, config)
        const old = cluster
        const { leaderStoreId, meta } = old.region(region.id)
        cluster = new FakeCluster(running.service)
        cluster.addRegion(meta, leaderStoreId)
        for (const id of old.live) yield* cluster.listen(id)
        return cluster
      })
    return { first: cluster, region, restart }
  })
/** Stops a store that has a follower of the region, and returns its id. */
const killFollower = (cluster: FakeCluster, region: metapb.Region): number => {
  const dead = cluster.storesOf(region.id).find((id) => id !== cluster.region(region.id).leaderStoreId)!
  cluster.live.delete(dead)
  return dead
}

describe("stores without heartbeats, over scheduler restarts", () => {
  test("a store that sends a heartbeat right before a restart does not count as silent since its previous heartbeat", () =>
    run(
      Effect.gen(function* () {
        const { first, region, restart } = yield* makeWorld(quick)
        const silent = killFollower(first, region)
        yield* first.settle(8_000)
        yield* first.storeHeartbeat(silent)
        const cluster = yield* restart({ crash: true })
        yield* cluster.settle(6_000)
        expect((yield* livenessById(cluster))[silent]).toBe("unhealthy")
      })
    ))

  test("a scheduler that restarts more often than max-store-down-time replaces the replicas of a failed store", () =>
    run(
      Effect.gen(function* () {
        const { first, region, restart } = yield* makeWorld(quick)
        const dead = killFollower(first, region)
        let cluster = first
        for (const crash of [false, true]) {
          yield* cluster.settle(4_000)
          cluster = yield* restart({ crash })
        }
        // 8 s without a heartbeat are too short, and each new scheduler waits for storeUnhealthyMs itself.
        yield* cluster.settle(1_500)
        expect(cluster.storesOf(region.id)).toContain(dead)
        for (let n = 0; n < 2; n++) {
          yield* cluster.settle(4_000)
          cluster = yield* restart()
        }
        expect(cluster.storesOf(region.id)).not.toContain(dead)
        expect(cluster.storesOf(region.id).length).toBe(3)
      })
    ))

  test("a scheduler that was off for an hour: stores have time to send a heartbeat before they are down", () =>
    run(
      Effect.gen(function* () {
        const { first, region, restart } = yield* makeWorld({ ...quick, storeUnhealthyMs: 5_000 })
        const dead = killFollower(first, region)
        const cluster = yield* restart({ offMs: hour })
        const late = cluster.storesOf(region.id).find((id) => id !== dead && id !== 1) ?? 1
        cluster.live.delete(late)
        expect(new Set(Object.values(yield* livenessById(cluster)))).toEqual(new Set(["alive"]))
        yield* cluster.settle(4_500)
        expect((yield* livenessById(cluster))[dead]).toBe("disconnected")
        expect(cluster.obeyed).toEqual([])
        cluster.live.add(late)
        yield* cluster.settle(4_000)
        expect(cluster.storesOf(region.id)).not.toContain(dead)
        const liveness = yield* livenessById(cluster)
        expect(liveness).toMatchObject({ [dead]: "down", [late]: "alive" })
        expect(Object.values(liveness).filter((one) => one === "alive").length).toBe(3)
      })
    ))

  test("a heartbeat counts also if the scheduler restarts right after it", () =>
    run(
      Effect.gen(function* () {
        const disk = new MemoryDisk()
        const config = { ...quick, ...quiet }
        const first = yield* startScheduler(disk, config)
        yield* bootstrap(first.service)
        yield* first.service.storeHeartbeat(statsOf(1))
        yield* TestClock.adjust(1_000)
        yield* first.stop
        yield* TestClock.adjust(12_000)
        const second = yield* startScheduler(disk, config)
        yield* second.service.storeHeartbeat(statsOf(1))
        yield* second.stop
        const third = yield* startScheduler(disk, config)
        yield* TestClock.adjust(2_100)
        expect((yield* third.service.stores)[0]?.liveness).toBe("unhealthy")
      })
    ))

  test("the time of the last heartbeat is shown also after a restart", () =>
    run(
      Effect.gen(function* () {
        const disk = new MemoryDisk()
        const first = yield* startScheduler(disk, quiet)
        yield* bootstrap(first.service)
        yield* TestClock.adjust(5_000)
        yield* first.service.storeHeartbeat(statsOf(1))
        yield* TestClock.adjust(2 * minute)
        yield* first.service.storeHeartbeat(statsOf(1))
        yield* TestClock.adjust(1_000)
        yield* first.stop
        const second = yield* startScheduler(disk, quiet)
        const seen = Effect.map(second.service.stores, ([store]) => store!.lastHeartbeatUnixMs)
        expect(yield* seen).toBe(5_000 + 2 * minute)
        yield* second.service.storeHeartbeat(statsOf(1))
        expect(yield* seen).toBe(6_000 + 2 * minute)
      })
    ))
})

describe("persisted times", () => {
  /** The heartbeat times of a cluster, and each batch that is written, on a wall clock that the test sets. */
  const makeTimes = (written: ReadonlyMap<number, number> = new Map()) => {
    const cluster = new Cluster()
    const batches: Array<ReadonlyArray<Command>> = []
    const real = makeCommandLog(makeMemoryEngine({ disk: new MemoryDisk() }))
    const log: CommandLog = {
      ...real,
      write: (commands, options) => {
        expect(options.sync).toBe(true)
        batches.push(commands)
        return real.write(commands, options)
      }
    }
    const wall = { nowMs: 1_000_000 }
    const times = makeHeardTimes({
      cluster,
      log,
      config: () => defaultSchedulerConfig,
      nowUnixMs: () => wall.nowMs,
      written
    })
    const hear = (...ids: ReadonlyArray<number>) => {
      for (const id of ids) {
        cluster.putStore({
          meta: makeStore(id),
          stats: undefined,
          heardMs: 0,
          silentBeforeMs: 0,
          damage: noDamage,
          heardUnixMs: wall.nowMs
        })
      }
    }
    const writtenNow = Effect.map(real.load, ({ heard }) => [...heard])
    return { batches, cluster, hear, save: times.save, wall, writtenNow }
  }

  test("all stores in one batch, and not more often than the interval", () =>
    run(
      Effect.gen(function* () {
        const { batches, hear, save, wall, writtenNow } = makeTimes()
        for (let second = 0; second < 300; second++) {
          hear(1, 2)
          yield* save
          wall.nowMs += 1_000
        }
        expect(batches.map((batch) => batch.length)).toEqual([2, 2, 2, 2, 2])
        expect(yield* writtenNow).toEqual([
          [1, 1_240_000],
          [2, 1_240_000]
        ])
        // Without new heartbeats nothing is written.
        wall.nowMs += hour
        yield* save
        expect(batches.length).toBe(5)
      })
    ))

  test("without a heartbeat or a persisted time, a store's silence is counted from the first start", () =>
    run(
      Effect.gen(function* () {
        const { cluster, save, wall, writtenNow } = makeTimes()
        cluster.putStore({
          meta: makeStore(7),
          stats: undefined,
          heardMs: 0,
          silentBeforeMs: 0,
          damage: noDamage,
          heardUnixMs: 0
        })
        yield* save
        wall.nowMs += hour
        yield* save
        expect(yield* writtenNow).toEqual([[7, 1_000_000]])
      })
    ))

  test("a persisted time in the future is replaced by that of the next heartbeat", () =>
    run(
      Effect.gen(function* () {
        const { hear, save, writtenNow } = makeTimes(new Map([[1, 1_000_000 + hour]]))
        hear(1)
        yield* save
        expect(yield* writtenNow).toEqual([[1, 1_000_000]])
      })
    ))

  test("a jump of the wall clock makes no store down before it is unhealthy", () => {
    const at = (writtenUnixMs: number | undefined) => silentBefore(writtenUnixMs, 10 * hour, defaultSchedulerConfig)
    expect([at(undefined), at(11 * hour), at(10 * hour), at(10 * hour - minute)]).toEqual([0, 0, 0, 0])
    const silentBeforeMs = at(1)
    expect(silentBeforeMs).toBeGreaterThan(9 * hour)
    const store = {
      meta: makeStore(1),
      stats: undefined,
      heardMs: 5_000,
      silentBeforeMs,
      damage: noDamage,
      heardUnixMs: 1
    }
    const view = (silentMs: number) => livenessOf(store, 5_000 + silentMs, defaultSchedulerConfig)
    expect([20_000, 20_001, 10 * minute, 10 * minute + 1].map(view)).toEqual([
      "alive",
      "disconnected",
      "disconnected",
      "down"
    ])
  })
})
