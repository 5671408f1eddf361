import { expect, spyOn, test } from "bun:test"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { DigestTable } from "../../src/digest/DigestTable.ts"
import { RangeChecker, wholeFamily } from "../../src/digest/RangeChecker.ts"
import { makeSqliteEngine } from "../../src/store/store.ts"
import { writerStatements } from "../../src/worker/writerStatements.ts"
import { newPath } from "../temporary.ts"

test("a step reads a digest and its rows from one commit, so that a commit in between is not taken for damage", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const batch = new WriteBatch().put("lock", bytes(1), bytes(1))
      yield* Effect.scoped(
        Effect.flatMap(makeSqliteEngine({ directory }), (engine) => engine.write(batch, { sync: false }))
      )
      const connect = Effect.acquireRelease(
        Effect.sync(() => new Database(join(directory, "data.db"))),
        (db) => Effect.sync(() => db.close())
      )
      const [checker, writer] = [new RangeChecker(yield* connect, writerStatements()), yield* connect]
      const { measure } = DigestTable.prototype
      using _ = spyOn(DigestTable.prototype, "measure").mockImplementation(function (...given) {
        writer.exec("DELETE FROM cf_lock")
        return measure.apply(this, given)
      })
      expect(checker.mismatchesIn(wholeFamily("lock"))).toEqual([])
      // The next step sees the commit, which has not updated the digest.
      expect(checker.mismatchesIn(wholeFamily("lock"))).toHaveLength(1)
    })
  ))
