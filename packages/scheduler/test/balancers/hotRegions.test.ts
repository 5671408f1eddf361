import { expect, test } from "bun:test"
import * as fc from "fast-check"
import { balanceLeader } from "../../src/balancers/balanceLeader.ts"
import { balanceRegion } from "../../src/balancers/balanceRegion.ts"
import { balanceHotRegion, keepsLoadEven } from "../../src/balancers/hotRegion.ts"
import { cpuReadingsAfter } from "../../src/cluster/cpu.ts"
import { judgeHeartbeat } from "../../src/cluster/heartbeat.ts"
import { Regions } from "../../src/cluster/Regions.ts"
import { DecisionWorld, descOf, words } from "../decisions.ts"
import { heartbeatOf, makePeer, makeRegion } from "../support.ts"

const hot = (stores, readLoad, more = {}) => ({ stores, more: { loadSeconds: 6, readLoad, ...more } })
/** Inside the first region. */
const divisible = { loadSplitKey: Uint8Array.of(0, 0, 5) }
const worldOf = (stores, ...regions) => {
  const world = new DecisionWorld().stores(...stores)
  for (const region of regions) world.region(region)
  return world
}
const three = [1, 2, 3]

test("a single hot region is split, unless it has no split key or there is no other store", () => {
  expect(balanceHotRegion(worldOf(three, hot(three, 3_000, divisible)).view).plan.steps).toMatchObject([
    { type: "split", keys: [divisible.loadSplitKey] }
  ])
  expect(descOf(balanceHotRegion(worldOf(three, hot(three, 3_000)).view))).toBe("nothing")
  expect(descOf(balanceHotRegion(worldOf(three, hot(three, 399, divisible)).view))).toBe("nothing")
  expect(descOf(balanceHotRegion(worldOf([1], hot([1], 3_000, divisible)).view))).toBe("nothing")
})

test("a hot region is not split on a store that must give up its leaders", () => {
  const world = worldOf(three, hot(three, 3_000, divisible), hot([2, 1, 3], 500))
  expect(descOf(balanceHotRegion(world.view))).toBe("split-hot-region")
  world.config = { ...world.config, evictLeaderStores: [1] }
  expect(descOf(balanceHotRegion(world.view))).toBe("nothing")
})

test.each([
  ["its start", Uint8Array.of()],
  ["its end", Uint8Array.of(0, 1)]
])("a hot region is not split at %s", (_, loadSplitKey) => {
  expect(descOf(balanceHotRegion(worldOf(three, hot(three, 3_000, { loadSplitKey })).view))).toBe("nothing")
})

test("no region is split while the load is even", () => {
  const world = worldOf(three, hot(three, 3_300, divisible), hot([2, 1, 3], 3_000), hot([3, 1, 2], 2_700))
  expect(descOf(balanceHotRegion(world.view))).toBe("nothing")
})

test("a region with a small share of the load is not split, even if its store is overloaded", () => {
  const splitsAt = (load) =>
    descOf(
      balanceHotRegion(
        worldOf(
          three,
          hot(three, load, divisible),
          hot(three, 13_000 - load),
          hot([2, 1, 3], 8_500),
          hot([3, 1, 2], 8_500)
        ).view
      )
    )
  expect([5_900, 6_100].map(splitsAt)).toEqual(["nothing", "split-hot-region"])
})

test("hot leaders move to different quiet stores, and stay there", () => {
  const world = worldOf(three, hot(three, 1_000), hot(three, 1_000), hot(three, 1_000))
  for (const to of [2, 3]) {
    const decision = balanceHotRegion(world.view)
    expect(words(decision)).toEqual([`transfer leader from store 1 to store ${to}`])
    world.operators.add(decision.plan)
  }
  expect(descOf(balanceHotRegion(world.view))).toBe("nothing")
  for (const id of [1, 2]) world.operators.cancel(id, "")
  expect(balanceHotRegion(world.view).plan.regionId).toBe(3)
})

test("a store without replicas gets a hot leader, and the writes of a follower", () => {
  expect(descOf(balanceHotRegion(worldOf([1, 2], hot([1], 900), hot([1], 900)).view))).toBe("move-hot-leader")
  const writes = { writeLoad: 900 }
  const world = worldOf([1, 2, 3, 4], hot(three, 0, writes), hot([2, 1, 3], 0, writes))
  expect(descOf(balanceHotRegion(world.view))).toBe("move-hot-peer")
})

test("the three balancers together converge, from any start", async () => {
  const region = fc.record({
    stores: fc.shuffledSubarray([1, 2, 3, 4, 5], { minLength: 3, maxLength: 3 }),
    reads: fc.constantFrom(0, 0, 0, 300, 1_000, 5_000),
    writeLoad: fc.constantFrom(0, 0, 0, 300, 2_000)
  })
  await fc.assert(
    fc.property(fc.array(region, { minLength: 2, maxLength: 16 }), (regions) => {
      const world = worldOf(
        [1, 2, 3, 4, 5],
        ...regions.map(({ reads, stores, writeLoad }) => hot(stores, reads, { writeLoad }))
      )
      for (let round = 0; ; round++) {
        let moves = 0
        for (const schedule of [balanceHotRegion, balanceLeader, balanceRegion]) {
          const decision = schedule(world.view)
          if (decision._tag !== "Plan") continue
          world.carryOut(decision.plan)
          moves++
        }
        if (moves === 0) break
        expect(round).toBeLessThan(60)
      }
    }),
    { numRuns: 200 }
  )
})

test("the load survives a change of the leader, and is unknown after a split", () => {
  const regions = new Regions()
  const peers = [makePeer(11, 1), makePeer(12, 2)]
  const report = (meta, seconds, keysRead, extra = {}) => {
    const interval = { startTimestamp: 0, endTimestamp: seconds }
    const { region } = judgeHeartbeat(regions, heartbeatOf(meta, { interval, keysRead, ...extra }))
    regions.put(region)
    return [region.readLoad, regions.onStore(1).leaderLoad, regions.onStore(2).leaderLoad]
  }
  const whole = makeRegion(1, "", "", { peers })
  report(whole, 500, 0)
  expect(report(whole, 4, 4_000)).toEqual([1_000, 1_000, 0])
  expect(report(whole, 500, 3, { leader: peers[1], term: 7 })).toEqual([1_000, 0, 1_000])
  expect(report(makeRegion(1, "k", "", { peers, version: 2 }), 2, 2_000, { leader: peers[1], term: 7 })).toEqual([
    0, 0, 0
  ])
})

/** Each store's readings are pairs of its thread's use and its spare time. One pair stands for three equal heartbeats. */
const withCpu = (world, ...readingsOfStores) => {
  for (const [i, readings] of readingsOfStores.entries()) {
    if (readings === undefined) continue
    for (const [threadPercent, sparePercent] of Array.isArray(readings[0])
      ? readings
      : [readings, readings, readings]) {
      const store = world.cluster.store(i + 1)
      const cpuReadings = cpuReadingsAfter(store, { cpu: { threadPercent, sparePercent } })
      world.cluster.putStore({ ...store, cpuReadings })
    }
  }
  return world
}

const idle = [5, 300]
const full = [95, 200]

test.each([
  ["a full thread, and idle stores", true, full, idle],
  ["a thread with time left", false, [60, 200], idle],
  ["stores on one busy machine", false, [80, 30], [20, 30]],
  ["stores in one thread", false, full, full],
  ["a store that has used up its quota", true, [45, 2], [3, 46]],
  ["other stores that have used up their quotas", false, full, [30, 5]],
  ["a quiet store on a machine that other programs fill", false, [4, 0], idle],
  ["a short burst", false, [idle, full, full], idle],
  ["a machine that was idle only a moment ago", false, full, [idle, [20, 10], [20, 10]]],
  ["a store that has just started", false, [full], idle],
  ["a source without readings", true, undefined, idle],
  ["a source without readings, and busy machines", false, undefined, [20, 10]],
  ["targets without readings", true, full, undefined],
  ["targets without readings, and a thread with time left", false, [30, 200], undefined]
])("with %s, load is spread: %p", (_, spreads, source, others) => {
  const decide = (...regions) =>
    descOf(balanceHotRegion(withCpu(worldOf(three, ...regions), source, others, others).view))
  expect(decide(hot(three, 3_000, divisible))).toBe(spreads ? "split-hot-region" : "nothing")
  expect(decide(hot(three, 1_000), hot(three, 1_000))).toBe(spreads ? "transfer-hot-leader" : "nothing")
})

test("a hot leader goes to the store that has CPU time, although another one has fewer keys", () => {
  const world = worldOf(three, hot(three, 2_000), hot(three, 2_000), hot([3, 1, 2], 500))
  expect(words(balanceHotRegion(withCpu(world, full, [5, 10], idle).view))).toEqual([
    "transfer leader from store 1 to store 3"
  ])
})

test("a follower moves only from a store with a saturated thread to one with spare CPU time", () => {
  const writes = { writeLoad: 900 }
  const decide = (third, fourth) => {
    const world = worldOf([1, 2, 3, 4], hot(three, 0, writes), hot([2, 1, 3], 0, writes))
    return descOf(balanceHotRegion(withCpu(world, idle, idle, third, fourth).view))
  }
  expect([decide(full, idle), decide(idle, idle), decide(full, [5, 10])]).toEqual([
    "move-hot-peer",
    "nothing",
    "nothing"
  ])
})

test("with hot-region-cpu-ratio 0, only the key rate decides", () => {
  const world = withCpu(worldOf(three, hot(three, 3_000, divisible)), [5, 0], [5, 0], [5, 0])
  world.config = { ...world.config, hotRegionCpuRatio: 0 }
  expect(descOf(balanceHotRegion(world.view))).toBe("split-hot-region")
})

test("other balancers may move a follower of a hot region, but not its leader's replica", () => {
  const world = worldOf([1, 2, 3, 4])
  const region = world.region(hot(three, 3_000))
  expect([1, 2].map((from) => keepsLoadEven(world.view, region, "replica", from, 4))).toEqual([false, true])
})
