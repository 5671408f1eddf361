/** No connection to the old `data.db` may outlive its replacement, whatever callers do meanwhile. */
import { expect, spyOn, test } from "bun:test"
import { statSync } from "node:fs"
import { join } from "node:path"
import { type ReadView, WriteBatch } from "@reefkv/engine"
import { bytes, dumpView, overrideLimits, runScoped } from "@reefkv/engine/testing"
import { Effect, Exit, Fiber, Scheduler, Scope } from "effect"
import { DataFile } from "../../src/data/DataFile.ts"
import { spaceLimits } from "../../src/file/fileSpace.ts"
import { shrinkLimits } from "../../src/space/DataReclaimer.ts"
import type { SqliteEngineHandle } from "../../src/store/SqliteEngine.ts"
import { makeSqliteEngine } from "../../src/store/store.ts"
import { flushLimits } from "../../src/table/flushPieces.ts"
import { FileWorker } from "../../src/worker/FileWorker.ts"
import { newPath } from "../temporary.ts"
import { watchThreads } from "../threads.ts"

const noSync = { sync: false }
const tableBytes = 100_000
const put = (n: number, length: number) => new WriteBatch().put("default", bytes(n), new Uint8Array(length))
const copying = () =>
  overrideLimits([
    [shrinkLimits, { vacuumBytesMax: 0, searchedBytesMax: 0 }],
    [spaceLimits, { worthBytes: 0, checkedHereBytesMax: 0 }]
  ])

/** Fills and empties the file, and reclaims until a copy has replaced it. */
const shrink = Effect.fnUntraced(function* (engine: SqliteEngineHandle, directory: string) {
  const fileId = () => statSync(join(directory, "data.db")).ino
  const before = fileId()
  yield* Effect.andThen(engine.write(put(1, 500_000), noSync), engine.flush)
  yield* Effect.andThen(engine.write(new WriteBatch().deleteFrom("default", bytes()), noSync), engine.flush)
  for (let i = 0; i < 20 && fileId() === before; i++) yield* engine.reclaim
  expect(fileId()).not.toBe(before)
})

/** Runs `work` in the first `count` replacements, after the threads have ended. */
const duringSwaps = (count: number, work: Effect.Effect<void, unknown>) => {
  const { endThreads } = DataFile.prototype
  return spyOn(DataFile.prototype, "endThreads").mockImplementation(function (this: DataFile, done) {
    endThreads.call(this, count-- > 0 ? () => void Effect.runPromise(work).then(done) : done)
  })
}

test.each([
  ["a write to a half-full memtable in each", Infinity, (engine) => engine.write(put(2, tableBytes * 0.51), noSync)],
  ["a check of pages in one", 1, (engine) => engine.checkPages]
])("the file is replaced again and again, with %s replacement", async (_, count, work) => {
  using _limits = copying()
  await runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const engine = yield* makeSqliteEngine({ directory, tableBytes, blockingSyncs: false })
      using _swaps = duringSwaps(
        count,
        Effect.suspend(() => work(engine))
      )
      for (let round = 0; round < 2; round++) yield* shrink(engine, directory)
    })
  )
})

test("a snapshot whose fiber yields across a replacement does not prevent the next one", async () => {
  using _limits = copying()
  await runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const engine = yield* makeSqliteEngine({ directory, checkpointWorker: false, syncThread: false })
      for (let operations = 4; operations < 14; operations++) {
        const take = Effect.provideService(Effect.scoped(engine.snapshot), Scheduler.MaxOpsBeforeYield, operations)
        const fiber = yield* Effect.forkChild(take, { startImmediately: true })
        // Without threads, the whole replacement runs before the other fiber continues.
        if (engine.stats().openSnapshots === 0) Effect.runSync(shrink(engine, directory))
        yield* Fiber.join(fiber)
      }
      yield* shrink(engine, directory)
    })
  )
})

test.each([
  ["a vacuum", { vacuumBytesMax: 1e9 }],
  ["a copy", { vacuumBytesMax: 0, searchedBytesMax: 0 }]
])("%s does not run inside a flush that begins while the reclaimer's fiber has yielded", async (_, limits) => {
  using _limits = overrideLimits([
    [shrinkLimits, limits],
    [spaceLimits, { worthBytes: 0 }],
    [flushLimits, { pieceBytes: 1_024 }]
  ])
  await runScoped(
    Effect.gen(function* () {
      const engine = yield* makeSqliteEngine({ directory: yield* newPath })
      for (let operations = 4; operations < 36; operations++) {
        yield* Effect.andThen(engine.write(put(1, 200_000), noSync), engine.flush)
        yield* Effect.andThen(engine.write(new WriteBatch().deleteFrom("default", bytes()), noSync), engine.flush)
        for (let n = 0; n < 8; n++) yield* engine.write(put(n, 1_100), noSync)
        const step = Effect.runFork(Effect.provideService(engine.reclaim, Scheduler.MaxOpsBeforeYield, operations))
        yield* engine.flush
        expect(["idle", "worked"]).toContain(yield* Fiber.join(step))
      }
    })
  )
})

test("a synced write during a replacement sends no mark to the old file", async () => {
  using _limits = copying()
  await runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const engine = yield* makeSqliteEngine({ directory, tableBytes, blockingSyncs: false })
      const sent: Array<string> = []
      const write = Effect.gen(function* () {
        const requests = spyOn(FileWorker.prototype, "request")
        yield* engine.write(put(2, 1), { sync: true })
        sent.push("write", ...requests.mock.calls.map(([work]) => work.type))
        requests.mockRestore()
      })
      using _swaps = duringSwaps(1, write)
      yield* engine.reclaim
      yield* shrink(engine, directory)
      expect(sent).toEqual(["write"])
    })
  )
})

test("a snapshot that is taken during a replacement stays readable", async () => {
  using _limits = copying()
  await runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const engine = yield* makeSqliteEngine({ directory, tableBytes, blockingSyncs: false })
      const scope = yield* Scope.fork(yield* Effect.scope)
      const views: Array<ReadView> = []
      using _swaps = duringSwaps(
        1,
        Effect.map(Scope.provide(engine.snapshot, scope), (view) => void views.push(view))
      )
      yield* Effect.andThen(engine.write(put(1, 500_000), noSync), engine.flush)
      yield* Effect.andThen(engine.write(put(1, 1), noSync), engine.flush)
      for (let i = 0; i < 20 && views.length === 0; i++) yield* engine.reclaim
      expect(views.map(dumpView)).toEqual([["default 01 00"]])
      yield* Scope.close(scope, Exit.void)
      yield* shrink(engine, directory)
    })
  )
})

test("a check of pages that begins during the close leaves no thread", async () => {
  using _limits = copying()
  using threads = watchThreads()
  await runScoped(
    Effect.gen(function* () {
      const engine = yield* makeSqliteEngine({ directory: yield* newPath, blockingSyncs: false })
      const { endThreads } = DataFile.prototype
      const checks: Array<Promise<unknown>> = []
      using _late = spyOn(DataFile.prototype, "endThreads").mockImplementation(function (this: DataFile, done) {
        endThreads.call(this, done)
        const check = () => new Promise((end) => this.copier.request({ type: "checkPages" }, end))
        checks.push(Promise.resolve().then(check))
      })
      yield* Effect.andThen(engine.write(put(1, 500_000), noSync), engine.close)
      expect(yield* Effect.promise(() => Promise.all(checks))).toHaveLength(1)
      expect(threads.unclosed().length).toBe(0)
    })
  )
})
