/** A store's part in collection: what it searches and deletes, what it reports, and what it does in runs of a moment. */
import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { MemoryDisk, makeMemoryEngine } from "@reefkv/engine-memory"
import {
  appendTimestamp,
  concatBytes,
  EMPTY,
  encodeMemcomparable,
  encodeRawValue,
  KEYSPACE_ID_NONE,
  keyspaceEnd,
  keyspacePrefix,
  kvrpcpb,
  metapb,
  services
} from "@reefkv/wire"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { defaultStorageConfig } from "../../src/command/StorageConfig.ts"
import { checkLeader, confirmLeaders } from "../../src/gc/checkLeader.ts"
import { ClientOutage } from "../../src/gc/endExpired.ts"
import { RecentUses } from "../../src/gc/RecentUses.ts"
import { encodeLock } from "../../src/mvcc/LockRecord.ts"
import { encodeWrite } from "../../src/mvcc/WriteRecord.ts"
import { commandOf } from "../../src/runner/commands.ts"
import { makeStorage } from "../../src/Storage.ts"
import { MemoryRouter } from "../../src/testing/MemoryRouter.ts"
import { bytes, wholeRegion } from "../support/world.ts"

const { KvGet, KvPrewrite, KvResolveLock, KvScan } = services.Tikv.methods
const run = (body) => Effect.runPromise(Effect.provide(Effect.scoped(Effect.gen(body)), TestClock.layer()))
const inKeyspace = (id, key) => concatBytes(keyspacePrefix("txn", id), bytes(key))

const askOf = (storage) => (method, fields) =>
  Effect.callback((resume) => {
    const context = kvrpcpb.Context.create({ regionId: 1, regionEpoch: { confVer: 1, version: 1 } })
    const request = method.request.create({ context, ...fields })
    storage.run(commandOf(method), request, 0, (reply) => resume(Effect.succeed(reply)))
  })

const makeStore = () => {
  const engine = makeMemoryEngine({ disk: new MemoryDisk() })
  const store = {
    points: [{ keyspaceId: KEYSPACE_ID_NONE, ts: 0n }],
    reports: [],
    /** The scheduler's timestamp, and the one up to which it wants locks to be resolved. */
    nowTs: 1_000_000n << 18n,
    lockTs: 0n,
    /** What the scheduler of an idle embedded store can give without a write. */
    savedTs: undefined,
    put: (cf, pairs) => {
      const batch = new WriteBatch()
      for (const [key, value] of pairs) batch.put(cf, key, value)
      return engine.write(batch, { sync: false })
    },
    versions: (key, timestamps) =>
      store.put(
        "write",
        timestamps.map((ts) => [
          appendTimestamp(encodeMemcomparable(key), BigInt(ts)),
          encodeWrite({ type: "put", startTs: BigInt(ts - 1), shortValue: bytes("v") })
        ])
      ),
    count: (cf) => {
      let found = 0
      engine.latest.scan(cf, { start: EMPTY, end: EMPTY, limit: 1e6 }, () => void found++)
      return found
    },
    start: Effect.fnUntraced(function* (config, monotonicMs?) {
      const clock = yield* Clock.Clock
      return yield* makeStorage({
        config: { ...defaultStorageConfig, apiVersion: "V1", ...config },
        clocks: { nowSeconds: () => 1_000, monotonicMs: monotonicMs ?? (() => clock.currentTimeMillisUnsafe()) },
        router: new MemoryRouter(engine, [wholeRegion()], { storeId: 1, raftEntryMaxBytes: 1 << 20 }),
        engine,
        scheduler: {
          timestamp: Effect.sync(() => store.nowTs),
          savedTimestamp: () => store.savedTs,
          gcSafePoint: Effect.die("a scheduler that gives orders is not asked"),
          reportResolved: (_store, _ts, report) =>
            Effect.sync(() => {
              store.reports.push(report)
              return {
                safePoints: store.points,
                isImmediate: true,
                lifeTimeMs: 0,
                lockTs: store.lockTs,
                rollbackTs: 0n
              }
            })
        }
      })
    }),
    setSafePoint: (ts) => {
      store.points = [{ keyspaceId: KEYSPACE_ID_NONE, ts: BigInt(ts) }]
      return TestClock.adjust("3 seconds")
    }
  }
  return store
}

test("a hot key is cleaned in one search, which skips its newer versions", () =>
  run(function* () {
    const store = makeStore()
    yield* store.versions(
      bytes("hot"),
      Array.from({ length: 6_000 }, (_, i) => i + 2)
    )
    const storage = yield* store.start({ scanSliceEntries: 256 })
    yield* store.setSafePoint(3_001)
    expect(store.count("write")).toBe(3_001)
    expect(storage.cleaned().searchedRecords).toBeLessThan(3_100)
  }))

test("a region is not searched again until a safe point makes one of its records garbage", () =>
  run(function* () {
    const store = makeStore()
    yield* store.versions(bytes("a"), [10, 50])
    yield* store.versions(bytes("b"), [30])
    const storage = yield* store.start({})
    const after = (ts) =>
      Effect.map(store.setSafePoint(ts), () => [storage.cleaned().searchedRecords, store.count("write")])
    expect([yield* after(20), yield* after(30), yield* after(49), yield* after(50)]).toEqual([
      [3, 3],
      [3, 3],
      [3, 3],
      [6, 2]
    ])
  }))

test("a late request to resolve a lock succeeds and changes nothing, if its transaction began below the safe point", () =>
  run(function* () {
    const store = makeStore()
    yield* store.versions(bytes("k"), [10, 20, 30])
    const storage = yield* store.start({})
    yield* store.setSafePoint(25)
    const context = kvrpcpb.Context.create({ regionId: 1, regionEpoch: { confVer: 1, version: 1 } })
    const isRefused = (startVersion, commitVersion) =>
      Effect.callback((resume) => {
        const request = KvResolveLock.request.create({ context, startVersion, commitVersion, keys: [bytes("k")] })
        storage.run(commandOf(KvResolveLock), request, 0, (reply) =>
          resume(Effect.succeed((reply.error ?? reply.regionError) !== undefined))
        )
      })
    // The first version is collected. The second is not, but its primary key's may be, which looks like a rollback.
    expect([yield* isRefused(9n, 10n), yield* isRefused(19n, 0n)]).toEqual([false, false])
    expect([yield* isRefused(25n, 26n), yield* isRefused(29n, 0n)]).toEqual([true, true])
    expect(store.count("write")).toBe(2)
  }))

test("a pessimistic lock below the safe point is granted, but only a commit that has happened is confirmed", () =>
  run(function* () {
    const store = makeStore()
    yield* store.versions(bytes("k"), [10, 20, 30])
    const ask = askOf(yield* store.start({}))
    yield* store.setSafePoint(25)
    const lockAndCommit = function* (name: string, startVersion: bigint) {
      const key = bytes(name)
      const mutations = [kvrpcpb.Mutation.create({ op: kvrpcpb.Op.PessimisticLock, key })]
      const { KvCommit, KvPessimisticLock } = services.Tikv.methods
      const { errors } = yield* ask(KvPessimisticLock, { mutations, primaryLock: key, startVersion, forUpdateTs: 40n })
      const { error } = yield* ask(KvCommit, { keys: [key], startVersion, commitVersion: 50n })
      return [errors, error?.txnLockNotFound !== undefined]
    }
    expect(yield* lockAndCommit("a", 24n)).toEqual([[], true])
    expect(yield* lockAndCommit("b", 25n)).toEqual([[], false])
    expect(yield* lockAndCommit("k", 19n)).toEqual([[], false])
  }))

test("a lock below the safe point is still resolved", () =>
  run(function* () {
    const store = makeStore()
    const key = bytes("k")
    const storage = yield* store.start({})
    yield* store.setSafePoint(25)
    const lock = { type: "put", primary: key, startTs: 19n, ttlMs: 1, shortValue: bytes("v") }
    const zeros = { forUpdateTs: 0n, txnSize: 0n, minCommitTs: 0n }
    yield* store.put("lock", [[encodeMemcomparable(key), encodeLock({ ...lock, ...zeros })]])
    const ask = askOf(storage)
    yield* ask(KvResolveLock, { startVersion: 19n, commitVersion: 20n, keys: [key] })
    expect(yield* ask(KvGet, { key, version: 30n })).toMatchObject({ error: undefined, value: bytes("v") })
  }))

test("an abandoned async commit gets the highest minCommitTs of its locks, so that no read that was served changes", () =>
  run(function* () {
    const store = makeStore()
    const keys = ["a", "b", "c"].map(bytes)
    const lockOf = (i, minCommitTs) => {
      const lock = { type: "put", primary: keys[0], startTs: 10n, ttlMs: 1, shortValue: bytes("v"), minCommitTs }
      const secondaries = i === 0 ? keys.slice(1) : []
      return [encodeMemcomparable(keys[i]), encodeLock({ ...lock, secondaries, forUpdateTs: 0n, txnSize: 0n })]
    }
    // The key b was read at 39 before its lock was written.
    yield* store.put("lock", [lockOf(0, 20n), lockOf(1, 40n), lockOf(2, 30n)])
    store.lockTs = 10n
    const ask = askOf(yield* store.start({}))
    yield* TestClock.adjust("3 seconds")
    expect(store.count("lock")).toBe(0)
    const countAt = (version) => Effect.map(ask(KvScan, { version, limit: 10 }), ({ pairs }) => pairs.length)
    expect([yield* countAt(39n), yield* countAt(40n)]).toEqual([0, 3])
  }))

test("an idle store uses the saved timestamp, but takes a new one to see that a lock has expired", () =>
  run(function* () {
    const store = makeStore()
    const key = bytes("k")
    const startVersion = store.nowTs
    store.savedTs = startVersion
    store.nowTs += 60_000n << 18n
    const ask = askOf(yield* store.start({}))
    yield* TestClock.adjust("3 seconds")
    expect(store.reports.at(-1).ranges).toMatchObject([{ resolvedTs: store.savedTs }])
    const mutations = [kvrpcpb.Mutation.create({ key, value: bytes("v") })]
    yield* ask(KvPrewrite, { startVersion, mutations, primaryLock: key, lockTtl: 3_000 })
    expect(store.count("lock")).toBe(1)
    store.lockTs = startVersion
    yield* TestClock.adjust("3 seconds")
    expect(store.count("lock")).toBe(0)
  }))

test("collection leaves a lock while its client cannot send heartbeats, and removes it afterwards", () =>
  run(function* () {
    const store = makeStore()
    const key = bytes("k")
    const startVersion = store.nowTs
    let outageMs = 4_000
    const ask = askOf(yield* Effect.provideService(store.start({}), ClientOutage, () => outageMs))
    yield* TestClock.adjust("3 seconds")
    const mutations = [kvrpcpb.Mutation.create({ key, value: bytes("v") })]
    yield* ask(KvPrewrite, { startVersion, mutations, primaryLock: key, lockTtl: 3_000 })
    store.nowTs += 5_000n << 18n
    store.lockTs = startVersion
    yield* TestClock.adjust("3 seconds")
    expect(store.count("lock")).toBe(1)
    outageMs = 0
    yield* TestClock.adjust("3 seconds")
    expect(store.count("lock")).toBe(0)
  }))

test("a commit in one phase is above the resolved timestamp that an idle region has reported", () =>
  run(function* () {
    const store = makeStore()
    const ask = askOf(yield* store.start({}))
    yield* TestClock.adjust("3 seconds")
    const startVersion = store.nowTs
    store.nowTs += 1_000n
    yield* TestClock.adjust("3 seconds")
    expect(store.reports.at(-1).ranges).toMatchObject([{ resolvedTs: store.nowTs }])
    const mutations = [kvrpcpb.Mutation.create({ key: bytes("k"), value: bytes("v") })]
    const reply = yield* ask(KvPrewrite, { startVersion, mutations, primaryLock: bytes("k"), tryOnePc: true })
    expect(reply.onePcCommitTs).toBeGreaterThan(store.nowTs)
  }))

test("raw data of API V1 in the families of transactions is neither deleted nor taken for a lock", () =>
  run(function* () {
    const store = makeStore()
    const raw = ["k", "a raw key of some length", "a raw key of some lengti"].map((key) => [bytes(key), bytes("D\x01")])
    yield* store.put("write", raw)
    yield* store.put("lock", raw)
    yield* store.versions(bytes("z"), [10, 20])
    yield* store.start({})
    yield* store.setSafePoint(2n ** 64n - 1n)
    expect([store.count("write"), store.count("lock")]).toEqual([4, 3])
    expect(store.reports.at(-1).ranges).toMatchObject([{ safeTs: 1_000_000n << 18n }])
  }))

test("a keyspace with its own safe point is collected and refused by that one, and its reads do not hold the cluster's", () =>
  run(function* () {
    const store = makeStore()
    for (const id of [1, 2]) yield* store.versions(inKeyspace(id, "k"), [10, 20, 30])
    store.points = [
      { keyspaceId: KEYSPACE_ID_NONE, ts: 35n },
      { keyspaceId: 1, ts: 25n }
    ]
    const storage = yield* store.start({ apiVersion: "V2" })
    yield* TestClock.adjust("2 seconds")
    expect(store.count("write")).toBe(3)
    const context = kvrpcpb.Context.create({ regionId: 1, regionEpoch: { confVer: 1, version: 1 }, apiVersion: 2 })
    const isRefused = (method, fields) =>
      Effect.callback((resume) =>
        storage.run(commandOf(method), method.request.create({ context, ...fields }), 0, ({ error }) =>
          resume(Effect.succeed(error?.abort.includes("garbage collected") ?? false))
        )
      )
    const get = (id, version) => isRefused(KvGet, { key: inKeyspace(id, "k"), version })
    const scanTo = (id) =>
      isRefused(KvScan, { startKey: inKeyspace(1, ""), endKey: keyspaceEnd("txn", id), version: 25n })
    expect([yield* get(1, 24n), yield* get(1, 25n), yield* get(2, 34n), yield* get(2, 35n)]).toEqual([
      true,
      false,
      true,
      false
    ])
    expect([yield* scanTo(1), yield* scanTo(2)]).toEqual([false, true])
    yield* TestClock.adjust("1 second")
    expect(store.reports.at(-1).uses.map(({ ts }) => ts)).toEqual([35n])
  }))

test("runs that close at once share the cleaning of versions and of expired values, each a bounded part", () =>
  run(function* () {
    const store = makeStore()
    const names = Array.from({ length: 200 }, (_, i) => `${1_000 + i}`)
    // Only the end has garbage, so runs that all began at the first key would never reach it.
    for (const name of names) yield* store.versions(inKeyspace(0, name), name < "1190" ? [10] : [10, 20])
    const rawKey = (name) => encodeMemcomparable(concatBytes(keyspacePrefix("raw", 0), bytes(name)))
    yield* store.put(
      "default",
      names.map((name) => [rawKey(name), encodeRawValue("V2", bytes("v"), name < "1190" ? 0 : 5)])
    )
    store.points = [{ keyspaceId: KEYSPACE_ID_NONE, ts: 25n }]
    const left = []
    for (let runs = 0; runs < 12; runs++) {
      let nowMs = 0
      // Each look at the clock takes a millisecond.
      yield* Effect.scoped(store.start({ apiVersion: "V2", scanSliceEntries: 8, cleanAtCloseMs: 20 }, () => nowMs++))
      left.push(store.count("write"))
    }
    expect([left[0], left.at(-1), store.count("default")]).toEqual([210, 200, 190])
  }))

test("a leader is confirmed only by a majority of voters that are in its term and know it", () =>
  run(function* () {
    const peers = [1, 2, 3, 4].map((id) => metapb.Peer.create({ id, storeId: id, role: id === 4 ? 1 : 0 }))
    const leader = { region: { ...wholeRegion(), peers }, peerId: 1, leaderPeerId: 1, term: 5 }
    const isConfirmed = (others) => {
      const call = (id, _, request) => Effect.succeed(checkLeader({ region: () => others[id] }, request))
      return Effect.map(confirmLeaders({ call }, [leader], 1n), ({ length }) => length === 1)
    }
    const split = { ...leader.region, regionEpoch: { confVer: 1, version: 2 } }
    expect(yield* isConfirmed({ 2: leader })).toBe(true)
    for (const other of [{ term: 6 }, { leaderPeerId: 0 }, { region: split }, { damage: "bad" }]) {
      expect(yield* isConfirmed({ 2: { ...leader, ...other }, 4: leader })).toBe(false)
    }
    const withSilentStore = (id, _, request) =>
      id === 2 ? Effect.never : Effect.succeed(checkLeader({ region: () => leader }, request))
    expect(yield* confirmLeaders({ call: withSilentStore }, [leader], 1n)).toEqual([leader])
  }))

test("the oldest timestamp of a period holds the safe point for a life time after the last use", () => {
  const uses = new RecentUses()
  uses.note(50n, 0, 800)
  uses.note(30n, 10, 800)
  uses.note(40n, 20, 800)
  expect(uses.note(undefined, 819, 800)).toEqual([{ ts: 30n, ageMs: 799 }])
  expect(uses.note(undefined, 820, 800)).toEqual([])
})
