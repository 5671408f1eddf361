import { expect, test } from "bun:test"
import { Engine } from "@reefkv/engine"
import { MemoryEngine } from "@reefkv/engine-memory"
import { composeTimestamp, etcdserverpb } from "@reefkv/wire"
import { Effect } from "effect"
import { SAVED_SAFE_POINT_KEY } from "../../src/gc/savedSafePoint.ts"
import { makeCommandLog } from "../../src/records/persist.ts"
import { makeScheduler } from "../../src/Scheduler.ts"
import { bootstrap, bytes, MemoryDisk, run } from "../support.ts"

const key = bytes(SAVED_SAFE_POINT_KEY)
const put = (service, value) => service.etcd.put(etcdserverpb.PutRequest.create({ key, value: bytes(String(value)) }))
/** The txn safe point, and the text of its etcd key. */
const both = Effect.fnUntraced(function* (service) {
  const { kvs } = yield* service.etcd.range(etcdserverpb.RangeRequest.create({ key }))
  return [(yield* service.getGcState(undefined)).txnSafePoint, new TextDecoder().decode(kvs[0]?.value)]
})

/** Gives the body a way to start a scheduler, its engine, and the number of the engine's writes. */
const onEngine = (body) =>
  run(
    Effect.gen(function* () {
      const engine = yield* Engine
      let writes = 0
      const write = (batch, options) => {
        writes++
        return engine.write(batch, options)
      }
      const start = makeScheduler({ config: { haltScheduling: true } }).pipe(
        Effect.provideService(Engine, { ...engine, write })
      )
      yield* Effect.scoped(Effect.flatMap(start, bootstrap))
      yield* Effect.gen(() => body({ start, engine, writes: () => writes }))
    }).pipe(Effect.provide(MemoryEngine.layer({ disk: new MemoryDisk() })))
  )

test.each([
  ["UpdateGCSafePoint", (service) => service.updateGcSafePoint(9n)],
  ["AdvanceTxnSafePoint", (service) => service.advanceTxnSafePoint(9n)],
  ["UpdateServiceGCSafePoint", (service) => service.updateServiceGcSafePoint("gc_worker", 2n ** 63n - 1n, 9n)],
  ["a put of the key", (service) => put(service, 9)]
])("%s changes the txn safe point and its etcd key with one write", (_, raise) =>
  onEngine(function* ({ engine, start, writes }) {
    const service = yield* start
    // The first update by a client also records that a client controls the safe point.
    yield* service.updateGcSafePoint(1n)
    const before = writes()
    yield* raise(service)
    expect(writes() - before).toBe(1)
    expect(yield* both(service)).toEqual([9n, "9"])
    const stored = yield* makeCommandLog(engine).load
    expect([stored.txnSafePoint, stored.etcd.revisions.at(-1).changes[0].value]).toEqual([9n, bytes("9")])
  })
)

test.each([
  ["in the future", composeTimestamp(Date.UTC(2100), 0), "is in the future"],
  ["above a barrier", 21, "cannot advance to 21: barrier backup at 20"],
  ["no timestamp", "soon", "must be a timestamp"]
])("a put of a safe point that is %s is refused, and writes nothing", (_, value, message) =>
  onEngine(function* ({ start, writes }) {
    const service = yield* start
    yield* put(service, 9)
    yield* service.setGcBarrier("backup", 20n, 60n, { global: false })
    const before = writes()
    expect((yield* Effect.flip(put(service, value))).message).toContain(message)
    expect(writes()).toBe(before)
    expect(yield* both(service)).toEqual([9n, "9"])
  })
)

test("a put that etcd refuses does not advance the safe point, and a lower value does not lower the key", () =>
  onEngine(function* ({ engine, start }) {
    const service = yield* start
    yield* put(service, 9)
    const leased = service.etcd.put(etcdserverpb.PutRequest.create({ key, value: bytes("12"), lease: 5n }))
    expect((yield* Effect.flip(leased)).reason).toBe("leaseNotFound")
    expect((yield* makeCommandLog(engine).load).txnSafePoint).toBe(9n)
    yield* put(service, 3)
    expect(yield* both(service)).toEqual([9n, "9"])
  }))

test("data with the record of the txn safe point but without its etcd key gets the key at the start", () =>
  onEngine(function* ({ engine, start }) {
    yield* makeCommandLog(engine).write([{ type: "txnSafePoint", ts: 9n }], { sync: true })
    const service = yield* start
    expect(yield* both(service)).toEqual([9n, "9"])
    expect(service.etcd.revision()).toBe(2)
  }))
