import { describe, expect, test } from "bun:test"
import { Effect } from "effect"
import * as fc from "fast-check"
import { balanceRegion } from "../../src/balancers/balanceRegion.ts"
import { checkRegion } from "../../src/checkers/index.ts"
import { isVoter } from "../../src/cluster/RegionInfo.ts"
import { defaultSchedulerConfig, validateSchedulerConfig } from "../../src/config/SchedulerConfig.ts"
import { Scatterer } from "../../src/operators/scatter.ts"
import { findProblems } from "../../src/problems/findProblems.ts"
import { DecisionWorld, descOf, words } from "../decisions.ts"
import { bootstrap, MemoryDisk, makeStore, refusalOf, run, startScheduler } from "../support.ts"

/** Stores 1, 2, … in places such as `a1`: zone a, host 1. */
const worldOf = (places: string, config = {}) => {
  const world = new DecisionWorld()
  world.config = { ...defaultSchedulerConfig, locationLabels: ["zone", "host"], ...config }
  for (const [at, place] of places.split(" ").entries()) world.store(at + 1, { labels: labelsOf(place) })
  return world
}
const labelsOf = (place: string) => ({ zone: place[0], host: place.slice(1) })
const votersOf = (world, id = 1) =>
  world.cluster.regions
    .get(id)
    .meta.peers.filter(isVoter)
    .map(({ storeId }) => storeId)
    .sort()
const settle = (world, decide = () => checkRegion(world.view, world.cluster.regions.get(1))) => {
  const made = []
  for (let decision = decide(); decision._tag === "Plan"; decision = decide()) {
    made.push(decision.plan.desc)
    world.carryOut(decision.plan)
    if (made.length > 50) throw new Error(`the plans do not end: ${made}`)
  }
  return made
}
const problemsOf = (world) =>
  findProblems({ ...world.view, bootstrapped: true, regions: world.cluster.regions.all() }).map(
    ({ regionIds, text }) => `${text} [${regionIds}]`
  )
const down = { silentMs: defaultSchedulerConfig.maxStoreDownMs + 1 }

describe("placing", () => {
  test("a region grows into three zones with one plan", () => {
    const world = worldOf("a1 a2 b1 b2 c1")
    world.region({ stores: [1] })
    expect(settle(world)).toEqual(["make-up-replica"])
    expect(votersOf(world)).toEqual([1, 3, 5])
  })

  test("a down replica is replaced in its zone, and waits while the store there is busy", () => {
    const world = worldOf("a1 b1 c1 a2 c2").store(3, { labels: labelsOf("c1"), ...down })
    const region = world.region({ stores: [1, 2, 3] })
    world.store(5, { labels: labelsOf("c2"), stats: { isBusy: true } })
    expect(words(checkRegion(world.view, region))).toContain("store 5 is busy")
    world.store(5, { labels: labelsOf("c2") })
    settle(world)
    expect(votersOf(world)).toEqual([1, 2, 5])
  })

  test("the replica of a lost zone is replaced on another host, and moves back when the zone returns", () => {
    const world = worldOf("a1 b1 c1 a1 a2").store(3, { labels: labelsOf("c1"), ...down })
    world.region({ stores: [1, 2, 3] })
    settle(world)
    expect(votersOf(world)).toEqual([1, 2, 5])
    world.store(3, { labels: labelsOf("c1") })
    expect(settle(world)).toEqual(["move-to-better-location"])
    expect(votersOf(world)).toEqual([1, 2, 3])
  })

  test("with isolation-level, the replica of a lost zone is not replaced in another zone", () => {
    const world = worldOf("a1 b1 c1 a2", { isolationLevel: "zone" }).store(3, { labels: labelsOf("c1"), ...down })
    const region = world.region({ stores: [1, 2, 3] })
    expect(words(checkRegion(world.view, region))).toContain("store 4 shares its zone with store 1")
  })

  test("extra voters are removed from the zones that have two", () => {
    const world = worldOf("c1 a1 a2 b1 b2")
    world.region({ stores: [2, 3, 1, 4, 5] })
    expect(settle(world)).toEqual(["remove-extra-replica"])
    expect(votersOf(world)).toEqual([1, 2, 5])
  })

  test("no replica moves to a better place while another one is silent", () => {
    const world = worldOf("a1 a2 b1 c1").store(3, { labels: labelsOf("b1"), silentMs: 30_000 })
    expect(descOf(checkRegion(world.view, world.region({ stores: [1, 2, 3] })))).toBe("nothing")
  })

  test("without location-labels the label host counts, and a store without it is a host of its own", () => {
    const world = worldOf("a1 b1 a2", { locationLabels: [] }).stores(4)
    world.region({ stores: [1, 2, 3] })
    settle(world)
    expect(votersOf(world)).toEqual([1, 3, 4])
  })

  test("from any start, checkers, balance and scatter end with no majority in one zone", async () => {
    const place = fc.tuple(fc.constantFrom("a", "b", "c", "d"), fc.constantFrom("1", "2")).map((two) => two.join(""))
    const sixStores = fc.shuffledSubarray(["a1", "a2", "b1", "b1", "c1", "c2"], { minLength: 6 })
    await fc.assert(
      fc.property(
        sixStores,
        fc.array(place, { maxLength: 3 }),
        fc.integer({ min: 3, max: 5 }),
        fc.integer({ min: 1, max: 6 }),
        (six, more, maxReplicas, atStart) => {
          const places = [...six, ...more]
          const world = worldOf(places.join(" "), { maxReplicas })
          const ids = [1, 2, 3, 4].map(() => world.region({ stores: [1, 2, 3, 4, 5, 6].slice(0, atStart) }).meta.id)
          const expectApart = () => {
            for (const id of ids) {
              const zones = Map.groupBy(votersOf(world, id), (storeId) => places[storeId - 1][0])
              for (const voters of zones.values()) expect(voters.length).toBeLessThanOrEqual(maxReplicas === 5 ? 2 : 1)
              expect(descOf(checkRegion(world.view, world.cluster.regions.get(id)))).toBe("nothing")
            }
          }
          for (const id of ids) settle(world, () => checkRegion(world.view, world.cluster.regions.get(id)))
          expectApart()
          settle(world, () => balanceRegion(world.view))
          expectApart()
          const scatterer = new Scatterer()
          for (const id of ids) {
            const decision = scatterer.scatter(world.view, world.cluster.regions.get(id), "")
            if (decision._tag === "Plan") world.carryOut(decision.plan)
          }
          expect(problemsOf(world).join()).not.toContain("majority with one zone")
        }
      ),
      { numRuns: 150 }
    )
  })
})

describe("the status", () => {
  test("names the regions with a majority in one zone, and the stores without a label", () => {
    const world = worldOf("a1 a2 b1 c1").store(5, { labels: { host: "9" } })
    world.region({ stores: [1, 3, 4] })
    world.region({ stores: [1, 2, 3] })
    expect(problemsOf(world)).toEqual([
      "store 5 has no label zone []",
      "1 region loses its majority with one zone: zone=a [2]"
    ])
  })

  test("three nodes on one machine are a problem only with location-labels", () => {
    const world = worldOf("a1 a1 a1", { locationLabels: [] })
    world.region({ stores: [1, 2, 3] })
    expect(problemsOf(world)).toEqual([])
    world.config = { ...world.config, locationLabels: ["host"] }
    expect(problemsOf(world)).toEqual(["1 region loses its majority with one host: host=1 [1]"])
  })
})

test("invalid location-labels and isolation-level settings are refused", () => {
  const refusals = (config) => validateSchedulerConfig({ ...defaultSchedulerConfig, ...config }).join()
  expect(refusals({ isolationLevel: "zone" })).toContain("one of locationLabels (none)")
  expect(refusals({ locationLabels: ["zone", "Zone"] })).toContain("different keys")
  expect(refusals({ locationLabels: ["zone=a"] })).toContain('got "zone=a"')
  expect(refusals({ locationLabels: [3] })).toContain("got 3")
})

test("a requested label survives restarts of scheduler and store; one that the store gives up is removed", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const first = yield* startScheduler(disk)
      const { storeId } = yield* bootstrap(first.service)
      const label = (key, value) => ({ key, value })
      yield* first.service.putStore(makeStore(storeId, { labels: [label("rack", "r"), label("host", "h")] }))
      yield* first.service.setStoreLabels(storeId, [label("zone", "a")], { replace: false })
      const refusal = yield* refusalOf(first.service.setStoreLabels(storeId, [label("zone", "a b")], { replace: true }))
      expect(refusal.message).toContain('got "a b"')
      yield* first.stop
      const { service } = yield* startScheduler(disk)
      expect((yield* service.getStore(storeId)).store.labels).toHaveLength(3)
      yield* service.putStore(makeStore(storeId, { labels: [label("host", "h")] }))
      expect((yield* service.getStore(storeId)).store.labels).toEqual([label("zone", "a"), label("host", "h")])
    })
  ))

test("a missing learner is added before a voter moves to a better place", () => {
  const world = worldOf("a1 a2 b1 c1 d1", { maxReplicas: 4 })
  const region = world.region({ stores: [1, 2, 3] })
  expect(descOf(checkRegion(world.view, region))).toBe("make-up-replica")
})
