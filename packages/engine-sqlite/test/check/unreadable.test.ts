/**
 * SQLite reports a failed read like a page that it cannot parse. So these tests simulate a failed read by zeroing a
 * page and restoring it later.
 */
import { expect, spyOn, test } from "bun:test"
import { closeSync, openSync, readFileSync, statSync, writeSync } from "node:fs"
import { verifyRows, WriteBatch } from "@reefkv/engine"
import { failureReason, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { changeRows } from "../../src/testingBlocks.ts"
import { TreeTable } from "../../src/trees/TreeTable.ts"
import {
  allKeys,
  check,
  dataPath,
  keyOf,
  lostRows,
  pageBytes,
  putRows,
  rangesOf,
  reclaimAll,
  withEngine,
  withSql
} from "../digestFiles.ts"
import { temporaryDirectory } from "../temporary.ts"

const run = (body) => () =>
  runScoped(Effect.flatMap(temporaryDirectory, (directory) => Effect.gen(() => body(directory))))
const write = (engine, batch) => engine.write(batch, { sync: false })
const fill = (directory: string) =>
  withEngine(directory, (engine) => putRows(engine, "write", 0, 1_200, "the first value"))
const listed = (engine) =>
  engine.digests.mismatches().map((error) => `${rangesOf([error])}${error.isUnreadable ? " unreadable" : ""}`)
const sqliteError = (code: string) => Object.assign(new Error("a failed read"), { code })

/** Makes the leaf that has row `n` unreadable, and returns a function that restores it. */
const breakPage = (directory: string, n = 450): (() => void) => {
  const file = readFileSync(dataPath(directory))
  const at = file.lastIndexOf(`the first value-${n}-`) & ~(pageBytes - 1)
  const put = (page: Buffer) => {
    const fd = openSync(dataPath(directory), "r+")
    writeSync(fd, page, 0, pageBytes, at)
    closeSync(fd)
  }
  put(Buffer.alloc(pageBytes))
  return () => put(file.subarray(at, at + pageBytes))
}

test.each([false, true])("an unreadable range is listed until a check passes (worker thread: %p)", (checkpointWorker) =>
  run(function* (directory) {
    yield* fill(directory)
    const restore = breakPage(directory)
    const use = function* (engine) {
      yield* Effect.andThen(putRows(engine, "raw", 0, 1, "starts the thread"), engine.flush)
      expect(yield* verifyRows(engine)).toMatchObject([{ reason: "corrupt", isUnreadable: true }])
      expect(
        yield* Effect.flip(Effect.try({ try: () => engine.latest.get("write", keyOf(450)), catch: (e) => e }))
      ).toMatchObject({ reason: "corrupt", isUnreadable: true })
      yield* Effect.andThen(putRows(engine, "write", 899, 900, "meanwhile"), engine.flush)
      yield* check(engine, { range: { start: keyOf(450), end: keyOf(451) } })
      expect(listed(engine)).toEqual([expect.stringMatching(/^write key.*key.* unreadable$/)])
      expect(lostRows(engine, "write", 1_200).length).toBeWithin(1, 300)
      restore()
      expect([yield* check(engine), listed(engine)]).toEqual([[], []])
    }
    yield* withEngine(directory, use, { checkpointWorker })
  })()
)

test(
  "a page that stays unreadable is deleted by a rebuild",
  run(function* (directory) {
    yield* fill(directory)
    breakPage(directory)
    const { ino } = statSync(dataPath(directory))
    yield* withEngine(directory, function* (engine) {
      yield* Effect.andThen(reclaimAll(engine), check(engine))
      for (const { range } of engine.digests.mismatches()) {
        const batch = new WriteBatch()
        const { end, start } = range
        yield* write(
          engine,
          end.length === 0 ? batch.deleteFrom("write", start) : batch.deleteRange("write", start, end)
        )
      }
      yield* Effect.andThen(reclaimAll(engine), engine.flush)
      expect(statSync(dataPath(directory)).ino).not.toBe(ino)
      expect([yield* check(engine), listed(engine)]).toEqual([[], []])
      yield* engine.checkPages
    })
  })
)

test(
  "a check of pages that could not read a page is not remembered",
  run(function* (directory) {
    yield* fill(directory)
    yield* withEngine(directory, function* (engine) {
      const { pragma } = Database.prototype
      const spy = spyOn(Database.prototype, "pragma").mockImplementation(function (text, options) {
        const failed = "*** in database main ***\nTree 5 page 9: unable to get the page. error code=8458"
        return text.startsWith("integrity_check") ? failed : pragma.call(this, text, options)
      })
      const error = yield* Effect.ensuring(
        Effect.flip(engine.checkPages),
        Effect.sync(() => spy.mockRestore())
      )
      expect(error).toMatchObject({ reason: "corrupt", isUnreadable: true })
      yield* engine.checkPages
    })
  })
)

test(
  "a flush is repeated after a failed read, and stops the engine only if the page stays unreadable",
  run(function* (directory) {
    yield* fill(directory)
    const restore = breakPage(directory)
    yield* withEngine(directory, function* (engine) {
      using put = spyOn(TreeTable.prototype, "writeRoots").mockImplementationOnce(() => {
        throw sqliteError("SQLITE_CORRUPT")
      })
      yield* Effect.andThen(putRows(engine, "write", 0, 1, "second"), engine.flush)
      expect(put).toHaveBeenCalledTimes(2)
      yield* putRows(engine, "write", 450, 451, "third")
      expect(yield* Effect.flip(engine.flush)).toMatchObject({ reason: "corrupt", isUnreadable: true })
      expect(yield* failureReason(putRows(engine, "write", 0, 1, "refused"))).toBe("corrupt")
    })
    restore()
    yield* withEngine(directory, function* (engine) {
      yield* engine.flush
      expect(Buffer.from(engine.latest.get("write", keyOf(450))).toString()).toBe("third-450-")
      expect(yield* check(engine)).toEqual([])
    })
  })
)

test.each([
  [2, false],
  [3, true]
])("after %d failed reads in a row, reclaiming space reports damage: %p", (failures, isReported) =>
  run(function* (directory) {
    yield* withEngine(directory, function* (engine) {
      const reports = []
      engine.onDamage((error) => reports.push(error) > 0)
      yield* Effect.andThen(
        write(engine, new WriteBatch().put("raw", keyOf(1), new Uint8Array(2_000_000))),
        engine.flush
      )
      yield* Effect.andThen(write(engine, new WriteBatch().delete("raw", keyOf(1))), engine.flush)
      const { exec } = Database.prototype
      let left = failures
      using _ = spyOn(Database.prototype, "exec").mockImplementation(function (text) {
        if (text.includes("VACUUM") && left-- > 0) throw sqliteError("SQLITE_CORRUPT")
        return exec.call(this, text)
      })
      for (let i = 0; i < failures; i++) expect(yield* failureReason(engine.reclaim)).toBe("corrupt")
      expect([reports.length > 0, yield* engine.reclaim]).toEqual([isReported, isReported ? "idle" : "worked"])
    })
  })()
)

test(
  "a snapshot whose transaction SQLite has ended after an I/O error fails, and does not see later writes",
  run(function* (directory) {
    yield* fill(directory)
    yield* withEngine(directory, function* (engine) {
      const snapshot = yield* engine.snapshot
      for (const view of [snapshot, engine.latest]) {
        using _ = spyOn(TreeTable.prototype, "read").mockImplementationOnce(function () {
          this.db.exec("ROLLBACK")
          throw sqliteError("SQLITE_IOERR_READ")
        })
        expect(() => view.get("write", keyOf(1))).toThrow("SQLITE_IOERR_READ")
      }
      expect((yield* engine.snapshot).get("write", keyOf(1))).toBeDefined()
      yield* Effect.andThen(putRows(engine, "write", 1, 2, "later"), engine.flush)
      expect(() => snapshot.get("write", keyOf(1))).toThrow("a failed read has ended the snapshot")
    })
  })
)

test(
  "after SQLite has ended the transaction of `latest`, a commit of the worker does not look like damage",
  run(function* (directory) {
    yield* fill(directory)
    yield* withEngine(directory, function* (engine) {
      using _ = spyOn(TreeTable.prototype, "read").mockImplementationOnce(function () {
        this.db.exec("ROLLBACK")
        throw sqliteError("SQLITE_IOERR_READ")
      })
      expect(() => engine.latest.get("write", keyOf(1))).toThrow("SQLITE_IOERR_READ")
      yield* putRows(engine, "write", 2, 3, "later")
      // The worker commits a part of a flush before the engine hears of it.
      changeRows(dataPath(directory), [{ type: "put", cf: "write", key: keyOf(2), value: Buffer.from("later-2-") }])
      expect(lostRows(engine, "write", 1_200)).toEqual([])
    })
  })
)

test(
  "failed reads in separate flushes do not stop the engine from freeing blocks",
  run(function* (directory) {
    yield* fill(directory)
    yield* withEngine(directory, function* (engine) {
      for (const n of [0, 1]) {
        using _ = spyOn(TreeTable.prototype, "writeRoots").mockImplementationOnce(() => {
          throw sqliteError("SQLITE_CORRUPT")
        })
        yield* Effect.andThen(putRows(engine, "write", n, n + 1, "second"), engine.flush)
      }
      yield* Effect.andThen(write(engine, new WriteBatch().deleteFrom("write", allKeys.start)), engine.flush)
    })
    expect(withSql(directory, (db) => db.prepare("SELECT count(*) FROM blocks").pluck().get())).toBe(0)
  })
)

test(
  "a range delete passes an unreadable page that no check has seen, and a copy then repairs the file",
  run(function* (directory) {
    yield* fill(directory)
    breakPage(directory)
    yield* withEngine(directory, function* (engine) {
      yield* write(engine, new WriteBatch().deleteRange("write", keyOf(100), keyOf(800)))
      yield* Effect.andThen(engine.flush, reclaimAll(engine))
      expect([yield* check(engine), engine.approximateSize(allKeys).keys]).toEqual([[], 500])
      yield* engine.checkPages
    })
  })
)
