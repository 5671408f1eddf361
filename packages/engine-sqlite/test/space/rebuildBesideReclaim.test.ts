import { expect, spyOn, test } from "bun:test"
import { readFileSync, writeFileSync } from "node:fs"
import { WriteBatch } from "@reefkv/engine"
import { runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { BackgroundWork } from "../../src/store/BackgroundWork.ts"
import { SqliteMemTables } from "../../src/table/SqliteMemTables.ts"
import { allKeys, check, dataPath, keyOf, pageBytes, putRows, reclaimAll, withEngine } from "../digestFiles.ts"
import { newPath } from "../temporary.ts"

const noSync = { sync: false }

test("a step of the reclaimer does not wait for a flush that a rebuild has just paused", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      yield* withEngine(directory, (engine) => putRows(engine, "write", 0, 1_200, "value"))
      const file = readFileSync(dataPath(directory))
      const [from, to] = [300, 900].map((n) => file.indexOf(`value-${n}-`) & ~(pageBytes - 1))
      file.copy(file, to, from, from + pageBytes)
      writeFileSync(dataPath(directory), file)

      yield* withEngine(directory, function* (engine) {
        yield* engine.write(new WriteBatch().put("default", keyOf(1), new Uint8Array(5_000_000)), noSync)
        // After these steps the memtable is a minute old, and the next step would flush it.
        for (let i = 0; i < 60; i++) yield* engine.reclaim
        expect(yield* check(engine)).not.toEqual([])
        {
          // The range delete starts a rebuild after the reclaimer's step was chosen, as if its fiber had yielded there.
          const { step } = BackgroundWork.prototype
          using _step = spyOn(BackgroundWork.prototype, "step").mockImplementation(function (this: BackgroundWork) {
            const chosen = step.call(this)
            return Effect.andThen(engine.write(new WriteBatch().deleteFrom("write", allKeys.start), noSync), chosen)
          })
          // The real flush would wait for good, and so would the engine's close.
          using flushes = spyOn(SqliteMemTables.prototype, "flushEarly").mockReturnValue(Effect.void)
          yield* engine.reclaim
          expect(flushes).toHaveBeenCalledTimes(0)
        }
        yield* reclaimAll(engine)
        yield* engine.flush
        yield* engine.checkPages
        expect(engine.latest.get("default", keyOf(1))).toHaveLength(5_000_000)
      })
    })
  ))
