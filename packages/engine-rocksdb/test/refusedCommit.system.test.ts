/** A background thread of RocksDB fails after the engine has checked for that, so RocksDB itself refuses the commit. */
import { expect, spyOn, test } from "bun:test"
import { existsSync, mkdirSync, rmSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, dumpView, failureReason, runScoped } from "@reefkv/engine/testing"
import { Effect, Schedule } from "effect"
import { openRocksdbEngine } from "../src/RocksdbEngine.ts"
import { faultyBinding } from "./faultyBinding.ts"
import { newPath } from "./temporary.ts"
import { watchCommits } from "./watchCommits.ts"

const put = (engine, n: number) =>
  engine.write(new WriteBatch().put("default", bytes(n), bytes(n)).put("raft", bytes(1), bytes(n)), { sync: true })

/** Writes to RocksDB's next table files fail with ENOSPC, until the scope closes. */
const fullDisk = (directory: string) => {
  const files = Array.from({ length: 200 }, (_, n) => join(directory, "data", `${String(n).padStart(6, "0")}.sst`))
  const unused = files.filter((file) => !existsSync(file))
  for (const file of unused) symlinkSync("/dev/full", file)
  return Effect.addFinalizer(() => Effect.forEach(unused, (file) => Effect.sync(() => rmSync(file, { force: true }))))
}

test.skipIf(!existsSync("/dev/full")).each([
  ["on the calling thread", false],
  ["on a thread of RocksDB", true]
])("a refused commit %s fails with its cause, and succeeds once the cause is gone", (_, stalled) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      mkdirSync(directory)
      const binding = yield* faultyBinding({ stalled, conflicts: 0, broken: undefined })
      const open = spyOn(binding.RocksDatabase, "open")
      const engine = openRocksdbEngine(binding, { directory, syncThread: true, tableBytes: 1 })
      const committed = yield* watchCommits
      const db = open.mock.results[0].value
      // A row outside the engine's families, so that the flush has something to write.
      db.putSync(Buffer.from([255]), Buffer.alloc(6))
      yield* Effect.scoped(
        Effect.gen(function* () {
          yield* fullDisk(directory)
          expect(() => db.flushSync()).toThrow("No space left")
          const unnoticed = spyOn(db, "getLastError").mockReturnValue(null)
          yield* put(engine, 1)
          expect(yield* failureReason(committed)).toBe("disk-full")
          unnoticed.mockRestore()
          expect(yield* failureReason(put(engine, 3))).toBe("disk-full")
        })
      )
      expect(binding.registryStatus().find(({ path }) => path.startsWith(directory)).transactions).toBe(0)
      // RocksDB recovers on a timer of its own.
      yield* Effect.retry(
        Effect.suspend(() => put(engine, 2)),
        {
          while: ({ reason }) => reason === "disk-full",
          schedule: Schedule.spaced(50)
        }
      )
      expect(db.getLastError()).toBeNull()
      yield* engine.close
      const again = openRocksdbEngine(binding, { directory })
      expect(dumpView(again.latest)).toEqual(["default 01 01", "default 02 02", "raft 01 02"])
      yield* again.close
    })
  )
)
