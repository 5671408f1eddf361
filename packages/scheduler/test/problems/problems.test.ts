import { describe, expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { findProblems } from "../../src/problems/findProblems.ts"
import { findRegionProblems, problemRegionsMax } from "../../src/problems/regionProblems.ts"
import { DecisionWorld } from "../decisions.ts"

const gib = 1024 ** 3
const roomy = { capacity: 100 * gib, available: 90 * gib }
const silentMs = 30_000

const problemsOf = (world: DecisionWorld, bootstrapped = true) => {
  const { view } = world
  return findProblems({
    bootstrapped,
    config: world.config,
    nowMs: world.nowMs,
    stores: view.stores,
    livenessOf: view.livenessOf,
    regions: world.cluster.regions.all()
  })
}
const three = () => new DecisionWorld().store(1, { stats: roomy }).store(2, { stats: roomy }).store(3, { stats: roomy })
const texts = (world: DecisionWorld) => problemsOf(world).map(({ text }) => text)

describe("problems", () => {
  test("a healthy cluster has no problems", () => {
    const world = three()
    world.region({ stores: [1, 2, 3] })
    expect(problemsOf(world)).toEqual([])
  })

  test("without a store the advice is to start one", () => {
    expect(problemsOf(new DecisionWorld(), false)).toMatchObject([
      { severity: "critical", text: "no store has joined" }
    ])
  })

  test("one silent store of three: one warning, and its regions still serve", () => {
    const world = three().store(3, { stats: roomy, silentMs })
    world.region({ stores: [1, 2, 3] })
    expect(problemsOf(world)).toMatchObject([
      {
        severity: "warning",
        text: "store 3 has sent no heartbeat for 30 s",
        storeIds: [3],
        regionIds: [1],
        parts: [{ kind: "silent-store" }, { kind: "down-replica", count: 1 }]
      }
    ])
  })

  test("a store that has announced its stop is a problem, although its last heartbeat is new", () => {
    const world = three().store(3, { stats: { ...roomy, isStopping: true } })
    world.region({ stores: [1, 2, 3] })
    expect(problemsOf(world)).toMatchObject([{ kind: "silent-store", text: "store 3 is stopping" }])
  })

  test("two silent stores of three: the regions have no quorum, and the advice names both stores", () => {
    const world = three().store(2, { stats: roomy, silentMs }).store(3, { stats: roomy, silentMs })
    world.region({ stores: [1, 2, 3] })
    world.region({ stores: [1, 2, 3] })
    const [first, ...rest] = problemsOf(world)
    expect(first).toMatchObject({
      kind: "no-quorum",
      severity: "critical",
      count: 2,
      text: "2 regions have no quorum: reads and writes of these keys wait",
      storeIds: [2, 3],
      regionIds: [1, 2]
    })
    expect(first?.advice).toMatch(/^Start store 2 \(.+\) and store 3 \(.+\) again/)
    expect(rest.map(({ storeIds }) => storeIds)).toEqual([[2], [3]])
  })

  test("half of the voters are no quorum", () => {
    const world = three().store(3, { stats: roomy, silentMs })
    world.region({ stores: [1, 3] })
    expect(problemsOf(world)[0]).toMatchObject({ kind: "no-quorum", storeIds: [3] })
  })

  test("a silent learner does not affect the quorum", () => {
    const world = three().store(2, { stats: roomy, silentMs }).store(3, { stats: roomy, silentMs })
    world.region({ stores: [1], learners: [2, 3] })
    expect(texts(world)).not.toContain("1 region has no quorum: reads and writes of these keys wait")
  })

  test("in a joint state the old and the new voters need a quorum", () => {
    // From {1, 4, 5} to {1, 2, 3}: with 4 and 5 silent the old voters have no quorum.
    const { DemotingVoter, IncomingVoter } = metapb.PeerRole
    const world = three().store(4, { stats: roomy, silentMs }).store(5, { stats: roomy, silentMs })
    world.region({
      stores: [1, 2, 3, 4, 5],
      roles: { 2: IncomingVoter, 3: IncomingVoter, 4: DemotingVoter, 5: DemotingVoter }
    })
    expect(texts(world)[0]).toBe("1 region has no quorum: reads and writes of these keys wait")
  })

  test("a damaged replica is reported with its store, and counts as lost", () => {
    const world = three()
      .store(2, { stats: { ...roomy, damagedRegionsId: [1] } })
      .store(3, { stats: { ...roomy, damagedRegionsId: [2] } })
    world.region({ stores: [1, 2, 3] })
    world.region({ stores: [1, 2, 3] })
    expect(texts(world)).toEqual(["2 regions have a damaged replica on store 2 and store 3"])
    world.store(3, { stats: roomy, silentMs })
    expect(texts(world)[0]).toBe("1 region has no quorum: reads and writes of these keys wait")
  })

  test("if two of three replicas are damaged, the advice also names the recovery from the third", () => {
    const stats = { ...roomy, damagedRegionsId: [1] }
    const world = three().store(2, { stats }).store(3, { stats })
    world.region({ stores: [1, 2, 3] })
    expect(problemsOf(world)[0]).toMatchObject({
      kind: "no-quorum",
      advice: expect.stringContaining("Go on without a quorum")
    })
  })

  test("a region whose only voter is damaged keeps its quorum, and the advice is to keep the directory", () => {
    const world = three().store(1, { stats: { ...roomy, damagedRegionsId: [1] } })
    world.region({ stores: [1] })
    expect(problemsOf(world)[0]).toMatchObject({
      kind: "damaged-replica",
      advice: expect.stringMatching(/^Keep.*salvage/)
    })
  })

  test("a replica that the leader reports as down, on a store that sends heartbeats", () => {
    const world = three()
    world.region({ stores: [1, 2, 3], down: { 2: 60 } })
    expect(problemsOf(world)).toMatchObject([
      { text: "1 region has a replica that does not answer", storeIds: [2], regionIds: [1] }
    ])
  })

  test("disks: full, and filling up", () => {
    const world = three()
      .store(1, { stats: { capacity: 100 * gib, available: 0 } })
      .store(2, { stats: { capacity: 100 * gib, available: 10 * gib } })
    expect(problemsOf(world)).toMatchObject([
      { severity: "critical", text: "the disk of store 1 is full: the store refuses writes" },
      { severity: "warning", text: "the disk of store 2 is 90 % full" }
    ])
  })

  const full = { capacity: 100 * gib, available: 0, usedSize: 99 * gib }
  const severities = (world: DecisionWorld) => problemsOf(world).map(({ kind, severity }) => `${kind} ${severity}`)

  test.each([
    ["a follower", { stores: [2, 3, 1] }, {}, "warning"],
    ["a leader that can move", { stores: [1, 2, 3] }, {}, "warning"],
    ["a leader that may not move", { stores: [1, 2, 3] }, { leaderScheduleLimit: 0 }, "critical"],
    ["the only voter", { stores: [1], learners: [2] }, { maxReplicas: 2 }, "critical"]
  ] as const)("a full disk under %s", (_, region, config, severity) => {
    const world = three().store(1, { stats: full })
    world.config = { ...world.config, ...config }
    world.region(region)
    expect(severities(world)).toEqual([`disk-full ${severity}`])
  })

  test("full disks are critical only when no voter has space", () => {
    const world = three().store(1, { stats: full }).store(2, { stats: full })
    world.region({ stores: [1, 2, 3] })
    expect(severities(world)).toEqual(["disk-full warning", "disk-full warning"])
    world.store(3, { stats: full })
    expect(severities(world)).toEqual(["disk-full critical", "disk-full critical", "disk-full critical"])
  })

  test("damage is critical only on the only voter", () => {
    const world = three().store(1, { stats: { ...roomy, damagedRegionsId: [1, 2] } })
    world.config = { ...world.config, maxReplicas: 1 }
    world.region({ stores: [1, 2, 3] })
    expect(severities(world)).toEqual(["damaged-replica warning"])
    world.region({ stores: [1] })
    expect(severities(world)).toEqual(["damaged-replica critical", "damaged-replica warning"])
  })

  test("no new store is advised for a region that has no intact copy", () => {
    const world = new DecisionWorld().store(1, { stats: { ...roomy, damagedRegionsId: [1] } })
    const regions = [world.region({ stores: [1] })]
    const { livenessOf, nowMs, stores } = world.view
    const stalls = [
      { change: "repair", storeId: 1, regionId: 1, reason: "", obstacles: ["no-store"], forMs: 0 }
    ] as const
    const config = { ...world.config, maxReplicas: 1 }
    expect(findProblems({ bootstrapped: true, config, livenessOf, nowMs, regions, stalls, stores })).toMatchObject([
      { kind: "damaged-replica" }
    ])
  })

  test("stores that are cut off only from the scheduler still make a quorum", () => {
    const world = three().store(2, { stats: roomy, silentMs }).store(3, { stats: roomy, silentMs })
    const region = world.region({ stores: [1, 2, 3] })
    const { livenessOf, stores } = world.view
    const lostWith = (isHeard: boolean) =>
      findRegionProblems([region], stores, livenessOf, { replicas: 3, voters: 3 }, () => isHeard).noQuorum.total
    expect([lostWith(false), lostWith(true)]).toEqual([1, 0])
  })

  test("missing replicas, and missing stores for them", () => {
    const world = three()
    world.region({ stores: [1] })
    expect(texts(world)).toEqual(["1 region has fewer replicas than wanted"])
    const small = new DecisionWorld().store(1, { stats: roomy })
    small.region({ stores: [1] })
    expect(problemsOf(small)).toMatchObject([
      { text: "3 replicas need 3 stores, and there is 1", advice: "Start 2 more stores, or lower max-replicas." }
    ])
  })

  test("the list of regions is bounded, the count is not", () => {
    const world = three()
    for (let i = 0; i < 150; i++) world.region({ stores: [1] })
    const [problem] = problemsOf(world)
    expect(problem?.text).toBe("150 regions have fewer replicas than wanted")
    expect(problem?.regionIds).toHaveLength(problemRegionsMax)
  })
})
