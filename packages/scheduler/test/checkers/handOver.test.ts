/** An extra store hands its replicas over while a permanent store stops too. */
import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { checkReplica } from "../../src/checkers/replica.ts"
import { canHandOver } from "../../src/cluster/extras.ts"
import { DecisionWorld, descOf } from "../decisions.ts"
import { bootstrap, FakeCluster, MemoryDisk, makePeer, run, startScheduler } from "../support.ts"

const { DemotingVoter, IncomingVoter } = metapb.PeerRole
const tenure = metapb.Tenure.Sharing
const stats = { isStopping: true }
/** Store 3 and the extra store 4 are stopping. */
const scalingIn = () => new DecisionWorld().stores(1, 2).store(3, { stats }).store(4, { tenure, stats })
const waits = ({ view }: DecisionWorld, haveAllReported = true) =>
  canHandOver(view, view.store(4)!.meta, haveAllReported)

test.each([
  ["is a learner", { stores: [1, 3, 4], learners: [2] }, true],
  ["is in a joint change", { stores: [1, 2, 3, 4], roles: { 2: IncomingVoter, 4: DemotingVoter } }, true],
  ["is a voter", { stores: [1, 2, 3], learners: [4] }, false],
  ["is stopping", { stores: [1, 2, 4], learners: [3] }, false]
])(
  "without an operator, an extra store waits only for an unfinished handover: the successor %s",
  (_, region, expected) => {
    const world = scalingIn()
    world.region(region)
    expect(waits(world)).toBe(expected)
  }
)

test("an extra store waits until all regions have reported to a new scheduler", () => {
  expect([waits(scalingIn(), false), waits(scalingIn(), true)]).toEqual([true, false])
})

test("a learner on a stopping store does not count as a successor", () => {
  const world = scalingIn()
  expect(descOf(checkReplica(world.view, world.region({ stores: [1, 2, 4], learners: [3] })))).toBe("nothing")
})

test("the leader does not go to a store that has sent the new scheduler no heartbeat", () => {
  const world = scalingIn()
  world.cluster.putStore({ ...world.view.store(3)!, stats: undefined })
  const { plan } = checkReplica(world.view, world.region({ stores: [4, 3, 1] }))
  expect(plan.steps).toContainEqual({ type: "transferLeader", fromStoreId: 4, toStoreId: 1 })
})

test("an operator that needs a store which has begun to stop is planned again", () =>
  run(
    Effect.gen(function* () {
      const { service } = yield* startScheduler(new MemoryDisk(), { schedulers: [] })
      const { region } = yield* bootstrap(service)
      const cluster = new FakeCluster(service)
      const peers = [makePeer(204, 104), makePeer(203, 103), ...region.peers]
      cluster.addRegion({ ...region, peers, regionEpoch: { version: 1, confVer: 5 } })
      cluster.stats.set(104, stats)
      yield* cluster.listen(1)
      for (const id of [102, 103]) yield* cluster.join(id)
      yield* cluster.join(104, { tenure })
      cluster.deaf = true
      yield* cluster.settle(1_000)
      cluster.stats.set(103, stats)
      cluster.deaf = false
      yield* cluster.settle(4_000)
      expect(cluster.storesOf(region.id)).toEqual([1, 102, 103])
      expect(cluster.region(region.id).leaderStoreId).toBe(1)
    })
  ))
