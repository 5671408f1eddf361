/** Replicas leave disks that are low on space, and do not move back and forth. */

import { describe, expect, test } from "bun:test"
import { metapb, type pdpb } from "@reefkv/wire"
import { seedRange } from "../../../scripts/testSeed.ts"
import { balanceRegion } from "../src/balancers/balanceRegion.ts"
import { evictLeader } from "../src/balancers/evictLeader.ts"
import { reliefOf } from "../src/balancers/freeSpace.ts"
import { checkReplica } from "../src/checkers/replica.ts"
import type { Operator } from "../src/operators/Operator.ts"
import { DecisionWorld, descOf, mib, words } from "./decisions.ts"

const gib = 1024 * mib
const disk = (capacityGib: number, usedRatio: number, more: Partial<pdpb.StoreStats> = {}) => ({
  stats: {
    capacity: capacityGib * gib,
    available: Math.round(capacityGib * gib * (1 - usedRatio)),
    usedSize: gib,
    ...more
  }
})

/** Store 1 has a small disk. Stores 1 to 3 have 1 GiB of regions, and store 4 has none of these. */
const withSmallDisk = (usedRatio: number, more: Partial<pdpb.StoreStats> = {}): DecisionWorld => {
  const world = new DecisionWorld().store(1, disk(10, usedRatio, more))
  for (const id of [2, 3, 4]) world.store(id, disk(1_000, 0.1))
  world.config = { ...world.config, regionToleranceRatio: 1_000 }
  for (let n = 0; n < 16; n++) world.region({ stores: [2, 1, 3], bytes: 64 * mib })
  return world
}
const relief = (world: DecisionWorld) => reliefOf(world.view, world.cluster.store(1)!)

describe("a store that is low on space", () => {
  test("gives away what exceeds the limit, and no more while its disk does not show the moves", () => {
    const world = withSmallDisk(0.82)
    expect(relief(world)).toBe("moving")
    for (let decision = balanceRegion(world.view); decision._tag === "Plan"; decision = balanceRegion(world.view)) {
      expect(words(decision)).toContain("remove peer on store 1")
      world.operators.add(decision.plan)
    }
    // 2% of 10 GiB is 3.2 regions.
    expect(world.operators.size).toBe(4)
    expect(relief(world)).toBe("settling")
  })

  test("with a full disk first loses its leaders, because a move would keep them there until its snapshot has arrived", () => {
    const world = new DecisionWorld().store(1, disk(10, 1))
    for (const id of [2, 3, 4]) world.store(id, disk(1_000, 0.1))
    world.region({ stores: [1, 2, 3], bytes: 64 * mib })
    expect(descOf(balanceRegion(world.view))).toBe("nothing")
    const eviction = evictLeader(world.view)
    if (eviction._tag === "Plan") world.carryOut(eviction.plan)
    expect(descOf(balanceRegion(world.view))).toBe("free-space")
  })

  test("keeps its replicas if the engine is about to return enough space", () => {
    expect(descOf(balanceRegion(withSmallDisk(0.82, { usedSize: 2 * gib, reclaimableSize: gib }).view))).toBe("nothing")
  })

  test.each([
    ["is nearly as full", disk(1_000, 0.79)],
    ["would become low on space itself", disk(0.25, 0.5)],
    ["has no disk", disk(1_024, 0, { isInMemory: true })]
  ])("gives nothing to a store that %s", (_, target) => {
    const world = withSmallDisk(0.82).store(4, target)
    expect(descOf(balanceRegion(world.view))).toBe("nothing")
    expect(relief(world)).toMatchObject({ obstacles: ["space"] })
  })

  test("the status reports that there is no other store, or that the balancer is paused", () => {
    const world = withSmallDisk(0.9)
    world.config = { ...world.config, schedulers: [] }
    expect(relief(world)).toMatchObject({ obstacles: ["paused"] })
    world.cluster.deleteStore(4)
    expect(relief(world)).toMatchObject({ obstacles: ["no-store"] })
  })
})

test("a repair prefers a store with ample space to an emptier one with little, but takes either", () => {
  const world = withSmallDisk(0.1)
    .store(5, disk(10, 0.79))
    .store(3, { ...disk(1_000, 0.1), state: metapb.StoreState.Offline })
  world.region({ stores: [1, 2, 4], bytes: 64 * mib })
  const plan = () => words(checkReplica(world.view, world.cluster.regions.get(1)!))
  expect(plan()).toContain("add learner on store 4")
  world.store(4, disk(1_000, 0.9))
  expect(plan()).toContain("add learner on store 5")
})

const generator = (seed: number) => {
  let state = seed * 7_919
  return (): number => {
    state = (state * 48_271) % 2_147_483_647
    return state / 2_147_483_647
  }
}

interface Disk {
  readonly capacity: number
  readonly otherBytes: number
}

const tickMs = 20_000
/** Freed space shows this many ticks after a move. */
const lateTicks = 3

/** Runs the balancer on stores with these disks, several moves at a time, until it has been idle for ten minutes. */
const balanceOn = (seed: number, diskOf: ReadonlyArray<Disk>) => {
  const world = new DecisionWorld()
  const random = generator(seed)
  const ids = diskOf.map((_, at) => at + 1)
  const amplification = 0.5 + 1.5 * random()
  for (let n = 0; n < 30; n++) {
    const stores = ids.map((id) => ({ id, order: random() })).sort((a, b) => a.order - b.order)
    world.region({ stores: stores.slice(0, 3).map(({ id }) => id), bytes: Math.round((8 + 88 * random()) * mib) })
  }
  world.nextDouble = random
  const sizes: Array<ReadonlyArray<number>> = []
  const usedRatios = new Map<number, number>()
  const report = (): void => {
    sizes.push(ids.map((id) => Math.round(amplification * world.cluster.regions.onStore(id).regionBytes)))
    const usedSizes = ids.map((_, at) => Math.max(...sizes.slice(-lateTicks).map((past) => past[at]!)))
    for (const [at, own] of diskOf.entries()) {
      const used = usedSizes.reduce((sum, size, other) => sum + (diskOf[other] === own ? size : 0), own.otherBytes)
      usedRatios.set(at + 1, used / own.capacity)
      const available = Math.max(0, own.capacity - used)
      world.store(at + 1, { stats: { capacity: own.capacity, available, usedSize: usedSizes[at]! } })
    }
  }
  const moves: Array<{ readonly regionId: number; readonly desc: string; readonly from: number; readonly to: number }> =
    []
  const everLow = new Set<number>()
  report()
  const firstLow = ids.filter((id) => usedRatios.get(id)! > 0.8)
  for (let tick = 0, idle = 0; idle < 30; tick++) {
    if (tick === 300) throw new Error(`seed ${seed}: the moves do not end`)
    const started: Array<Operator> = []
    for (let decision = balanceRegion(world.view); decision._tag === "Plan"; decision = balanceRegion(world.view)) {
      const added = world.operators.add(decision.plan)
      if (added._tag === "Refused") throw new Error(added.reason)
      started.push(added.operator)
    }
    for (const { plan, steps } of started) {
      world.carryOut({ ...plan, steps })
      world.operators.onRegion(world.cluster.regions.get(plan.regionId)!)
      const [to = 0, from = 0] = steps.flatMap((step) =>
        step.type === "addLearner" || step.type === "removePeer" ? step.storeId : []
      )
      moves.push({ regionId: plan.regionId, desc: plan.desc, from, to })
    }
    idle = started.length === 0 ? idle + 1 : 0
    world.nowMs += tickMs
    report()
    for (const id of ids) if (usedRatios.get(id)! > 0.8) everLow.add(id)
  }
  return { moves, firstLow, everLow, usedRatios, world }
}

describe("with random regions and disks", () => {
  const large = (): Disk => ({ capacity: 1_000 * gib, otherBytes: 0 })

  test("the moves end with all disks below the limit, fill no target, and none is undone", () => {
    let freeing = 0
    for (const seed of seedRange(25)) {
      const random = generator(1_000 + seed)
      const small = (): Disk => {
        const capacity = Math.round(4 + 16 * random()) * gib
        return { capacity, otherBytes: Math.round(0.8 * capacity - 3 * gib * random()) }
      }
      const shared = small()
      const { everLow, firstLow, moves, usedRatios } = balanceOn(seed, [
        large(),
        large(),
        large(),
        small(),
        shared,
        shared
      ])
      expect(Math.max(...usedRatios.values())).toBeLessThanOrEqual(0.8)
      expect([...everLow].filter((id) => !firstLow.includes(id))).toEqual([])
      for (const [at, { desc, from, regionId }] of moves.entries()) {
        if (desc !== "free-space") continue
        freeing++
        expect(moves.slice(at).filter((later) => later.regionId === regionId && later.to === from)).toEqual([])
      }
    }
    expect(freeing).toBeGreaterThan(100)
  })

  test("with ample space the sizes of the disks change no move", () => {
    for (const seed of seedRange(5)) {
      const mixed = [20, 50, 50, 400, 4_000].map((size) => ({ capacity: size * gib, otherBytes: size * gib * 0.25 }))
      const { moves } = balanceOn(seed, mixed)
      expect(moves.length).toBeGreaterThan(0)
      expect(moves).toEqual(balanceOn(seed, mixed.map(large)).moves)
    }
  })
})

test("a scheduler that has just started moves no replica to a store whose disk it does not know yet", () => {
  const world = withSmallDisk(0.1)
  world.config = { ...world.config, regionToleranceRatio: 1 }
  expect(descOf(balanceRegion(world.view))).toBe("balance-region")
  world.cluster.putStore({ ...world.cluster.store(4)!, stats: undefined })
  expect(descOf(balanceRegion(world.view))).toBe("nothing")
})

describe("a region that lacks replicas, when other files fill all disks", () => {
  const newCluster = (others: ReturnType<typeof disk>) =>
    new DecisionWorld().store(1, disk(300, 0.85)).store(2, others).store(3, others)
  const planFor = (world: DecisionWorld) => {
    const region = world.region({ stores: [1], bytes: 64 * mib })
    return checkReplica(world.view, region)
  }

  test("gets them if many gigabytes are free, and they stay", () => {
    const world = newCluster(disk(300, 0.85))
    const decision = planFor(world)
    if (decision._tag !== "Plan") throw new Error(decision.reason)
    world.carryOut(decision.plan)
    expect(
      world.cluster.regions
        .get(1)!
        .meta.peers.map(({ storeId }) => storeId)
        .sort()
    ).toEqual([1, 2, 3])
    world.store(4, disk(300, 0.81))
    expect(descOf(balanceRegion(world.view))).toBe("nothing")
    expect(descOf(checkReplica(world.view, world.cluster.regions.get(1)!))).toBe("nothing")
  })

  test.each([
    ["less than 8 GiB would stay free", disk(50, 0.84)],
    ["the store's own files take more than is free", disk(300, 0.85, { usedSize: 46 * gib })],
    ["the store has no disk", disk(300, 0.85, { isInMemory: true })]
  ])("gets none if %s", (_, others) => {
    expect(planFor(newCluster(others))).toMatchObject({ obstacles: ["space"] })
  })

  test("counts the replicas that are on their way", () => {
    const world = newCluster(disk(60, 0.85))
    let planned = 0
    for (let decision = planFor(world); decision._tag === "Plan" && planned < 100; decision = planFor(world)) {
      world.operators.add(decision.plan)
      planned++
    }
    // Both stores may share one disk, on which 1 GiB can be used.
    expect(planned).toBeWithin(1, gib / (2 * 64 * mib) + 1)
  })

  test("waits for a store below the limit, from which the replica would not have to move again", () => {
    const world = newCluster(disk(300, 0.85)).store(4, disk(300, 0.1, { isBusy: true }))
    expect(descOf(planFor(world))).toBe("nothing")
  })

  test("a store that is only busy is not reported as lacking space", () => {
    const busy = disk(300, 0.85, { receivingSnapCount: 1_000 })
    expect(planFor(newCluster(busy))).toMatchObject({ obstacles: ["queue"] })
  })

  test("a lost disk is replaced", () => {
    const world = newCluster(disk(300, 0.85)).store(4, { state: metapb.StoreState.Tombstone })
    expect(descOf(checkReplica(world.view, world.region({ stores: [1, 2, 4] })))).toBe("replace-down-replica")
  })
})
