/** Expired raw values are deleted at intervals. All on virtual time, with a scheduler whose clock the tests set. */
import { expect, test } from "bun:test"
import type { Answer, ReadDone, ReadRequest, WriteDone, WriteRequest } from "@reefkv/core"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { composeTimestamp, encodeMemcomparable, kvrpcpb } from "@reefkv/wire"
import { Clock, Effect, type Scope } from "effect"
import { TestClock } from "effect/testing"
import { defaultStorageConfig, type StorageConfig } from "../../src/command/StorageConfig.ts"
import { rawPut } from "../../src/raw/put.ts"
import { makeStorage } from "../../src/Storage.ts"
import { MemoryRouter } from "../../src/testing/MemoryRouter.ts"
import { bytes, text, wholeRegion } from "../support/world.ts"

const run = (body: Effect.Effect<void, never, Scope.Scope>): Promise<void> =>
  Effect.runPromise(Effect.scoped(body).pipe(Effect.provide(TestClock.layer())))

/** Applies writes some time after it has received them, as a store does. */
class SlowRouter extends MemoryRouter {
  isSlow = false
  /** Called when keys are read after all writes, before the answer. */
  onLatched: () => void = () => {}
  private readonly received: Array<() => void> = []

  override write(request: WriteRequest, answer: Answer<WriteDone>): void {
    this.received.push(() => super.write(request, answer))
    if (!this.isSlow) queueMicrotask(() => this.apply())
  }
  override read(request: ReadRequest, answer: Answer<ReadDone>): void {
    if (request.isAfterWrites) {
      this.apply()
      if (request.keys.length > 0) this.onLatched()
    }
    super.read(request, answer)
  }
  apply(): void {
    for (const one of this.received.splice(0)) one()
  }
}

/** The time is 1,000 s. Expired values are searched every 10 s, and the margin is 5 s. */
const makeStore = Effect.fnUntraced(function* (config: Partial<StorageConfig> = {}) {
  yield* TestClock.setTime(1_000_000)
  const clock = yield* Clock.Clock
  const engine = makeMemoryEngine()
  const router = new SlowRouter(engine, [wholeRegion()], { storeId: 1 })
  const scheduler = { aheadMs: 0 }
  const storage = yield* makeStorage({
    config: { ...defaultStorageConfig, ttlCheckPollIntervalMs: 10_000, expiryMarginSeconds: 5, ...config },
    clocks: { nowSeconds: () => Math.floor(clock.currentTimeMillisUnsafe() / 1_000), monotonicMs: () => 0 },
    router,
    engine,
    scheduler: {
      timestamp: Effect.sync(() => composeTimestamp(clock.currentTimeMillisUnsafe() + scheduler.aheadMs, 0)),
      gcSafePoint: Effect.succeed(0n)
    }
  })
  const apiVersion = config.apiVersion === "V2" ? kvrpcpb.APIVersion.V2 : kvrpcpb.APIVersion.V1
  const send = (key: string, ttl: number, { cf = "", value = "v" } = {}): void => {
    const { id, regionEpoch } = router.regionByKey(bytes(key))!.region
    const context = kvrpcpb.Context.create({ regionId: id, regionEpoch, apiVersion })
    const request = kvrpcpb.RawPutRequest.create({ context, key: bytes(key), value: bytes(value), ttl: ttl, cf })
    storage.run(rawPut, request, 0, ({ error, regionError }) => {
      if (error !== "" || regionError !== undefined) throw new Error(JSON.stringify({ error, regionError }))
    })
  }
  /** Ends when the write is applied. */
  const put = (...args: Parameters<typeof send>) =>
    Effect.andThen(
      Effect.sync(() => send(...args)),
      forSeconds(0)
    )
  const stored = (cf: "default" | "lock" | "write" = "default"): ReadonlyArray<string> => {
    const keys: Array<string> = []
    const everything = { start: new Uint8Array(), end: new Uint8Array(), limit: 100_000 }
    engine.latest.scan(cf, everything, (key) => void keys.push(text(key)))
    return keys
  }
  const reads = (): number => router.counters().get("read") ?? 0
  return { engine, router, storage, scheduler, send, put, stored, reads }
})
const forSeconds = (seconds: number) => TestClock.adjust(seconds * 1_000)

test("a value is deleted when it has expired for longer than the margin; others stay", () =>
  run(
    Effect.gen(function* () {
      const { put, storage, stored } = yield* makeStore()
      yield* put("a", 4)
      yield* put("a in another family", 4, { cf: "lock" })
      yield* put("b", 6)
      yield* put("stays", 0)
      yield* put("written again", 4)
      yield* put("written again", 0)
      // At the first search a has been expired for 6 s, and b for 4 s.
      yield* forSeconds(11)
      expect(stored()).toEqual(["b", "stays", "written again"])
      expect(stored("lock")).toEqual([])
      expect(storage.expiredKeysDeleted()).toBe(2)
      yield* forSeconds(60)
      expect(stored()).toEqual(["stays", "written again"])
      expect(storage.expiredKeysDeleted()).toBe(3)
      expect(storage.stats().latchedKeys).toBe(0)
    })
  ))

test("nothing is deleted before it has expired by the scheduler's clock too", () =>
  run(
    Effect.gen(function* () {
      const { put, scheduler, stored } = yield* makeStore()
      scheduler.aheadMs = -3_600_000
      yield* put("a", 1)
      yield* forSeconds(600)
      expect(stored()).toEqual(["a"])
      scheduler.aheadMs = 0
      yield* forSeconds(600)
      expect(stored()).toEqual([])
    })
  ))

test("a region without expired values is searched once, and again for a new leader", () =>
  run(
    Effect.gen(function* () {
      const { put, reads, router, stored } = yield* makeStore()
      yield* put("stays", 0)
      yield* put("later", 3_600)
      yield* forSeconds(11)
      const searched = reads()
      expect(searched).toBeGreaterThan(0)
      yield* forSeconds(3_000)
      expect(reads()).toBe(searched)
      yield* put("sooner", 1)
      yield* forSeconds(60)
      expect(reads()).toBeGreaterThan(searched)
      expect(stored()).toEqual(["later", "stays"])
      const again = reads()
      router.loseLeadership(1)
      yield* forSeconds(11)
      expect(reads()).toBeGreaterThan(again)
    })
  ))

test("a region in which few values have expired is searched less often", () =>
  run(
    Effect.gen(function* () {
      const { put, reads, stored } = yield* makeStore()
      for (let i = 0; i < 200; i++) yield* put(`stays ${i}`, 0)
      // One value expires in each interval.
      for (let i = 0; i < 64; i++) yield* put(`goes ${i}`, 1 + 10 * i)
      const before = reads()
      yield* forSeconds(640)
      // A search has at least four reads here: three families, and one before the delete. So 64 searches have 256.
      expect(reads() - before).toBeLessThan(64)
      yield* forSeconds(320)
      expect(stored()).toHaveLength(200)
    })
  ))

test("a long region is searched and deleted from in steps", () =>
  run(
    Effect.gen(function* () {
      const { router, send, storage, stored } = yield* makeStore()
      for (let i = 0; i < 6_000; i++) send(`k${i}`, i % 3 === 0 ? 0 : 1)
      yield* forSeconds(0)
      const before = router.counters().get("write") ?? 0
      yield* forSeconds(20)
      expect(stored()).toHaveLength(2_000)
      expect(storage.expiredKeysDeleted()).toBe(4_000)
      expect((router.counters().get("write") ?? 0) - before).toBe(8)
    })
  ))

test("a write that is not applied yet when the search begins is not lost", () =>
  run(
    Effect.gen(function* () {
      const { put, router, send, stored } = yield* makeStore()
      yield* put("k", 1)
      yield* forSeconds(9)
      router.isSlow = true
      send("k", 0, { value: "new" })
      yield* forSeconds(2)
      router.isSlow = false
      router.apply()
      yield* forSeconds(1)
      expect(stored()).toEqual(["k"])
    })
  ))

test("a write that arrives while its key is being deleted is applied afterwards", () =>
  run(
    Effect.gen(function* () {
      const { put, router, send, storage, stored } = yield* makeStore()
      yield* put("k", 1)
      yield* put("other", 1)
      let sent = 0
      router.onLatched = () => {
        if (sent++ === 0) send("k", 0, { value: "new" })
      }
      yield* forSeconds(12)
      expect(sent).toBeGreaterThan(0)
      expect(storage.expiredKeysDeleted()).toBe(2)
      expect(stored()).toEqual(["k"])
      expect(storage.stats().latchedKeys).toBe(0)
    })
  ))

test("DUAL: all raw families are searched, and none of transactions", () =>
  run(
    Effect.gen(function* () {
      const { engine, router, send, storage } = yield* makeStore({ apiVersion: "DUAL" })
      const header = { regionId: 1, epoch: { confVer: 1, version: 1 }, peer: undefined, term: 0, deadlineMs: 0 }
      // As a raw value it would have expired.
      const value = Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 1)
      router.write({ header, commands: [{ type: "put", cf: "default", key: bytes("k"), value }] }, () => {})
      for (const cf of ["", "lock", "write"]) send("k", 1, { cf })
      yield* forSeconds(11)
      expect(storage.expiredKeysDeleted()).toBe(3)
      expect(engine.latest.get("default", bytes("k"))).toEqual(value)
    })
  ))

test("V2: only raw keys are searched; a region of transactions is not read", () =>
  run(
    Effect.gen(function* () {
      const { engine, reads, router, send, stored } = yield* makeStore({ apiVersion: "V2" })
      const txnKey = encodeMemcomparable(bytes("x\0\0\0k"))
      const header = { regionId: 1, epoch: { confVer: 1, version: 1 }, peer: undefined, term: 0, deadlineMs: 0 }
      // No raw value: to read it as one would fail.
      const commands = [{ type: "put", cf: "default", key: txnKey, value: new Uint8Array() } as const]
      router.write({ header, commands }, () => {})
      send("r\0\0\0a", 1)
      send("r\0\0\0b", 0)
      yield* forSeconds(11)
      expect(stored()).toHaveLength(2)
      expect(engine.latest.get("default", txnKey)).toBeDefined()
      router.split(1, [bytes("s")])
      yield* forSeconds(11)
      const before = reads()
      const right = router.regionByKey(txnKey)!.region.id
      router.loseLeadership(right)
      yield* forSeconds(100)
      expect(reads()).toBe(before)
    })
  ))

test("an interval of 0 means never", () =>
  run(
    Effect.gen(function* () {
      const { put, reads, stored } = yield* makeStore({ ttlCheckPollIntervalMs: 0 })
      yield* put("a", 1)
      yield* forSeconds(1_000)
      expect(stored()).toEqual(["a"])
      expect(reads()).toBe(0)
    })
  ))

test("a value that came to a region by a merge is deleted, although that region had none that expire", () =>
  run(
    Effect.gen(function* () {
      const { put, router, stored } = yield* makeStore()
      const [left, right] = router.split(1, [bytes("m")])
      yield* put("a", 30)
      yield* forSeconds(11)
      router.merge(left.id, right.id)
      yield* forSeconds(40)
      expect(stored()).toEqual([])
    })
  ))
