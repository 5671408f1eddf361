/** GC searches the written keys instead of whole regions, and deletes exactly what a search of everything would. */

import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { MemoryDisk, makeMemoryEngine } from "@reefkv/engine-memory"
import { appendTimestamp, concatBytes, EMPTY, encodeMemcomparable, epochOf, KEYSPACE_ID_NONE } from "@reefkv/wire"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { seedRange } from "../../../../scripts/testSeed.ts"
import { defaultStorageConfig } from "../../src/command/StorageConfig.ts"
import { GarbageWalk } from "../../src/mvcc/garbage.ts"
import { SafePoints } from "../../src/mvcc/SafePoints.ts"
import { encodeWrite } from "../../src/mvcc/WriteRecord.ts"
import { DueKeys } from "../../src/runner/DueKeys.ts"
import { makeStorage } from "../../src/Storage.ts"
import { MemoryRouter } from "../../src/testing/MemoryRouter.ts"
import { garbageOf } from "../support/garbage.ts"
import { bytes, wholeRegion } from "../support/world.ts"

const run = (body) => Effect.runPromise(Effect.provide(Effect.scoped(Effect.gen(body)), TestClock.layer()))
const storedKey = (id) => encodeMemcomparable(bytes(`${100_000 + id}`))
const pointsAt = (ts) => new SafePoints(false, new Map([[KEYSPACE_ID_NONE, BigInt(ts)]]))
const version = (id, ts, type = "put") => ({
  type: "put",
  cf: "write",
  key: appendTimestamp(storedKey(id), BigInt(ts)),
  value: encodeWrite({ type, startTs: BigInt(ts - 1), shortValue: type === "put" ? bytes("v") : undefined })
})
const engineWith = (versions) => {
  const engine = makeMemoryEngine({ disk: new MemoryDisk() })
  writeTo(engine, versions)
  return engine
}
const writeTo = (engine, writes) => {
  const batch = new WriteBatch()
  for (const { cf, key, type, value } of writes) type === "put" ? batch.put(cf, key, value) : batch.delete(cf, key)
  Effect.runSync(engine.write(batch, { sync: false }))
}
const keysIn = (engine) => {
  const keys = []
  engine.latest.scan("write", { start: EMPTY, end: EMPTY, limit: 1e6 }, (key) => void keys.push(key.join()))
  return keys
}
const loaded = (rows) => Array.from({ length: rows }, (_, id) => version(id, 2))

const startStore = Effect.fnUntraced(function* (versions, config = {}) {
  const engine = engineWith(versions)
  const router = new MemoryRouter(engine, [wholeRegion()], { storeId: 1, raftEntryMaxBytes: 1 << 20 })
  const clock = yield* Clock.Clock
  let safePoint = 5n
  let skippedMs = 0
  const storage = yield* makeStorage({
    config: { ...defaultStorageConfig, apiVersion: "V1", ...config },
    clocks: { nowSeconds: () => 1_000, monotonicMs: () => clock.currentTimeMillisUnsafe() + skippedMs },
    router,
    engine,
    scheduler: {
      timestamp: Effect.sync(() => safePoint),
      gcSafePoint: Effect.die("a scheduler that gives orders is not asked"),
      reportResolved: () =>
        Effect.sync(() => ({
          safePoints: [{ keyspaceId: KEYSPACE_ID_NONE, ts: safePoint }],
          isImmediate: true,
          lifeTimeMs: 0,
          lockTs: 0n,
          rollbackTs: 0n
        }))
    }
  })
  const store = {
    engine,
    router,
    storage,
    skip: (ms) => (skippedMs += ms),
    write: (command) => {
      const { region } = router.regionByKey(command.key)
      const header = { regionId: region.id, epoch: epochOf(region), peer: undefined, term: 0, deadlineMs: 0 }
      router.write({ header, commands: [command] }, ({ _tag }) => expect(_tag).toBe("Written"))
    },
    /** Moves the safe point, and returns the number of records that GC has read for it. */
    collect: Effect.fnUntraced(function* (ts, secondsMax = 4) {
      const before = storage.cleaned().searchedRecords
      safePoint = BigInt(ts)
      for (let seconds = 0; seconds < secondsMax; seconds++) yield* TestClock.adjust("1 second")
      return storage.cleaned().searchedRecords - before
    })
  }
  yield* store.collect(6)
  return store
})

test.each([500, 5_000])("the same writes cost the same search among %d rows", (rows) =>
  run(function* () {
    const store = yield* startStore(loaded(rows))
    for (let id = 0; id < 20; id++) store.write(version(id * 20, 10 + id))
    expect([yield* store.collect(9), yield* store.collect(19), yield* store.collect(29)]).toEqual([0, 20, 20])
    expect([yield* store.collect(99), keysIn(store.engine).length]).toEqual([0, rows])
  })
)

test("versions from before the start are collected when they are due, without another search of the region", () =>
  run(function* () {
    const store = yield* startStore([...loaded(500), version(7, 20, "delete"), version(9, 30), version(9, 40)])
    expect([yield* store.collect(20), yield* store.collect(30), yield* store.collect(40)]).toEqual([2, 3, 2])
    expect(keysIn(store.engine).length).toBe(499)
  }))

test("keys that are written again and again have one entry for each write, so their cost does not grow", () =>
  run(function* () {
    const keys = 300
    const store = yield* startStore(loaded(40 * keys))
    const seen = []
    for (let round = 1; round <= 6; round++) {
      for (let id = 0; id < keys; id++) store.write(version(id, 10 * round))
      if (round > 2) seen.push([yield* store.collect(10 * (round - 2)), store.storage.pendingCleanup().gcKeys])
    }
    expect(seen).toEqual(Array(4).fill([4 * keys, 2 * keys]))
  }))

test.each(["before", "after"])("a rollback from %s the start goes once the safe point has passed it", (when) =>
  run(function* () {
    const older = when === "before" ? [version(7, 20, "lock"), version(7, 30, "rollback")] : []
    const store = yield* startStore([...loaded(500), ...older])
    if (when === "after") store.write(version(7, 30, "rollback"))
    yield* store.collect(30)
    expect(keysIn(store.engine).length).toBe(501)
    yield* store.collect(31)
    expect(keysIn(store.engine).length).toBe(500)
  })
)

test("the keys of a failed search are searched again", () =>
  run(function* () {
    const store = yield* startStore(loaded(500))
    store.write(version(7, 10))
    store.router.refuseNext("write", { _tag: "ServerIsBusy", reason: "a test" })
    yield* store.collect(10)
    expect(keysIn(store.engine).length).toBe(500)
  }))

test("a written region is searched as a whole after a day, which finds a version that no list has", () =>
  run(function* () {
    const store = yield* startStore(loaded(500))
    writeTo(store.engine, [version(3, 10)])
    store.write(version(7, 10))
    yield* store.collect(10)
    expect(keysIn(store.engine).length).toBe(501)
    store.skip(24 * 3_600_000)
    yield* store.collect(11)
    expect(keysIn(store.engine).length).toBe(500)
  }))

test.each(seedRange(6, { fixed: 2 }))("GC leaves what a search of everything leaves, with seed %d", (seed) =>
  run(function* () {
    let state = seed * 7_919
    const below = (bound) => {
      state = (state * 48_271) % 2_147_483_647
      return state % bound
    }
    const rows = 600
    const store = yield* startStore(loaded(rows), { scanSliceEntries: [7, 64, 2_048][seed % 3] })
    const { router } = store
    const model = engineWith(loaded(rows))
    let ts = 10
    let safePoint = 6
    for (let round = 0; round < 30; round++) {
      const isHot = below(5) === 0
      for (let left = below(isHot ? 80 : 12); left > 0; left--) {
        const type = ["put", "put", "put", "delete", "lock", "rollback"][below(6)]
        const command = version(isHot ? 300 : below(40) * 15, ++ts, type)
        store.write(command)
        writeTo(model, [command])
      }
      const [first, second] = router.regions().map(({ region }) => region.id)
      const event = below(12)
      if (event === 0) router.loseLeadership(first)
      else if (event === 1 && second === undefined) router.split(first, [storedKey(1 + below(rows - 1))])
      else if (event === 1) router.merge(second, first)
      safePoint += 1 + below(Math.max(1, ts - safePoint))
      ts = Math.max(ts, safePoint)
      yield* store.collect(safePoint)
      writeTo(model, garbageOf(model.latest, BigInt(safePoint)).writes)
      expect(keysIn(store.engine)).toEqual(keysIn(model))
    }
  })
)

test("one scan replaces the seeks once an eighth of a region is due", () =>
  run(function* () {
    const store = yield* startStore(loaded(500))
    for (let id = 0; id < 100; id++) store.write(version(id, 10))
    expect(yield* store.collect(10)).toBe(600)
  }))

test("keys that become due during the search of their region are searched after it", () =>
  run(function* () {
    // With such small steps, a search of the region takes more than a second.
    const store = yield* startStore(loaded(2_400), { scanSliceEntries: 2 })
    store.router.loseLeadership(1)
    store.write(version(0, 20))
    yield* store.collect(11, 1)
    yield* store.collect(20)
    expect(keysIn(store.engine).length).toBe(2_400)
  }))

test("each write of a batch is due at its own timestamp, and at the safe point of its own keyspace", () => {
  const keyIn = (keyspace) => encodeMemcomparable(Uint8Array.of("x".charCodeAt(0), 0, 0, keyspace, 1))
  const write = (keyspace, ts) => ({ ...version(0, ts), key: appendTimestamp(keyIn(keyspace), BigInt(ts)) })
  const points = new SafePoints(true).raised([
    { keyspaceId: KEYSPACE_ID_NONE, ts: 20n },
    { keyspaceId: 2, ts: 5n }
  ])
  const due = new DueKeys()
  const list = due.begin(1)
  due.onApply(1, [write(1, 10), write(2, 10), write(3, 30)])
  due.onWritten()
  expect(list.takeDue(points, 9)).toEqual([keyIn(1)])
  expect(list.takeDue(points.raised([{ keyspaceId: 2, ts: 10n }]), 9)).toEqual([keyIn(2)])
})

test("a change of a region's data drops its list, and a change of its members does not", () => {
  const due = new DueKeys()
  const hasListAfter = (type) => {
    due.begin(1)
    due.onChange({ regionId: 1, type })
    return due.of(1) !== undefined
  }
  expect(["members", "replaced", "grown"].map(hasListAfter)).toEqual([true, false, false])
})

test("a write is listed only when readers can see it", () => {
  const due = new DueKeys()
  due.onApply(1, [version(1, 10)])
  const list = due.begin(1)
  expect(list.entries).toBe(0)
  due.onWritten()
  expect(list.takeDue(pointsAt(10), 1)).toEqual([storedKey(1)])
})

test("without room, the region with the most writes loses its list, and taken keys free their room", () => {
  const due = new DueKeys(16_384)
  const [quiet, busy] = [due.begin(1), due.begin(2)]
  const add = (list, count) => {
    for (let id = 0; id < count; id++) list.add(storedKey(id), storedKey(id).length, 10n)
  }
  for (let round = 0; round < 10; round++) {
    add(busy, 600)
    expect(busy.takeDue(pointsAt(10), 1_000).length).toBe(600)
  }
  add(busy, 600)
  add(quiet, 200)
  expect([due.of(1)?.entries, due.of(2), busy.bytes]).toEqual([200, undefined, 0])
})

test("a region whose writes do not fit into the memory is searched as a whole", () =>
  run(function* () {
    const store = yield* startStore(loaded(5_000), { dueKeysBytesMax: 2_048 })
    for (let id = 0; id < 200; id++) store.write(version(id, 10))
    expect(store.storage.pendingCleanup()).toMatchObject({ gcKeys: 0, gcRegions: 1 })
    yield* store.collect(10)
    expect(keysIn(store.engine).length).toBe(5_000)
  }))

test("the entries of one hot key are taken in several steps", () => {
  const list = new DueKeys().begin(1)
  for (let left = 10_000; left > 0; left--) list.add(storedKey(1), storedKey(1).length, 10n)
  let steps = 0
  while (list.takeDue(pointsAt(10), 256).length > 0) steps++
  expect([steps, list.entries]).toEqual([3, 0])
})

test("a raw key that lies between the versions of a key does not expose an older version", () => {
  const engine = engineWith([version(1, 0x201, "delete"), version(1, 0x101)])
  const between = concatBytes(storedKey(1), version(1, 0x201).key.slice(-8, -1))
  const walk = GarbageWalk.ofKeys([between], pointsAt(0x300), () => {})
  expect([walk.over, walk.step(engine.latest, 100, 1e6).records]).toEqual([true, 0])
})

test("the pending work is the written keys, or the whole region once its list is lost", () =>
  run(function* () {
    const store = yield* startStore(loaded(500))
    const pending = () => Object.values(store.storage.pendingCleanup())
    for (let id = 0; id < 5; id++) store.write(version(id, 10 + id))
    const seen = [pending()]
    yield* store.collect(11)
    seen.push(pending())
    store.router.loseLeadership(1)
    seen.push(pending())
    yield* store.collect(20)
    expect([...seen, pending()].map(String)).toEqual(["5,0,0", "3,0,0", "0,1,0", "0,0,0"])
  }))
