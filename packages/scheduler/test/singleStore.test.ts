import { expect, test } from "bun:test"
import { Engine } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { makeSingleStoreScheduler } from "../src/index.ts"
import { MemoryDisk, makePeer, makeRegion, makeStore, refusalOf, run, startScheduler } from "./support.ts"

const startOn = (disk: MemoryDisk) =>
  Effect.provideService(makeSingleStoreScheduler, Engine, makeMemoryEngine({ disk }))

test("ids, timestamps and safe points go on after a crash", () =>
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

test("it reads the records of the scheduler of a cluster, and the other way round", () =>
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
