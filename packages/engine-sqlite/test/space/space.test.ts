/** The engine reclaims disk space in steps. It serves requests between them, and survives a crash after any step. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { copyFileSync, existsSync, readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import { type ReadView, WriteBatch } from "@reefkv/engine"
import { bytes, copyRunningStore, failureReason, overrideLimits, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { TreeReader } from "../../src/blocks/TreeReader.ts"
import type { SqliteOptions } from "../../src/contract/options.ts"
import type { SqliteEngineHandle } from "../../src/store/SqliteEngine.ts"
import { makeSqliteEngine } from "../../src/store/store.ts"
import { clearLimits, MemTableWriter } from "../../src/worker/MemTableWriter.ts"
import { closable, newPath } from "../temporary.ts"

afterEach(() => mock.restore())

const mb = 1_000_000
const all = { start: bytes(), end: bytes() }
const keyOf = (i: number) => bytes(i >> 8, i & 255)
const diskOf = (directory: string) =>
  readdirSync(directory).reduce((sum, name) => sum + statSync(join(directory, name)).size, 0)
const open = (directory: string, options: Partial<SqliteOptions> = {}) =>
  closable(makeSqliteEngine({ directory, checkpointWorker: false, syncThread: false, ...options }))
const draftOf = (directory: string) => join(directory, "data.db.next")

/** The first byte of each value, by the number of its key. */
type Model = Map<number, number>
const contentOf = (view: ReadView): Model => {
  const found: Model = new Map()
  view.scan("default", { ...all, limit: 1e6 }, (key, value) => void found.set(key[0]! * 256 + key[1]!, value[0]!))
  return found
}

/** A closed store with rows of 100 kB. A SQLite tool may have switched off its `auto_vacuum`. */
const filled = (rows: number, { isFixed = false, rowBytes = 100_000 } = {}) =>
  Effect.gen(function* () {
    const directory = yield* newPath
    yield* (yield* open(directory)).close
    if (isFixed) new Database(join(directory, "data.db")).exec("PRAGMA auto_vacuum = NONE; VACUUM").close()
    const engine = yield* open(directory)
    const batch = new WriteBatch()
    for (let i = 0; i < rows; i++) batch.put("default", keyOf(i), new Uint8Array(rowBytes).fill(1))
    yield* engine.write(batch, { sync: false })
    yield* engine.close
    return directory
  })
const deleteFrom = (engine: SqliteEngineHandle, row: number) =>
  engine.write(new WriteBatch().deleteFrom("default", keyOf(row)), { sync: false })

/** Calls `reclaim` until three steps in a row are idle. Returns the number of steps that did work. */
const settle = (engine: SqliteEngineHandle, between: Effect.Effect<unknown, unknown, never> = Effect.void) =>
  Effect.gen(function* () {
    let worked = 0
    for (let idle = 0; idle < 3; idle++) {
      if ((yield* engine.reclaim) === "idle") continue
      expect(++worked).toBeLessThan(100)
      idle = 0
      yield* between
    }
    return worked
  })

const contentAfterCrash = (directory: string) =>
  Effect.scoped(
    Effect.gen(function* () {
      const copy = yield* newPath
      copyRunningStore(directory, copy)
      const engine = yield* open(copy)
      yield* settle(engine)
      return contentOf(engine.latest)
    })
  )

for (const isFixed of [false, true]) {
  const file = isFixed ? "a file without auto_vacuum" : "a new file"
  test(`${file} shrinks after nearly all is deleted, and the estimates fall`, () =>
    runScoped(
      Effect.gen(function* () {
        const directory = yield* filled(100, { isFixed })
        const engine = yield* open(directory, { checkpointWorker: true })
        expect(engine.approximateSize(all).keys).toBe(100)
        yield* deleteFrom(engine, 2)
        expect(engine.approximateSize(all)).toEqual({ keys: 2, bytes: 200_004 })
        yield* settle(engine)
        expect(diskOf(directory)).toBeLessThan(0.5 * mb)
        expect(engine.stats().reclaimedBytes).toBeGreaterThan(9.5 * mb)
        expect(contentOf(engine.latest).size).toBe(2)
      })
    ))

  test(`${file} with much data shrinks in steps, while rows on both sides of each step change`, () =>
    runScoped(
      Effect.gen(function* () {
        const directory = yield* filled(200, { isFixed })
        const engine = yield* open(directory, { checkpointWorker: true })
        const deletes = new WriteBatch()
        for (let i = 0; i < 200; i += 2) deletes.delete("default", keyOf(i))
        engine.approximateSize(all)
        yield* engine.write(deletes, { sync: false })
        const model = contentOf(engine.latest)
        let round = 1
        const change = Effect.gen(function* () {
          const batch = new WriteBatch()
          round++
          for (const i of [round * 4 + 1, 199 - round * 4]) {
            batch.put("default", keyOf(i), bytes(round)).deleteRange("default", keyOf(i + 2), keyOf(i + 3))
            model.set(i, round).delete(i + 2)
          }
          yield* engine.write(batch, { sync: false })
          if (round % 2 === 0) yield* engine.flush
          if (round === 3) expect(yield* contentAfterCrash(directory)).toEqual(model)
        })
        expect(yield* settle(engine, change)).toBeGreaterThan(2)
        expect(contentOf(engine.latest)).toEqual(model)
        expect(diskOf(directory)).toBeLessThan(11 * mb)
        yield* engine.close
        expect(contentOf((yield* open(directory)).latest)).toEqual(model)
      })
    ))
}

test("the copy of a file continues in the next process, and waits for snapshots before it replaces the file", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* filled(150, { isFixed: true })
      const first = yield* open(directory)
      yield* deleteFrom(first, 100)
      yield* first.flush
      for (let i = 0; i < 3; i++) yield* first.reclaim
      yield* first.close
      expect(statSync(draftOf(directory)).size).toBeGreaterThan(6 * mb)

      const engine = yield* open(directory)
      yield* Effect.scoped(
        Effect.gen(function* () {
          const snapshot = yield* engine.snapshot
          expect(yield* settle(engine)).toBeLessThan(3)
          expect(existsSync(draftOf(directory))).toBe(true)
          expect(contentOf(snapshot).size).toBe(100)
        })
      )
      const viewer = new Database(join(directory, "data.db"))
      viewer.pragma("user_version")
      expect(yield* failureReason(engine.reclaim)).toBe("locked")
      viewer.close()
      yield* settle(engine)
      expect(diskOf(directory)).toBeLessThan(11 * mb)
      expect(contentOf(yield* engine.snapshot).size).toBe(100)
    })
  ))

/** A store with 100 rows, of which a fifth is copied. */
const beginCopy = (options?: Partial<SqliteOptions>) =>
  Effect.gen(function* () {
    const directory = yield* filled(150, { isFixed: true })
    const engine = yield* open(directory, options)
    yield* deleteFrom(engine, 100)
    yield* engine.flush
    yield* engine.reclaim
    return { directory, engine }
  })

test.each([false, true])(
  "a copy starts again if its file is deleted while the store runs (worker: %p)",
  (checkpointWorker) =>
    runScoped(
      Effect.gen(function* () {
        const { directory, engine } = yield* beginCopy({ checkpointWorker })
        fs.rmSync(draftOf(directory))
        yield* settle(engine)
        expect(contentOf(engine.latest).size).toBe(100)
        expect(diskOf(directory)).toBeLessThan(11 * mb)
      })
    )
)

test.each([false, true])(
  "a copy that has lost its blocks is not continued after a failed deletion (restart: %p)",
  (restarts) =>
    runScoped(
      Effect.gen(function* () {
        const { directory, engine: first } = yield* beginCopy()
        yield* first.close
        new Database(draftOf(directory)).exec("DELETE FROM blocks WHERE length(data) < 100000").close()
        let engine = yield* open(directory)
        yield* engine.write(new WriteBatch().put("default", keyOf(2), bytes(1)), { sync: false })
        {
          using deletions = spyOn(fs, "rmSync").mockImplementation((path) => {
            if (path === draftOf(directory)) throw new Error("permission denied")
          })
          yield* engine.flush
          expect(deletions).toHaveBeenCalledWith(draftOf(directory), expect.anything())
        }
        if (restarts) {
          yield* engine.close
          engine = yield* open(directory)
        }
        yield* settle(engine)
        expect(contentOf(engine.latest).size).toBe(100)
        expect(diskOf(directory)).toBeLessThan(12 * mb)
      })
    )
)

test("a copy fails and starts again if an older version of its file is put back while the store runs", () =>
  runScoped(
    Effect.gen(function* () {
      const { directory, engine } = yield* beginCopy()
      const older = fs.readFileSync(draftOf(directory))
      yield* engine.reclaim
      for (const suffix of ["", "-wal", "-shm"]) fs.rmSync(draftOf(directory) + suffix)
      fs.writeFileSync(draftOf(directory), older)
      expect(`${yield* Effect.flip(settle(engine))}`).toContain("data.db.next was deleted or replaced")
      yield* settle(engine)
      expect(contentOf(engine.latest).size).toBe(100)
      expect(diskOf(directory)).toBeLessThan(11 * mb)
    })
  ))

test("a copy that has missed a memtable is restarted, and no copy is made without room for it", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* filled(150, { isFixed: true })
      const first = yield* open(directory)
      yield* deleteFrom(first, 100)
      yield* first.flush
      yield* first.reclaim
      yield* first.close
      copyFileSync(draftOf(directory), join(directory, "..", "old"))

      const second = yield* open(directory)
      second.setReserve!(Number.MAX_SAFE_INTEGER)
      yield* settle(second)
      expect(existsSync(draftOf(directory))).toBe(false)
      expect(second.stats().reusableBytes).toBeGreaterThan(4.5 * mb)
      yield* second.write(new WriteBatch().put("default", keyOf(0), bytes(7)), { sync: false })
      yield* second.close
      copyFileSync(join(directory, "..", "old"), draftOf(directory))

      const engine = yield* open(directory)
      yield* settle(engine)
      expect(diskOf(directory)).toBeLessThan(11 * mb)
      expect(contentOf(engine.latest).get(0)).toBe(7)
    })
  ))

test("a copy that release 0.14 has left behind is deleted", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* filled(3)
      copyFileSync(join(directory, "data.db"), draftOf(directory))
      new Database(draftOf(directory)).exec("DROP TABLE blocks; PRAGMA user_version = 4").close()
      const engine = yield* open(directory)
      yield* settle(engine)
      expect([existsSync(draftOf(directory)), contentOf(engine.latest).size]).toEqual([false, 3])
    })
  ))

test("on a nearly full disk, even small amounts of space are reclaimed", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* filled(150)
      const engine = yield* open(directory)
      yield* deleteFrom(engine, 130)
      yield* engine.flush
      yield* settle(engine)
      expect(diskOf(directory)).toBeGreaterThan(15 * mb)
      engine.setReserve!(Number.MAX_SAFE_INTEGER)
      yield* settle(engine)
      expect(diskOf(directory)).toBeLessThan(13.5 * mb)
    })
  ))

test("a range with many rows is deleted in several commits, and a crash between them shows none of its rows", () =>
  runScoped(
    Effect.gen(function* () {
      using _ = overrideLimits([[clearLimits, { blocks: 16 }]])
      const directory = yield* filled(20_000, { rowBytes: 1 })
      const copy = yield* newPath
      const engine = yield* open(directory)
      const { clearSome } = MemTableWriter.prototype
      const clear = spyOn(MemTableWriter.prototype, "clearSome").mockImplementationOnce(function (
        this: MemTableWriter,
        ...args
      ) {
        const hasMore = clearSome.apply(this, args)
        copyRunningStore(directory, copy)
        return hasMore
      })
      yield* engine.write(new WriteBatch().deleteFrom("default", keyOf(1)).put("default", keyOf(5), bytes(9)), {
        sync: false
      })
      yield* engine.flush
      expect(clear.mock.calls.length).toBeWithin(2, 5)
      const expected = new Map([
        [0, 1],
        [5, 9]
      ])
      expect(contentOf(engine.latest)).toEqual(expected)
      expect(contentOf((yield* open(copy)).latest)).toEqual(expected)
    })
  ))

test("under overwrites the journal stays small", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const engine = yield* open(directory)
      for (let second = 0; second < 20; second++) {
        for (let i = 0; i < 100; i++)
          yield* engine.write(new WriteBatch().put("default", keyOf(i % 10), new Uint8Array(10_000)), { sync: false })
        yield* engine.reclaim
        expect(diskOf(directory)).toBeLessThan(6 * mb)
      }
    })
  ))

test("a program that deletes and closes at once gets its space back", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* filled(50, { isFixed: true })
      const engine = yield* open(directory, { reclaimAtCloseMs: 60_000 })
      yield* deleteFrom(engine, 1)
      yield* engine.close
      expect(diskOf(directory)).toBeLessThan(0.5 * mb)
    })
  ))

test("the estimates fall to nothing when large rows are deleted one by one", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* open(yield* filled(60, { rowBytes: 30_000 }))
      expect(engine.approximateSize(all).keys).toBe(60)
      for (let i = 0; i < 60; i++) yield* engine.write(new WriteBatch().delete("default", keyOf(i)), { sync: false })
      expect(engine.approximateSize(all)).toEqual({ keys: 0, bytes: 0 })
    })
  ))

test("a scan does not read the rows of a deleted range that are still in the file", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* open(yield* filled(3_000, { rowBytes: 50 }))
      yield* engine.write(new WriteBatch().deleteRange("default", keyOf(1), keyOf(2_999)), { sync: false })
      const reads = spyOn(TreeReader.prototype, "child")
      for (const reverse of [false, true]) {
        let rows = 0
        engine.latest.scan("default", { ...all, limit: 1e6, reverse }, () => void rows++)
        expect(rows).toBe(2)
      }
      expect(reads).toHaveBeenCalledTimes(4)
    })
  ))
