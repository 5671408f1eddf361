/** A store becomes a tombstone only if no region can need a replica on it. See src/stores/burial.ts. */
import { describe, expect, test } from "bun:test"
import { Engine } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { metapb } from "@reefkv/wire"
import { Effect, Exit, Fiber, Latch, Scope } from "effect"
import { TestClock } from "effect/testing"
import { schedulerError } from "../../src/common/SchedulerError.ts"
import { makeCommandLog } from "../../src/records/persist.ts"
import { makeScheduler } from "../../src/Scheduler.ts"
import {
  FakeCluster,
  heartbeatOf,
  MemoryDisk,
  makePeer,
  makeRegion,
  makeStore,
  refusalOf,
  run,
  statsOf
} from "../support.ts"

const { Offline, Tombstone, Up } = metapb.StoreState
const storeIds = [1, 2, 3]
const on = (storeId, id, start, end, epoch = {}) =>
  makeRegion(id, start, end, { ...epoch, peers: [makePeer(id * 10 + storeId, storeId)] })
const whole = on(1, 10, "", "")

/** Three stores, and one region with its only replica on store 1. The timer never saves the regions. */
class World {
  readonly disk = new MemoryDisk()
  /** Runs before each write and sync of the scheduler. */
  beforeWrite = Effect.void
  constructor(readonly config) {}

  start = Effect.gen({ self: this }, function* () {
    const engine = makeMemoryEngine({ disk: this.disk })
    const own = makeCommandLog(engine)
    const delayed = (write) => Effect.suspend(() => Effect.andThen(this.beforeWrite, write))
    const log = { ...own, write: (...all) => delayed(own.write(...all)), sync: delayed(own.sync) }
    const config = { maxReplicas: 1, schedulers: [], regionFlushIntervalMs: 3_600_000, ...this.config }
    this.scope = yield* Scope.fork(yield* Effect.scope)
    const making = Effect.provideService(makeScheduler({ config, log }), Engine, engine)
    this.service = yield* Scope.provide(making, this.scope)
  })
  powerCycle = Effect.gen({ self: this }, function* () {
    this.disk.crash()
    yield* Scope.close(this.scope, Exit.void)
    yield* this.start
  })
  report = (region) => this.service.regionHeartbeat(heartbeatOf(region))
  reportEmpty = (id) => this.service.storeHeartbeat(statsOf(id, { regionCount: 0 }))
  remove = (id) => this.service.removeStore(id, { force: false })
  stateAfter = (ms, id) =>
    Effect.andThen(
      TestClock.adjust(ms),
      Effect.map(this.service.getStore(id), ({ store }) => store.state)
    )
  /** Starts an operator that moves the region to store 2, and returns the stores that execute it. */
  beginMove = Effect.gen({ self: this }, function* () {
    const stores = new FakeCluster(this.service)
    stores.addRegion(whole)
    stores.snapshotPasses = 1
    for (const id of storeIds) yield* stores.listen(id)
    yield* this.service.addOperator({ kind: "transfer-peer", regionId: whole.id, fromStoreId: 1, toStoreId: 2 })
    yield* stores.settle(500)
    stores.region(whole.id).pending.clear()
    return stores
  })
}

/** Each store counts as silent after this time. */
const silentMs = 3_000

const inWorld = (body, config = {}) =>
  run(
    Effect.gen(function* () {
      const world = new World({ storeDisconnectedMs: 2_000, ...config })
      yield* world.start
      yield* world.service.allocId(1_000)
      const storeOf = (id) => makeStore(id, { nodeAddress: `n${id}` })
      yield* world.service.bootstrap(storeOf(1), whole)
      for (const id of storeIds) yield* world.service.putStore(storeOf(id))
      yield* world.report(whole)
      yield* body(world)
    })
  )

describe.each([true, false])("with joint consensus %p", (useJointConsensus) => {
  test.each([false, true])("a restarted scheduler keeps the store of a new voter; late heartbeat: %p", (isLate) =>
    inWorld(
      function* (world) {
        const stores = yield* world.beginMove
        yield* stores.settle(500)
        expect(stores.storesOf(whole.id)).toEqual([2])
        yield* world.powerCycle
        if (isLate) {
          yield* Effect.ignore(world.report(whole))
          yield* world.reportEmpty(2)
        }
        for (const id of [2, 3]) yield* world.remove(id)
        expect(yield* world.stateAfter(silentMs, 2)).toBe(Offline)
        expect(yield* world.stateAfter(0, 3)).toBe(Tombstone)
      },
      { useJointConsensus }
    )
  )
})

test("a learner is promoted only after a failed save has been repeated", () =>
  inWorld(function* (world) {
    const stores = yield* world.beginMove
    world.beforeWrite = Effect.fail(schedulerError("unavailable", "the disk is full"))
    yield* stores.settle(1_000)
    expect(stores.obeyed).toEqual(["r10 learner s2"])
    world.beforeWrite = Effect.void
    yield* stores.settle(500)
    expect(stores.storesOf(whole.id)).toEqual([2])
  }))

test("a learner is not promoted while the timer's write of its record is in flight", () =>
  inWorld(
    function* (world) {
      const stores = yield* world.beginMove
      const written = Latch.makeUnsafe()
      world.beforeWrite = written.await
      yield* TestClock.adjust(300)
      world.beforeWrite = Effect.void
      yield* stores.settle(500)
      expect(stores.obeyed).toEqual(["r10 learner s2"])
      yield* written.open
      yield* stores.settle(500)
      expect(stores.storesOf(whole.id)).toEqual([2])
    },
    { regionFlushIntervalMs: 700 }
  ))

test("a removal saves a replica that no operator has added", () =>
  inWorld(function* (world) {
    yield* world.report(on(2, 10, "", "", { confVer: 4 }))
    yield* world.remove(2)
    yield* world.powerCycle
    expect(yield* world.stateAfter(silentMs, 2)).toBe(Offline)
  }))

test("a restarted scheduler waits for the first heartbeat of a store whose replica its records lack", () =>
  inWorld(function* (world) {
    const run = metapb.StoreRun.create({ id: 1, starts: 1, heartbeatIntervalMs: 1_000 })
    yield* world.service.putStore(makeStore(2, { run }))
    yield* world.remove(2)
    yield* world.powerCycle
    expect(yield* world.stateAfter(1_000, 2)).toBe(Offline)
    yield* world.service.storeHeartbeat(statsOf(2, { regionCount: 1, run }))
    expect(yield* world.stateAfter(1_000, 2)).toBe(Offline)
  }))

test.each(["live", "dead"])("a %s empty store is removed beside a region that never reports", (kind) =>
  inWorld(function* (world) {
    yield* world.powerCycle
    if (kind === "live") yield* world.reportEmpty(2)
    yield* world.remove(2)
    expect(yield* world.stateAfter(kind === "live" ? 500 : silentMs, 2)).toBe(Tombstone)
  })
)

describe.each([
  ["the parent", on(2, 10, "m", "", { version: 2, confVer: 4 }), on(2, 11, "", "m", { version: 2, confVer: 4 })],
  ["a child", on(2, 11, "", "m", { version: 2, confVer: 4 }), on(2, 10, "m", "", { version: 2, confVer: 4 })]
])("if only %s has reported after a split, and has left store 1", (_, reported, missing) => {
  test.each([false, true])("store 1 stays until the other part has left; restart: %p", (restarts) =>
    inWorld(function* (world) {
      yield* world.report(reported)
      for (const id of [1, 3]) yield* world.remove(id)
      if (restarts) yield* world.powerCycle
      yield* world.reportEmpty(1)
      expect(yield* world.stateAfter(silentMs, 1)).toBe(Offline)
      expect(yield* world.stateAfter(0, 3)).toBe(Tombstone)
      yield* world.report(missing)
      expect(yield* world.stateAfter(500, 1)).toBe(Tombstone)
    })
  )

  test("a wiped node does not give up store 1", () =>
    inWorld(function* (world) {
      yield* world.report(reported)
      yield* TestClock.adjust(silentMs)
      const { message } = yield* refusalOf(world.service.putStore(makeStore(11, { nodeAddress: "n1" })))
      expect(message).toContain("no quorum without it")
    }))
})

test("while no record covers some keys, only a store's own report proves that it is empty", () =>
  inWorld(function* (world) {
    yield* world.report(on(1, 10, "m", "", { version: 2 }))
    for (const id of [2, 3]) yield* world.remove(id)
    yield* world.service.deleteRecord("cluster/split-parents")
    yield* world.powerCycle
    yield* world.reportEmpty(3)
    expect(yield* world.stateAfter(silentMs, 2)).toBe(Offline)
    expect(yield* world.stateAfter(0, 3)).toBe(Tombstone)
  }))

test("an extra store is not forgotten while a missing region has a replica on it", () =>
  inWorld(
    function* (world) {
      for (const id of [4, 5]) yield* world.service.putStore(makeStore(id, { tenure: metapb.Tenure.Sharing }))
      yield* world.report(on(4, 10, "", "", { confVer: 4 }))
      yield* world.report(on(1, 10, "m", "", { version: 2, confVer: 7 }))
      yield* TestClock.adjust(31_000)
      expect((yield* world.service.getAllStores({})).map(({ id }) => id)).toEqual([1, 2, 3, 4])
    },
    { haltScheduling: true }
  ))

test("a wiped node does not give up a store whose saved learner has become the only voter", () =>
  inWorld(function* (world) {
    yield* (yield* world.beginMove).settle(500)
    yield* world.powerCycle
    yield* TestClock.adjust(silentMs)
    yield* world.reportEmpty(1)
    const { reason } = yield* refusalOf(world.service.putStore(makeStore(12, { nodeAddress: "n2" })))
    expect([reason, yield* world.stateAfter(0, 2)]).toEqual(["unavailable", Up])
  }))

test("a store stays up if the timer fires while the cancellation of its removal is being written", () =>
  inWorld(function* (world) {
    yield* world.remove(2)
    const written = Latch.makeUnsafe()
    world.beforeWrite = written.await
    const cancelling = yield* Effect.forkChild(world.service.cancelRemoveStore(2), { startImmediately: true })
    yield* TestClock.adjust(500)
    yield* written.open
    yield* Fiber.join(cancelling)
    expect(yield* world.stateAfter(500, 2)).toBe(Up)
  }))
