/** The cluster advances its safe point by itself: when, how far, and which clients may advance it too. */
import { expect, test } from "bun:test"
import { Engine } from "@reefkv/engine"
import { MemoryEngine } from "@reefkv/engine-memory"
import { composeTimestamp, EMPTY, etcdserverpb, KEYSPACE_ID_NONE, pdpb, physicalMsOf } from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"
import { TestClock } from "effect/testing"
import * as fc from "fast-check"
import { reportIntervalMs } from "../../src/gc/AutomaticGc.ts"
import { SAVED_SAFE_POINT_KEY } from "../../src/gc/savedSafePoint.ts"
import { TimestampRanges } from "../../src/gc/TimestampRanges.ts"
import { isRisk } from "../../src/problems/machineRisks.ts"
import { makeScheduler } from "../../src/Scheduler.ts"
import { bootstrap, bytes, MemoryDisk, makeStore, refusalOf, run } from "../support.ts"

const minute = 60_000
const hour = 60 * minute
const beganMs = 1_000 * hour
const at = (minutes) => composeTimestamp(beganMs + minutes * minute, 0)
const put = (key, value, more = {}) =>
  etcdserverpb.PutRequest.create({ key: bytes(key), value: bytes(String(value)), ...more })
const scopeOf = (value) => pdpb.KeyspaceScope.create({ keyspace: { case: "keyspaceId", value } })

/** A scheduler with one store. Its time passes while it is stopped, so that no timers run for hours. */
const inCluster = (body) =>
  run(
    Effect.gen(function* () {
      const engine = yield* Engine
      let scope: Scope.Closeable | undefined
      const cluster = {
        minutes: 0,
        service: undefined,
        restartAt: Effect.fnUntraced(function* (minutes, config = {}) {
          if (scope !== undefined) yield* Scope.close(scope, Exit.void)
          cluster.minutes = minutes
          yield* TestClock.setTime(beganMs + minutes * minute)
          scope = yield* Scope.make()
          cluster.service = yield* Scope.provide(makeScheduler({ config: { haltScheduling: true, ...config } }), scope)
          // The first timestamp brings the scheduler's time up to the clock.
          yield* cluster.service.tso(1)
          return cluster.service
        }),
        /** Sends a store's report, and returns the scheduler's GC orders. */
        report: ({ safeTs = at(cluster.minutes), storeId = cluster.storeId, uses = [] } = {}) =>
          cluster.service.reportResolvedTs(storeId, safeTs, {
            ranges: [{ startKey: EMPTY, endKey: EMPTY, resolvedTs: safeTs, safeTs }],
            uses,
            intervalMs: 1_000
          }),
        /** Sends a report, and returns the safe point in minutes since the cluster was created. */
        safePoint: (report) =>
          Effect.map(Effect.andThen(cluster.report(report), cluster.service.gcSafePoint), (ts) =>
            ts === 0n ? "none" : Math.round((physicalMsOf(ts) - beganMs) / minute)
          ),
        problems: () =>
          Effect.map(cluster.service.problems, (all) => all.filter(({ text }) => text.startsWith("old versions")))
      }
      cluster.storeId = (yield* bootstrap(yield* cluster.restartAt(0))).storeId
      yield* Effect.gen(() => body(cluster, engine))
      yield* Scope.close(scope, Exit.void)
    }).pipe(Effect.provide(MemoryEngine.layer({ disk: new MemoryDisk() })))
  )

test("a new cluster keeps ten minutes of history, or more if locks, reads or barriers hold the safe point", () =>
  inCluster(function* (c) {
    yield* c.restartAt(9)
    expect(yield* c.safePoint()).toBe("none")
    const service = yield* c.restartAt(60)
    expect(yield* c.safePoint({ safeTs: at(20) })).toBe(20)
    yield* service.setGcBarrier("backup", at(25), 600n, { global: false })
    expect(yield* c.safePoint({ uses: [{ ts: at(30), ageMs: 0 }] })).toBe(25)
    yield* service.deleteGcBarrier("backup", { global: false })
    expect(yield* c.safePoint()).toBe(30)
    expect(yield* c.report()).toMatchObject({ lifeTimeMs: 10 * minute, isImmediate: true })
    // A shorter life time also shortens the holds of earlier reads.
    yield* service.updateConfig({ gcLifeTimeMs: 1_000 })
    yield* TestClock.adjust(4_000)
    expect(yield* c.safePoint()).toBe(60)
    expect(yield* c.problems()).toEqual([])
  }))

test("the stores of a large cluster report less often, but several times before they count as silent", () => {
  expect([1, 10_000, 200_000, 5_000_000].map(reportIntervalMs)).toEqual([0, 1_000, 20_000, 30_000])
})

test.each([0, -1, 0.5])("a life time of %p is refused, and nothing changes", (gcLifeTimeMs) =>
  inCluster(function* ({ service }) {
    expect((yield* refusalOf(service.updateConfig({ gcLifeTimeMs }))).message).toContain("gcLifeTimeMs must be")
    expect(yield* service.config).toMatchObject({ gcLifeTimeMs: 10 * minute, gcMode: "default" })
  })
)

test("reads hold the safe point for a day at most, and the status says so", () =>
  inCluster(function* (c) {
    yield* c.restartAt(30 * 60)
    expect(yield* c.safePoint({ uses: [{ ts: at(1), ageMs: 0 }] })).toBe(6 * 60 - 10)
    expect(yield* c.problems()).toMatchObject([{ kind: "safe-point-stands", advice: expect.stringContaining("reads") }])
  }))

test("a running store that does not report, like one of an earlier release, holds back the safe point", () =>
  inCluster(function* (c) {
    const service = yield* c.restartAt(600)
    yield* service.putStore(makeStore(100))
    yield* service.storeHeartbeat(pdpb.StoreStats.create({ storeId: 100 }))
    expect(yield* c.safePoint()).toBe("none")
    expect((yield* c.report()).isImmediate).toBe(false)
    expect((yield* service.collection).heldBy).toEqual({ kind: "stores", storeIds: [100] })
    expect(yield* c.safePoint({ storeId: 100 })).toBe(590)
  }))

test.each([
  ["a setting of the process", (c) => c.restartAt(601, { gcLifeTimeMs: 10 * minute })],
  [
    "a change at run time",
    (c) => Effect.flatMap(c.restartAt(601), (s) => s.updateConfig({ gcLifeTimeMs: 10 * minute }))
  ]
])("a cluster of an earlier release keeps its history, says so, and is healthy, until %s", (_, setLifeTime) =>
  inCluster(function* (c) {
    yield* c.service.deleteRecord("gc/automatic")
    yield* c.restartAt(600)
    expect(yield* c.safePoint()).toBe("none")
    expect((yield* c.report()).lockTs).toBe(0n)
    expect((yield* c.problems()).map((problem) => [problem.kind, isRisk(problem)])).toEqual([["history-kept", true]])
    yield* setLifeTime(c)
    expect(yield* c.safePoint()).toBe(591)
    expect(yield* c.problems()).toEqual([])
  })
)

test.each([
  ["UpdateGCSafePoint", (service) => service.updateGcSafePoint(at(5))],
  ["AdvanceTxnSafePoint", (service) => Effect.ignore(service.advanceTxnSafePoint(at(5)))],
  ["the service gc_worker", (service) => service.updateServiceGcSafePoint("gc_worker", 2n ** 63n - 1n, at(5))],
  ["a put of the etcd key", (service) => service.etcd.put(put(SAVED_SAFE_POINT_KEY, at(5)))],
  ["a TiDB that has not moved it yet", (service) => service.etcd.put(put("/tidb/server/info/1", "{}"))]
])("%s stops automatic GC until the life time is set, even with a target below the safe point", (_, move) =>
  inCluster(function* (c) {
    yield* c.restartAt(30)
    expect(yield* c.safePoint()).toBe(20)
    yield* move(c.service)
    yield* c.restartAt(60)
    expect(yield* c.safePoint()).toBe(20)
    expect(yield* c.problems()).toEqual([])
    yield* c.service.etcd.deleteRange(etcdserverpb.DeleteRangeRequest.create({ key: bytes("/tidb/server/info/1") }))
    yield* c.restartAt(48 * 60)
    expect(yield* c.safePoint()).toBe(20)
    expect(yield* c.problems()).toMatchObject([{ kind: "safe-point-stands" }])
    yield* c.service.updateConfig({ gcLifeTimeMs: hour })
    expect(yield* c.safePoint()).toBe(47 * 60)
  })
)

test("a query of the safe point, a backup and a refused move do not stop automatic GC", () =>
  inCluster(function* (c) {
    const service = yield* c.restartAt(30)
    yield* service.updateGcSafePoint(0n)
    yield* service.updateServiceGcSafePoint("reefkv-backup-1", 60n, at(29))
    yield* refusalOf(service.updateGcSafePoint(at(9_000)))
    expect(yield* c.safePoint()).toBe(20)
  }))

test("a keyspace with its own GC has its own safe points, barriers and etcd key; global barriers hold it too", () =>
  inCluster(function* (c) {
    yield* c.service.keyspaces.create("own", new Map([["gc_management_type", "keyspace_level"]]))
    yield* c.service.keyspaces.create("unified", new Map())
    let service = yield* c.restartAt(60)
    yield* service.setGcBarrier("cdc", at(7), 6_000n, { global: false, keyspaceId: 1 })
    expect((yield* service.advanceTxnSafePoint(at(9), 1)).newTxnSafePoint).toBe(at(7))
    yield* service.advanceGcSafePoint(at(6), 1)
    expect((yield* refusalOf(service.advanceTxnSafePoint(at(9), 2))).message).toContain("no safe points of its own")
    service = yield* c.restartAt(70)
    expect(yield* c.safePoint()).toBe(60)
    expect((yield* c.report()).safePoints.map(({ keyspaceId }) => keyspaceId)).toEqual([KEYSPACE_ID_NONE, 1])
    expect(yield* service.getGcState(scopeOf(1))).toMatchObject({
      isKeyspaceLevelGc: true,
      txnSafePoint: at(7),
      gcSafePoint: at(6),
      gcBarriers: [{ barrierId: "cdc" }]
    })
    expect((yield* service.getGcState(scopeOf(2))).isKeyspaceLevelGc).toBe(false)
    yield* service.deleteGcBarrier("cdc", { global: false, keyspaceId: 1 })
    yield* service.updateServiceGcSafePoint("reefkv-backup-1", 60n, at(65))
    const key = `/keyspaces/tidb/1${SAVED_SAFE_POINT_KEY}`
    expect((yield* refusalOf(service.etcd.put(put(key, at(66))))).message).toContain("global barrier reefkv-backup-1")
    yield* service.etcd.put(put(key, at(64)))
    expect((yield* service.getGcState(scopeOf(1))).txnSafePoint).toBe(at(64))
  }))

test("a keyspace with its own GC from an earlier release begins at the cluster's safe point", () =>
  inCluster(function* (c) {
    yield* c.service.keyspaces.create("own", new Map([["gc_management_type", "keyspace_level"]]))
    for (const name of ["safe-point", "txn-safe-point"]) yield* c.service.deleteRecord(`gc/keyspace/1/${name}`)
    yield* c.service.updateGcSafePoint(at(-5))
    yield* (yield* c.restartAt(10)).updateGcSafePoint(at(5))
    expect((yield* (yield* c.restartAt(20)).getGcState(scopeOf(1))).gcSafePoint).toBe(at(-5))
  }))

test("only a plain put changes the etcd key of the safe point", () =>
  inCluster(function* ({ service }) {
    const { etcd } = service
    yield* etcd.put(put(SAVED_SAFE_POINT_KEY, 9))
    const { id: lease } = yield* etcd.leaseGrant(etcdserverpb.LeaseGrantRequest.create({ ttl: 5n }))
    const range = etcdserverpb.DeleteRangeRequest.create({ key: bytes("/tidb/"), rangeEnd: bytes("/tidb0") })
    const txnOf = (request) => etcdserverpb.TxnRequest.create({ failure: [{ request }] })
    const lower = txnOf({ case: "requestPut", value: put(SAVED_SAFE_POINT_KEY, 1) })
    for (const change of [
      etcd.deleteRange(range),
      etcd.txn(lower),
      etcd.txn(txnOf({ case: "requestTxn", value: lower })),
      etcd.txn(txnOf({ case: "requestDeleteRange", value: range })),
      etcd.put(put(SAVED_SAFE_POINT_KEY, 10, { lease }))
    ]) {
      expect((yield* refusalOf(change)).message).toContain("is a safe point")
    }
    const { kvs } = yield* etcd.range(etcdserverpb.RangeRequest.create({ key: bytes(SAVED_SAFE_POINT_KEY) }))
    expect(kvs.map(({ value }) => value)).toEqual([bytes("9")])
  }))

test("ranges that are not in order are refused", () =>
  inCluster(function* ({ service, storeId }) {
    const range = { startKey: bytes("a"), endKey: bytes("c"), resolvedTs: 1n, safeTs: 1n }
    const report = { ranges: [range, { ...range, startKey: bytes("b") }], uses: [], intervalMs: 1 }
    expect((yield* refusalOf(service.reportResolvedTs(storeId, 1n, report))).message).toContain("not in order")
  }))

test("property: the lowest timestamp of ranges is that of the key whose highest report is the lowest", async () => {
  const keys = 8
  const keyOf = (i) => (i === 0 || i === keys ? EMPTY : Uint8Array.of(i))
  // A timestamp for each key, or 0 for none. Adjacent keys with equal timestamps above 2 form one range.
  const report = fc.array(fc.integer({ min: 0, max: 5 }), { minLength: keys, maxLength: keys })
  await fc.assert(
    fc.property(fc.array(report, { maxLength: 8 }), (reports) => {
      const all = new TimestampRanges()
      const model = new Array(keys).fill(0)
      for (const one of reports) {
        const ranges = []
        for (const [i, ts] of one.entries()) {
          model[i] = Math.max(model[i], ts)
          if (ts > 2 && one[i - 1] === ts) ranges.at(-1).endKey = keyOf(i + 1)
          else if (ts > 0) ranges.push({ startKey: keyOf(i), endKey: keyOf(i + 1), ts: BigInt(ts) })
        }
        all.raise(ranges, ({ ts }) => ts)
        const lowest = Math.min(...model)
        expect(all.lowest).toEqual({ start: keyOf(model.indexOf(lowest)), ts: BigInt(lowest) })
      }
    }),
    { numRuns: 300 }
  )
})
