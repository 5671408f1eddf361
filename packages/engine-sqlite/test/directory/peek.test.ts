import { expect, test } from "bun:test"
import { cpSync } from "node:fs"
import { WriteBatch } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { peekSqlite } from "../../src/directory/peek.ts"
import { makeSqliteEngine } from "../../src/store/store.ts"
import { newPath } from "../temporary.ts"

test("a look into a crashed store applies the puts and deletes of its journal to the rows of its file", () =>
  runScoped(
    Effect.gen(function* () {
      const [directory, crashed] = [yield* newPath, yield* newPath]
      const engine = yield* makeSqliteEngine({ directory, checkpointWorker: false })
      const keys = [1, 2, 3, 4, 5, 6, 7, 8]
      const inFile = new WriteBatch()
      for (const key of keys) inFile.put("raft", bytes(key), bytes(0))
      yield* engine.write(inFile, { sync: true })
      yield* engine.flush
      const deletes = new WriteBatch()
        .deleteRange("raft", bytes(2), bytes(4))
        .delete("raft", bytes(5))
        .deleteFrom("raft", bytes(7))
        .deleteFrom("write", bytes())
      yield* engine.write(deletes, { sync: true })
      yield* engine.write(new WriteBatch().put("raft", bytes(3), bytes(1)), { sync: true })
      cpSync(directory, crashed, { recursive: true })
      const peek = yield* peekSqlite(crashed, "engine")
      const none = undefined
      expect(keys.map((key) => peek.get("raft", bytes(key))?.[0])).toEqual([0, none, 1, 0, none, 0, none, none])
      expect(peek.isEmpty()).toBe(false)
    })
  ))
