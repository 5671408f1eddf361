/** Copies of a store's directory, and of its scheduler's. Older copies in a cluster are scenarios of the simulator. */
import { expect, test } from "bun:test"
import { Engine } from "@reefkv/engine"
import { MemoryDisk, makeMemoryEngine, makeMemoryRaftLog } from "@reefkv/engine-memory"
import { makeLocalClient, makeScheduler } from "@reefkv/scheduler"
import { Cause, Effect, Exit, Logger } from "effect"
import { TestClock } from "effect/testing"
import { markGroupId, readStoredRun } from "../../../src/raftstore/disk/mark.ts"
import { answerOf, startOneStore } from "../support/oneStore.ts"
import { bytes } from "../support/values.ts"

const run = (program) =>
  Effect.gen(program).pipe(Effect.scoped, Effect.provide([TestClock.layer(), Logger.layer([])]), Effect.runPromise)

const schedulerOn = Effect.fnUntraced(function* (disk) {
  const service = yield* Effect.provideService(makeScheduler({}), Engine, makeMemoryEngine({ disk }))
  return { service, cluster: yield* makeLocalClient(service) }
})
const messageOf = (exit) => (Exit.isFailure(exit) ? Cause.squash(exit.cause).message : "no failure")
const refusalOf = (options) => Effect.map(Effect.exit(startOneStore(options)), messageOf)
const markOn = (disk) => readStoredRun(makeMemoryRaftLog({ disk: disk.fork() }))

/** A running store, and a copy of its disk that lacks the write of key "late". */
const withOlderCopy = Effect.gen(function* () {
  const disk = new MemoryDisk()
  const { cluster, service } = yield* schedulerOn(new MemoryDisk())
  const store = yield* startOneStore({ cluster, disk })
  yield* store.write("early")
  const copy = disk.fork()
  yield* store.write("late")
  yield* store.forMs(500)
  return { cluster, copy, disk, service, store }
})

test("the mark rises only after the log was written, so the copy of an idle store is as good as the store", () =>
  run(function* () {
    const { disk, store } = yield* withOlderCopy
    const idle = markOn(disk)
    yield* store.forMs(1_000)
    expect(markOn(disk)).toEqual(idle)
    yield* store.write("a")
    yield* store.forMs(300)
    expect(markOn(disk)).toEqual({ starts: 1, steps: idle.steps + 1 })
  }))

test("a copy of a running store is refused at any address, stays as it is, and the store keeps running", () =>
  run(function* () {
    const { cluster, copy, disk, store } = yield* withOlderCopy
    for (const [other, address] of [
      [copy, "store"],
      [copy, "elsewhere"],
      [disk.fork(), "elsewhere"]
    ]) {
      const before = markOn(other)
      expect(yield* refusalOf({ cluster, disk: other, address, seed: 2 })).toContain("store 1 is running at store")
      expect(markOn(other)).toEqual(before)
    }
    expect(yield* store.write("a")).toBe("Written")
  }))

test("a process ends when another one has taken over its store", () =>
  run(function* () {
    const { cluster, disk, store } = yield* withOlderCopy
    const second = yield* startOneStore({ cluster, disk: disk.fork(), seed: 2 })
    expect(messageOf(yield* answerOf(Effect.exit(store.stopped)))).toContain("another process has started as store 1")
    expect(yield* second.write("a")).toBe("Written")
  }))

test("a process ends if it was restored to an earlier state together with its memory", () =>
  run(function* () {
    const { store } = yield* withOlderCopy
    const { run } = store.state.services
    run.report = { ...run.report, steps: 0 }
    expect(messageOf(yield* answerOf(Effect.exit(store.stopped)))).toContain("was put back to an earlier state")
  }))

const lossIn = (refusal) => /is an older copy.*--recovery.accept-loss (\d+)\./.exec(refusal)[1]

test("an older copy of the only store is refused until its loss is accepted, which works once", () =>
  run(function* () {
    const { cluster, copy, disk, store } = yield* withOlderCopy
    yield* store.stop
    const secondCopy = copy.fork()
    const acceptedLoss = lossIn(yield* refusalOf({ cluster, disk: copy, seed: 2 }))
    expect(lossIn(yield* refusalOf({ cluster, disk: copy, seed: 3, acceptedLoss: "1" }))).toBe(acceptedLoss)

    const restored = yield* startOneStore({ cluster, disk: copy, seed: 4, acceptedLoss })
    expect(["early", "late"].map((key) => restored.engine.latest.get("default", bytes(key)))).toEqual([
      bytes("v"),
      undefined
    ])
    expect(yield* restored.write("a")).toBe("Written")
    yield* restored.stop
    // The setting has stayed in the store's command. The abandoned directory lacks the write too.
    for (const other of [secondCopy, disk]) {
      expect(lossIn(yield* refusalOf({ cluster, disk: other, seed: 5, acceptedLoss }))).not.toBe(acceptedLoss)
    }
    expect(yield* (yield* startOneStore({ cluster, disk: copy, seed: 6, acceptedLoss })).write("b")).toBe("Written")
  }))

test("after an accepted loss, the scheduler keeps its keyspaces, and learns the regions from before a split", () =>
  run(function* () {
    const [disk, schedulerDisk] = [new MemoryDisk(), new MemoryDisk()]
    const { cluster, service } = yield* schedulerOn(schedulerDisk)
    const first = yield* startOneStore({ cluster, disk })
    const copy = disk.fork()
    yield* first.admin("a", { type: "split", splitKeys: [bytes("g"), bytes("m")] })
    yield* answerOf(service.keyspaces.create("shop", new Map()))
    yield* first.forMs(1_100)
    yield* first.stop
    yield* (yield* startOneStore({ cluster, disk, seed: 2 })).stop
    expect(yield* service.regions).toHaveLength(3)

    const acceptedLoss = lossIn(yield* refusalOf({ cluster, disk: copy, seed: 3 }))
    let afterPowerLoss = schedulerDisk
    const putStore = (meta) =>
      Effect.tap(cluster.putStore(meta), () => Effect.sync(() => (afterPowerLoss = schedulerDisk.fork())))
    const expectOneRegion = Effect.fnUntraced(function* ({ service }, options) {
      const restored = yield* startOneStore({ ...options, disk: copy })
      yield* restored.forMs(500)
      expect(yield* service.regions).toMatchObject([{ region: restored.region("a"), reported: true }])
      expect((yield* service.keyspaces.byName("shop")).name).toBe("shop")
      yield* restored.stop
    })
    yield* expectOneRegion({ service }, { cluster: { ...cluster, putStore }, seed: 4, acceptedLoss })
    afterPowerLoss.crash()
    const restarted = yield* schedulerOn(afterPowerLoss)
    yield* expectOneRegion(restarted, { cluster: restarted.cluster, seed: 5 })
  }))

test("a copy that lacks only the writes just before a graceful stop is refused", () =>
  run(function* () {
    const { cluster, disk, store } = yield* withOlderCopy
    const copy = disk.fork()
    yield* store.write("last")
    yield* answerOf(store.prepareStop)
    yield* store.stop
    expect(yield* refusalOf({ cluster, disk: copy, seed: 2 })).toContain("is an older copy")
  }))

test("the only store starts after a power loss at any write, alone or with its scheduler", () =>
  run(function* () {
    const [disk, schedulerDisk] = [new MemoryDisk(), new MemoryDisk()]
    const moments = []
    const noting = (effect) =>
      Effect.tap(effect, () => Effect.sync(() => moments.push([disk.fork(), schedulerDisk.fork()])))
    const { cluster } = yield* schedulerOn(schedulerDisk)
    for (const seed of [1, 2]) {
      const store = yield* startOneStore({
        cluster,
        disk,
        seed,
        raftLog: (log) => ({ ...log, append: (groups) => noting(log.append(groups)) }),
        scheduler: (client) => ({
          ...client,
          putStore: (meta) => noting(client.putStore(meta)),
          storeHeartbeat: (stats) => noting(client.storeHeartbeat(stats))
        })
      })
      yield* store.write("a")
      yield* store.forMs(250)
      yield* store.write("b")
      yield* answerOf(store.prepareStop)
      yield* store.stop
    }
    expect(moments.length).toBeGreaterThan(15)
    for (const [storeDisk, ofScheduler] of moments) {
      const start = Effect.gen(function* () {
        storeDisk.crash()
        const store = yield* startOneStore({ ...(yield* schedulerOn(ofScheduler)), disk: storeDisk, seed: 3 })
        expect(yield* store.write("c")).toBe("Written")
      })
      yield* Effect.scoped(start)
    }
  }))

test("an older copy that no other store can repair is refused with advice on what to do", () =>
  run(function* () {
    const { cluster, copy, disk, store } = yield* withOlderCopy
    yield* store.admin("a", { type: "split", splitKeys: [bytes("m")] })
    yield* store.forMs(500)
    yield* store.stop
    expect(yield* refusalOf({ cluster, disk: copy, seed: 2 })).toMatch(/is an older copy.*--recovery.accept-loss/)
    const newest = yield* startOneStore({ cluster, disk, seed: 3 })
    expect(yield* newest.write("a")).toBe("Written")
  }))

test("a corrupt mark counts as an older copy", () =>
  run(function* () {
    const { cluster, disk, store } = yield* withOlderCopy
    yield* store.stop
    expect(disk.flipState(markGroupId, 0, 1)).toBe(true)
    expect(yield* refusalOf({ cluster, disk, seed: 2 })).toContain("is an older copy, or lacks its Raft log")
  }))

test("a Raft log without its data is refused", () =>
  run(function* () {
    const { cluster, disk, store } = yield* withOlderCopy
    yield* store.stop
    const raftLog = () => makeMemoryRaftLog({ disk })
    expect(yield* refusalOf({ cluster, raftLog })).toContain("the data that belongs to it is missing")
  }))

test("a store does not bootstrap again with a copy of its scheduler from before the first region", () =>
  run(function* () {
    const [disk, schedulerDisk] = [new MemoryDisk(), new MemoryDisk()]
    const { cluster } = yield* schedulerOn(schedulerDisk)
    const copy = schedulerDisk.fork()
    yield* (yield* startOneStore({ cluster, disk })).stop
    const older = yield* schedulerOn(copy)
    expect(yield* refusalOf({ cluster: older.cluster, disk })).toContain("from before the first of them")
  }))

test("a running store registers again with an older copy of its scheduler", () =>
  run(function* () {
    const [disk, schedulerDisk] = [new MemoryDisk(), new MemoryDisk()]
    let { cluster, service } = yield* schedulerOn(schedulerDisk)
    yield* (yield* startOneStore({ cluster, disk })).stop
    const copy = schedulerDisk.fork()
    const scheduler = (client) => ({
      ...client,
      getStore: (id) => cluster.getStore(id),
      putStore: (store) => cluster.putStore(store),
      storeHeartbeat: (stats) => cluster.storeHeartbeat(stats)
    })
    const store = yield* startOneStore({ cluster, disk, address: "moved", seed: 2, scheduler })
    ;({ cluster, service } = yield* schedulerOn(copy))
    yield* store.forMs(4_000)
    expect(yield* service.stores).toMatchObject([{ store: { address: "moved" }, liveness: "alive" }])
    expect(yield* store.write("a")).toBe("Written")
  }))
