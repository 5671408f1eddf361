/** SQLite's check gives the same text for an invalid entry of the pointer map as for a failed read of its page. */
import { expect, spyOn, test } from "bun:test"
import { readFileSync, statSync, writeFileSync } from "node:fs"
import { WriteBatch } from "@reefkv/engine"
import { runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { FileHealth } from "../../src/data/FileHealth.ts"
import { check, dataPath, keyOf, pageBytes, putRows, reclaimAll, withEngine } from "../digestFiles.ts"
import { temporaryDirectory } from "../temporary.ts"

test("an invalid pointer map fails only the check of pages, and the removal of a replica repairs it", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      yield* withEngine(directory, (engine) => putRows(engine, "write", 0, 600, "a value"))
      writeFileSync(dataPath(directory), readFileSync(dataPath(directory)).fill(0, pageBytes, 2 * pageBytes))
      yield* withEngine(directory, (engine) =>
        Effect.gen(function* () {
          expect(yield* check(engine)).toEqual([])
          expect(yield* Effect.flip(engine.checkPages)).toMatchObject({
            isUnreadable: true,
            isOfPageCheck: true,
            message: expect.stringContaining("ptrmap")
          })
          yield* engine.write(new WriteBatch().deleteRange("write", keyOf(0), keyOf(300)), { sync: false })
          yield* Effect.andThen(reclaimAll(engine), engine.flush)
          yield* engine.checkPages
          let rows = 0
          engine.latest.scan("write", { start: keyOf(0), end: keyOf(600), limit: 1_000 }, () => void rows++)
          expect([rows, yield* check(engine)]).toEqual([300, []])
        })
      )
    })
  ))

/** Every check of pages fails to read a page during `work`. */
const withFailedReads = (work) =>
  Effect.suspend(() => {
    const { pragma } = Database.prototype
    const spy = spyOn(Database.prototype, "pragma").mockImplementation(function (text, options) {
      return text.startsWith("integrity_check") ? "Failed to read ptrmap key=3" : pragma.call(this, text, options)
    })
    return Effect.ensuring(
      work,
      Effect.sync(() => spy.mockRestore())
    )
  })

test("after a check of pages has passed, the removal of a replica needs no rebuild", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      yield* withEngine(directory, (engine) => putRows(engine, "write", 0, 1, "a value"))
      const file = () => ({ opened: { db: { open: true } } })
      const health = new FileHealth({ path: dataPath(directory), file, onUnflushable: () => {} })
      const removal = new WriteBatch().deleteRange("write", keyOf(0), keyOf(1)).takeOps()
      yield* withFailedReads(Effect.flip(Effect.suspend(() => health.checkPages())))
      expect(health.needsRebuild(removal)).toBe(true)
      yield* health.checkPages()
      expect(health.needsRebuild(removal)).toBe(false)
    })
  ))

test("a failed check before a VACUUM reaches the store, and the space returns after a pass", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      yield* withEngine(directory, function* (engine) {
        let failures = 0
        engine.onFailedPageCheck(() => failures++)
        yield* Effect.andThen(putRows(engine, "write", 0, 30, "v".repeat(100_000)), engine.flush)
        yield* engine.write(new WriteBatch().deleteRange("write", keyOf(1), keyOf(30)), { sync: false })
        yield* engine.flush
        for (let step = 0; step < 5; step++) yield* withFailedReads(Effect.result(reclaimAll(engine)))
        expect(failures).toBe(3)
        // A listener that comes late learns of it too.
        engine.onFailedPageCheck(() => failures++)
        expect(failures).toBe(4)
        yield* engine.checkPages
        // A pass resets the count, so a later listener learns of no failure.
        engine.onFailedPageCheck(() => failures++)
        expect(failures).toBe(4)
        yield* reclaimAll(engine)
        expect(statSync(dataPath(directory)).size).toBeLessThan(1_000_000)
      })
    })
  ))
