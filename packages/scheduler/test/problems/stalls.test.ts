/** The status names each wanted change that makes no progress, and no other. */
import { describe, expect, test } from "bun:test"
import { metapb, pdpb } from "@reefkv/wire"
import { Effect, type Scope } from "effect"
import { checkCatchUp } from "../../src/checkers/catchUp.ts"
import { checkRegion } from "../../src/checkers/index.ts"
import type { CatchUp } from "../../src/cluster/catchUps.ts"
import type { Stall } from "../../src/cluster/wanted.ts"
import type { SchedulerError } from "../../src/common/SchedulerError.ts"
import { defaultSchedulerConfig, type SchedulerConfig } from "../../src/config/SchedulerConfig.ts"
import { problemRegionsMax } from "../../src/problems/regionProblems.ts"
import { findStallProblems, stallLinesPerChangeMax } from "../../src/problems/stallProblems.ts"
import { Stalls } from "../../src/timers/Stalls.ts"
import { DecisionWorld, words } from "../decisions.ts"
import { bootstrap, FakeCluster, MemoryDisk, makePeer, makeRegion, run, startScheduler } from "../support.ts"

const { DemotingVoter, IncomingVoter, Learner, Voter } = metapb.PeerRole
const timeoutMs = 4_000
const lowOnSpace = { capacity: 100, available: 10 }

interface Setup {
  readonly stores?: number
  /** The roles of each region's peers on the stores 1, 2 and so on. Store 1 leads. */
  readonly roles?: ReadonlyArray<metapb.PeerRole>
  readonly regions?: number
  readonly zones?: ReadonlyArray<string>
  readonly config?: Partial<SchedulerConfig>
}

const start = Effect.fnUntraced(function* (setup: Setup) {
  const { config, regions = 1, roles = [Voter, Voter, Voter], stores = 4, zones } = setup
  const { service } = yield* startScheduler(new MemoryDisk(), {
    regionOperatorTimeoutMs: timeoutMs,
    patrolIntervalMs: 500,
    scheduleIntervalMinMs: 500,
    schedulers: [],
    ...config
  })
  yield* bootstrap(service)
  const cluster = new FakeCluster(service)
  const key = (at: number) => (at === 0 || at === regions ? "" : `k${at}`)
  for (let at = 0; at < regions; at++) {
    const peers = roles.map((role, slot) => makePeer(10_000 + at * 10 + slot, slot + 1, role))
    cluster.addRegion(makeRegion(100 + at, key(at), key(at + 1), { version: 5, confVer: 5, peers }))
  }
  for (let id = 1; id <= stores; id++) {
    yield* cluster.join(id, { labels: zones === undefined ? [] : [{ key: "zone", value: zones[id - 1]! }] })
  }
  const stalled = Effect.map(service.problems, (all) => all.filter(({ kind }) => kind === "stalled-change"))
  /** The stalled changes after this time. */
  const after = (ms: number) => Effect.andThen(cluster.settle(ms, 1_000), stalled)
  return { after, cluster, service }
})
type Started = Effect.Success<ReturnType<typeof start>>
type Act = (started: Started) => Effect.Effect<unknown, SchedulerError, Scope.Scope>

const removing =
  (storeId: number): Act =>
  ({ service }) =>
    service.removeStore(storeId, {})
const setting =
  (config: Partial<SchedulerConfig>): Act =>
  ({ service }) =>
    service.updateConfig(config)
const changing =
  (change: (cluster: FakeCluster) => void): Act =>
  ({ cluster }) =>
    Effect.sync(() => change(cluster))
const withoutSnapshots = changing((cluster) => {
  cluster.snapshotPasses = 1
})
const sendSnapshots = changing((cluster) => {
  cluster.snapshotPasses = 0
  for (const { pending } of cluster.regions.values()) pending.clear()
})
const deaf = (isDeaf: boolean) =>
  changing((cluster) => {
    cluster.deaf = isDeaf
  })
const fill = changing((cluster) => cluster.stats.set(4, lowOnSpace))
const free = changing((cluster) => cluster.stats.delete(4))

/** `cure` follows the advice. */
const cases: Record<string, Setup & { cause: ReadonlyArray<Act>; text: RegExp; advice: string; cure: Act }> = {
  "a removal whose snapshot never arrives": {
    cause: [withoutSnapshots, removing(3)],
    text: /^the removal of store 3 .* on store 4 has no snapshot yet; the last operator replace-offline-replica timed out/,
    advice: "`ctl keep-store 3`",
    cure: sendSnapshots
  },
  "a removal without space elsewhere": {
    cause: [fill, ({ cluster }) => cluster.heartbeatAll, removing(3)],
    text: /^the removal of store 3 .*store 4 is low on space$/,
    advice: "Free space",
    cure: free
  },
  "a removal after which no store may lead": {
    stores: 2,
    roles: [Voter],
    config: { maxReplicas: 1, evictLeaderStores: [2] },
    cause: [removing(1)],
    text: /^the removal of store 1 .*store 2 must not lead, because of evict-leader$/,
    advice: "evict-leader-stores",
    cure: setting({ evictLeaderStores: [] })
  },
  "a removal while scheduling is halted": {
    config: { haltScheduling: true },
    cause: [removing(3)],
    text: /^the removal of store 3 .*scheduling is halted$/,
    advice: "halt-scheduling false",
    cure: setting({ haltScheduling: false })
  },
  "a removed store that keeps its peers": {
    cause: [
      changing((cluster) => cluster.stats.set(4, { regionCount: 2 })),
      ({ cluster }) => cluster.heartbeatAll,
      removing(4)
    ],
    text: /^the removal of store 4 .*2 removed peers$/,
    advice: "Stop the store",
    cure: free
  },
  "a missing replica with a limit of 0": {
    roles: [Voter],
    config: { replicaScheduleLimit: 0 },
    cause: [],
    text: /^the addition of missing replicas /,
    advice: "replica-schedule-limit",
    cure: setting({ replicaScheduleLimit: 4 })
  },
  "a surplus replica whose leader ignores the step": {
    roles: [Voter, Voter, Voter, Learner],
    cause: [deaf(true)],
    text: /^the removal of surplus replicas .*has not carried out the step "remove peer/,
    advice: "ctl operators",
    cure: deaf(false)
  },
  "a better zone without space": {
    zones: ["a", "b", "b", "c"],
    config: { locationLabels: ["zone"] },
    cause: [fill],
    text: /^the move of replicas to better places .*store 4 is low on space$/,
    advice: "Free space",
    cure: free
  },
  "a violated isolation level": {
    stores: 3,
    zones: ["a", "b", "b"],
    config: { locationLabels: ["zone"], isolationLevel: "zone" },
    cause: [],
    text: /^the move of replicas to better places .*which isolation-level forbids/,
    advice: "Add a store in a zone",
    cure: ({ cluster }) => cluster.join(4, { labels: [{ key: "zone", value: "c" }] })
  },
  "a learner that stays pending": {
    stores: 2,
    roles: [Voter, Learner],
    cause: [changing((cluster) => cluster.region(100).pending.add(10_001))],
    text: /^the catch-up of the replicas on store 2 /,
    advice: "Check the network",
    cure: sendSnapshots
  },
  "a joint configuration in which no voter may lead": {
    roles: [DemotingVoter, Voter, Voter, IncomingVoter],
    config: { evictLeaderStores: [2, 3, 4] },
    cause: [],
    text: /^the end of a joint configuration .*no voter may lead after the joint state/,
    advice: "evict-leader-stores",
    cure: setting({ evictLeaderStores: [] })
  },
  "leaders that cannot be evicted": {
    config: { evictLeaderStores: [1], leaderScheduleLimit: 0 },
    cause: [],
    text: /^the transfer of the leaders from store 1 /,
    advice: "leader-schedule-limit",
    cure: setting({ leaderScheduleLimit: 4 })
  },
  "a balancer whose operators keep timing out": {
    stores: 3,
    regions: 2,
    config: { schedulers: ["balance-leader"], leaderOperatorTimeoutMs: 1_000, operatorResendMs: 500 },
    cause: [deaf(true)],
    text: /^a move to store \d .* operators in a row have timed out; the last operator balance-leader timed out/,
    advice: "ctl operators",
    cure: deaf(false)
  }
}

describe("the status names", () => {
  for (const [name, { advice, cause, cure, text, ...setup }] of Object.entries(cases)) {
    test(name, () =>
      run(
        Effect.gen(function* () {
          const started = yield* start(setup)
          for (const act of cause) yield* act(started)
          expect(yield* started.after(timeoutMs - 1_000)).toEqual([])
          expect((yield* started.after(3 * timeoutMs))[0]).toMatchObject({
            severity: "warning",
            text: expect.stringMatching(text),
            advice: expect.stringContaining(advice)
          })
          yield* cure(started)
          expect(yield* started.after(2 * timeoutMs)).toEqual([])
        })
      )
    )
  }
})

describe("no change has stalled", () => {
  test.each([1, 2])("in a new cluster of %d stores", (stores) =>
    run(
      Effect.gen(function* () {
        const { after } = yield* start({ stores, roles: [Voter] })
        expect(yield* after(3 * timeoutMs)).toEqual([])
      })
    )
  )

  test("while regions wait for their turn in a removal that proceeds", () =>
    run(
      Effect.gen(function* () {
        const { after, cluster, service } = yield* start({ regions: 8, config: { replicaScheduleLimit: 1 } })
        cluster.snapshotPasses = 1
        yield* service.removeStore(3, {})
        let passedMs = 0
        for (; cluster.replicaCounts().has(3); passedMs += 2_000) {
          expect(yield* after(2_000)).toEqual([])
          for (const { pending } of cluster.regions.values()) pending.clear()
        }
        expect(passedMs).toBeGreaterThan(3 * timeoutMs)
      })
    ))
})

describe("with the default times and a leader that reports its snapshot", () => {
  /** The obstacles of the stalled changes after each minute. `reportAt` gets the time of the first and of the current report. */
  const minutesWith = (reportAt: (firstMs: number, nowMs: number) => Partial<CatchUp>) => {
    const world = new DecisionWorld().stores(1, 2, 3)
    const { meta, ...region } = world.region({ stores: [1, 2, 3], pending: [3] })
    const stalls = new Stalls()
    const firstMs = world.nowMs
    return Array.from({ length: 30 }, () => {
      const report = {
        ...pdpb.CatchUp.create({ peerId: 103 }),
        progressMs: world.nowMs,
        ...reportAt(firstMs, world.nowMs)
      }
      const now = { ...region, meta, catchUps: [report] }
      stalls.onDecision(world.view, now, checkRegion(world.view, now))
      const obstacles = stalls
        .list(world.view)
        .flatMap((stall) => stall.obstacles)
        .join()
      world.nowMs += 60_000
      world.stores(1, 2, 3)
      return obstacles
    })
  }

  test("a slow transfer is never reported, even after a failure", () => {
    expect(minutesWith(() => ({})).join("")).toBe("")
    expect(minutesWith(() => ({ failures: 1 })).join("")).toBe("")
  })
  test("a transfer without progress is reported after ten minutes, and a failing one after a minute", () => {
    expect(minutesWith((firstMs) => ({ progressMs: firstMs })).indexOf("snapshot")).toBe(10)
    expect(minutesWith((firstMs) => ({ progressMs: firstMs, failures: 4 })).indexOf("transfer")).toBe(1)
  })
  test("a link that is slower than the writes is reported although bytes arrive", () => {
    expect(minutesWith(() => ({ failures: 1, slowerThanWrites: true })).indexOf("slow-link")).toBe(1)
  })
})

test("a region does not wait for the catch-up of a replica on a silent or unknown store", () => {
  const world = new DecisionWorld().stores(1, 2).store(3, { silentMs: 60_000 })
  expect(checkCatchUp(world.view, world.region({ stores: [1, 2, 3, 4], pending: [3, 4] }))).toBeUndefined()
})

test.each([2, 3])("of two replicas that are behind, the one with the older progress is named: store %d", (stuck) => {
  const world = new DecisionWorld().stores(1, 2, 3)
  const catchUps = [2, 3].map((id) => ({
    ...pdpb.CatchUp.create({ peerId: 100 + id }),
    progressMs: world.nowMs - (id === stuck ? 5_000 : 0)
  }))
  const region = world.region({ stores: [1, 2, 3], more: { catchUps } })
  expect(words(checkCatchUp(world.view, region)!)).toContain(`on store ${stuck} is behind`)
})

test("the lines are bounded for any number of regions and stores", () => {
  const stalls = Array.from(
    { length: 100_000 },
    (_, at): Stall => ({
      change: "catch-up",
      storeId: at % 50,
      regionId: at,
      reason: "x".repeat(5_000),
      obstacles: [],
      forMs: at
    })
  )
  const problems = findStallProblems(stalls, defaultSchedulerConfig)
  expect(problems).toHaveLength(stallLinesPerChangeMax)
  expect(problems.reduce((sum, { count }) => sum + count, 0)).toBe(stalls.length)
  expect(problems.every(({ regionIds, text }) => regionIds.length <= problemRegionsMax && text.length < 1_000)).toBe(
    true
  )
})
