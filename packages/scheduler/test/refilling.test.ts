/** A recurring fault that empties a store does not move replicas each time, and a recovered store is used again. */
import { describe, expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { balanceRegion } from "../src/balancers/balanceRegion.ts"
import { evictLeader } from "../src/balancers/evictLeader.ts"
import { reliefOf } from "../src/balancers/freeSpace.ts"
import { improveLocation } from "../src/checkers/location.ts"
import { checkReplica } from "../src/checkers/replica.ts"
import { loadEvacuations } from "../src/state/savedEvacuations.ts"
import { DecisionWorld, descOf, mib, words } from "./decisions.ts"
import { bootstrap, FakeCluster, MemoryDisk, makePeer, makeRegion, makeStore, run, startScheduler } from "./support.ts"

const gib = 1024 * mib
const minute = 60_000
const hour = 60 * minute

interface Disks {
  readonly capacity: number
  /** The share of a store's disk that other files use. */
  readonly othersAt: (minute: number, storeId: number) => number
  /** Bytes on disk per byte of a region. */
  readonly bloatAt?: (minute: number, storeId: number) => number
}

/** Runs the balancer on four stores in steps of `stepMinutes`. Returns the minutes in which store 1 got a replica. */
const balanceFor = (minutes: number, stepMinutes: number, { bloatAt = () => 1, capacity, othersAt }: Disks) => {
  const world = new DecisionWorld()
  const { cluster } = world
  for (let n = 0; n < 8; n++) world.region({ stores: [0, 1, 2].map((at) => ((n + at) % 4) + 1), bytes: 96 * mib })
  const arrivals: Array<number> = []
  let moves = 0
  for (let now = 0; now < minutes; now += stepMinutes) {
    world.nowMs += stepMinutes * minute
    for (const id of [1, 2, 3, 4]) {
      const usedSize = cluster.regions.onStore(id).regionBytes * bloatAt(now, id)
      const available = Math.max(0, capacity * (1 - othersAt(now, id)) - usedSize)
      world.store(id, { stats: { capacity, available, usedSize } })
    }
    cluster.evacuations.update((id) => cluster.store(id), world.config, world.nowMs)
    for (let eviction = evictLeader(world.view); eviction._tag === "Plan"; eviction = evictLeader(world.view)) {
      world.carryOut(eviction.plan)
    }
    for (let decision = balanceRegion(world.view); decision._tag === "Plan"; decision = balanceRegion(world.view)) {
      const added = world.operators.add(decision.plan)
      if (added._tag === "Refused") throw new Error(added.reason)
      const { plan, steps } = added.operator
      for (const step of steps) {
        if (step.type === "addLearner" && step.storeId === 1) arrivals.push(now)
        if (step.type === "removePeer" && plan.desc === "free-space") {
          cluster.evacuations.onReplicaLeaving(cluster.store(step.storeId)!, "space", world.config, world.nowMs)
        }
      }
      world.carryOut({ ...plan, steps })
      world.operators.onRegion(cluster.regions.get(plan.regionId)!)
      moves++
    }
  }
  return { arrivals, moves, world, held: cluster.regions.onStore(1).regionBytes / (96 * mib) }
}

const isOdd = (now: number, halfPeriod: number): boolean => Math.floor(now / halfPeriod) % 2 === 1
const onFirst =
  (ratioAt: (minute: number) => number): Disks["othersAt"] =>
  (now, id) =>
    id === 1 ? ratioAt(now) : 0.1

describe("other files that grow and shrink", () => {
  test.each([
    [0.79, 0.81, 5, 0],
    [0.79, 0.81, 180, 0],
    [0.79, 0.81, 720, 1],
    [0.7, 0.85, 10, 0],
    [0.7, 0.85, 60, 1],
    [0.5, 0.95, 5, 0],
    [0.5, 0.95, 720, 1],
    [0.3, 1, 120, 1]
  ])("between %p and %p every %p minutes refill the store %p times", (low, high, half, refills) => {
    const othersAt = onFirst((now) => (isOdd(now, half) ? high : low))
    const { arrivals, held, moves } = balanceFor(24 * half, half / 4, { capacity: 500 * gib, othersAt })
    expect(held).toBe(0)
    expect(arrivals.length).toBe(6 * refills)
    expect(moves).toBe(6 + 12 * refills)
  })

  test("leave the store the replicas that fit at the peak, although its disk never crosses the limit again", () => {
    const othersAt = onFirst((now) => (isOdd(now, 240) ? 0.72 : 0.4))
    const { arrivals, held } = balanceFor(10 * 24 * 60, 60, { capacity: 4 * gib, othersAt })
    expect(held).toBe(3)
    expect(arrivals.filter((at) => at > 24 * 60)).toEqual([])
  })

  test("on two disks in turn do not pass the replicas back and forth, unless a disk is full", () => {
    const inTurn = (high: number) =>
      balanceFor(200, 2.5, {
        capacity: 500 * gib,
        othersAt: (now, id) => (id > 2 ? 0.1 : isOdd(now, 10) === (id === 1) ? high : 0.5)
      })
    expect(inTurn(0.95).arrivals.filter((at) => at >= 20)).toEqual([])
    expect(inTurn(1).arrivals.at(-1)).toBeGreaterThan(170)
  })
})

test("a store whose own files grow and shrink across the limit keeps the replicas that fit at the peak", () => {
  const bloatAt = (now: number, id: number) => (id === 1 && isOdd(now, 10) ? 3 : 1)
  const { arrivals, held } = balanceFor(400, 2.5, { capacity: 4 * gib, othersAt: onFirst(() => 0.5), bloatAt })
  expect(held).toBe(4)
  expect(arrivals.filter((at) => at > 40)).toEqual([])
})

describe("a store that was emptied", () => {
  const afterOnePeak = (ratio: number, minutes: number, stepMinutes = 5) =>
    balanceFor(minutes, stepMinutes, { capacity: 500 * gib, othersAt: onFirst((now) => (now === 0 ? 0.9 : ratio)) })

  test.each([
    [0.3, 20],
    [0.78, 360]
  ])("and then stays at %p is refilled after %p minutes", (ratio, minutes) => {
    const { arrivals, held } = afterOnePeak(ratio, minutes + 30)
    expect([arrivals[0], held]).toEqual([minutes, 6])
  })

  test("is forgotten after four days", () => {
    expect(afterOnePeak(0.3, 95 * 60, 60).world.cluster.evacuations.all).toHaveLength(1)
    expect(afterOnePeak(0.3, 99 * 60, 60).world.cluster.evacuations.all).toEqual([])
  })

  test("is named by the balancer, and takes a missing replica only if no other store can", () => {
    const { world } = afterOnePeak(0.3, 10)
    expect(words(balanceRegion(world.view))).toContain("store 1 is not refilled yet, because its disk was 90 % full")
    const region = world.region({ stores: [2, 3] })
    expect(words(checkReplica(world.view, region))).toContain("add learner on store 4")
    world.store(4, { silentMs: hour })
    expect(words(checkReplica(world.view, region))).toContain("add learner on store 1")
    expect(descOf(balanceRegion(world.view))).toBe("nothing")
  })
})

test.each([
  [0.3, "recent-shortage"],
  [0.79, "space"]
])("a store that was emptied and is now at %p cannot relieve another because of %p", (ratio, obstacle) => {
  const { world } = balanceFor(10, 5, { capacity: 500 * gib, othersAt: onFirst((now) => (now === 0 ? 0.9 : ratio)) })
  world.store(2, { stats: { capacity: 500 * gib, available: 90 * gib } })
  expect(reliefOf(world.view, world.cluster.store(2)!)).toMatchObject({ obstacles: [obstacle] })
})

test("the balancer reports no recent shortage for a disk that is still low on space", () => {
  const { world } = balanceFor(10, 5, { capacity: 500 * gib, othersAt: onFirst(() => 0.853) })
  expect(words(balanceRegion(world.view))).not.toContain("recently")
})

test.each([
  ["an extra", metapb.Tenure.Sharing, undefined],
  ["a permanent", metapb.Tenure.Permanent, "Plan"]
])(
  "a move to a better zone is delayed only if the repeatedly silent target is extra: %s store",
  (_, tenure, decision) => {
    const world = new DecisionWorld()
    world.config = { ...world.config, locationLabels: ["zone"] }
    const region = world.region({ stores: [1, 2, 3] })
    const pass = (ms: number, silentMs: number) => {
      world.nowMs += ms
      for (const id of [1, 2, 3]) world.store(id, { labels: { zone: "a" } })
      world.store(4, { labels: { zone: "b" }, tenure, silentMs })
      world.cluster.evacuations.update((id) => world.cluster.store(id), world.config, world.nowMs)
    }
    for (let cycle = 0; cycle < 3; cycle++) {
      pass(minute, minute)
      world.cluster.evacuations.onReplicaLeaving(world.cluster.store(4)!, "silence", world.config, world.nowMs)
      pass(10_000, 0)
    }
    expect(improveLocation(world.view, region)?._tag).toBe(decision)
    pass(3 * minute, 0)
    expect(improveLocation(world.view, region)?._tag).toBe("Plan")
  }
)

describe("the wait", () => {
  const disk = (ratio: number) => ({ stats: { available: 1_000 * (1 - ratio) } })
  /** Each step is the minutes that pass, the state of store 1 then, and the cause for which a replica leaves it. */
  const worldAfter = (...steps) => {
    const world = new DecisionWorld().stores(2, 3)
    const { cluster, config } = world
    for (const [minutes, state, cause] of steps) {
      world.nowMs += minutes * minute
      world.store(1, state)
      cluster.evacuations.update((id) => cluster.store(id), config, world.nowMs)
      if (cause !== undefined) cluster.evacuations.onReplicaLeaving(cluster.store(1)!, cause, config, world.nowMs)
    }
    return world
  }
  const peakIn = ({ cluster, view }: DecisionWorld): number => view.recentPeakOf(cluster.store(1)!)
  const threeSilences = (stats = {}) =>
    [1, 2, 3].flatMap(() => [
      [1, { silentMs: minute, stats }, "silence"],
      [0.1, {}]
    ])

  test("is not prolonged by a shortage of three days ago", () => {
    const shortage = [1, disk(0.9), "space"]
    expect(peakIn(worldAfter(shortage, [72 * 60, disk(0.25)], shortage, [21, disk(0.25)]))).toBe(0.25)
  })

  test("is not prolonged by the last report of a silent store", () => {
    const silent = [60, { ...disk(0.9), silentMs: hour }]
    expect(peakIn(worldAfter([0, disk(0.9), "space"], silent, [1, disk(0.25)]))).toBe(0.25)
  })

  test("is not prolonged by a clock that was set back", async () => {
    const { cluster, nowMs } = worldAfter([0, disk(0.9), "space"])
    const record = () => Effect.succeed(Buffer.from(JSON.stringify(cluster.evacuations.all)))
    await run(loadEvacuations({ cluster, log: { record }, nowMs: () => 5, nowUnixMs: () => nowMs - hour }))
    expect(cluster.evacuations.all).toMatchObject([{ seenMs: 5, peaks: [{ atMs: 5 }] }])
  })

  test("does not apply to a store that was stopped with SIGTERM", () => {
    const isHeld = (isStopping: boolean) => worldAfter(...threeSilences({ isStopping })).view.isUnreliable(1)
    expect([false, true].map(isHeld)).toEqual([true, false])
  })

  test("makes a repair prefer another store to one that was silent repeatedly", () => {
    const world = worldAfter(...threeSilences()).stores(4)
    expect(words(checkReplica(world.view, world.region({ stores: [2, 3] })))).toContain("add learner on store 4")
  })
})

describe("a running scheduler", () => {
  const config = {
    schedulers: ["balance-region"],
    patrolIntervalMs: 2_000,
    scheduleIntervalMinMs: 2_000,
    regionFlushIntervalMs: 5_000
  }
  const capacity = 500 * gib
  const watched = 1_003

  /** Four stores with four regions. The scheduler can be restarted. */
  const start = Effect.fnUntraced(function* (tenure = metapb.Tenure.Permanent) {
    const disk = new MemoryDisk()
    let running = yield* startScheduler(disk, config)
    const ids = [(yield* bootstrap(running.service)).storeId, 1_001, 1_002, watched]
    let cluster = new FakeCluster(running.service)
    const key = (at: number) => (at % 4 === 0 ? "" : `k${at}`)
    for (let n = 0; n < 4; n++) {
      const peers = [0, 1, 2].map((at) => makePeer(10_000 + n * 10 + at, ids[at]!))
      cluster.addRegion(makeRegion(2_000 + n, key(n), key(n + 1), { version: 50, peers }), ids[0], 96 * mib)
    }
    const fill = (id: number, ratio: number) =>
      cluster.stats.set(id, { capacity, usedSize: gib, available: capacity * (1 - ratio) })
    for (const id of ids) {
      fill(id, 0.3)
      yield* cluster.join(id, id === watched ? { tenure } : {})
    }
    const pass = (ms: number) => Effect.map(cluster.settle(ms, 10_000), () => cluster.replicaCounts().get(watched) ?? 0)
    expect(yield* pass(minute)).toBe(3)
    return {
      pass,
      fill: (ratio: number) => fill(watched, ratio),
      cluster: () => cluster,
      restart: Effect.fnUntraced(function* (stoppedMs = 0) {
        yield* running.stop
        yield* TestClock.adjust(stoppedMs)
        running = yield* startScheduler(disk, config)
        const { regions, stats } = cluster
        cluster = Object.assign(new FakeCluster(running.service), { regions, stats })
        for (const id of ids) yield* cluster.listen(id)
      })
    }
  })

  test("neither ends the wait at a restart, nor starts it again", () =>
    run(
      Effect.gen(function* () {
        const { fill, pass, restart } = yield* start()
        fill(0.85)
        expect(yield* pass(minute)).toBe(0)
        fill(0.5)
        for (const stoppedMs of [0, 8 * minute, 7 * minute]) {
          yield* restart(stoppedMs)
          expect(yield* pass(minute)).toBe(0)
        }
        yield* restart(2 * minute)
        expect(yield* pass(minute)).toBe(3)
      })
    ))

  test("records nothing about a disk that is low on space while no replica leaves it", () =>
    run(
      Effect.gen(function* () {
        const { cluster, fill, pass } = yield* start()
        const { service } = cluster()
        yield* service.disableScheduler("balance-region")
        fill(0.85)
        expect(yield* pass(30_000)).toBe(3)
        expect(yield* service.getRecord("cluster/evacuations")).toBeUndefined()
      })
    ))

  const pauseRepeatedly = Effect.fnUntraced(function* (tenure: metapb.Tenure, cycles: number) {
    const { cluster, pass } = yield* start(tenure)
    const counts: Array<number> = []
    for (let cycle = 0; cycle < cycles; cycle++) {
      // The other replicas elect a leader.
      for (const region of cluster().regions.values()) {
        if (region.leaderStoreId !== watched) continue
        region.leaderStoreId = region.meta.peers.find(({ storeId }) => storeId !== watched)!.storeId
        region.term++
      }
      cluster().live.delete(watched)
      counts.push(yield* pass(30_000))
      cluster().live.add(watched)
      yield* cluster().service.putStore(makeStore(watched, { tenure }))
      counts.push(yield* pass(40_000))
    }
    return { counts, pass }
  })

  test("stops refilling an extra store that is paused repeatedly, until the pauses end", () =>
    run(
      Effect.gen(function* () {
        const { counts, pass } = yield* pauseRepeatedly(metapb.Tenure.Sharing, 4)
        expect(counts).toEqual([0, 3, 0, 3, 0, 0, 0, 0])
        expect(yield* pass(90_000)).toBe(3)
      })
    ))

  test("moves no replica of a permanent store that is paused repeatedly", async () => {
    const { counts } = await run(pauseRepeatedly(metapb.Tenure.Permanent, 2))
    expect(new Set(counts)).toEqual(new Set([3]))
  })
})
