/** What a store reports to the scheduler: the traffic and size of its regions, and its own totals. */
import { expect, test } from "bun:test"
import type { pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import { CleanupMeter } from "../../../src/raftstore/contract/CleanupMeter.ts"
import type { StoreConfig } from "../../../src/raftstore/contract/StoreConfig.ts"
import { startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { bytes } from "../support/values.ts"

/** A store and all heartbeats that it has sent. */
const reporting = (config: Partial<StoreConfig>) =>
  Effect.gen(function* () {
    const ofRegion: Array<pdpb.RegionHeartbeatRequest> = []
    const ofStore: Array<pdpb.StoreStats> = []
    const store = yield* startOneStore({
      config,
      scheduler: (client) => ({
        ...client,
        regionHeartbeat: (heartbeat) => {
          ofRegion.push(heartbeat)
          client.regionHeartbeat(heartbeat)
        },
        storeHeartbeat: (stats) => {
          ofStore.push(stats)
          return client.storeHeartbeat(stats)
        }
      })
    })
    return { store, ofRegion, ofStore }
  })

test("a region's heartbeat says in which seconds its bytes were written, as PD needs it to find hot regions", () =>
  runTest(
    Effect.gen(function* () {
      const { store, ofRegion } = yield* reporting({ regionHeartbeatIntervalMs: 5_000 })
      yield* store.forMs(5_000)
      yield* store.write("k", "v".repeat(1_000))
      const before = ofRegion.length
      yield* store.until("two more heartbeats", () => ofRegion.length >= before + 2, 11_000)
      const [written, idle] = ofRegion.slice(before)
      expect(written?.bytesWritten).toBeGreaterThan(1_000)
      expect((written?.interval?.endTimestamp ?? 0) - (written?.interval?.startTimestamp ?? 0)).toBe(5)
      expect(idle?.bytesWritten).toBe(0)
      expect(idle?.interval?.startTimestamp).toBe(written?.interval?.endTimestamp ?? 0)
    })
  ))

test("keys that clients have read are in the next heartbeats of the region and of the store", () =>
  runTest(
    Effect.gen(function* () {
      const { store, ofRegion, ofStore } = yield* reporting({
        regionHeartbeatIntervalMs: 500,
        storeHeartbeatIntervalMs: 500
      })
      yield* store.write("k", "v".repeat(999))
      store.router.onKeysRead(store.region("k").id, 3)
      const regions = ofRegion.length
      const stores = ofStore.length
      yield* store.until("two heartbeats", () => ofRegion.length >= regions + 2 && ofStore.length >= stores + 2, 1_600)
      expect(ofRegion.slice(regions, regions + 2).map(({ keysRead }) => keysRead)).toEqual([3, 0])
      expect(ofRegion[regions]?.bytesRead).toBe(3_000)
      expect(ofStore.slice(stores).reduce((sum, { keysRead }) => sum + keysRead, 0)).toBe(3)
      expect(store.router.progress(store.region("k").id)).toMatchObject([{ storeId: store.storeId, state: "leader" }])
    })
  ))

test("the reported size follows deletes within two heartbeats, and an empty region is not one of unknown size", () =>
  runTest(
    Effect.gen(function* () {
      const { store, ofRegion } = yield* reporting({ regionHeartbeatIntervalMs: 500 })
      const { id, regionEpoch } = store.region("a")
      const remove = (key: string): void =>
        store.router.write(
          {
            header: { regionId: id, epoch: regionEpoch!, peer: undefined, term: 0, deadlineMs: 0 },
            commands: [{ type: "delete", cf: "default", key: bytes(key) }]
          },
          () => {}
        )
      const last = () => ofRegion[ofRegion.length - 1]
      for (const key of ["a", "b", "c"]) yield* store.write(key, "v".repeat(1_000))
      yield* store.until("three keys are reported", () => last()?.approximateKeys === 3, 600)
      expect(last()?.approximateSize).toBeGreaterThan(3_000)
      // An overwritten value frees its space too.
      yield* store.write("a", "v")
      remove("b")
      yield* store.until("two keys are reported", () => last()?.approximateKeys === 2, 1_100)
      expect(last()?.approximateSize).toBeLessThan(1_100)
      remove("a")
      remove("c")
      yield* store.until("an empty region is reported", () => last()?.approximateKeys === 0, 1_100)
      // PD reads a size of 0 as unknown and keeps the last one.
      expect(last()?.approximateSize).toBe(1)
    })
  ))

test("the store's heartbeat: regions, used space that grows, and traffic", () =>
  runTest(
    Effect.gen(function* () {
      const { store, ofStore } = yield* reporting({ storeHeartbeatIntervalMs: 100 })
      yield* store.until("a heartbeat", () => ofStore.length > 0)
      const before = ofStore[ofStore.length - 1]!
      expect(before).toMatchObject({
        storeId: store.storeId,
        regionCount: 1,
        applyingSnapCount: 0,
        damagedRegionsId: []
      })
      expect(before.capacity).toBeGreaterThan(0)
      expect(before.available).toBeLessThanOrEqual(before.capacity)
      yield* store.admin("m", { type: "split", splitKeys: [bytes("m")] })
      yield* store.until("both regions are led", () => store.router.regions().every(({ role }) => role === "leader"))
      for (let i = 0; i < 10; i++) expect(yield* store.write(`a${i}`, "v".repeat(1_000))).toBe("Written")
      yield* store.until("the heartbeat follows", () => {
        const now = ofStore[ofStore.length - 1]!
        const written = ofStore.reduce((sum, { bytesWritten }) => sum + bytesWritten, 0)
        return now.regionCount === 2 && now.usedSize >= before.usedSize + 10_000 && written >= 10_000
      })
    })
  ))

test("an idle store with many regions seldom counts its cleanup, but reports a write's effect at once", () => {
  let [counts, gcKeys] = [0, 0]
  const count = () => {
    counts++
    return { gcKeys, gcRegions: 0, rawExpiryRegions: 0 }
  }
  return runTest(
    Effect.gen(function* () {
      const { store, ofStore } = yield* reporting({ storeHeartbeatIntervalMs: 100 })
      const reported = () => ofStore.at(-1)?.cleanup?.gcKeys
      const splitKeys = Array.from({ length: 199 }, (_, i) => bytes(`m${100 + i}`))
      yield* store.admin("m", { type: "split", splitKeys })
      yield* store.until("all regions are led", () => store.router.regions().every(({ role }) => role === "leader"))
      yield* store.forMs(1_000)
      counts = 0
      yield* store.forMs(3_000)
      expect(counts).toBe(3)

      gcKeys = 1
      yield* store.until("the count is repeated without a write", () => reported() === 1, 1_200)
      gcKeys = 2
      yield* store.write("a", "v")
      const heartbeats = ofStore.length
      yield* store.until("the next heartbeat", () => ofStore.length > heartbeats)
      expect(reported()).toBe(2)
    }).pipe(Effect.provideService(CleanupMeter, count))
  )
})

test("a new leader of the scheduler gets a heartbeat of each region at once", () =>
  runTest(
    Effect.gen(function* () {
      let onNewLeader = () => {}
      let heartbeats = 0
      const store = yield* startOneStore({
        config: { regionHeartbeatIntervalMs: 60_000 },
        scheduler: (client) => ({
          ...client,
          onNewLeader: (listener) => {
            onNewLeader = listener
          },
          regionHeartbeat: (heartbeat) => {
            heartbeats++
            client.regionHeartbeat(heartbeat)
          }
        })
      })
      yield* store.forMs(300)
      const before = heartbeats
      onNewLeader()
      yield* store.until("a heartbeat of the region", () => heartbeats > before, 200)
      expect(heartbeats).toBe(before + 1)
    })
  ))

test("a store with a fast disk reports PD's healthy score", () =>
  runTest(
    Effect.gen(function* () {
      const { ofStore, store } = yield* reporting({})
      yield* store.until("a heartbeat of the store", () => ofStore.length > 0)
      expect(ofStore.at(-1)?.slowScore).toBe(1)
    })
  ))
