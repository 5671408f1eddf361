import { expect, spyOn, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { bytes, copyRunningStore, failureReason, runScoped } from "@reefkv/engine/testing"
import { Effect, Fiber, Scheduler } from "effect"
import { watchSyncs } from "../../../base/src/disk/testing.ts"
import { FileNames } from "../../src/journal/FileNames.ts"
import { Journal } from "../../src/journal/Journal.ts"
import { makeSqliteEngine } from "../../src/store/store.ts"
import { newPath } from "../temporary.ts"

test.each([true, false])(
  "a sync waits for the disk, wherever an earlier sync has yielded (syncThread: %p)",
  async (syncThread) => {
    using syncs = watchSyncs()
    const count = () => syncs.all.filter(({ path }) => path.endsWith("journal0")).length
    await runScoped(
      Effect.gen(function* () {
        const engine = yield* makeSqliteEngine({ directory: yield* newPath, syncThread })
        for (let operations = 4; operations < 30; operations++) {
          yield* engine.write(new WriteBatch().put("default", bytes(1), bytes(operations)), { sync: false })
          const before = count()
          const first = Effect.runFork(Effect.provideService(engine.sync, Scheduler.MaxOpsBeforeYield, operations))
          yield* engine.sync
          expect(count()).toBeGreaterThan(before)
          yield* Fiber.join(first)
        }
      })
    )
  }
)

test.each([true, false])(
  "a sync that a close overtakes reports no failure of the disk (syncThread: %p)",
  (syncThread) =>
    runScoped(
      Effect.gen(function* () {
        for (let operations = 4; operations < 12; operations++) {
          const engine = yield* makeSqliteEngine({ directory: yield* newPath, syncThread })
          yield* engine.write(new WriteBatch().put("default", bytes(1), bytes()), { sync: false })
          const sync = Effect.provideService(failureReason(engine.sync), Scheduler.MaxOpsBeforeYield, operations)
          const fiber = yield* Effect.forkChild(sync, { startImmediately: true })
          yield* engine.close
          expect(["closed", "did not fail"]).toContain(yield* Fiber.join(fiber))
          expect(engine.syncFailure()).toBeUndefined()
        }
      })
    )
)

test("a sync after a kill and a restart makes the names of the recovered journal durable", () =>
  runScoped(
    Effect.gen(function* () {
      const [directory, image] = [yield* newPath, yield* newPath]
      const killed = yield* makeSqliteEngine({ directory })
      yield* killed.write(new WriteBatch().put("default", bytes(1), bytes()), { sync: false })
      copyRunningStore(directory, image)
      const syncLater = spyOn(FileNames.prototype, "syncLater")
      yield* Effect.addFinalizer(() => Effect.sync(() => syncLater.mockRestore()))
      yield* (yield* makeSqliteEngine({ directory: image, defersMark: true })).sync
      expect(syncLater).toHaveBeenCalledTimes(1)
    })
  ))

test.each([true, false])("no sync of a closed journal reports unsynced batches as durable (here: %p)", (here) =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeSqliteEngine({ directory: yield* newPath })
      using syncs = spyOn(Journal.prototype, "sync")
      yield* engine.sync
      const journal = syncs.mock.contexts[0] as Journal
      yield* engine.write(new WriteBatch().put("default", bytes(1), bytes()), { sync: false })
      // These syncs were requested before the close, and their fibers continue after it.
      const late = [journal.sync(here), journal.sync(here)]
      yield* engine.close
      expect(yield* Effect.forEach(late, failureReason)).toEqual(["closed", "closed"])
    })
  )
)
