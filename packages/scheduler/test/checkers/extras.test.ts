/** Extra nodes: what they hold, what happens when they stop, and which stores stay permanent. */
import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { checkReplica } from "../../src/checkers/replica.ts"
import { forgetAfterMs } from "../../src/cluster/extras.ts"
import { planReplace } from "../../src/operators/plans.ts"
import { DecisionWorld, descOf } from "../decisions.ts"
import { bootstrap, FakeCluster, MemoryDisk, makeStore, run, startScheduler } from "../support.ts"

const { Permanent, Sharing, Spare } = metapb.Tenure
const peers = [1, 101, 102]
const extras = [103, 104, 105]
const nodeOf = (id, tenure) => ({ nodeAddress: `n${id}`, tenure })

/** Twelve regions on three permanent stores, and then three extra ones. */
const scaledOut = Effect.fnUntraced(function* (tenure, disk = new MemoryDisk()) {
  const { service, stop } = yield* startScheduler(disk, { storeDisconnectedMs: 3_000, mergeScheduleLimit: 0 })
  const { region } = yield* bootstrap(service)
  const cluster = new FakeCluster(service)
  const key = (n) => (n % 12 === 0 ? new Uint8Array(0) : Buffer.from([n]))
  for (let n = 0; n < 12; n++) {
    const id = n === 0 ? region.id : 5_000 + n
    const own = n === 0 ? region.peers : [{ ...region.peers[0], id: id * 10 }]
    const regionEpoch = { confVer: 1, version: 12 }
    cluster.addRegion({ ...region, id, startKey: key(n), endKey: key(n + 1), regionEpoch, peers: own })
  }
  yield* cluster.listen(1)
  for (const id of peers.slice(1)) yield* cluster.join(id, nodeOf(id, Permanent))
  for (const id of extras) yield* cluster.join(id, nodeOf(id, tenure))
  yield* cluster.settle(20_000)
  const onExtras = () =>
    Array.from(cluster.regions.values(), ({ meta }) => meta.peers.filter((one) => extras.includes(one.storeId)).length)
  return { cluster, onExtras, service, stop }
})
const storeOf = (service, id) => Effect.map(service.getStore(id), ({ store }) => store)
const idsOf = (service) => Effect.map(service.stores, (all) => all.map(({ store }) => store.id))

test("extra nodes hold one of three replicas, and an application's nodes hold none", () =>
  run(
    Effect.gen(function* () {
      expect((yield* scaledOut(Sharing)).onExtras()).toEqual(Array(12).fill(1))
      expect((yield* scaledOut(Spare)).onExtras()).toEqual(Array(12).fill(0))
      expect((yield* scaledOut(Permanent)).onExtras().reduce((a, b) => a + b)).toBeGreaterThan(12)
    })
  ))

test("extra nodes that are stopping hand their replicas over", () =>
  run(
    Effect.gen(function* () {
      const { cluster, onExtras, service } = yield* scaledOut(Sharing)
      expect((yield* storeOf(service, 103)).canHandOver).toBe(true)
      expect((yield* storeOf(service, 101)).canHandOver).toBe(false)
      for (const id of extras) cluster.stats.set(id, { isStopping: true })
      yield* cluster.settle(3_000)
      expect(onExtras()).toEqual(Array(12).fill(0))
      expect((yield* storeOf(service, 103)).canHandOver).toBe(false)
      expect(yield* service.problems).toEqual([])
    })
  ))

test("killed extra nodes are replaced at once, are forgotten, and can come back", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const { cluster, onExtras, service, stop } = yield* scaledOut(Sharing, disk)
      // The fake stores would transfer a leader even to a dead store.
      yield* service.updateConfig({ leaderScheduleLimit: 0 })
      for (const id of extras) cluster.live.delete(id)
      for (const region of cluster.regions.values()) {
        if (!extras.includes(region.leaderStoreId)) continue
        region.leaderStoreId = region.meta.peers.find(({ storeId }) => peers.includes(storeId)).storeId
        region.term++
      }
      yield* cluster.settle(8_000)
      expect(onExtras()).toEqual(Array(12).fill(0))
      expect(yield* service.problems).toEqual([])
      yield* cluster.settle(forgetAfterMs)
      expect(yield* idsOf(service)).toEqual(peers)
      yield* service.putStore(makeStore(104, nodeOf(104, Sharing)))
      expect(yield* storeOf(service, 104)).toMatchObject({ state: metapb.StoreState.Up, tenure: Sharing })
      yield* stop
      expect(yield* idsOf((yield* startScheduler(disk)).service)).toEqual([...peers, 104])
    })
  ))

test("a silent extra store is not forgotten while it has a replica", () =>
  run(
    Effect.gen(function* () {
      const { cluster, onExtras, service } = yield* scaledOut(Sharing)
      cluster.deaf = true
      for (const region of cluster.regions.values()) {
        region.leaderStoreId = region.meta.peers.find(({ storeId }) => peers.includes(storeId)).storeId
        region.term++
      }
      for (const id of extras) cluster.live.delete(id)
      yield* cluster.settle(2 * forgetAfterMs, 2_000)
      expect(onExtras()).toEqual(Array(12).fill(1))
      expect(yield* idsOf(service)).toEqual([...peers, ...extras])
    })
  ))

test("after a restart of the scheduler, an extra store is not forgotten before all regions have reported", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const before = yield* scaledOut(Spare, disk)
      yield* before.stop
      const { service } = yield* startScheduler(disk, { storeDisconnectedMs: 3_000, mergeScheduleLimit: 0 })
      const cluster = new FakeCluster(service)
      for (const id of peers) yield* cluster.listen(id)
      yield* cluster.settle(2 * forgetAfterMs, 2_000)
      expect(yield* idsOf(service)).toEqual([...peers, ...extras])
      for (const [id, region] of before.cluster.regions) cluster.regions.set(id, region)
      yield* cluster.settle(forgetAfterMs, 2_000)
      expect(yield* idsOf(service)).toEqual(peers)
    })
  ))

test("a permanent store stays permanent, also with a new volume, and an extra one can become permanent", () =>
  run(
    Effect.gen(function* () {
      const { cluster, service } = yield* scaledOut(Spare)
      const register = Effect.fnUntraced(function* (id, node, tenure) {
        yield* service.putStore(makeStore(id, nodeOf(node, tenure)))
        return (yield* storeOf(service, id)).tenure
      })
      expect(yield* register(101, 101, Spare)).toBe(Permanent)
      expect(yield* register(103, 103, Permanent)).toBe(Permanent)
      for (const id of [103, 104]) cluster.live.delete(id)
      yield* cluster.settle(4_000)
      expect(yield* register(113, 103, Spare)).toBe(Permanent)
      expect(yield* register(114, 104, Spare)).toBe(Spare)
    })
  ))

const targetOf = (decision) => decision.plan?.steps.find(({ type }) => type === "addLearner")?.storeId

test.each([Sharing, Spare])(
  "an extra store exceeds its share only as a last resort, until a permanent store is back",
  (tenure) => {
    const world = new DecisionWorld().stores(1).store(4, { tenure }).store(5, { tenure })
    const down = { silentMs: world.config.maxStoreDownMs + 1 }
    const region = world
      .store(2, down)
      .store(3, { silentMs: 60_000 })
      .region({ stores: [1, 2, 4] })
    expect(descOf(checkReplica(world.view, region))).toBe("nothing")
    expect(targetOf(checkReplica(world.store(3, down).view, region))).toBe(5)
    const exposed = world.region({ stores: [1, 4, 5] })
    expect(descOf(checkReplica(world.view, exposed))).toBe("nothing")
    expect(targetOf(checkReplica(world.stores(3).view, exposed))).toBe(3)
  }
)

test("two extra stores never vote at once, and a stopping one is replaced by a permanent one", () => {
  const world = new DecisionWorld().stores(1, 2, 3).store(4, { tenure: Sharing }).store(5, { tenure: Sharing })
  const region = world.region({ stores: [4, 1, 2] })
  world.region({ stores: [1, 2, 3] })
  const move = (leads) => descOf(planReplace(world.view, region, 4, 5, { desc: "move" }, { leads }))
  expect([move(false), move(true)]).toEqual(["move", "nothing"])
  world.store(4, { tenure: Sharing, stats: { isStopping: true } })
  expect(targetOf(checkReplica(world.view, region))).toBe(3)
})
