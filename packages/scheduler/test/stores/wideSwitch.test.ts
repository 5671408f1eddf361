/** The switch for wide values: when it goes on, and which stores it refuses. */
import { expect, test } from "bun:test"
import { metapb, RELEASE } from "@reefkv/wire"
import { Effect } from "effect"
import {
  heartbeatOf,
  MemoryDisk,
  makePeer,
  makeRegion,
  makeStore,
  refusalOf,
  run,
  startScheduler,
  statsOf
} from "../support.ts"

const old = "0.14.0"
const storeOf = (id: number, gitHash: string, ofRun = {}) =>
  makeStore(id, { gitHash, apiVersion: "V1", run: metapb.StoreRun.create({ id, ...ofRun }) })
const regionOn = (start: string, end: string, ...storeIds: Array<number>) =>
  makeRegion(start === "" ? 10 : 20, start, end, {
    peers: storeIds.map((id) => makePeer(100 * start.length + 50 + id, id))
  })
const isOn = (service) => Effect.map(service.storeHeartbeat(statsOf(1)), ({ hasWideValues }) => hasWideValues)

const expectRefusal = Effect.fnUntraced(function* (service) {
  for (const ofRun of [{}, { isProbe: true }]) {
    const { message } = yield* refusalOf(service.putStore(storeOf(9, old, ofRun)))
    expect(message).toStartWith("store 9 at store-9:20160 runs ReefKV 0.14.0, which cannot read the data")
  }
})

test("a new cluster has the switch from its start, and after a restart", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const first = yield* startScheduler(disk)
      yield* first.service.bootstrap(storeOf(1, RELEASE), regionOn("", "", 1))
      yield* expectRefusal(first.service)
      yield* first.stop
      yield* expectRefusal((yield* startScheduler(disk)).service)
    })
  ))

test.each([
  ["is upgraded", (service) => service.putStore(storeOf(2, RELEASE))],
  ["is removed", (service) => service.removeStore(2, { force: true })]
])("the switch waits for a stopped store of 0.14, until that %s", (_, end) =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const { service, stop } = yield* startScheduler(disk)
      yield* service.bootstrap(storeOf(1, old), regionOn("", "", 1))
      yield* service.regionHeartbeat(heartbeatOf(regionOn("", "", 1)))
      yield* service.putStore(storeOf(2, old))
      yield* service.putStore(storeOf(1, RELEASE))
      expect(yield* isOn(service)).toBe(false)
      yield* end(service)
      expect(yield* isOn(service)).toBe(true)
      expect((yield* service.getStore(1)).store.run.hasWideValues).toBe(true)
      yield* stop
      yield* expectRefusal((yield* startScheduler(disk)).service)
    })
  )
)

test("a scheduler that has lost its records waits until it knows the stores of all keys", () =>
  run(
    Effect.gen(function* () {
      const { service } = yield* startScheduler(new MemoryDisk(), {}, { clusterId: 7n, isRecovery: true })
      yield* service.putStore(storeOf(1, RELEASE))
      expect(yield* isOn(service)).toBe(false)
      yield* service.regionHeartbeat(heartbeatOf(regionOn("", "m", 1)))
      expect(yield* isOn(service)).toBe(false)
      yield* service.regionHeartbeat(heartbeatOf(regionOn("m", "", 1, 2)))
      expect(yield* isOn(service)).toBe(false)
      yield* service.putStore(storeOf(2, RELEASE))
      expect(yield* isOn(service)).toBe(true)
    })
  ))

test("saved regions may be an older copy, so the switch waits for their reports", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const first = yield* startScheduler(disk)
      yield* first.service.bootstrap(storeOf(1, old), regionOn("", "", 1))
      yield* first.stop
      const { service } = yield* startScheduler(disk)
      yield* service.putStore(storeOf(1, RELEASE))
      expect(yield* isOn(service)).toBe(false)
    })
  ))

test("a store that has the switch brings it back, and a store of 0.14 that has joined meanwhile counts as down", () =>
  run(
    Effect.gen(function* () {
      const { service } = yield* startScheduler(new MemoryDisk(), {}, { clusterId: 7n, isRecovery: true })
      yield* service.putStore(storeOf(2, old))
      yield* service.putStore(storeOf(1, RELEASE, { hasWideValues: true }))
      yield* expectRefusal(service)
      expect((yield* refusalOf(service.storeHeartbeat(statsOf(2)))).reason).toBe("refused")
    })
  ))

test("stores of TiKV never get the switch", () =>
  run(
    Effect.gen(function* () {
      const { service } = yield* startScheduler(new MemoryDisk())
      yield* service.bootstrap(makeStore(1, { deployPath: "/bin", gitHash: "0123abc" }), regionOn("", "", 1))
      yield* service.regionHeartbeat(heartbeatOf(regionOn("", "", 1)))
      expect(yield* isOn(service)).toBe(false)
    })
  ))
