/** A flush keeps a transaction open on the worker's connection, where a checkpoint then fails with SQLITE_LOCKED. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { statSync } from "node:fs"
import { WriteBatch } from "@reefkv/engine"
import { runScoped } from "@reefkv/engine/testing"
import { Effect, Fiber } from "effect"
import { toEngineError } from "../../src/file/sqliteError.ts"
import { FileWorker } from "../../src/worker/FileWorker.ts"
import { dataPath, keyOf, putRows, reclaimAll, withEngine } from "../digestFiles.ts"
import { temporaryDirectory } from "../temporary.ts"

afterEach(() => mock.restore())

test("a step that a flush overtakes asks for no checkpoint, and the file still shrinks", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      const value = new Uint8Array(1_200_000)
      yield* withEngine(directory, function* (engine) {
        yield* engine.write(new WriteBatch().put("raw", keyOf(1), value), { sync: false })
        yield* engine.flush
        yield* engine.write(new WriteBatch().delete("raw", keyOf(1)), { sync: false })
      })
      yield* withEngine(directory, function* (engine) {
        // The requests wait, as they do for a thread.
        const { request } = FileWorker.prototype
        const waiting: Array<{ readonly type: string; readonly run: () => void }> = []
        const holding = spyOn(FileWorker.prototype, "request").mockImplementation(function (work, done) {
          waiting.push({ type: work.type, run: () => request.call(this, work, done) })
        })
        const untilWaiting = Effect.fnUntraced(function* (count: number) {
          while (waiting.length < count) yield* Effect.sleep(1)
        })
        const step = yield* Effect.forkChild(engine.reclaim)
        yield* untilWaiting(1)
        yield* putRows(engine, "write", 0, 10, "new")
        const flush = yield* Effect.forkChild(engine.flush)
        yield* untilWaiting(2)
        const shrinking = waiting.shift()
        shrinking.run()
        while (step.pollUnsafe() === undefined && waiting.at(-1).type !== "checkpoint") yield* Effect.sleep(1)
        const types = waiting.map(({ type }) => type)
        holding.mockRestore()
        for (const { run } of waiting) run()
        yield* Fiber.join(flush)
        expect(shrinking.type).toMatch(/vacuum|shrink/)
        expect(types).not.toContain("checkpoint")
        expect(yield* Fiber.join(step)).toBe("worked")
        yield* reclaimAll(engine)
        expect(statSync(dataPath(directory)).size).toBeLessThan(value.length / 4)
      })
    })
  ))

test("only SQLITE_BUSY blames another process", () => {
  const textOf = (code: string) =>
    toEngineError(Object.assign(new Error("locked"), { code }), "work", "data.db").message
  expect(textOf("SQLITE_BUSY")).toContain("another process")
  expect(textOf("SQLITE_LOCKED")).toBe("work: locked (SQLITE_LOCKED)")
})
