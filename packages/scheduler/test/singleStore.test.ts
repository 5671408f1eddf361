import { expect, test } from "bun:test"
import { Engine } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { composeTimestamp, pdpb } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { makeScheduler } from "../src/Scheduler.ts"
import { makeSingleStoreScheduler } from "../src/singleStore.ts"
import { bootstrap, MemoryDisk, makePeer, makeRegion, makeStore, refusalOf, run, startScheduler } from "./support.ts"

const startOn = (disk: MemoryDisk) =>
  Effect.provideService(makeSingleStoreScheduler, Engine, makeMemoryEngine({ disk }))

test("ids, timestamps and safe points continue after a crash", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const before = yield* startOn(disk)
      const { client } = before
      const store = makeStore(yield* client.allocId)
      const region = makeRegion(yield* client.allocId, "", "", { peers: [makePeer(yield* client.allocId, store.id)] })
      yield* client.bootstrap(store, region)
      const split = yield* client.askBatchSplit(region, 2)
      expect(split.map(({ newPeerIds, newRegionId }) => [newRegionId, newPeerIds])).toEqual([
        [4, [5]],
        [6, [7]]
      ])
      const ts = yield* client.timestamp
      expect(before.timestampUnsafe()).toBe(ts + 1n)
      expect([yield* before.advanceTxnSafePoint(20n), yield* before.advanceTxnSafePoint(10n)]).toEqual([20n, 20n])
      // Versions that a transaction may still read stay.
      expect([yield* before.advanceGcSafePoint(30n), yield* before.advanceGcSafePoint(5n)]).toEqual([20n, 20n])

      disk.crash()
      const after = yield* startOn(disk)
      expect(after.clusterId).toBe(before.clusterId)
      expect(yield* after.client.isBootstrapped).toBe(true)
      expect((yield* refusalOf(after.client.bootstrap(store, region))).reason).toBe("alreadyBootstrapped")
      expect((yield* after.client.getRegionById(region.id))?.region.peers).toEqual(region.peers)
      expect((yield* after.client.getStore(store.id)).address).toBe(store.address)
      expect(yield* after.client.allocId).toBeGreaterThan(7)
      yield* TestClock.adjust(100)
      expect(yield* after.client.timestamp).toBeGreaterThan(ts + 1n)
      expect(yield* after.client.gcSafePoint).toBe(20n)
    })
  ))

test("lookups find nothing before the bootstrap, and only its region and its store after it", () =>
  run(
    Effect.gen(function* () {
      const { client } = yield* startOn(new MemoryDisk())
      const [store, region, key] = [makeStore(1), makeRegion(2, "", ""), Uint8Array.of(1)]
      expect(yield* client.getRegion(key)).toBeUndefined()
      expect(yield* client.getAllStores).toHaveLength(0)
      yield* client.bootstrap(store, region)
      expect(yield* client.getRegion(key)).toEqual({ region, leader: region.peers[0] })
      expect(yield* client.getRegionById(3)).toBeUndefined()
      expect(yield* client.getAllStores).toEqual([store])
      expect((yield* refusalOf(client.getStore(3))).reason).toBe("notFound")
    })
  ))

test("the schedulers of a single store and of a cluster read each other's records", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const cluster = yield* startScheduler(disk, { haltScheduling: true })
      const last = yield* cluster.service.allocId(5)
      yield* cluster.stop
      const single = yield* startOn(disk)
      expect(single.clusterId).toBe(cluster.service.clusterId)
      const id = yield* single.client.allocId
      expect(id).toBeGreaterThan(last)
      const again = yield* startScheduler(disk, { haltScheduling: true })
      expect(yield* again.service.allocId(1)).toBeGreaterThan(id)
    })
  ))

test("a safe point more than a minute in the future is refused, as in a cluster", () =>
  run(
    Effect.gen(function* () {
      const single = yield* startOn(new MemoryDisk())
      const refusal = yield* refusalOf(single.advanceTxnSafePoint(composeTimestamp(60_001, 0)))
      expect(refusal.message).toContain("is in the future")
      expect(yield* single.advanceTxnSafePoint(0n)).toBe(0n)
      expect(yield* single.advanceTxnSafePoint(composeTimestamp(60_000, 0))).toBe(composeTimestamp(60_000, 0))
    })
  ))

/** An engine whose writes reach the disk at once, and return a second later while `isSlow`. */
const engineWithLateAnswers = () => {
  const engine = makeMemoryEngine({ disk: new MemoryDisk() })
  const control = { isSlow: false }
  const write = (batch, options) =>
    Effect.tap(engine.write(batch, options), () => (control.isSlow ? Effect.sleep(1_000) : Effect.void))
  const interruptInWrite = Effect.fnUntraced(function* (call) {
    control.isSlow = true
    const fiber = yield* Effect.forkChild(call, { startImmediately: true })
    const interrupting = yield* Effect.forkChild(Fiber.interrupt(fiber), { startImmediately: true })
    control.isSlow = false
    yield* TestClock.adjust(1_000)
    yield* Fiber.join(interrupting)
  })
  return {
    provide: Effect.provideService(Engine, Object.create(engine, { write: { value: write } })),
    interruptInWrite
  }
}

test("a single store: a caller that is interrupted during the write leaves the same safe points in memory as on disk", () =>
  run(
    Effect.gen(function* () {
      const { interruptInWrite, provide } = engineWithLateAnswers()
      const single = yield* provide(makeSingleStoreScheduler)
      yield* interruptInWrite(single.advanceTxnSafePoint(30n))
      expect(yield* single.advanceTxnSafePoint(10n)).toBe(30n)
      yield* interruptInWrite(single.advanceGcSafePoint(20n))
      expect(yield* single.advanceGcSafePoint(10n)).toBe(20n)
    })
  ))

test("a cluster: a caller that is interrupted during the write leaves the same GC safe point in memory as on disk", () =>
  run(
    Effect.gen(function* () {
      const { interruptInWrite, provide } = engineWithLateAnswers()
      const service = yield* provide(makeScheduler({ config: { haltScheduling: true } }))
      yield* bootstrap(service)
      yield* service.advanceTxnSafePoint(30n)
      yield* interruptInWrite(service.advanceGcSafePoint(20n))
      expect(yield* service.gcSafePoint).toBe(20n)
    })
  ))

/** The report of a store that has no locks and no reads up to `ts`. */
const report = (single, ts: bigint, historyMs: number) => {
  const ranges = [pdpb.ResolvedRange.create({ resolvedTs: ts, safeTs: ts })]
  return single.collecting(() => historyMs)(1, ts, pdpb.GcReport.create({ ranges }))
}

test("a safe point that a program has set is not lowered on disk by an earlier automatic one", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const before = yield* startOn(disk)
      yield* TestClock.adjust(60_000)
      const ts = yield* before.client.timestamp
      yield* report(before, ts, 10_000)
      expect(yield* before.client.gcSafePoint).toBe(composeTimestamp(50_000, 0))
      yield* before.advanceTxnSafePoint(ts)
      disk.crash()
      expect(yield* (yield* startOn(disk)).advanceTxnSafePoint(0n)).toBe(ts)
    })
  ))

test("the safe point of an idle store reaches its last timestamp, however short the last step is", () =>
  run(
    Effect.gen(function* () {
      const single = yield* startOn(new MemoryDisk())
      yield* TestClock.adjust(60_000)
      const ts = yield* single.client.timestamp
      yield* TestClock.adjust(9_900)
      yield* report(single, ts, 10_000)
      expect(yield* single.client.gcSafePoint).toBe(composeTimestamp(59_900, 0))
      yield* TestClock.adjust(1_000)
      yield* report(single, ts, 10_000)
      expect(yield* single.client.gcSafePoint).toBe(ts)
    })
  ))
