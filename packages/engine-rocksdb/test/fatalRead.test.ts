/** An engine without writes reports a failed read of RocksDB's threads that only a restart ends. */
import { expect, spyOn, test } from "bun:test"
import { mkdirSync } from "node:fs"
import { runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { openRocksdbEngine } from "../src/RocksdbEngine.ts"
import { faultyBinding } from "./faultyBinding.ts"
import { newPath } from "./temporary.ts"

const failedRead = "IO error: While pread offset 0 len 194: 000043.sst: Input/output error"

test("reclaiming reports a fatal read once, and no failure that RocksDB can recover from", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      mkdirSync(directory)
      const binding = yield* faultyBinding({ stalled: false, conflicts: 0, broken: undefined })
      const open = spyOn(binding.RocksDatabase, "open")
      const engine = openRocksdbEngine(binding, { directory, syncThread: false })
      yield* Effect.addFinalizer(() => engine.close)
      const db = open.mock.results[0].value
      const reports: Array<string> = []
      engine.onFatalRead?.(({ message }) => reports.push(message))
      yield* engine.reclaim
      for (const message of ["IO error: No space left on device", failedRead]) {
        db.setLastError({ message, severity: 2, severityName: "hard", writesDisabled: true })
        yield* engine.reclaim
      }
      expect(reports).toEqual([])
      db.setLastError({ message: failedRead, severity: 3, severityName: "fatal", writesDisabled: true })
      yield* Effect.andThen(engine.reclaim, engine.reclaim)
      expect(reports).toEqual([expect.stringMatching(/until the process is restarted.*000043\.sst/)])
      db.setLastError(null)
    })
  ))
