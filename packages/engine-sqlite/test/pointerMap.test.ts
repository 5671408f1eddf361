/** SQLite's check gives the same text for an invalid entry of the pointer map as for a failed read of its page. */
import { expect, test } from "bun:test"
import { readFileSync, writeFileSync } from "node:fs"
import { WriteBatch } from "@reefkv/engine"
import { runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { check, dataPath, keyOf, pageBytes, putRows, reclaimAll, withEngine } from "./digestFiles.ts"
import { temporaryDirectory } from "./temporary.ts"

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
