import { expect, test } from "bun:test"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, failureReason, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { makeSqliteStore } from "../../src/store/store.ts"
import { temporaryDirectory } from "../temporary.ts"

const pageBytes = 4_096

test("a file whose page no longer lists its block is not rewritten, so that a salvage can still find it", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      yield* Effect.scoped(
        Effect.gen(function* () {
          const { engine } = yield* makeSqliteStore({ directory })
          const batch = new WriteBatch().put("default", bytes(1), new Uint8Array(6_000_000))
          batch.put("write", bytes(1), Buffer.from("first row")).put("write", bytes(2), Buffer.from("second row"))
          yield* engine.write(batch, { sync: false })
          yield* engine.flush
          yield* engine.write(new WriteBatch().delete("default", bytes(1)), { sync: false })
        })
      )
      const path = join(directory, "data.db")
      const file = readFileSync(path)
      // The count of rows in the page's header.
      file.writeUInt16BE(0, Math.floor(file.indexOf("first row") / pageBytes) * pageBytes + 3)
      writeFileSync(path, file)

      const { engine } = yield* makeSqliteStore({ directory })
      expect(yield* failureReason(engine.reclaim)).toBe("corrupt")
      expect(yield* failureReason(engine.checkPages ?? Effect.void)).toBe("corrupt")
    })
  ))
