import { describe, expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { balanceLeader } from "../../src/balancers/balanceLeader.ts"
import { balanceRegion } from "../../src/balancers/balanceRegion.ts"
import { checkRegion } from "../../src/checkers/index.ts"
import { checkJointState } from "../../src/checkers/jointState.ts"
import { checkReplica } from "../../src/checkers/replica.ts"
import { Scatterer } from "../../src/operators/scatter.ts"
import { DecisionWorld, descOf, words } from "../decisions.ts"

const { Offline, Tombstone } = metapb.StoreState
const { DemotingVoter, IncomingVoter } = metapb.PeerRole
const downMs = 31 * 60_000

describe("replica checker", () => {
  test("Basic: a missing replica is added as a learner on the emptiest store, and then promoted", () => {
    const world = new DecisionWorld().stores(1, 2, 3, 4)
    world.region({ stores: [3] })
    const region = world.region({ stores: [1, 2] })
    expect(words(checkReplica(world.view, region))).toEqual(["add learner on store 4", "promote learner on store 4"])
  })

  test("Basic: an extra replica is removed from the fullest store, but not the leader", () => {
    const world = new DecisionWorld().stores(1, 2, 3, 4)
    world.region({ stores: [1, 4], bytes: 2 ** 30 })
    const region = world.region({ stores: [1, 2, 3, 4] })
    expect(words(checkReplica(world.view, region))).toEqual(["remove peer on store 4"])
  })

  test("Basic: of the extra replicas a pending one is removed first", () => {
    const world = new DecisionWorld().stores(1, 2, 3, 4)
    world.region({ stores: [4], bytes: 2 ** 30 })
    const region = world.region({ stores: [1, 2, 3, 4], pending: [2] })
    expect(words(checkReplica(world.view, region))).toEqual(["remove peer on store 2"])
  })

  test("enough replicas: no plan, with the reason", () => {
    const world = new DecisionWorld().stores(1, 2, 3, 4)
    expect(words(checkReplica(world.view, world.region({ stores: [1, 2, 3] })))).toBe("as many replicas as wanted")
  })

  test("LostStore: a replica on an unknown store is ignored", () => {
    const world = new DecisionWorld().stores(1, 2)
    expect(words(checkReplica(world.view, world.region({ stores: [1, 2, 77] })))).toBe("as many replicas as wanted")
  })

  test("Offline: a replica on a store that is being removed is replaced; its leader is transferred first", () => {
    const world = new DecisionWorld().stores(2, 3, 4).store(1, { state: Offline })
    const decision = checkReplica(world.view, world.region({ stores: [1, 2, 3] }))
    expect(descOf(decision)).toBe("replace-offline-replica")
    expect(words(decision)).toEqual([
      "add learner on store 4",
      "transfer leader from store 1 to store 2",
      "enter joint state: promote store 4; demote store 1",
      "leave joint state",
      "remove peer on store 1"
    ])
  })

  test.each([
    ["three to two", { stores: [3, 1, 2] }, 2, "1 voter, 1 learner"],
    ["two to one, of the voter", { stores: [3], learners: [1] }, 1, "1 voter, 0 learner"],
    ["two to one, of the learner", { stores: [1], learners: [3] }, 1, "1 voter, 0 learner"],
    ["five to four", { stores: [1, 2, 3, 4, 5] }, 4, "3 voter, 1 learner"]
  ])("Offline: without another store, a region continues without the node's replica: %s", (_, peers, left, roles) => {
    const world = new DecisionWorld().stores(...[1, 2, 4, 5].slice(0, left))
    world.config = { ...world.config, maxReplicas: left === 4 ? 5 : 3 }
    const { id } = world.store(3, { state: Offline, nodeAddress: "c:2379" }).region(peers).meta
    world.carryOut(checkReplica(world.view, world.cluster.regions.get(id)).plan)
    const region = world.cluster.regions.get(id)
    const having = (role) => region.meta.peers.filter((peer) => peer.role === role && peer.storeId !== 3).length
    expect([region.meta.peers.length, `${having(0)} voter, ${having(1)} learner`]).toEqual([left, roles])
    expect(checkReplica(world.view, region)._tag).toBe("Nothing")
  })

  test.each([1, 2])("Offline: the replica on the silent store %d does not become the only voter", (silent) => {
    const world = new DecisionWorld().stores(1, 2).store(silent, { silentMs: 60_000 })
    const region = world.store(3, { state: Offline, nodeAddress: "c:2379" }).region({ stores: [3, 1, 2] })
    world.carryOut(checkReplica(world.view, region).plan)
    const voters = world.cluster.regions.get(region.meta.id).meta.peers.filter(({ role }) => role === 0)
    expect(voters.map(({ storeId }) => storeId)).toEqual([3 - silent])
  })

  test("Offline: no replacement on a busy store or a tombstone; the reason names it", () => {
    const world = new DecisionWorld()
      .stores(1, 2)
      .store(3, { state: Offline })
      .store(4, { stats: { isBusy: true } })
      .store(5, { state: Tombstone })
    const region = world.region({ stores: [1, 2, 3] })
    expect(words(checkReplica(world.view, region))).toBe(
      "no store to replace the offline replica on store 3: store 4 is busy"
    )
    world.store(4, {})
    expect(descOf(checkReplica(world.view, region))).toBe("replace-offline-replica")
  })

  test("damaged: a corrupt replica on a live store is replaced, and not by one on a store that still reports it", () => {
    const world = new DecisionWorld().stores(1, 2, 4).store(3, {})
    const region = world.region({ stores: [1, 2, 3], down: { 3: 1 } })
    expect(words(checkReplica(world.view, region))).toBe("as many replicas as wanted")
    world.store(3, { stats: { damagedRegionsId: [region.meta.id] } })
    const decision = checkReplica(world.view, region)
    expect(descOf(decision)).toBe("replace-damaged-replica")
    expect(words(decision)).toContain("add learner on store 4")
    const shrunk = world.region({ stores: [1, 2] })
    world.store(3, { stats: { damagedRegionsId: [shrunk.meta.id] } }).store(4, { silentMs: downMs })
    expect(words(checkReplica(world.view, shrunk))).toStartWith("no store for a missing replica")
    world.store(3, {})
    expect(words(checkReplica(world.view, shrunk))).toContain("add learner on store 3")
  })

  test("damaged: without another store the corrupt replica is removed first, if all others are healthy", () => {
    const world = new DecisionWorld().stores(1, 2).store(3, {})
    const region = world.region({ stores: [1, 2, 3] })
    world.store(3, { stats: { damagedRegionsId: [region.meta.id] } })
    expect(descOf(checkReplica(world.view, region))).toBe("remove-damaged-replica")
    const lagging = world.region({ stores: [1, 2, 3], down: { 2: 5 } })
    world.store(3, { stats: { damagedRegionsId: [lagging.meta.id] } })
    expect(words(checkReplica(world.view, lagging))).toStartWith("no store to replace the damaged replica on store 3")
  })

  test("damaged: an only voter is not moved to an empty store, but gets a learner, which then replaces it", () => {
    const world = new DecisionWorld().stores(1, 2)
    const alone = world.region({ stores: [1] })
    world.store(1, { stats: { damagedRegionsId: [alone.meta.id] } })
    const first = checkReplica(world.view, alone)
    expect(first._tag === "Plan" && first.plan.steps).toMatchObject([{ type: "addLearner", storeId: 2 }])
    const copied = world.region({ stores: [1], learners: [2] })
    world.store(1, { stats: { damagedRegionsId: [copied.meta.id] } })
    expect(descOf(checkReplica(world.view, copied))).toBe("replace-damaged-replica")
  })

  test("damaged: of two corrupt replicas, the one that does not follow the leader is removed first", () => {
    const decisionWith = (down) => {
      const world = new DecisionWorld().stores(1, 2, 3)
      const region = world.region({ stores: [1, 2, 3], down })
      for (const id of [2, 3]) world.store(id, { stats: { damagedRegionsId: [region.meta.id] } })
      return words(checkReplica(world.view, region))
    }
    expect(decisionWith({})).toEqual(["remove peer on store 2"])
    expect(decisionWith({ 3: 5 })).toEqual(["remove peer on store 3"])
    expect(decisionWith({ 2: 5, 3: 5 })).toStartWith("no store to replace the damaged replica")
  })

  test("down peers: replaced once their store has been silent for max-store-down-time, not before", () => {
    const world = new DecisionWorld().stores(1, 2, 4).store(3, { silentMs: 29 * 60_000 })
    const region = world.region({ stores: [1, 2, 3], down: { 3: 29 * 60 } })
    expect(words(checkReplica(world.view, region))).toBe("as many replicas as wanted")
    world.store(3, { silentMs: downMs })
    const decision = checkReplica(world.view, region)
    expect(descOf(decision)).toBe("replace-down-replica")
    expect(words(decision)).toContain("add learner on store 4")
  })

  test("down peers: a replica on a live store is not replaced, although its leader reports it as down", () => {
    const world = new DecisionWorld().stores(1, 2, 3, 4)
    const region = world.region({ stores: [1, 2, 3], down: { 3: 7_200 } })
    expect(words(checkReplica(world.view, region))).toBe("as many replicas as wanted")
  })

  test("down peers: if a region has too many replicas, the down one is removed without a replacement", () => {
    const world = new DecisionWorld().stores(1, 2, 4).store(3, { silentMs: downMs })
    const decision = checkReplica(world.view, world.region({ stores: [1, 2, 3, 4] }))
    expect([descOf(decision), words(decision)]).toEqual(["remove-extra-down-replica", ["remove peer on store 3"]])
  })

  test("a replica on a store that was removed by force is replaced at once", () => {
    const world = new DecisionWorld().stores(1, 2, 4).store(3, { state: Tombstone })
    expect(descOf(checkReplica(world.view, world.region({ stores: [1, 2, 3] })))).toBe("replace-down-replica")
  })

  test("a down replica is replaced before an offline one", () => {
    const world = new DecisionWorld().stores(1, 4).store(2, { state: Offline }).store(3, { silentMs: downMs })
    expect(descOf(checkReplica(world.view, world.region({ stores: [1, 2, 3] })))).toBe("replace-down-replica")
  })

  test("targets: no new replica on stores that are full, silent or stopping, or have many snapshots or pending replicas", () => {
    const world = new DecisionWorld()
      .stores(1, 9)
      .store(2, { stats: { available: 100 } })
      .store(3, { stats: { receivingSnapCount: 17 } })
      .store(4, { silentMs: 30_000 })
      .store(5, { stats: { isStopping: true } })
    world.region({ stores: [9], bytes: 2 ** 40 })
    const region = world.region({ stores: [1, 6] })
    // Store 9 is by far the fullest and still the only one that may take it.
    expect(words(checkReplica(world.view, region))).toEqual(["add learner on store 9", "promote learner on store 9"])
  })
})

describe("growth", () => {
  const { Learner } = metapb.PeerRole
  const all = [1, 2, 3, 4, 5, 6]

  /** Executes all plans for a region that starts with one voter. Returns its number of voters after each change. */
  const grown = (maxReplicas: number, storeCount: number): { voters: Array<number>; learners: number } => {
    const world = new DecisionWorld().stores(...all.slice(0, storeCount))
    world.config = { ...world.config, maxReplicas }
    const { id } = world.region({ stores: [1] }).meta
    const voters = [1]
    for (let plans = 0; plans < 10; plans++) {
      const decision = checkRegion(world.view, world.view.region(id)!)
      if (decision._tag === "Nothing") break
      world.carryOut(decision.plan)
      const { peers } = world.view.region(id)!.meta
      const count = peers.filter(({ role }) => role !== Learner).length
      if (count !== voters.at(-1)) voters.push(count)
      for (const step of decision.plan.steps) expect(step.type).not.toBe("promoteLearner")
    }
    const { peers } = world.view.region(id)!.meta
    return { voters, learners: peers.filter(({ role }) => role === Learner).length }
  }

  test("max-replicas by number of stores: the numbers of voters during the growth, and the learners at the end", () => {
    const table = [1, 2, 3, 4, 5].map((maxReplicas) =>
      [1, 2, 3, 4, 5, 6].map((stores) => {
        const { learners, voters } = grown(maxReplicas, stores)
        return `${voters.join(">")}${learners > 0 ? `+${learners}` : ""}`
      })
    )
    expect(table).toEqual([
      ["1", "1", "1", "1", "1", "1"],
      ["1", "1+1", "1+1", "1+1", "1+1", "1+1"],
      ["1", "1+1", "1>3", "1>3", "1>3", "1>3"],
      ["1", "1+1", "1>3", "1>3+1", "1>3+1", "1>3+1"],
      ["1", "1+1", "1>3", "1>3+1", "1>3>5", "1>3>5"]
    ])
  })

  test("from one voter to three: both learners first, then one joint change", () => {
    const world = new DecisionWorld().stores(1, 2, 3)
    expect(words(checkReplica(world.view, world.region({ stores: [1] })))).toEqual([
      "add learner on store 2",
      "add learner on store 3",
      "enter joint state: promote store 2, store 3; demote none",
      "leave joint state"
    ])
  })

  test("a learner that waits for a third store stays as it is, and is promoted together with the new learner on that store", () => {
    const world = new DecisionWorld().stores(1, 2)
    const region = world.region({ stores: [1], learners: [2] })
    expect(words(checkRegion(world.view, region))).toBe(
      "no store for a missing replica: every store already holds a replica"
    )
    world.stores(3)
    expect(words(checkRegion(world.view, region))).toEqual([
      "add learner on store 3",
      "enter joint state: promote store 2, store 3; demote none",
      "leave joint state"
    ])
  })

  test("a learner without its data is not promoted; another learner is added in the meantime", () => {
    const world = new DecisionWorld().stores(1, 2, 3)
    const early = world.region({ stores: [1], learners: [2], pending: [2] })
    expect(words(checkReplica(world.view, early))).toEqual(["add learner on store 3"])
    const late = world.region({ stores: [1], learners: [2, 3], pending: [3] })
    expect(words(checkReplica(world.view, late))).toContain("has no snapshot yet")
  })

  test("a learner on a silent store is not promoted: another store gets a learner, long before the silent one is down", () => {
    const world = new DecisionWorld().stores(1, 3, 4).store(2, { silentMs: 30_000 })
    const region = world.region({ stores: [1], learners: [2, 3] })
    expect(words(checkReplica(world.view, region))).toEqual([
      "add learner on store 4",
      "enter joint state: promote store 3, store 4; demote none",
      "leave joint state"
    ])
    const after = world.region({ stores: [1, 3, 4], learners: [2] })
    expect(words(checkReplica(world.view, after))).toEqual(["remove peer on store 2"])
    // Without a fourth store the region waits for the silent store.
    const three = new DecisionWorld().stores(1, 3).store(2, { silentMs: 30_000 })
    expect(descOf(checkReplica(three.view, three.region({ stores: [1], learners: [2, 3] })))).toBe("nothing")
  })

  test("two voters of an older version get a third one; with two stores they stay", () => {
    const world = new DecisionWorld().stores(1, 2)
    const region = world.region({ stores: [1, 2] })
    expect(descOf(checkReplica(world.view, region))).toBe("nothing")
    world.stores(3)
    expect(words(checkReplica(world.view, region))).toEqual(["add learner on store 3", "promote learner on store 3"])
  })

  test("a lower max-replicas: three voters become one in a single change; an even number leaves one learner", () => {
    const world = new DecisionWorld().stores(1, 2, 3)
    const region = world.region({ stores: [1, 2, 3] })
    world.config = { ...world.config, maxReplicas: 1 }
    expect(words(checkReplica(world.view, region))).toEqual([
      "enter joint state: promote none; demote store 2, store 3",
      "leave joint state",
      "remove peer on store 2",
      "remove peer on store 3"
    ])
    world.config = { ...world.config, maxReplicas: 2 }
    expect(words(checkReplica(world.view, region))).toEqual([
      "enter joint state: promote none; demote store 3, store 2",
      "leave joint state",
      "remove peer on store 2"
    ])
  })

  test("without joint consensus both learners have their data before the first is promoted", () => {
    const world = new DecisionWorld().stores(1, 2, 3)
    world.config = { ...world.config, useJointConsensus: false }
    expect(words(checkReplica(world.view, world.region({ stores: [1], learners: [2] })))).toEqual([
      "add learner on store 3",
      "promote learner on store 2",
      "promote learner on store 3"
    ])
  })

  test("balance and scatter ignore a region that waits for a third store", () => {
    const world = new DecisionWorld().stores(1, 2)
    for (let n = 0; n < 6; n++) world.region({ stores: [1], learners: [2] })
    expect([descOf(balanceRegion(world.view)), descOf(balanceLeader(world.view))]).toEqual(["nothing", "nothing"])
    const region = world.view.region(1)!
    expect(words(new Scatterer().scatter(world.view, region, "g"))).toBe("already spread")
  })
})

describe("learners", () => {
  test("a learner with its data is promoted when one voter is missing, and waits while it is pending", () => {
    const world = new DecisionWorld().stores(1, 2, 3)
    expect(words(checkReplica(world.view, world.region({ stores: [1, 2], learners: [3] })))).toEqual([
      "promote learner on store 3"
    ])
    const pending = world.region({ stores: [1, 2], learners: [3], pending: [3] })
    expect(words(checkReplica(world.view, pending))).toContain("has no snapshot yet")
  })

  test("an extra learner is removed; if a voter is down, the learner replaces it in one change", () => {
    const world = new DecisionWorld().stores(1, 2, 3, 4)
    expect(words(checkReplica(world.view, world.region({ stores: [1, 2, 3], learners: [4] })))).toEqual([
      "remove peer on store 4"
    ])
    world.store(3, { silentMs: downMs })
    expect(words(checkReplica(world.view, world.region({ stores: [1, 2, 3], learners: [4] })))).toEqual([
      "enter joint state: promote store 4; demote store 3",
      "leave joint state",
      "remove peer on store 3"
    ])
  })

  test("after a scheduler restart an extra learner stays until the store of each voter has sent a heartbeat", () => {
    const world = new DecisionWorld().stores(1, 2, 3, 4).store(3, { silentMs: 1_000, silentBeforeMs: 60_000 })
    const region = world.region({ stores: [1, 2, 3], learners: [4] })
    expect(words(checkReplica(world.view, region))).toContain("because store 3 may be down")
    world.store(3, {})
    expect(words(checkReplica(world.view, region))).toEqual(["remove peer on store 4"])
  })
})

describe("joint state checker", () => {
  const roles = { 3: DemotingVoter, 4: IncomingVoter }

  test("a joint state without an operator is left; a leader that is being demoted is transferred first", () => {
    const world = new DecisionWorld().stores(1, 2, 3, 4)
    expect(words(checkJointState(world.view, world.region({ stores: [1, 2, 3, 4], roles })))).toEqual([
      "leave joint state"
    ])
    expect(words(checkJointState(world.view, world.region({ stores: [1, 2, 3, 4], roles, leader: 3 })))).toEqual([
      "transfer leader from store 3 to store 1",
      "leave joint state"
    ])
  })

  test("the joint state checker runs first; regions with an operator or without a reported leader get no plan", () => {
    const world = new DecisionWorld().stores(1, 2, 3, 4)
    const region = world.region({ stores: [1, 2, 3, 4], roles })
    const decision = checkRegion(world.view, region)
    expect(descOf(decision)).toBe("leave-joint-state")
    if (decision._tag === "Plan") world.operators.add(decision.plan)
    expect(words(checkRegion(world.view, region))).toBe("an operator is running")
    const silent = { ...world.region({ stores: [1] }), reported: false }
    expect(words(checkRegion(world.view, silent))).toBe("its leader has not reported")
  })
})
