import { describe, expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { checkMerge } from "../../src/checkers/merge.ts"
import { Cluster } from "../../src/cluster/Cluster.ts"
import { planMerge } from "../../src/operators/planMerge.ts"
import { DecisionWorld, descOf, mib, words } from "../decisions.ts"
import {
  bootstrap,
  bytes,
  heartbeatOf,
  MemoryDisk,
  makePeer,
  makeRegion,
  makeStore,
  refusalOf,
  run,
  startScheduler,
  statsOf
} from "../support.ts"

const abilities = { canMerge: true, hasKeyspaces: false, regionSplitBytes: 96 * mib, regionSplitKeys: 960_000 }
const runOf = (extra = {}) =>
  metapb.StoreRun.create({ id: 1, heartbeatIntervalMs: 600_000, abilities: { ...abilities, ...extra } })

describe("the merge checker", () => {
  const worldOf = (extra = {}) => {
    const world = new DecisionWorld()
    for (const id of [1, 2, 3, 4]) {
      world.store(id, { stats: { run: runOf(extra) } })
      world.cluster.putStore({ ...world.cluster.store(id), run: runOf(extra) })
    }
    return world
  }
  const quiet = (more = {}, rest = {}) => ({ stores: [1, 2, 3], ...rest, more: { loadSeconds: 6, ...more } })
  const decide = (source, target, world = worldOf()) => {
    const region = world.region(source)
    world.region(target)
    return words(checkMerge(world.view, region))
  }

  test("prefers the neighbour on the same stores, and then the smaller one", () => {
    for (const [stores, merged] of [
      [[1, 2, 3], 1],
      [[1, 2, 4], 3]
    ]) {
      const world = worldOf()
      world.region(quiet({}, { stores }))
      const source = world.region(quiet())
      world.region(quiet({}, { bytes: mib }))
      expect(words(checkMerge(world.view, source))).toEqual([`merge into region ${merged}`])
    }
  })

  test("moves the source to the stores of its target first", () => {
    const steps = decide(quiet(), quiet({}, { stores: [1, 2, 4] }))
    expect([steps[0], ...steps.slice(-2)]).toEqual([
      "add learner on store 4",
      "remove peer on store 3",
      "merge into region 2"
    ])
  })

  test("refuses a merge if the target has fewer replicas than the source", () => {
    const world = worldOf()
    const source = world.region(quiet())
    const target = world.region(quiet({}, { stores: [1, 2] }))
    const decision = planMerge(world.view, source, target, { desc: "merge-region", kind: "merge", priority: 0 })
    expect(decision).toEqual({ _tag: "Nothing", reason: "region 2 lacks a replica, so region 1 would lose one" })
  })

  test.each([
    [quiet({}, { bytes: 21 * mib }), quiet(), "small enough"],
    [quiet({ approximateKeys: 200_001 }), quiet(), "small enough"],
    [quiet({}, { bytes: 10 * mib }), quiet({}, { bytes: 90 * mib }), "too large for one region"],
    [quiet({ approximateKeys: 2 }), quiet({ approximateKeys: 959_999 }), "too large for one region"],
    [quiet({ readLoad: 50 }), quiet({ writeLoad: 50 }), "too much traffic"],
    [quiet(), quiet({ loadSeconds: 0 }), "region 2 has not reported its load"],
    [quiet({ splitMs: 99_900_000 }), quiet(), "region 1 waits for split-merge-interval"],
    [quiet(), quiet({ splitMs: 99_900_000 }), "region 2 waits for split-merge-interval"],
    [quiet(), quiet({}, { pending: [2] }), "region 2 has pending or down replicas"],
    [quiet(), quiet({}, { stores: [1] }), "the replicas of region 2 must be changed first"]
  ])("case %# is refused", (source, target, reason) => {
    expect(decide(source, target)).toContain(reason)
  })

  const planned = (world, source, target) =>
    words(
      planMerge(world.view, world.region(source), world.region(target), {
        desc: "merge-region",
        kind: "merge",
        priority: 0
      })
    )

  test.each([
    ["has not reported", quiet({ reported: false }), "has no leader that reported"],
    ["has no leader", quiet({ leader: undefined }), "has no leader that reported"],
    ["is in a joint state", quiet({}, { roles: { 3: metapb.PeerRole.IncomingVoter } }), "is changing its members"],
    ["has a replica on a silent store", quiet({}, { stores: [1, 2, 5] }), "a merge needs all replicas"],
    ["has a damaged replica", quiet({}, { stores: [1, 2, 6] }), "has a damaged replica"]
  ])("a region that %s is neither the source nor the target of a merge", (_, unfit, reason) => {
    for (const pair of [
      [unfit, quiet()],
      [quiet(), unfit]
    ]) {
      const world = worldOf()
        .store(5, { silentMs: 60_000, stats: { run: runOf() } })
        .store(6, { stats: { run: runOf(), damagedRegionsId: [1, 2] } })
      for (const id of [5, 6]) world.cluster.putStore({ ...world.cluster.store(id), run: runOf() })
      expect(planned(world, ...pair)).toContain(reason)
    }
  })

  test("refuses a merge if the target has fewer voters than the source", () => {
    const target = quiet({}, { stores: [1, 2], learners: [3] })
    expect(planned(worldOf(), quiet(), target)).toBe("region 2 lacks a voter, so region 1 would lose one")
  })

  test("tiny regions merge only if a split would not follow", () => {
    const tiny = () => worldOf({ regionSplitBytes: 4_000 })
    expect(decide(quiet({}, { bytes: 2_000 }), quiet({}, { bytes: 4_000 }), tiny())).toContain("too large")
    expect(decide(quiet({}, { bytes: 1_000 }), quiet({}, { bytes: 3_000 }), tiny())).toEqual(["merge into region 2"])
  })

  test("a stopped store that has reported no abilities prevents only the merges of its own regions", () => {
    const world = () => worldOf().store(5, { silentMs: 3_600_000 })
    expect(decide(quiet(), quiet(), world())).toEqual(["merge into region 2"])
    const onOld = quiet({}, { stores: [1, 2, 5] })
    expect(decide(onOld, onOld, world())).toBe("the replicas of region 1 must be changed first")
  })

  test("a merge reserves both regions, and frees both", () => {
    const world = worldOf()
    const [first, second, third] = [1, 2, 3].map(() => world.region(quiet()))
    world.operators.add(checkMerge(world.view, first).plan)
    expect([second, third].map((region) => descOf(checkMerge(world.view, region)))).toEqual(["nothing", "nothing"])
    world.operators.cancel(2, "by request")
    expect(descOf(checkMerge(world.view, third))).toBe("merge-region")
  })
})

describe("a merge in the service", () => {
  const region = (id, start, end, version = 5, confVer = 1) =>
    makeRegion(id, start, end, { version, confVer, peers: [makePeer(id + 1, 1)] })
  const [left, middle, right] = [region(10, "", "g"), region(20, "g", "p"), region(30, "p", "")]
  const frozen = region(10, "", "g", 6, 2)
  const merged = region(20, "", "p", 7)
  const request = { kind: "merge-region", regionId: 10, targetRegionId: 20 }
  const start = Effect.fnUntraced(function* (config = {}, regions = [left, middle, right], extra = {}) {
    const disk = new MemoryDisk()
    const running = yield* startScheduler(disk, { maxReplicas: 1, ...config })
    const { service } = running
    yield* bootstrap(service)
    yield* service.putStore(makeStore(1, { run: runOf(extra) }))
    yield* service.storeHeartbeat(statsOf(1, { run: runOf(extra) }))
    const report = (meta) =>
      service.regionHeartbeat(heartbeatOf(meta, { interval: { startTimestamp: 0, endTimestamp: 1 } }))
    for (const meta of [...regions, ...regions]) yield* report(meta)
    const outcome = Effect.map(service.getOperator(10), ({ reason, state }) => `${state} ${reason}`.trim())
    return { ...running, disk, report, outcome }
  })
  const ids = (service) => Effect.map(service.regions, (all) => all.map(({ region }) => region.id))

  test("the checker orders it after the interval; the source stays forgotten after late heartbeats and a restart", () =>
    run(
      Effect.gen(function* () {
        const { disk, outcome, report, service, stop } = yield* start({ splitMergeIntervalMs: 1_000 })
        yield* TestClock.adjust(900)
        expect(yield* service.operators).toEqual([])
        yield* TestClock.adjust(600)
        expect(yield* service.operators).toMatchObject([
          { regionId: 10, kind: "merge", steps: ["merge into region 20"] }
        ])
        yield* report(frozen)
        expect(yield* outcome).toBe("running")
        yield* report(merged)
        expect(yield* outcome).toBe("success")
        expect((yield* refusalOf(report(frozen))).reason).toBe("stale")
        // The target splits, and only one part has reported.
        yield* report(region(20, "k", "p", 8))
        expect((yield* refusalOf(report(frozen))).message).toContain("was merged into region 20")
        yield* stop
        expect(yield* ids((yield* startScheduler(disk)).service)).toEqual([20, 30])
      })
    ))

  test.each([
    [[frozen, region(10, "", "g", 7, 2)], "cancelled the merge was rolled back"],
    [[frozen, region(20, "g", "p", 6)], "cancelled region 20 has changed meanwhile, or has refused the merge"],
    [[region(10, "c", "g", 6)], "cancelled region 10 was split"]
  ])("case %# ends the operator", (heartbeats, expected) =>
    run(
      Effect.gen(function* () {
        const { outcome, report, service } = yield* start()
        yield* service.addOperator(request)
        for (const meta of heartbeats) yield* report(meta)
        expect(yield* outcome).toBe(expected)
      })
    )
  )

  test("refusals name their reason", () =>
    run(
      Effect.gen(function* () {
        const { service } = yield* start()
        const why = (change) =>
          Effect.map(refusalOf(service.addOperator({ ...request, ...change })), ({ message }) => message)
        expect(yield* why({ targetRegionId: 30 })).toContain("are no neighbours")
        expect(yield* why({ targetRegionId: 10 })).toContain("into itself")
        expect(yield* why({ targetRegionId: 99 })).toBe("region 99 is not known")
        yield* service.addOperator(request)
        expect(yield* why({ regionId: 30 })).toBe("region 20 is in the middle of another change: admin-merge-region")
      })
    ))

  test("regions of different keyspaces are refused", () =>
    run(
      Effect.gen(function* () {
        const bound = "x\0\0\x01"
        const { service } = yield* start({}, [region(10, "", bound), region(20, bound, "")], { hasKeyspaces: true })
        expect((yield* refusalOf(service.addOperator(request))).message).toContain("different keyspaces")
      })
    ))

  test("if stored regions overlap, the older one is deleted, regardless of the load order", () => {
    for (const records of [
      [left, merged],
      [merged, left]
    ]) {
      const cluster = new Cluster()
      for (const meta of records) cluster.loadRegion(meta)
      expect(cluster.regions.tree.find(bytes("a")).meta.id).toBe(20)
      expect(cluster.takeRegionChanges().deleted).toEqual([10])
    }
  })
})
