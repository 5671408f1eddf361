/** A store starts while its scheduler does not answer, and is checked when it does. */
import { expect, test } from "bun:test"
import { Engine } from "@reefkv/engine"
import { MemoryDisk, makeMemoryEngine, makeMemoryRaftLog } from "@reefkv/engine-memory"
import { makeLocalClient, makeScheduler, schedulerError } from "@reefkv/scheduler"
import { Cause, Effect, Exit, Logger } from "effect"
import { TestClock } from "effect/testing"
import { enterCluster } from "../../../src/raftstore/disk/enterCluster.ts"
import { markAppend, readMark, readStoredRun } from "../../../src/raftstore/disk/mark.ts"
import { startAlone } from "../../../src/raftstore/disk/startAlone.ts"
import { answerOf, startOneStore } from "../support/oneStore.ts"

const markOn = (disk) => readMark(makeMemoryRaftLog({ disk: disk.fork() }))
const endOf = (store) =>
  Effect.map(answerOf(Effect.exit(store.stopped)), (exit) => Exit.isFailure(exit) && Cause.squash(exit.cause).message)

/** The store has run and stopped, and the scheduler is unreachable. `copy` lacks the store's last write. */
const afterStop = (name, body) =>
  test(name, () =>
    Effect.gen(function* () {
      const service = yield* Effect.provideService(makeScheduler({}), Engine, makeMemoryEngine())
      const client = yield* makeLocalClient(service)
      const link = { isAway: false, clusterId: undefined }
      const guarded = (effect) =>
        Effect.suspend(() => (link.isAway ? Effect.fail(schedulerError("unavailable", "away")) : effect))
      const cluster = { ...client, belongTo: (clusterId) => Object.assign(link, { clusterId }) }
      for (const name of ["clusterId", "isBootstrapped", "allocId"]) cluster[name] = guarded(client[name])
      for (const name of ["getStore", "putStore", "storeHeartbeat"]) cluster[name] = (one) => guarded(client[name](one))
      const disk = new MemoryDisk()
      const first = yield* startOneStore({ cluster, disk })
      const copy = disk.fork()
      yield* first.write("a")
      yield* first.forMs(500)
      yield* answerOf(first.stop)
      link.isAway = true
      const restart = (options) => startOneStore({ cluster, disk: disk.fork(), seed: 2, aloneAfterMs: 100, ...options })
      yield* Effect.gen(() => body({ cluster, copy, disk: disk.fork(), link, restart, service }))
    }).pipe(Effect.scoped, Effect.provide([TestClock.layer(), Logger.layer([])]), Effect.runPromise)
  )

afterStop("it serves, and registers when the scheduler is back", function* ({ disk, link, restart, service }) {
  const before = markOn(disk)
  const store = yield* restart({ disk })
  expect(link.clusterId).toBe(service.clusterId)
  expect(yield* store.write("b")).toBe("Written")
  yield* store.forMs(500)
  expect(markOn(disk)).toEqual(before)
  link.isAway = false
  yield* store.forMs(4_000)
  const { run } = (yield* service.getStore(store.storeId)).store
  expect(run).toMatchObject({ id: store.state.services.incarnation, steps: before.steps + 1 })
  expect(yield* store.write("c")).toBe("Written")
})

afterStop(
  "an older copy ends when the scheduler is back, and stays an older copy",
  function* ({ copy, link, restart }) {
    const before = markOn(copy)
    const store = yield* restart({ disk: copy })
    for (const key of ["b", "c", "d"]) yield* Effect.andThen(store.write(key), store.forMs(300))
    link.isAway = false
    expect(yield* endOf(store)).toContain("its data directory is an older copy")
    expect(markOn(copy)).toEqual(before)
  }
)

/** The scheduler answers the first `calls` calls, and is unreachable afterwards. */
const diesAfter = (calls, cluster, link) => {
  let left = calls
  const counted = (effect) =>
    Effect.suspend(() =>
      Effect.andThen(
        Effect.sync(() => Object.assign(link, { isAway: link.isAway || left-- === 0 })),
        effect
      )
    )
  link.isAway = false
  const dying = { ...cluster }
  for (const name of ["clusterId", "isBootstrapped", "allocId"]) dying[name] = counted(cluster[name])
  for (const name of ["getStore", "putStore"]) dying[name] = (one) => counted(cluster[name](one))
  return dying
}

for (const calls of [1, 2, 3, 4, 5, 6]) {
  afterStop(`it serves if the scheduler dies after ${calls} calls`, function* ({ cluster, link, restart, service }) {
    const store = yield* restart({ cluster: diesAfter(calls, cluster, link) })
    expect(link).toEqual({ isAway: true, clusterId: service.clusterId })
    expect(yield* store.write("b")).toBe("Written")
    link.isAway = false
    yield* store.forMs(4_000)
    expect((yield* service.getStore(store.storeId)).store.run.id).toBe(store.state.services.incarnation)
  })
}

afterStop("a store that has learned that it is an older copy waits", function* ({ cluster, copy, link }) {
  const [engine, raftLog] = [makeMemoryEngine({ disk: copy }), makeMemoryRaftLog({ disk: copy })]
  const options = { store: { address: "a:1" }, apiVersion: "V1TTL", aloneAfterMs: 100, newProcess: () => ({ id: 1 }) }
  const entering = yield* Effect.forkChild(enterCluster(engine, raftLog, diesAfter(4, cluster, link), options))
  yield* TestClock.adjust(10_000)
  expect(link.isAway).toBe(true)
  expect(entering.pollUnsafe()).toBeUndefined()
})

afterStop("a removed store ends when the scheduler is back", function* ({ link, restart, service }) {
  const store = yield* restart()
  yield* service.removeStore(store.storeId, { force: true })
  link.isAway = false
  expect(yield* endOf(store)).toContain("is a tombstone")
})

afterStop("peers that were halted for an older copy stay halted", function* ({ cluster, disk }) {
  const raftLog = makeMemoryRaftLog({ disk })
  yield* raftLog.append([markAppend({ ...readStoredRun(raftLog), forgottenBelow: 77 })])
  const options = { afterMs: 100, apiVersion: "V1TTL" }
  const alone = yield* answerOf(startAlone(makeMemoryEngine({ disk }), raftLog, cluster, options))
  expect(alone.run.forgottenBelow).toBe(77)
})

afterStop("a new store, and one of another API version, do not start alone", function* ({ cluster, disk }) {
  for (const [on, apiVersion] of [
    [new MemoryDisk(), "V1TTL"],
    [disk, "V2"]
  ]) {
    const [engine, raftLog] = [makeMemoryEngine({ disk: on }), makeMemoryRaftLog({ disk: on })]
    expect(yield* answerOf(startAlone(engine, raftLog, cluster, { afterMs: 100, apiVersion }))).toBeUndefined()
  }
})
