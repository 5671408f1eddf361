import { describe, expect, test } from "bun:test"
import { composeTimestamp, etcdserverpb, pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import type { SchedulerError } from "../../src/common/SchedulerError.ts"
import type { SchedulerServiceShape } from "../../src/contract/SchedulerService.ts"
import { nullKeyspaceId } from "../../src/keyspaces/Keyspaces.ts"
import { bootstrap, bytes, MemoryDisk, refusalOf, run, startScheduler } from "../support.ts"

const forever = 2n ** 63n - 1n
const local = { global: false }
const timestampAt = (unixMs: number): bigint => composeTimestamp(unixMs, 0)
const inWorld = <A, E>(body: (service: SchedulerServiceShape) => Effect.Effect<A, E>, unixMs = 0) =>
  run(
    Effect.gen(function* () {
      yield* TestClock.setTime(unixMs)
      const { service } = yield* startScheduler(new MemoryDisk(), { haltScheduling: true })
      yield* bootstrap(service)
      return yield* body(service)
    })
  )

test("UpdateGCSafePoint: never falls; returns the current one; the txn safe point is never below it", () =>
  inWorld(
    (service) =>
      Effect.gen(function* () {
        const answers = []
        for (const ts of [0n, 5n, 3n, 2n ** 63n]) answers.push(yield* service.updateGcSafePoint(ts))
        expect(answers).toEqual([0n, 5n, 5n, 2n ** 63n])
        expect((yield* service.getGcState(undefined)).txnSafePoint).toBe(2n ** 63n)
      }),
    2 ** 45
  ))

const raises: ReadonlyArray<
  [string, (service: SchedulerServiceShape, ts: bigint) => Effect.Effect<unknown, SchedulerError>]
> = [
  ["UpdateGCSafePoint", (service, ts) => service.updateGcSafePoint(ts)],
  ["AdvanceTxnSafePoint", (service, ts) => service.advanceTxnSafePoint(ts)],
  ["UpdateServiceGCSafePoint", (service, ts) => service.updateServiceGcSafePoint("gc_worker", forever, ts)]
]
test.each(raises)("%s: a safe point more than a minute in the future is refused, and changes nothing", (_, raise) =>
  inWorld(
    (service) =>
      Effect.gen(function* () {
        for (const ts of [timestampAt(1_060_001), 2n ** 64n - 1n]) {
          const { message, reason } = yield* refusalOf(raise(service, ts))
          expect(reason).toBe("refused")
          expect(message).toContain(`the safe point ${ts} is in the future`)
        }
        expect(yield* service.getGcState(undefined)).toMatchObject({ txnSafePoint: 0n, gcSafePoint: 0n })
        yield* raise(service, timestampAt(1_060_000))
        expect((yield* service.getGcState(undefined)).txnSafePoint).toBe(timestampAt(1_060_000))
      }),
    1_000_000
  )
)

test("an allocated timestamp is a valid safe point, even after the clock is set back and the scheduler restarts", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      yield* TestClock.setTime(3_600_000)
      const first = yield* startScheduler(disk, { haltScheduling: true })
      yield* bootstrap(first.service)
      const given = timestampAt((yield* first.service.tso(1)).physical)
      yield* first.stop
      yield* TestClock.setTime(0)
      const { service } = yield* startScheduler(disk, { haltScheduling: true })
      expect(yield* service.updateGcSafePoint(given)).toBe(given)
    })
  ))

test("LoadGCSafePoint: safe points, services and barriers survive a crash", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const first = yield* startScheduler(disk, { haltScheduling: true })
      yield* bootstrap(first.service)
      yield* first.service.advanceTxnSafePoint(90n)
      yield* first.service.advanceGcSafePoint(70n)
      yield* first.service.updateServiceGcSafePoint("cdc/1", 100n, 91n)
      yield* first.service.setGcBarrier("br", 95n, forever, local)
      yield* first.service.setGcBarrier("all", 99n, 10n, { global: true })
      disk.crash()
      const { service } = yield* startScheduler(disk, { haltScheduling: true })
      expect(yield* service.gcSafePoint).toBe(70n)
      const state = yield* service.getGcState(undefined)
      expect([state.txnSafePoint, state.gcSafePoint]).toEqual([90n, 70n])
      expect(state.gcBarriers).toEqual([
        { barrierId: "br", barrierTs: 95n, ttlSeconds: forever },
        { barrierId: "cdc/1", barrierTs: 91n, ttlSeconds: 100n }
      ])
      expect((yield* service.globalGcBarriers).map(({ barrierId }) => barrierId)).toEqual(["all"])
      expect((yield* service.serviceSafePoints).map(({ serviceId }) => serviceId)).toEqual([
        "gc_worker",
        "br",
        "cdc/1",
        "all"
      ])
    })
  ))

describe("UpdateServiceGCSafePoint", () => {
  const update = (service: SchedulerServiceShape, id: string, ttl: bigint, ts: bigint) =>
    Effect.map(service.updateServiceGcSafePoint(id, ttl, ts), (answer) => [answer.serviceId, answer.minSafePoint])

  test("gc_worker raises the txn safe point up to the lowest barrier, and the answer names the limiting service", () =>
    inWorld((service) =>
      Effect.gen(function* () {
        expect(yield* update(service, "gc_worker", forever, 50n)).toEqual(["gc_worker", 50n])
        expect(yield* update(service, "cdc", 10n, 60n)).toEqual(["gc_worker", 50n])
        expect(yield* update(service, "gc_worker", forever, 100n)).toEqual(["cdc", 60n])
        const state = yield* service.getGcState(undefined)
        expect([state.txnSafePoint, state.gcBarriers.map(({ barrierId }) => barrierId)]).toEqual([60n, ["cdc"]])
        expect(yield* update(service, "gc_worker", forever, 0n)).toEqual(["gc_worker", 60n])
        yield* TestClock.adjust(11_000)
        expect(yield* update(service, "gc_worker", forever, 100n)).toEqual(["gc_worker", 100n])
        expect((yield* refusalOf(service.updateServiceGcSafePoint("gc_worker", 10n, 300n))).reason).toBe("refused")
      })
    ))

  test("a service below the txn safe point is not stored, and the answer is above what it asked for", () =>
    inWorld((service) =>
      Effect.gen(function* () {
        // A newer client does not use service safe points.
        yield* service.advanceTxnSafePoint(100n)
        expect(yield* update(service, "late", 10n, 40n)).toEqual(["gc_worker", 100n])
        expect((yield* service.serviceSafePoints).map(({ serviceId }) => serviceId)).toEqual(["gc_worker"])
        yield* update(service, "cdc", 10n, 200n)
        yield* update(service, "native_br", 10n, 300n)
        expect((yield* service.serviceSafePoints).map(({ serviceId }) => serviceId)).toEqual([
          "gc_worker",
          "cdc",
          "native_br"
        ])
        expect((yield* service.globalGcBarriers).map(({ barrierId }) => barrierId)).toEqual(["native_br"])
        yield* update(service, "cdc", 0n, 0n)
        yield* update(service, "native_br", 0n, 0n)
        expect((yield* service.serviceSafePoints).map(({ serviceId }) => serviceId)).toEqual(["gc_worker"])
      })
    ))
})

describe("GC state", () => {
  test("AdvanceTxnSafePoint: never falls, and is limited by barriers, which the answer names", () =>
    inWorld((service) =>
      Effect.gen(function* () {
        expect(yield* service.advanceTxnSafePoint(10n)).toEqual({
          oldTxnSafePoint: 0n,
          newTxnSafePoint: 10n,
          blockerDescription: ""
        })
        yield* service.setGcBarrier("br", 20n, 10n, local)
        const held = yield* service.advanceTxnSafePoint(30n)
        expect([held.newTxnSafePoint, held.blockerDescription]).toEqual([20n, "barrier br at 20"])
        expect((yield* refusalOf(service.advanceTxnSafePoint(15n))).reason).toBe("refused")
        expect((yield* service.deleteGcBarrier("br", local))?.barrierTs).toBe(20n)
        expect(yield* service.deleteGcBarrier("br", local)).toBeUndefined()
        expect((yield* service.advanceTxnSafePoint(30n)).newTxnSafePoint).toBe(30n)
      })
    ))

  test("AdvanceTxnSafePoint does not pass the oldest transaction that a TiDB server has reported to etcd", () =>
    inWorld((service) =>
      Effect.gen(function* () {
        const report = (server: string, value: string) =>
          service.etcd
            .put(
              etcdserverpb.PutRequest.create({ key: bytes(`/tidb/server/minstartts/${server}`), value: bytes(value) })
            )
            .pipe(Effect.orDie)
        yield* report("one", "25")
        yield* report("two", "20")
        yield* report("idle", "0")
        const held = yield* service.advanceTxnSafePoint(30n)
        expect([held.newTxnSafePoint, held.blockerDescription]).toEqual([20n, "transaction of TiDB server two at 20"])
        yield* report("two", "5")
        expect((yield* service.advanceTxnSafePoint(30n)).newTxnSafePoint).toBe(20n)
        yield* report("two", "x")
        expect((yield* refusalOf(service.advanceTxnSafePoint(30n))).message).toContain("not a timestamp")
      })
    ))

  test("gc_worker cannot be a barrier", () =>
    inWorld((service) =>
      Effect.gen(function* () {
        expect((yield* refusalOf(service.setGcBarrier("gc_worker", 5n, 5n, local))).reason).toBe("refused")
        expect((yield* refusalOf(service.deleteGcBarrier("gc_worker", local))).reason).toBe("refused")
      })
    ))

  test("barriers expire, global barriers count too, and a barrier below the txn safe point is rejected", () =>
    inWorld((service) =>
      Effect.gen(function* () {
        yield* service.setGcBarrier("g", 20n, 5n, { global: true })
        expect((yield* service.advanceTxnSafePoint(30n)).blockerDescription).toBe("global barrier g at 20")
        yield* TestClock.adjust(6_000)
        expect((yield* service.advanceTxnSafePoint(30n)).newTxnSafePoint).toBe(30n)
        expect((yield* refusalOf(service.setGcBarrier("x", 29n, 5n, local))).message).toContain("behind")
        expect((yield* refusalOf(service.setGcBarrier("x", 31n, 0n, local))).reason).toBe("refused")
      })
    ))

  test("AdvanceGCSafePoint: never falls, and is never above the txn safe point", () =>
    inWorld((service) =>
      Effect.gen(function* () {
        yield* service.advanceTxnSafePoint(30n)
        expect((yield* refusalOf(service.advanceGcSafePoint(31n))).message).toContain("txn safe point 30")
        expect(yield* service.advanceGcSafePoint(25n)).toEqual({ oldGcSafePoint: 0n, newGcSafePoint: 25n })
        expect((yield* refusalOf(service.advanceGcSafePoint(24n))).reason).toBe("refused")
      })
    ))

  test("GetGCState: the answer contains the requested scope, or the default one", () =>
    inWorld((service) =>
      Effect.gen(function* () {
        const keyspaceScope = pdpb.KeyspaceScope.create({ keyspace: { case: "keyspaceId", value: 7 } })
        expect((yield* service.getGcState(keyspaceScope)).keyspaceScope).toEqual(keyspaceScope)
        expect((yield* service.getGcState(undefined)).keyspaceScope?.keyspace).toEqual({
          case: "keyspaceId",
          value: nullKeyspaceId
        })
      })
    ))

  test("two raises at the same time: the lower one cannot undo the higher", () =>
    inWorld((service) =>
      Effect.gen(function* () {
        yield* Effect.all(
          [service.updateGcSafePoint(50n), service.updateGcSafePoint(40n), service.updateGcSafePoint(60n)],
          {
            concurrency: 3
          }
        )
        expect(yield* service.gcSafePoint).toBe(60n)
      })
    ))
})
