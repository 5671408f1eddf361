/** A file gives up the pages that it has dropped only in a checkpoint, so a failed one must be repeated. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { statSync } from "node:fs"
import { join } from "node:path"
import { type Reclaim, WriteBatch } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { makeSqliteEngine, makeSqliteRaftLog } from "../../src/store/store.ts"
import { closable, newPath } from "../temporary.ts"

afterEach(() => mock.restore())

const data = new Uint8Array(1_200_000)
const inThread = { checkpointWorker: false, syncThread: false }

/** Fails the first checkpoint after the file has dropped its pages. */
const expectShrinking = (path: string, reclaim: Reclaim) =>
  Effect.gen(function* () {
    expect(statSync(path).size).toBeGreaterThan(data.length)
    const { pragma } = Database.prototype
    let failures = 0
    spyOn(Database.prototype, "pragma").mockImplementation(function (this: Database.Database, text, options) {
      const hasShrunk = () => Number(pragma.call(this, "page_count", { simple: true })) < 100
      if (failures > 0 || !text.startsWith("wal_checkpoint") || !hasShrunk()) return pragma.call(this, text, options)
      failures++
      throw Object.assign(new Error("disk I/O error"), { code: "SQLITE_IOERR_READ" })
    })
    for (let step = 0; step < 30; step++) yield* Effect.exit(reclaim)
    expect(failures).toBe(1)
    expect(statSync(path).size).toBeLessThan(data.length / 4)
    expect(yield* reclaim).toBe("idle")
  })

test("data.db shrinks although a checkpoint has failed", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const engine = yield* closable(makeSqliteEngine({ directory, ...inThread }))
      for (const batch of [
        new WriteBatch().put("default", bytes(1), data),
        new WriteBatch().delete("default", bytes(1))
      ]) {
        yield* engine.write(batch, { sync: false })
        yield* engine.flush
      }
      yield* engine.close
      const reopened = yield* closable(makeSqliteEngine({ directory, ...inThread }))
      yield* expectShrinking(join(directory, "data.db"), reopened.reclaim)
    })
  ))

test("raft.db shrinks although a checkpoint has failed", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const open = closable(makeSqliteRaftLog({ directory, ...inThread }))
      const first = yield* open
      yield* first.append([{ groupId: 1, entries: [{ index: 1, term: 1, kind: 0, data }] }])
      yield* first.close
      const log = yield* open
      yield* log.compact([{ groupId: 1, mark: { index: 1, term: 1 } }])
      yield* expectShrinking(join(directory, "raft.db"), log.reclaim)
    })
  ))
