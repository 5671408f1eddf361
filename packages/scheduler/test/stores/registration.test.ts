/** Stores that report their runs: how soon they count as dead, which addresses they get, and older copies of directories. */
import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import {
  bootstrap,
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

const ids = [1, 4, 5]
const runOf = (extra = {}) => metapb.StoreRun.create({ id: 1, starts: 1, heartbeatIntervalMs: 1_000, ...extra })
const addressOf = (id) => makeStore(id).address
const kindsOf = (service) => Effect.map(service.problems, (problems) => problems.map(({ kind }) => kind))

/** Three stores with a voter each. */
const cluster = Effect.fnUntraced(function* (disk = new MemoryDisk()) {
  const { service, stop } = yield* startScheduler(disk)
  const { region } = yield* bootstrap(service)
  for (const id of ids) yield* service.putStore(makeStore(id, { run: runOf() }))
  yield* service.allocId(10)
  const peers = [makePeer(3, 1), makePeer(6, 4), makePeer(7, 5)]
  yield* service.regionHeartbeat(heartbeatOf(makeRegion(region.id, "", "", { confVer: 3, peers })))
  /** The stores in `storeIds` send heartbeats for `seconds` seconds. */
  const beat = Effect.fnUntraced(function* (seconds, storeIds) {
    for (let second = 0; second < seconds; second++) {
      yield* TestClock.adjust(1_000)
      for (const id of storeIds) yield* service.storeHeartbeat(statsOf(id, { run: runOf() }))
    }
  })
  yield* beat(1, ids)
  /** Store `id` starts again. */
  const restart = (id, extra = {}, address = addressOf(id)) =>
    service.putStore(makeStore(id, { address, run: runOf({ id: 2, ...extra }) }))
  return { beat, restart, service, stop }
})
const fork = (effect) => Effect.forkChild(effect, { startImmediately: true })
const succeedsAtOnce = Effect.fnUntraced(function* (effect) {
  const fiber = yield* fork(effect)
  yield* TestClock.adjust(10)
  return fiber.pollUnsafe()?._tag === "Success"
})

for (const [alive, kinds] of [
  [[1, 4], ["silent-store"]],
  [[1], ["no-quorum", "silent-store", "silent-store"]]
]) {
  test(`with ${alive.length} of 3 stores left, the problems say so after 4 s`, () =>
    run(
      Effect.gen(function* () {
        const { beat, service } = yield* cluster()
        yield* beat(3, alive)
        expect(yield* kindsOf(service)).toEqual([])
        yield* beat(1, alive)
        expect(yield* kindsOf(service)).toEqual(kinds)
        const refusal = yield* refusalOf(service.addOperator({ kind: "transfer-leader", regionId: 2, toStoreId: 5 }))
        expect(refusal.message).toMatch(/disconnected|no quorum/)
      })
    ))
}

for (const [name, addresses] of [
  ["swapped", [4, 1, 5]],
  ["rotated", [4, 5, 1]],
  ["partly reused", [9, 1, 4]]
]) {
  test(`stores that are killed and start at once with ${name} addresses get them`, () =>
    run(
      Effect.gen(function* () {
        const { restart, service } = yield* cluster()
        const starts = yield* Effect.forEach(ids, (id, i) => fork(restart(id, {}, addressOf(addresses[i]))))
        yield* TestClock.adjust(4_000)
        yield* Fiber.joinAll(starts)
        expect((yield* service.stores).map(({ store }) => store.address)).toEqual(addresses.map(addressOf))
      })
    ))
}

test("the address of a running store is refused, and so is that of a dead store for an empty directory", () =>
  run(
    Effect.gen(function* () {
      const { beat, restart } = yield* cluster()
      yield* beat(4, [1, 4])
      const start = yield* fork(refusalOf(restart(5, {}, addressOf(4))))
      yield* beat(2, [1, 4])
      expect((yield* Fiber.join(start)).message).toContain("belongs to store 4, which is running")
      expect((yield* refusalOf(restart(8, { starts: 0 }, addressOf(5)))).message).toContain("ctl remove-store 5 --lost")
    })
  ))

test("a silent store that comes back at an address which another one has taken is a problem", () =>
  run(
    Effect.gen(function* () {
      const { beat, restart, service } = yield* cluster()
      yield* beat(4, [1])
      yield* restart(5, {}, addressOf(4))
      yield* beat(1, [1, 4])
      expect(yield* kindsOf(service)).toEqual(["shared-address"])
    })
  ))

test("a store on an older copy is reported at once and after a scheduler restart; a second of three is refused", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const { beat, restart, service, stop } = yield* cluster(disk)
      const older = { isOlderCopy: true, forgottenBelow: 12 }
      yield* beat(4, [1])
      yield* restart(4, older)
      expect((yield* refusalOf(restart(5, older))).message).toContain("too few other replicas to repair it")
      yield* restart(5)
      expect(yield* kindsOf(service)).toEqual(["older-copy"])
      yield* stop
      expect(yield* kindsOf((yield* startScheduler(disk)).service)).toContain("older-copy")
    })
  ))

test("an older copy of the only store is refused even if it wants to keep its peers, as a store of 0.14 does", () =>
  run(
    Effect.gen(function* () {
      const { service } = yield* startScheduler(new MemoryDisk())
      yield* bootstrap(service)
      yield* service.putStore(makeStore(1, { run: runOf() }))
      yield* TestClock.adjust(4_000)
      const refusal = yield* refusalOf(service.putStore(makeStore(1, { run: runOf({ id: 2, isOlderCopy: true }) })))
      expect(refusal.message).toContain("To accept the loss")
    })
  ))

test("after an accepted loss, a region that was merged since the copy is known again", () =>
  run(
    Effect.gen(function* () {
      const { service } = yield* startScheduler(new MemoryDisk())
      yield* bootstrap(service)
      yield* service.putStore(makeStore(1, { run: runOf() }))
      const inCopy = [makeRegion(4, "", "m", { version: 2 }), makeRegion(2, "m", "", { version: 2 })]
      for (const region of [...inCopy, makeRegion(2, "", "", { version: 4 })])
        yield* service.regionHeartbeat(heartbeatOf(region))
      yield* TestClock.adjust(4_000)
      yield* service.putStore(makeStore(1, { run: runOf({ id: 2, isOlderCopy: true, acceptsLoss: true }) }))
      for (const region of inCopy) yield* service.regionHeartbeat(heartbeatOf(region))
      expect((yield* service.regions).map(({ region }) => region)).toEqual(inCopy)
    })
  ))

test("an older copy cannot accept its loss beside another store", () =>
  run(
    Effect.gen(function* () {
      const { service } = yield* startScheduler(new MemoryDisk())
      yield* bootstrap(service)
      for (const id of [1, 4]) yield* service.putStore(makeStore(id, { run: runOf() }))
      yield* TestClock.adjust(4_000)
      const older = makeStore(4, { run: runOf({ id: 2, isOlderCopy: true, acceptsLoss: true }) })
      expect((yield* refusalOf(service.putStore(older))).message).toContain("not the cluster's only store")
    })
  ))

test("a scheduler remembers the mark of a heartbeat over a restart, and refuses a lower one", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const first = yield* cluster(disk)
      yield* first.service.storeHeartbeat(statsOf(4, { run: runOf({ steps: 7 }) }))
      yield* first.stop
      const { service } = yield* startScheduler(disk)
      const refusal = yield* refusalOf(service.putStore(makeStore(4, { run: runOf({ id: 2, steps: 6 }) })))
      expect(refusal.reason).toBe("stale")
    })
  ))

test("an older copy of the scheduler allocates no id before the stores have reported, and none that they know", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const first = yield* cluster(disk)
      const copy = disk.fork()
      const highestId = yield* first.service.allocId(5_000)
      yield* first.stop
      const { service } = yield* startScheduler(copy)
      const allocated = yield* fork(service.allocId())
      yield* service.storeHeartbeat(statsOf(1, { run: runOf({ highestId: 7 }) }))
      yield* TestClock.adjust(1_000)
      yield* service.storeHeartbeat(statsOf(4, { run: runOf({ highestId }) }))
      // Store 5 is dead.
      yield* TestClock.adjust(3_000)
      expect(yield* Fiber.join(allocated)).toBeGreaterThan(highestId)
    })
  ))

test("after a restart, new ids wait neither for a tombstone nor for a store that reports no runs", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const first = yield* cluster(disk)
      yield* first.service.putStore(makeStore(8))
      yield* first.service.putStore(makeStore(9, { run: runOf() }))
      yield* first.beat(4, ids)
      yield* first.service.removeStore(9, { force: true })
      yield* first.stop
      const { service } = yield* startScheduler(disk)
      for (const id of ids) {
        expect(yield* succeedsAtOnce(service.allocId())).toBe(false)
        yield* service.storeHeartbeat(statsOf(id, { run: runOf() }))
      }
      expect(yield* succeedsAtOnce(service.allocId())).toBe(true)
    })
  ))

test("after a restart of the whole cluster, a store at a new address does not wait for its own last run", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      yield* (yield* cluster(disk)).stop
      const { service } = yield* startScheduler(disk)
      const start = yield* fork(service.putStore(makeStore(5, { address: "elsewhere:1", run: runOf({ id: 2 }) })))
      yield* TestClock.adjust(10)
      expect(start.pollUnsafe()?._tag).toBe("Success")
    })
  ))

test("a probe is refused like a real start, and an accepted probe changes nothing", () =>
  run(
    Effect.gen(function* () {
      const { beat, restart, service } = yield* cluster()
      const start = yield* fork(refusalOf(restart(5, { isProbe: true }, "elsewhere:1")))
      yield* beat(2, ids)
      expect((yield* Fiber.join(start)).message).toContain("store 5 is running at")
      yield* beat(4, [1, 4])
      const before = yield* service.getStore(5)
      yield* restart(5, { isProbe: true }, "elsewhere:1")
      expect(yield* service.getStore(5)).toEqual(before)
    })
  ))

test("a store whose old address refuses connections registers at a new one at once", () =>
  run(
    Effect.gen(function* () {
      const { restart, service } = yield* cluster()
      const waiting = yield* fork(restart(4, { endedAt: addressOf(9) }, addressOf(8)))
      yield* restart(5, { endedAt: addressOf(5) }, addressOf(9))
      expect((yield* service.getStore(5)).store.address).toBe(addressOf(9))
      expect(waiting.pollUnsafe()).toBeUndefined()
    })
  ))

/** Store `id` belongs to the node `n<id>`. `wiped` registers that node's store again with an empty directory. */
const nodes = Effect.fnUntraced(function* () {
  const { beat, service } = yield* cluster()
  for (const id of ids) yield* service.putStore(makeStore(id, { run: runOf(), nodeAddress: `n${id}` }))
  const wiped = (id) =>
    service.putStore(makeStore(id + 10, { address: addressOf(id), nodeAddress: `n${id}`, run: runOf({ starts: 0 }) }))
  const tombstones = Effect.map(service.stores, (all) =>
    all.filter(({ store }) => store.state === metapb.StoreState.Tombstone).map(({ store }) => store.id)
  )
  return { beat, service, tombstones, wiped }
})

test("a wiped node gives up its old store, but not one that runs or that a quorum needs", () =>
  run(
    Effect.gen(function* () {
      const { beat, tombstones, wiped } = yield* nodes()
      const twin = yield* fork(refusalOf(wiped(5)))
      yield* beat(2, ids)
      expect((yield* Fiber.join(twin)).message).toContain("another node runs at n5")
      yield* beat(4, [1])
      expect(yield* refusalOf(wiped(5))).toMatchObject({
        reason: "unavailable",
        message: expect.stringMatching(/silent stores 4$/)
      })
      expect(yield* tombstones).toEqual([])
      yield* beat(1, [1, 4])
      yield* wiped(5)
      yield* beat(4, [1])
      expect((yield* refusalOf(wiped(4))).message).toContain("ctl unsafe remove-failed-stores 4")
      expect(yield* tombstones).toEqual([5])
    })
  ))

test("a wiped node does not wait for an old store that has announced its stop", () =>
  run(
    Effect.gen(function* () {
      const { service, tombstones, wiped } = yield* nodes()
      yield* service.storeHeartbeat(statsOf(5, { run: runOf(), isStopping: true }))
      expect(yield* succeedsAtOnce(wiped(5))).toBe(true)
      expect(yield* tombstones).toEqual([5])
    })
  ))

test("the probe of a wiped node does not give up its old store", () =>
  run(
    Effect.gen(function* () {
      const { beat, service, tombstones } = yield* nodes()
      yield* beat(4, [1, 4])
      yield* service.putStore(makeStore(15, { nodeAddress: "n5", run: runOf({ starts: 0, isProbe: true }) }))
      expect(yield* tombstones).toEqual([])
    })
  ))

test("only the first registration of a store is an event", () =>
  run(
    Effect.gen(function* () {
      const { events, service } = yield* startScheduler(new MemoryDisk())
      yield* bootstrap(service)
      for (const id of [1, 4, 4]) yield* service.putStore(makeStore(id))
      expect(events.filter(({ type }) => type === "StoreJoined").map(({ storeId }) => storeId)).toEqual([1, 4])
    })
  ))
