/** A store whose engine is not durable comes back with a new id at its old address. */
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
} from "./support.ts"

const runOf = (extra = {}) => metapb.StoreRun.create({ id: 1, starts: 1, heartbeatIntervalMs: 1_000, ...extra })
const memory = { engine: "memory", isVolatile: true }
const fork = (effect) => Effect.forkChild(effect, { startImmediately: true })

/** Each store has a voter of the only region. Those in `durable` are on SQLite. */
const cluster = Effect.fnUntraced(function* (ids = [1, 4, 5], durable = []) {
  const disk = new MemoryDisk()
  let scheduler = yield* startScheduler(disk)
  const { region } = yield* bootstrap(scheduler.service)
  for (const id of ids) {
    yield* scheduler.service.putStore(
      makeStore(id, { run: runOf(), ...(durable.includes(id) ? { engine: "sqlite" } : memory) })
    )
  }
  yield* scheduler.service.allocId(20)
  const peers = ids.map((id) => makePeer(id + 2, id))
  yield* scheduler.service.regionHeartbeat(heartbeatOf(makeRegion(region.id, "", "", { confVer: 3, peers })))
  const heartbeat = (id, extra = {}) => scheduler.service.storeHeartbeat(statsOf(id, { run: runOf(), ...extra }))
  const beat = Effect.fnUntraced(function* (seconds, storeIds) {
    for (let second = 0; second < seconds; second++) {
      yield* TestClock.adjust(1_000)
      for (const id of storeIds) yield* heartbeat(id)
    }
    yield* TestClock.adjust(100)
  })
  yield* beat(1, ids)
  return {
    beat,
    heartbeat,
    /** The process of store `id` starts again, and has drawn the id `id + 10`. */
    restart: (id) =>
      scheduler.service.putStore(
        makeStore(id + 10, { ...memory, address: makeStore(id).address, run: runOf({ starts: 0 }) })
      ),
    /** The next leader has only what this one has stored. */
    changeLeader: Effect.gen(function* () {
      yield* scheduler.stop
      scheduler = yield* startScheduler(disk)
    }),
    members: Effect.map(
      Effect.suspend(() => scheduler.service.stores),
      (all) => all.filter(({ store }) => store.state === metapb.StoreState.Up).map(({ store }) => store.id)
    ),
    advice: Effect.map(
      Effect.suspend(() => scheduler.service.problems),
      (problems) => problems.map(({ advice }) => advice).join("\n")
    )
  }
})
const scenario = (name, body) => test(name, () => run(Effect.gen(body)))

scenario("after a graceful stop, the successor joins with the next heartbeats of the others", function* () {
  const { beat, heartbeat, members, restart } = yield* cluster()
  yield* heartbeat(5, { isStopping: true })
  const start = yield* fork(restart(5))
  yield* beat(1, [1, 4])
  expect(yield* members).toEqual([1, 4, 15])
  yield* Fiber.join(start)
})

scenario("a killed predecessor is replaced only once it counts as silent, and cannot come back", function* () {
  const { beat, heartbeat, members, restart } = yield* cluster()
  const start = yield* fork(restart(5))
  yield* beat(3, [1, 4])
  expect(yield* members).toEqual([1, 4, 5])
  yield* beat(1, [1, 4])
  yield* Fiber.join(start)
  expect(yield* members).toEqual([1, 4, 15])
  expect((yield* refusalOf(heartbeat(5))).message).toBe("store 5 is a tombstone")
})

scenario("a predecessor that runs is not replaced", function* () {
  const { beat, members, restart } = yield* cluster()
  const start = yield* fork(refusalOf(restart(5)))
  yield* beat(2, [1, 4, 5])
  expect((yield* Fiber.join(start)).message).toContain("belongs to store 5, which is running")
  expect(yield* members).toEqual([1, 4, 5])
})

scenario("a durable predecessor is not replaced", function* () {
  const { beat, restart } = yield* cluster([1, 4, 5], [5])
  yield* beat(4, [1, 4])
  expect((yield* refusalOf(restart(5))).message).toContain("ctl remove-store 5 --lost")
})

scenario("if two of three stores are lost, neither is replaced, even if one falls silent later", function* () {
  const { advice, beat, members, restart } = yield* cluster()
  yield* beat(2, [1, 4])
  const starts = yield* Effect.forEach([4, 5], (id) => fork(refusalOf(restart(id))))
  yield* beat(5, [1])
  expect(yield* members).toEqual([1, 4, 5])
  const [first, second] = yield* Fiber.joinAll(starts)
  expect(first.message).toMatch(/in memory, and 1 region has no quorum.*remove-failed-stores 4 5`/)
  expect(second).toMatchObject({ reason: "refused", message: expect.stringContaining("remove-failed-stores 5 4`") })
  expect(yield* advice).toContain("a restart does not bring it back")
  expect(yield* advice).not.toMatch(/again|directory/)
})

scenario("a second successor is refused until the replicas of the first lost store are replaced", function* () {
  const { beat, members, restart } = yield* cluster()
  yield* fork(restart(5))
  yield* beat(4, [1, 4])
  yield* beat(4, [1])
  expect((yield* refusalOf(restart(4))).message).toContain("remove-failed-stores 4`")
  expect(yield* members).toEqual([1, 4, 15])
})

scenario("a silent durable store must be started first", function* () {
  const { beat, restart } = yield* cluster([1, 4, 5], [4])
  yield* beat(4, [1])
  expect((yield* refusalOf(restart(5))).message).toEndWith("Start store 4 first, and then this store again")
})

scenario("the only copy is not given up", function* () {
  const { beat, members, restart } = yield* cluster([1])
  yield* beat(4, [])
  expect((yield* refusalOf(restart(1))).message).toContain("No other store has the data")
  expect(yield* members).toEqual([1])
})

scenario("a new leader of the scheduler knows which stores are in memory, and which were replaced", function* () {
  const { beat, changeLeader, members, restart } = yield* cluster()
  yield* changeLeader
  const start = yield* fork(restart(5))
  yield* beat(5, [1, 4])
  yield* Fiber.join(start)
  yield* changeLeader
  expect(yield* members).toEqual([1, 4, 15])
})

for (const [durable, isAdvised] of [
  [[1], true],
  [[], false]
]) {
  scenario(`a salvage is ${isAdvised ? "advised for SQLite" : "not advised for another engine"}`, function* () {
    const { advice, heartbeat } = yield* cluster([1], durable)
    yield* heartbeat(1, { damagedRegionsId: [2] })
    expect(yield* advice).toContain("Restore a backup")
    expect((yield* advice).includes("salvage")).toBe(isAdvised)
  })
}
