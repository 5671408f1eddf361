import { describe, expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { TestClock } from "effect/testing"
import type { SchedulerConfig } from "../../src/config/SchedulerConfig.ts"
import type { SchedulerEvent } from "../../src/contract/SchedulerEvent.ts"
import {
  bootstrap,
  bytes,
  FakeCluster,
  heartbeatOf,
  MemoryDisk,
  makePeer,
  makeRegion,
  type Running,
  refusalOf,
  run,
  startScheduler
} from "../support.ts"

/** Stores 1, 101, 102, … that execute operator steps, and one region on store 1. */
const makeWorld = (stores: number, config: Partial<SchedulerConfig> = {}, disk = new MemoryDisk()) =>
  Effect.gen(function* () {
    const running = yield* startScheduler(disk, config)
    const { region } = yield* bootstrap(running.service)
    const cluster = new FakeCluster(running.service)
    cluster.addRegion(region)
    yield* cluster.listen(1)
    for (let id = 101; id < 100 + stores; id++) yield* cluster.join(id)
    return { ...running, cluster, region, disk }
  })
/** Splits the region into `count`, all led by store 1. The first one keeps the id. */
const cutInto = (cluster: FakeCluster, region: metapb.Region, count: number, size = 0): void => {
  const key = (n: number) => (n === 0 || n === count ? new Uint8Array(0) : Buffer.from([n]))
  for (let n = 0; n < count; n++) {
    const id = n === 0 ? region.id : 5_000 + n
    const now = cluster.region(region.id).meta
    const peers = n === 0 ? now.peers : now.peers.map((peer) => ({ ...peer, id: id * 10 + peer.storeId }))
    cluster.addRegion(
      {
        ...now,
        id,
        startKey: key(n),
        endKey: key(n + 1),
        regionEpoch: { version: count, confVer: now.regionEpoch!.confVer },
        peers
      },
      1,
      size
    )
  }
}
const outcomes = (events: ReadonlyArray<SchedulerEvent>) =>
  events.flatMap((event) => (event.type === "OperatorEnded" ? [`${event.desc} ${event.outcome}`] : []))
const spread = (counts: ReadonlyMap<number, number>, stores: number) => {
  const all = [...counts.values()]
  while (all.length < stores) all.push(0)
  return Math.max(...all) - Math.min(...all)
}

describe("a small cluster", () => {
  test("three stores: the first region has three replicas within three seconds", () =>
    run(
      Effect.gen(function* () {
        const { cluster, events, region } = yield* makeWorld(3)
        yield* cluster.settle(3_000)
        expect(cluster.storesOf(region.id)).toEqual([1, 101, 102])
        expect(cluster.region(region.id).meta.peers.every((peer) => peer.role === metapb.PeerRole.Voter)).toBe(true)
        expect(outcomes(events)).toEqual(["make-up-replica success"])
      })
    ))

  test("one store: no operator, and the diagnostic gives the reason", () =>
    run(
      Effect.gen(function* () {
        const { cluster, service } = yield* makeWorld(1)
        yield* cluster.settle(2_000)
        expect(cluster.obeyed).toEqual([])
        const patrol = (yield* service.schedulers).find(({ name }) => name === "patrol")
        expect(patrol?.diagnostic).toContain("every store already holds a replica")
      })
    ))

  test("leaders and replicas of few and empty regions are spread over the stores", () =>
    run(
      Effect.gen(function* () {
        const { cluster, region } = yield* makeWorld(4)
        yield* cluster.settle(3_000)
        cutInto(cluster, region, 8)
        yield* cluster.settle(30_000)
        expect(spread(cluster.leaderCounts(), 4)).toBeLessThanOrEqual(1)
        expect(spread(cluster.replicaCounts(), 4)).toBeLessThanOrEqual(1)
        const settled = cluster.obeyed.length
        yield* cluster.settle(30_000)
        expect(cluster.obeyed.length).toBe(settled)
      })
    ))

  test("a store that joins later gets leaders and replicas", () =>
    run(
      Effect.gen(function* () {
        const { cluster, region } = yield* makeWorld(3)
        yield* cluster.settle(3_000)
        cutInto(cluster, region, 12, 2 ** 20)
        yield* cluster.settle(20_000)
        yield* cluster.join(140)
        yield* cluster.settle(20_000)
        expect(cluster.replicaCounts().get(140)).toBe(9)
        expect(spread(cluster.leaderCounts(), 4)).toBeLessThanOrEqual(1)
      })
    ))

  test("without joint consensus single steps lead to the same result", () =>
    run(
      Effect.gen(function* () {
        const { cluster, region } = yield* makeWorld(4, { useJointConsensus: false })
        yield* cluster.settle(3_000)
        cutInto(cluster, region, 4, 2 ** 20)
        yield* cluster.settle(20_000)
        expect(spread(cluster.replicaCounts(), 4)).toBeLessThanOrEqual(1)
        expect(cluster.obeyed.some((word) => word.includes("joint"))).toBe(false)
      })
    ))
})

test("the operators of one patrol batch use different stores: each check considers the operators before it", () =>
  run(
    Effect.gen(function* () {
      const { cluster, region, service } = yield* makeWorld(4, { maxReplicas: 2, haltScheduling: true })
      cutInto(cluster, region, 12)
      yield* cluster.heartbeatAll
      cluster.deaf = true
      yield* service.updateConfig({ haltScheduling: false })
      yield* TestClock.adjust(150)
      const targets = new Map<string, number>()
      for (const { steps } of yield* service.operators) {
        const store = steps[0]!.split(" ").at(-1)!
        targets.set(store, (targets.get(store) ?? 0) + 1)
      }
      expect([...targets].sort()).toEqual([
        ["101", 4],
        ["102", 4],
        ["103", 4]
      ])
    })
  ))

describe("repair", () => {
  test("Replica: a replica is added, removed, and moved off an offline store", () =>
    run(
      Effect.gen(function* () {
        const { cluster, region, service } = yield* makeWorld(4)
        yield* cluster.settle(3_000)
        expect(cluster.storesOf(region.id).length).toBe(3)
        const leaving = cluster.storesOf(region.id).find((id) => id !== 1)!
        yield* service.removeStore(leaving, { force: false })
        yield* cluster.settle(3_000)
        expect(cluster.storesOf(region.id)).not.toContain(leaving)
        expect(cluster.storesOf(region.id).length).toBe(3)
        expect((yield* service.getStore(leaving)).store.state).toBe(metapb.StoreState.Tombstone)
      })
    ))

  test("a store that is removed while a replica is being added there never gets a voter", () =>
    run(
      Effect.gen(function* () {
        for (const deaf of [true, false]) {
          const { cluster, events, region, service } = yield* makeWorld(4, { schedulers: [] })
          yield* cluster.settle(3_000)
          const leaving = [1, 101, 102, 103].find((id) => !cluster.storesOf(region.id).includes(id))!
          // With `deaf`, the leader does not receive the first step. Otherwise the new replica waits for its snapshot.
          cluster.deaf = deaf
          cluster.snapshotPasses = 1
          yield* service.addOperator({ kind: "add-peer", regionId: region.id, storeId: leaving })
          yield* cluster.settle(500)
          expect((yield* service.getOperator(region.id)).state).toBe("running")
          yield* service.removeStore(leaving, { force: false })
          yield* TestClock.adjust(300)
          expect(outcomes(events)).toContain("admin-add-peer cancelled")
          yield* TestClock.adjust(700)
          expect((yield* service.getStore(leaving)).store.state).toBe(metapb.StoreState.Tombstone)
          cluster.deaf = false
          cluster.region(region.id).pending.clear()
          const before = cluster.obeyed.length
          yield* cluster.settle(3_000)
          expect(cluster.storesOf(region.id)).not.toContain(leaving)
          expect(cluster.obeyed.slice(before).filter((step) => step.includes(`add s${leaving}`))).toEqual([])
        }
      })
    ))

  test("down stores: replicas are replaced after max-store-down-time, also if the failed store was the leader", () =>
    run(
      Effect.gen(function* () {
        const { cluster, region } = yield* makeWorld(4, {
          storeDisconnectedMs: 2_000,
          storeUnhealthyMs: 5_000,
          maxStoreDownMs: 10_000
        })
        yield* cluster.settle(3_000)
        const dead = cluster.region(region.id).leaderStoreId
        cluster.live.delete(dead)
        // Raft elects another leader, and the scheduler receives its heartbeat.
        const heir = cluster.storesOf(region.id).find((id) => id !== dead)!
        cluster.region(region.id).leaderStoreId = heir
        cluster.region(region.id).term += 1
        yield* cluster.settle(9_000)
        expect(cluster.storesOf(region.id)).toContain(dead)
        yield* cluster.settle(6_000)
        expect(cluster.storesOf(region.id)).not.toContain(dead)
        expect(cluster.storesOf(region.id).length).toBe(3)
      })
    ))

  test("PeerState: the next step waits while the new replica is pending", () =>
    run(
      Effect.gen(function* () {
        const { cluster, events, region } = yield* makeWorld(3)
        const roles = () => cluster.region(region.id).meta.peers.map((peer) => peer.role)
        const { Learner, Voter } = metapb.PeerRole
        cluster.snapshotPasses = 1
        yield* cluster.settle(3_000)
        expect(roles()).toEqual([Voter, Learner])
        cluster.region(region.id).pending.clear()
        yield* cluster.settle(1_000)
        expect(roles()).toEqual([Voter, Learner, Learner])
        cluster.region(region.id).pending.clear()
        yield* cluster.settle(1_000)
        expect(roles()).toEqual([Voter, Voter, Voter])
        expect(outcomes(events)).toEqual(["make-up-replica success"])
      })
    ))

  test("two stores: the second replica stays a learner; with a third store the region gets three voters in one change", () =>
    run(
      Effect.gen(function* () {
        const { cluster, events, region } = yield* makeWorld(2)
        yield* cluster.settle(20_000)
        const id = region.id
        expect(cluster.obeyed).toEqual([`r${id} learner s101`])
        expect(outcomes(events)).toEqual(["make-up-replica success"])
        yield* cluster.join(102)
        yield* cluster.settle(1_000)
        expect(cluster.obeyed.slice(1)).toEqual([
          `r${id} learner s102`,
          `r${id} joint add s101`,
          `r${id} joint add s102`,
          `r${id} leave joint`
        ])
      })
    ))

  test("a joint state is left, although its operator was lost", () =>
    run(
      Effect.gen(function* () {
        const { cluster, region } = yield* makeWorld(3)
        yield* cluster.settle(3_000)
        const state = cluster.region(region.id)
        const roles = [metapb.PeerRole.Voter, metapb.PeerRole.Voter, metapb.PeerRole.IncomingVoter]
        state.meta = {
          ...state.meta,
          regionEpoch: { version: 1, confVer: 20 },
          peers: state.meta.peers.map((peer, n) => ({ ...peer, role: roles[n]! }))
        }
        yield* cluster.settle(2_000)
        expect(cluster.obeyed.at(-1)).toBe(`r${region.id} leave joint`)
      })
    ))
})

describe("dispatch", () => {
  test("Dispatch: a step is sent again by timer until the leader executes it", () =>
    run(
      Effect.gen(function* () {
        const { cluster, events, region } = yield* makeWorld(2, { maxReplicas: 2 })
        cluster.deaf = true
        yield* cluster.heartbeatAll
        yield* TestClock.adjust(5_000)
        const sent = events.filter((event) => event.type === "OperatorStepSent").length
        expect(sent).toBe(5)
        cluster.deaf = false
        yield* TestClock.adjust(2_500)
        expect(cluster.storesOf(region.id)).toEqual([1, 101])
      })
    ))

  test("an operator times out although the region's leader sends no heartbeat", () =>
    run(
      Effect.gen(function* () {
        const { cluster, events, region, service } = yield* makeWorld(3, { leaderOperatorTimeoutMs: 4_000 })
        yield* cluster.settle(2_000)
        cluster.deaf = true
        yield* service.addOperator({ kind: "transfer-leader", regionId: region.id, toStoreId: 101 })
        yield* TestClock.adjust(4_500)
        expect(outcomes(events).at(-1)).toBe("admin-transfer-leader timeout")
        expect((yield* service.getOperator(region.id)).state).toBe("timeout")
      })
    ))

  test("an operator ends if another region has replaced its region", () =>
    run(
      Effect.gen(function* () {
        const { cluster, region, service, events } = yield* makeWorld(2, { haltScheduling: true })
        yield* cluster.heartbeatAll
        cluster.deaf = true
        yield* service.addOperator({ kind: "add-peer", regionId: region.id, storeId: 101 })
        yield* service.regionHeartbeat(heartbeatOf(makeRegion(900, "", "", { version: 5 })))
        yield* TestClock.adjust(2_500)
        expect(outcomes(events)).toEqual(["admin-add-peer cancelled"])
      })
    ))

  test("a second subscription of a store ends the first", () =>
    run(
      Effect.gen(function* () {
        const { service } = yield* startScheduler(new MemoryDisk(), { haltScheduling: true })
        const first = yield* Effect.forkScoped(Stream.runDrain(service.operatorSteps(1)))
        yield* TestClock.adjust(1)
        const second = yield* Effect.forkScoped(Stream.runDrain(service.operatorSteps(1)))
        yield* TestClock.adjust(1)
        expect([first.pollUnsafe()?._tag, second.pollUnsafe()]).toEqual(["Success", undefined])
      })
    ))

  test("a store that subscribes again receives its steps, and its older stream ends", () =>
    run(
      Effect.gen(function* () {
        const { cluster, region, service } = yield* makeWorld(3)
        yield* cluster.settle(2_000)
        yield* cluster.listen(1)
        yield* service.addOperator({ kind: "transfer-leader", regionId: region.id, toStoreId: 101 })
        yield* TestClock.adjust(100)
        expect(cluster.obeyed.filter((word) => word === `r${region.id} leader s101`).length).toBe(1)
      })
    ))
})

describe("requests", () => {
  test("a leader transfer is rejected if the region has no quorum", () =>
    run(
      Effect.gen(function* () {
        const { cluster, region, service } = yield* makeWorld(3, { storeDisconnectedMs: 2_000 })
        yield* cluster.settle(2_000)
        cluster.live.delete(1)
        cluster.live.delete(102)
        yield* cluster.settle(3_000)
        const transfer = service.addOperator({ kind: "transfer-leader", regionId: region.id, toStoreId: 101 })
        expect((yield* refusalOf(transfer)).message).toContain(`region ${region.id} has no quorum`)
      })
    ))

  test("operators by name; if one is not possible, it is rejected with the reason", () =>
    run(
      Effect.gen(function* () {
        const { cluster, region, service } = yield* makeWorld(4, { haltScheduling: true })
        yield* cluster.heartbeatAll
        const id = region.id
        yield* service.addOperator({ kind: "add-peer", regionId: id, storeId: 101 })
        yield* TestClock.adjust(1_000)
        yield* service.addOperator({ kind: "add-learner", regionId: id, storeId: 102 })
        yield* TestClock.adjust(1_000)
        expect(cluster.region(id).meta.peers.map(({ storeId, role }) => [storeId, role])).toEqual([
          [1, 0],
          [101, 0],
          [102, 1]
        ])
        const refusals: ReadonlyArray<[Parameters<typeof service.addOperator>[0], string]> = [
          [{ kind: "transfer-leader", regionId: id, toStoreId: 102 }, "holds no voter"],
          [{ kind: "transfer-leader", regionId: id, toStoreId: 1 }, "already leads"],
          [{ kind: "add-peer", regionId: id, storeId: 101 }, "already holds"],
          [{ kind: "add-peer", regionId: id, storeId: 999 }, "not known"],
          [{ kind: "remove-peer", regionId: id, storeId: 103 }, "holds no replica"],
          [{ kind: "transfer-peer", regionId: id, fromStoreId: 1, toStoreId: 101 }, "already holds"],
          [{ kind: "transfer-leader", regionId: 999, toStoreId: 1 }, "region 999 is not known"]
        ]
        for (const [request, text] of refusals) {
          expect((yield* refusalOf(service.addOperator(request))).message).toContain(text)
        }
        yield* service.addOperator({ kind: "transfer-peer", regionId: id, fromStoreId: 1, toStoreId: 103 })
        yield* TestClock.adjust(1_000)
        expect(cluster.storesOf(id)).toEqual([101, 102, 103])
        yield* service.addOperator({ kind: "remove-peer", regionId: id, storeId: 102 })
        yield* TestClock.adjust(1_000)
        expect(cluster.storesOf(id)).toEqual([101, 103])
        expect((yield* service.operatorHistory).map((operator) => [operator.desc, operator.state])).toEqual([
          ["admin-add-peer", "success"],
          ["admin-add-learner", "success"],
          ["admin-transfer-peer", "success"],
          ["admin-remove-peer", "success"]
        ])
      })
    ))

  test("GetOperator and cancel: running, cancelled, REGION_NOT_FOUND", () =>
    run(
      Effect.gen(function* () {
        const { cluster, region, service } = yield* makeWorld(2, { haltScheduling: true })
        yield* cluster.heartbeatAll
        cluster.deaf = true
        expect((yield* refusalOf(service.getOperator(region.id))).type).toBe(6)
        yield* service.addOperator({ kind: "add-peer", regionId: region.id, storeId: 101 })
        expect((yield* service.getOperator(region.id)).state).toBe("running")
        expect((yield* service.operators).length).toBe(1)
        yield* service.cancelOperator(region.id)
        expect((yield* service.getOperator(region.id)).state).toBe("cancelled")
        expect((yield* refusalOf(service.cancelOperator(region.id))).type).toBe(6)
      })
    ))

  test("ScatterRegions: the regions of a group are spread; unknown regions are returned as failed", () =>
    run(
      Effect.gen(function* () {
        const { cluster, region, service } = yield* makeWorld(6)
        yield* cluster.settle(3_000)
        yield* service.updateConfig({ haltScheduling: true })
        cutInto(cluster, region, 6)
        yield* cluster.heartbeatAll
        const regionIds = [...cluster.regions.keys()]
        // The answer takes no virtual time.
        const answer = yield* service.scatterRegions({ regionIds: [...regionIds, 999], group: "g" })
        expect(answer).toEqual({ finishedPercentage: 85, failedRegionsId: [999] })
        yield* cluster.settle(3_000)
        expect(spread(cluster.replicaCounts(), 6)).toBe(0)
        expect(spread(cluster.leaderCounts(), 6)).toBeLessThanOrEqual(1)
        expect((yield* service.operators).length).toBe(0)
      })
    ))

  test("ScatterRegions: a region with a pending replica is accepted at once, runs for GetOperator, and is scattered later", () =>
    run(
      Effect.gen(function* () {
        const { cluster, region, service } = yield* makeWorld(6)
        yield* cluster.settle(3_000)
        yield* service.updateConfig({ haltScheduling: true })
        cutInto(cluster, region, 2)
        const [first, second] = [...cluster.regions.keys()] as [number, number]
        const { meta, pending } = cluster.region(second)
        pending.add(meta.peers[1]!.id)
        yield* cluster.heartbeatAll
        expect(yield* service.scatterRegions({ regionIds: [first, second], group: "g" })).toEqual({
          finishedPercentage: 100,
          failedRegionsId: []
        })
        yield* TestClock.adjust(1_000)
        expect(yield* service.getOperator(second)).toMatchObject({ desc: "scatter-region", state: "running" })
        pending.clear()
        yield* cluster.settle(1_000)
        expect(yield* service.getOperator(second)).toMatchObject({ desc: "scatter-region", state: "success" })
        expect(cluster.storesOf(second)).not.toEqual(cluster.storesOf(first))
        // A region that cannot be scattered does not wait for ever.
        pending.add(cluster.region(second).meta.peers[1]!.id)
        yield* cluster.heartbeatAll
        yield* service.scatterRegions({ regionIds: [second], group: "h" })
        yield* TestClock.adjust(3_200)
        expect((yield* service.getOperator(second)).state).toBe("success")
      })
    ))

  test("RemoveScheduler: disabled schedulers and evict-leader are kept after a restart", () =>
    run(
      Effect.gen(function* () {
        const disk = new MemoryDisk()
        const first = yield* makeWorld(3, {}, disk)
        yield* first.service.disableScheduler("balance-region")
        yield* first.service.enableScheduler("evict-leader", 1)
        expect((yield* refusalOf(first.service.enableScheduler("evict-leader", 99))).reason).toBe("notFound")
        expect((yield* refusalOf(first.service.enableScheduler("balance-moon"))).reason).toBe("refused")
        yield* first.stop
        const { service } = yield* startScheduler(disk)
        const enabled = (yield* service.schedulers).filter((scheduler) => scheduler.enabled).map(({ name }) => name)
        expect(enabled).toEqual(["patrol", "evict-leader", "balance-leader", "balance-hot-region", "merge-checker"])
      })
    ))

  test("evict-leader: all leaders are transferred away, and none returns", () =>
    run(
      Effect.gen(function* () {
        const { cluster, region, service } = yield* makeWorld(3)
        yield* cluster.settle(3_000)
        cutInto(cluster, region, 6)
        yield* service.enableScheduler("evict-leader", 1)
        yield* cluster.settle(20_000)
        expect(cluster.leaderCounts().get(1)).toBeUndefined()
        yield* service.disableScheduler("evict-leader", 1)
        yield* cluster.settle(20_000)
        expect(cluster.leaderCounts().get(1)).toBe(2)
      })
    ))
})

describe("start and restart", () => {
  const restart = (world: Running, disk: MemoryDisk, config: Partial<SchedulerConfig> = {}) =>
    Effect.gen(function* () {
      yield* world.stop
      return yield* startScheduler(disk, config)
    })

  /** Ten regions with one replica each on two stores. The scheduler has restarted, so no region has sent a heartbeat. */
  const restarted = (config: Partial<SchedulerConfig> = {}) =>
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const before = yield* makeWorld(2, { haltScheduling: true }, disk)
      cutInto(before.cluster, before.region, 10)
      yield* before.cluster.heartbeatAll
      const running = yield* restart(before, disk, { maxReplicas: 2, ...config })
      const cluster = new FakeCluster(running.service)
      for (const region of before.cluster.regions.values()) cluster.addRegion(region.meta, 1)
      yield* cluster.listen(1)
      yield* cluster.listen(101)
      return { ...running, cluster, regionIds: [...cluster.regions.keys()] }
    })

  test("ShouldRun: scheduling starts when 80 % of the known regions have sent a heartbeat", () =>
    run(
      Effect.gen(function* () {
        const { cluster, regionIds, service } = yield* restarted()
        for (const id of regionIds.slice(0, 7)) yield* cluster.heartbeat(id)
        yield* TestClock.adjust(3_000)
        expect([(yield* service.status).schedulingStarted, (yield* service.operators).length]).toEqual([false, 0])
        yield* cluster.heartbeat(regionIds[7]!)
        yield* TestClock.adjust(3_000)
        expect((yield* service.status).schedulingStarted).toBe(true)
        expect(cluster.obeyed.length).toBeGreaterThan(0)
      })
    ))

  test("ShouldRunWithNonLeaderRegions: regions without a leader do not count, and scheduling starts after a timeout", () =>
    run(
      Effect.gen(function* () {
        const { cluster, regionIds, service } = yield* restarted({ prepareTimeoutMs: 20_000 })
        for (const id of regionIds.slice(0, 3)) yield* cluster.heartbeat(id)
        yield* TestClock.adjust(19_000)
        expect(yield* service.status).toMatchObject({ schedulingStarted: false, regionsKnown: 10, regionsReported: 3 })
        yield* TestClock.adjust(2_000)
        expect((yield* service.status).schedulingStarted).toBe(true)
        // Regions without a leader get no operator even then.
        yield* TestClock.adjust(3_000)
        expect(regionIds.filter((id) => cluster.storesOf(id).length === 2)).toEqual(regionIds.slice(0, 3))
      })
    ))

  test("Restart: a replica is moved although the scheduler restarts in between", () =>
    run(
      Effect.gen(function* () {
        const disk = new MemoryDisk()
        const first = yield* makeWorld(4, {}, disk)
        yield* first.cluster.settle(3_000)
        const { region } = first
        const leaving = first.cluster.storesOf(region.id).find((id) => id !== 1)!
        first.cluster.snapshotPasses = 1
        yield* first.service.removeStore(leaving, { force: false })
        yield* first.cluster.settle(1_000)
        expect(first.cluster.region(region.id).meta.peers.length).toBe(4)
        const second = yield* restart(first, disk)
        const cluster = new FakeCluster(second.service)
        cluster.addRegion(first.cluster.region(region.id).meta, 1)
        for (const id of [1, 101, 102, 103]) yield* cluster.listen(id)
        yield* cluster.settle(10_000)
        expect(cluster.storesOf(region.id)).not.toContain(leaving)
        expect(cluster.storesOf(region.id).length).toBe(3)
        expect((yield* second.service.getStore(leaving)).store.state).toBe(metapb.StoreState.Tombstone)
      })
    ))

  test("haltScheduling: no operators until it is false again", () =>
    run(
      Effect.gen(function* () {
        const { cluster, region, service } = yield* makeWorld(3, { haltScheduling: true })
        yield* cluster.settle(5_000)
        expect(cluster.obeyed).toEqual([])
        yield* service.updateConfig({ haltScheduling: false })
        yield* cluster.settle(3_000)
        expect(cluster.storesOf(region.id).length).toBe(3)
      })
    ))
})

test("Interval: the pause of an idle scheduler doubles up to its maximum; a plan or a new store resets it", () =>
  run(
    Effect.gen(function* () {
      const { cluster, region, service } = yield* makeWorld(3)
      yield* cluster.settle(30_000, 1_000)
      // The scheduler is idle: a sudden imbalance waits until its pause of at most five seconds ends.
      cutInto(cluster, region, 9)
      yield* cluster.heartbeatAll
      yield* cluster.settle(8_000)
      expect(spread(cluster.leaderCounts(), 3)).toBeLessThanOrEqual(1)
      expect((yield* service.schedulers).find(({ name }) => name === "balance-leader")?.diagnostic).toBe(
        "leaders are even"
      )
    })
  ))

test("PickUp: a region on an unknown store does no harm", () =>
  run(
    Effect.gen(function* () {
      const { cluster, service } = yield* makeWorld(3)
      cluster.addRegion(makeRegion(700, "m", "", { version: 2, peers: [makePeer(701, 1), makePeer(702, 888)] }), 1)
      yield* cluster.settle(5_000)
      expect((yield* service.getRegion(bytes("z")))?.region?.id).toBe(700)
      expect(cluster.storesOf(700).length).toBe(3)
    })
  ))

test("a patrol interval that is shortened takes effect without a restart", () =>
  run(
    Effect.gen(function* () {
      const { cluster, region, service } = yield* makeWorld(3, { patrolIntervalMs: 24 * 3_600_000 })
      yield* cluster.settle(1_000)
      yield* service.updateConfig({ patrolIntervalMs: 100 })
      yield* cluster.settle(10_000)
      expect(cluster.storesOf(region.id)).toEqual([1, 101, 102])
    })
  ))
