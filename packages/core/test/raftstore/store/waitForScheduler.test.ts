/** A store that has run before does not start until its scheduler has checked it. */
import { expect, test } from "bun:test"
import { Engine } from "@reefkv/engine"
import { MemoryDisk, makeMemoryEngine, makeMemoryRaftLog } from "@reefkv/engine-memory"
import { makeLocalClient, makeScheduler, schedulerError } from "@reefkv/scheduler"
import { Effect, Fiber, Logger } from "effect"
import { TestClock } from "effect/testing"
import { readStoredRun } from "../../../src/raftstore/disk/mark.ts"
import { answerOf, startOneStore } from "../support/oneStore.ts"

const markOn = (disk) => readStoredRun(makeMemoryRaftLog({ disk: disk.fork() }))

/** The store has run and stopped, and the scheduler is unreachable. `copy` lacks the store's last write. */
const afterStop = (name, body) =>
  test(name, () =>
    Effect.gen(function* () {
      const service = yield* Effect.provideService(makeScheduler({}), Engine, makeMemoryEngine())
      const client = yield* makeLocalClient(service)
      const link = { isAway: false }
      const guarded = (effect) =>
        Effect.suspend(() => (link.isAway ? Effect.fail(schedulerError("unavailable", "away")) : effect))
      const cluster = { ...client }
      for (const name of ["clusterId", "isBootstrapped", "allocId"]) cluster[name] = guarded(client[name])
      for (const name of ["getStore", "putStore", "storeHeartbeat"]) cluster[name] = (one) => guarded(client[name](one))
      const disk = new MemoryDisk()
      const first = yield* startOneStore({ cluster, disk })
      const copy = disk.fork()
      yield* first.write("a")
      yield* first.forMs(500)
      yield* answerOf(first.stop)
      link.isAway = true
      const restart = (options) => startOneStore({ cluster, disk: disk.fork(), seed: 2, ...options })
      yield* Effect.gen(() =>
        body({ cluster, copy, disk: disk.fork(), link, restart, service, storeId: first.storeId })
      )
    }).pipe(Effect.scoped, Effect.provide([TestClock.layer(), Logger.layer([])]), Effect.runPromise)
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

for (const calls of [0, 1, 2, 3, 4, 5]) {
  afterStop(`it waits if the scheduler dies after ${calls} calls`, function* ({ cluster, link, restart, service }) {
    const starting = yield* Effect.forkChild(restart({ cluster: diesAfter(calls, cluster, link) }))
    yield* TestClock.adjust(60_000)
    expect(link.isAway).toBe(true)
    expect(starting.pollUnsafe()).toBeUndefined()
    link.isAway = false
    const store = yield* answerOf(Fiber.join(starting))
    expect(yield* store.write("b")).toBe("Written")
    expect((yield* service.getStore(store.storeId)).store.run.id).toBe(store.state.services.incarnation)
  })
}

afterStop("an older copy that waits stays an older copy", function* ({ copy, restart }) {
  const before = markOn(copy)
  const starting = yield* Effect.forkChild(restart({ disk: copy }))
  yield* TestClock.adjust(60_000)
  expect(starting.pollUnsafe()).toBeUndefined()
  expect(markOn(copy)).toEqual(before)
})

afterStop("a store that was removed while it waited is refused", function* ({ link, restart, service, storeId }) {
  const starting = yield* Effect.forkChild(Effect.catchDefect(restart(), Effect.succeed))
  yield* TestClock.adjust(60_000)
  yield* service.removeStore(storeId, { force: true })
  link.isAway = false
  expect((yield* answerOf(Fiber.join(starting))).message).toContain("is a tombstone")
})
