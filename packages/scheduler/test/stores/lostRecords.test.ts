/** A scheduler that lacks records issues no keyspace id and no timestamp that the stores have in use. */
import { describe, expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { idOfKeyspace } from "../../src/keyspaces/Keyspaces.ts"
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

const hourMs = 3_600_000
/** Without `usage`, the run is that of a store of 0.14. */
const runOf = (starts, usage) =>
  metapb.StoreRun.create({
    id: starts,
    starts,
    heartbeatIntervalMs: 1_000,
    usage: usage && metapb.StoreUsage.create(usage)
  })
/** Store 1 leads the raw keys, and store 4 the transactional keys. Store 5 follows, and is dead after the restart. */
const regions = {
  1: makeRegion(2, "", "w", { version: 2, confVer: 2, peers: [makePeer(3, 1), makePeer(8, 5)] }),
  4: makeRegion(6, "w", "", { version: 2, confVer: 2, peers: [makePeer(7, 4), makePeer(9, 5)] })
}
const fork = (effect) => Effect.forkChild(effect, { startImmediately: true })
const after = Effect.fnUntraced(function* (ms, effect) {
  const fiber = yield* fork(effect)
  yield* TestClock.adjust(ms)
  return yield* Fiber.join(fiber)
})

/** Runs a cluster with the keyspaces 1 and 2, and starts its scheduler again. */
const restarted = Effect.fnUntraced(function* (records, usageBefore = {}, options = {}) {
  const disk = new MemoryDisk()
  const first = yield* startScheduler(disk)
  const { clusterId } = first.service
  const helpersOf = (service, starts) => ({
    service,
    join: Effect.fnUntraced(function* (id, usage) {
      yield* service.putStore(makeStore(id, { run: runOf(starts, usage) }))
      if (id in regions) yield* service.regionHeartbeat(heartbeatOf(regions[id]))
    }),
    create: (name, id) => Effect.map(service.keyspaces.create(name, new Map(), id), idOfKeyspace),
    nowMs: Effect.map(service.tso(1), ({ physical }) => physical)
  })
  const before = helpersOf(first.service, 1)
  yield* bootstrap(first.service)
  yield* first.service.allocId(10)
  for (const id of [1, 4, 5]) yield* before.join(id, {})
  yield* first.service.storeHeartbeat(statsOf(1, { run: { ...runOf(1, usageBefore), steps: 1 } }))
  const copy = disk.fork()
  for (const name of ["clinic", "bakery"]) yield* before.create(name)
  yield* first.stop
  yield* TestClock.adjust(10_000)
  const from = { intact: disk, "an older copy": copy, lost: new MemoryDisk() }[records]
  const second = yield* startScheduler(from, {}, { clusterId, isRecovery: records === "lost", ...options })
  return helpersOf(second.service, 2)
})
const check = (name, program) => test(name, () => run(Effect.gen(program)))

describe.each(["lost", "an older copy"])("if the records are %s", (records) => {
  check("a new keyspace waits for a late store, and never gets an id in use", function* () {
    const { create, join } = yield* restarted(records)
    yield* join(1, {})
    expect((yield* after(10_000, refusalOf(create("garage")))).reason).toBe("unavailable")
    const waiting = yield* fork(refusalOf(create("garage")))
    yield* join(4, { highestKeyspaceId: 2 })
    expect((yield* after(100, Fiber.join(waiting))).message).toContain("keyspaces up to id 2")

    expect(yield* create("clinic", 1)).toBe(1)
    expect((yield* refusalOf(create("garage"))).message).toContain("keyspaces up to id 2")
    expect((yield* refusalOf(create("bakery", 1))).message).toContain('"clinic" already has the id 1')
    expect(yield* create("bakery", 2)).toBe(2)
    expect(yield* create("garage")).toBe(3)
  })

  for (const field of ["newestCommitMs", "savedTimeMs"]) {
    check(`timestamps wait for a store, and pass the ${field} of each`, function* () {
      const { join, nowMs, service } = yield* restarted(records)
      const early = yield* fork(nowMs)
      yield* TestClock.adjust(3_100)
      expect(service.tsoUnsafe(1)).toBeUndefined()
      yield* join(1, { [field]: hourMs })
      expect(yield* after(100, Fiber.join(early))).toBeGreaterThan(hourMs)
      yield* join(4, { [field]: 2 * hourMs })
      expect(yield* nowMs).toBeGreaterThan(2 * hourMs)
    })
  }

  check("a right clock stays as it is", function* () {
    const { join, nowMs } = yield* restarted(records)
    yield* join(1, { newestCommitMs: 9_000, savedTimeMs: 9_000 })
    yield* TestClock.adjust(5_000)
    expect(yield* nowMs).toBe(15_000)
  })
})

check("after a loss, a store of 0.14 allows only keyspaces with a given id", function* () {
  const { create, join } = yield* restarted("lost")
  yield* join(1, {})
  yield* join(4, undefined)
  expect((yield* refusalOf(create("garage"))).message).toContain("store 4 does not report")
  expect(yield* create("clinic", 1)).toBe(1)
  for (const id of [0, 1.5, 2 ** 24])
    expect((yield* refusalOf(create("x", id))).message).toContain("must be an integer")
})

describe("if the records are intact", () => {
  check("neither a dead follower nor a store of 0.14 prevents a keyspace", function* () {
    const { create, join } = yield* restarted("intact")
    yield* join(1, { highestKeyspaceId: 2 })
    yield* join(4, undefined)
    expect(yield* create("garage")).toBe(3)
  })

  check("timestamps do not wait for stores that are disconnected", function* () {
    const { nowMs } = yield* restarted("intact")
    expect(yield* after(4_000, nowMs)).toBeLessThan(14_000)
  })

  check("a cluster of TiKV's stores creates a keyspace before any of them has reported", function* () {
    const disk = new MemoryDisk()
    const first = yield* startScheduler(disk)
    yield* bootstrap(first.service)
    yield* first.stop
    const { keyspaces } = (yield* startScheduler(disk)).service
    expect(idOfKeyspace(yield* after(10_000, keyspaces.create("garage", new Map())))).toBe(1)
  })

  check("the next leader of a group issues timestamps at once", function* () {
    const { nowMs } = yield* restarted("intact", {}, { isFailover: true })
    expect(yield* after(4_000, nowMs)).toBe(10_000)
  })

  check("a store's estimate of the time does not move the time", function* () {
    const { nowMs, service } = yield* restarted("intact")
    yield* service.storeHeartbeat(statsOf(1, { run: { ...runOf(1, { savedTimeMs: hourMs }), steps: 1 } }))
    expect(yield* nowMs).toBe(10_000)
  })

  check("a client's commit in the future does not move the time", function* () {
    const { join, nowMs, service } = yield* restarted("intact", { newestCommitMs: hourMs })
    yield* join(1, { newestCommitMs: hourMs })
    yield* service.storeHeartbeat(statsOf(1, { run: runOf(2, { newestCommitMs: 2 * hourMs }) }))
    expect(yield* nowMs).toBe(10_000)
  })
})
