/** What a store syncs, and that it never trusts a sync after one has failed. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { basename, join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, entriesFrom, failureReason, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect, Exit, Fiber } from "effect"
import { watchSyncs } from "../../base/src/disk/testing.ts"
import { connect } from "../src/file/connection.ts"
import { OpenFile } from "../src/file/OpenFile.ts"
import { makeSqliteEngine, makeSqliteRaftLog, makeSqliteStore } from "../src/store/store.ts"
import { FileWorker } from "../src/worker/FileWorker.ts"
import { newPath, temporaryDirectory } from "./temporary.ts"

afterEach(() => mock.restore())

const watching = Effect.acquireRelease(Effect.sync(watchSyncs), (syncs) => Effect.sync(syncs[Symbol.dispose]))
const of = (name: string) => (sync) => basename(sync.path) === name
const put = (key: number, value = key) => new WriteBatch().put("default", bytes(key), new Uint8Array(1_000).fill(value))
const entry = (index: number) => [{ groupId: 1, entries: entriesFrom(index, index, 1, 1_000) }]
/** A few writes fill a table and a file of the log's journal. */
const small = { tableBytes: 3_000, logJournalBytes: 3_000, checkpointWorker: false }

test("after a failed sync the engine refuses writes and still reads", () =>
  runScoped(
    Effect.gen(function* () {
      const syncs = yield* watching
      const engine = yield* makeSqliteEngine({ directory: yield* newPath })
      yield* engine.write(put(1), { sync: true })
      syncs.failOnce(of("data.journal0"))
      yield* engine.write(put(1, 2), { sync: false })
      expect(yield* failureReason(engine.sync)).toBe("io")
      expect(yield* failureReason(engine.write(put(1, 3), { sync: false }))).toBe("io")
      expect(yield* failureReason(engine.write(put(1, 3), { sync: true }))).toBe("io")
      expect(yield* failureReason(engine.sync)).toBe("io")
      expect(engine.latest.get("default", bytes(1))[0]).toBe(2)
    })
  ))

// "disk-full" would promise that the write was not applied, and that later ones work.
test.each(["EIO", "ENOSPC"])("after a sync failed with %s the raft log refuses appends and still reads", (code) =>
  runScoped(
    Effect.gen(function* () {
      const syncs = yield* watching
      const log = yield* makeSqliteRaftLog({ directory: yield* newPath })
      yield* log.append(entry(1))
      syncs.failOnce(of("raft.journal0"), code)
      expect(yield* failureReason(log.append(entry(2)))).toBe("io")
      expect(yield* failureReason(log.append(entry(3)))).toBe("io")
      expect(yield* failureReason(log.destroy([1]))).toBe("io")
      expect(log.entries(1, 1, 2, 10_000).map(({ index }) => index)).toEqual([1])
    })
  )
)

test("whichever sync fails, its part accepts no later write and keeps its journal, and nothing acknowledged is lost", () =>
  runScoped(
    Effect.gen(function* () {
      const syncs = yield* watching
      const parts = {
        data: {
          open: makeSqliteEngine,
          write: (engine, n) => engine.write(put(n), { sync: true }),
          has: (engine, n) => engine.latest.get("default", bytes(n)) !== undefined
        },
        raft: {
          open: makeSqliteRaftLog,
          write: (log, n) => log.append(entry(n)),
          has: (log, n) => log.term(1, n) === 1
        }
      }
      for (const [name, { has, open, write }] of Object.entries(parts)) {
        const failedFiles = new Set()
        for (let nth = 1; ; nth++) {
          const directory = yield* newPath
          const before = syncs.failed.length
          const hasFailed = () => syncs.failed.length > before
          let acknowledged = 0
          yield* Effect.scoped(
            Effect.gen(function* () {
              const part = yield* open({ directory, ...small })
              let left = nth
              syncs.failOnce(() => --left === 0)
              for (let n = 1; n <= 9; n++) {
                const mustFail = hasFailed()
                const exit = yield* Effect.exit(write(part, acknowledged + 1))
                if (mustFail) expect(String(exit), `${name}, sync ${nth}, write ${n}`).toContain("EngineError")
                if (Exit.isSuccess(exit)) acknowledged++
              }
            })
          )
          if (!hasFailed()) break
          failedFiles.add(basename(syncs.failed.at(-1).path))
          expect(fs.existsSync(join(directory, `${name}.journal0`)), `${name}, sync ${nth}`).toBe(true)
          const part = yield* open({ directory })
          for (let n = 1; n <= acknowledged; n++) expect(has(part, n)).toBe(true)
          yield* part.close
        }
        syncs.failOnce(() => false)
        expect([...failedFiles].sort()).toEqual(
          [`${name}.db-wal`, `${name}.journal0`, `${name}.journal1`, "store"].sort()
        )
      }
    })
  ))

test("a sync that fails within SQLite's checkpoint stops the engine, and its close runs no checkpoint", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const engine = yield* makeSqliteEngine({ directory, checkpointWorker: false })
      yield* engine.write(put(1), { sync: true })
      spyOn(Database.prototype, "pragma").mockImplementation((source) => {
        if (source.startsWith("wal_checkpoint"))
          throw Object.assign(new Error("disk I/O error"), { code: "SQLITE_IOERR_FSYNC" })
      })
      yield* engine.flush
      mock.restore()
      expect(yield* failureReason(engine.write(put(2), { sync: true }))).toBe("io")
      yield* engine.close
      expect(fs.readdirSync(directory)).toContainValues(["data.db-wal", "data.journal0"])
    })
  ))

test.each([
  ["SQLITE_IOERR_FSYNC", "succeeds"],
  ["EIO", "fails"]
])("if closing data.db throws %s, the engine's close %s, and the journal stays", (code, outcome) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const failure = Object.assign(new Error("disk I/O error"), { code })
      const { close } = OpenFile.prototype
      yield* Effect.scoped(
        Effect.gen(function* () {
          const engine = yield* makeSqliteEngine({ directory, checkpointWorker: false })
          yield* engine.write(put(1), { sync: true })
          spyOn(OpenFile.prototype, "close").mockImplementationOnce(function () {
            close.call(this, { checkpoint: false })
            throw failure
          })
          const defect = yield* Effect.catchDefect(engine.close, Effect.succeed)
          expect(defect).toBe(outcome === "fails" ? failure : undefined)
        })
      )
      mock.restore()
      expect(fs.readdirSync(directory)).toContain("data.journal0")
      expect((yield* makeSqliteEngine({ directory })).latest.get("default", bytes(1))).toBeDefined()
    })
  )
)

test("the start after a failed sync writes the data again, because another sync would not", () =>
  runScoped(
    Effect.gen(function* () {
      const syncs = yield* watching
      const directory = yield* newPath
      yield* Effect.scoped(
        Effect.gen(function* () {
          const engine = yield* makeSqliteEngine({ directory, checkpointWorker: false })
          yield* engine.write(put(1), { sync: false })
          syncs.failOnce(of("data.db-wal"))
          expect(yield* failureReason(engine.flush)).toBe("io")
        })
      )
      yield* Effect.scoped(
        Effect.gen(function* () {
          const engine = yield* makeSqliteEngine({ directory })
          // The table is in the file itself, and the log whose sync has failed is not needed.
          expect(fs.statSync(join(directory, "data.db-wal")).size).toBe(0)
          expect(engine.latest.get("default", bytes(1))).toBeDefined()
          syncs.failOnce(of("data.journal0"))
          expect(yield* failureReason(engine.write(put(2), { sync: true }))).toBe("io")
        })
      )
      const journal = fs.readFileSync(join(directory, "data.journal0"))
      const writes = spyOn(fs, "writeSync")
      yield* makeSqliteEngine({ directory })
      expect(journal.length).toBeGreaterThan(1_000)
      expect(writes.mock.calls.some(([, written]) => journal.equals(written))).toBe(true)
    })
  ))

test("syncs that overlap do not share a descriptor, to which Linux reports a lost write only once", () =>
  runScoped(
    Effect.gen(function* () {
      const syncs = yield* watching
      const engine = yield* makeSqliteEngine({ directory: yield* newPath })
      const running = []
      yield* engine.write(put(1), { sync: true })
      const before = syncs.all.length
      for (const key of [2, 3]) {
        yield* engine.write(put(key), { sync: false })
        running.push(yield* Effect.forkChild(engine.sync, { startImmediately: true }))
      }
      yield* engine.write(put(4), { sync: true })
      const started = syncs.all.slice(before).map(({ fd }) => fd)
      expect([started.length, new Set(started).size]).toEqual([2, 2])
      yield* Fiber.joinAll(running)
      expect(syncs.all.length - before).toBe(3)
    })
  ))

test("a new store syncs the parent of each directory that it makes, and its markers' names", () =>
  runScoped(
    Effect.gen(function* () {
      const syncs = yield* watching
      const root = yield* temporaryDirectory
      const synced = () => syncs.all.map(({ path }) => path)
      yield* makeSqliteStore({ directory: join(root, "a/b"), checkpointWorker: false })
      expect(synced()).toContainValues([root, join(root, "a")])
      expect(synced().slice(-2)).toEqual([join(root, "a/b/engine.creating"), join(root, "a/b")])
    })
  ))

test("a new store syncs its directory once for its two files, and once for its two markers", () =>
  runScoped(
    Effect.gen(function* () {
      const syncs = yield* watching
      yield* makeSqliteStore({ directory: yield* newPath })
      expect(syncs.all.slice(1).map(({ path }) => basename(path))).toEqual([
        "raft.db.creating",
        "data.db.creating",
        "store",
        "format.creating",
        "engine.creating",
        "store"
      ])
    })
  ))

test.each([
  [1, ["raft.db", "data.db"]],
  [2, ["format", "engine"]]
])("if sync %d of a new store's directory fails, %j do not keep their names", (nth, names) =>
  runScoped(
    Effect.gen(function* () {
      const syncs = yield* watching
      const directory = yield* newPath
      let left = nth
      syncs.failOnce(({ path }) => path === directory && --left === 0)
      expect(yield* failureReason(makeSqliteStore({ directory }))).toBe("io")
      expect(fs.readdirSync(directory)).not.toContainAnyValues(names)
      yield* makeSqliteStore({ directory })
    })
  )
)

test.each([
  ["raft.db", ["format", "engine"]],
  ["data.db", ["format", "engine"]],
  ["format", []],
  ["engine", []]
])("a new store opens after a power loss that has undone the rename of %s alone", (name, notWritten) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      yield* Effect.scoped(makeSqliteStore({ directory }))
      const whole = fs.readdirSync(directory).sort()
      fs.renameSync(join(directory, name), join(directory, `${name}.creating`))
      for (const other of notWritten) fs.rmSync(join(directory, other))
      yield* Effect.scoped(Effect.flatMap(makeSqliteStore({ directory }), ({ raftLog }) => raftLog.append(entry(1))))
      expect(fs.readdirSync(directory).sort()).toEqual(whole)
      expect((yield* makeSqliteStore({ directory })).raftLog.term(1, 1)).toBe(1)
    })
  )
)

test("as on Windows, every synced descriptor is that of a file and may write", () =>
  runScoped(
    Effect.gen(function* () {
      const syncs = yield* watching
      const directory = yield* newPath
      // The library finds its binary by the platform.
      new Database(":memory:").close()
      const { platform } = process
      yield* Effect.addFinalizer(() =>
        Effect.sync(() => Object.defineProperty(process, "platform", { value: platform }))
      )
      Object.defineProperty(process, "platform", { value: "win32" })
      yield* Effect.scoped(
        Effect.gen(function* () {
          const { engine, raftLog } = yield* makeSqliteStore({ directory, ...small })
          expect(yield* failureReason(Effect.scoped(makeSqliteStore({ directory })))).toBe("locked")
          for (let n = 1; n <= 9; n++)
            yield* Effect.andThen(engine.write(put(n), { sync: true }), raftLog.append(entry(n)))
        })
      )
      expect(syncs.all.map(({ path }) => basename(path))).toContainValues([
        "data.db-wal",
        "raft.db-wal",
        "data.db.creating"
      ])
      expect(syncs.all.filter(({ isWritable }) => !isWritable)).toEqual([])
    })
  ))

test("SQLite's own syncs use F_FULLFSYNC on macOS", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      yield* makeSqliteEngine({ directory })
      const db = connect(join(directory, "data.db"), { cacheBytes: 0, readonly: false })
      const settings = ["fullfsync", "checkpoint_fullfsync"].map((name) => db.pragma(name, { simple: true }))
      db.close()
      expect(settings).toEqual([1, 1])
    })
  ))

test("a small raft.db is synced without a worker thread, and a failed sync of it stops the log", () =>
  runScoped(
    Effect.gen(function* () {
      const syncs = yield* watching
      const requests = spyOn(FileWorker.prototype, "request")
      const log = yield* makeSqliteRaftLog({ directory: yield* newPath, logJournalBytes: 3_000 })
      let index = 0
      while (++index < 30) yield* log.append(entry(index))
      expect(syncs.all.filter(of("raft.db-wal")).length).toBeGreaterThan(2)
      syncs.failOnce(of("raft.db-wal"))
      while (index < 100 && Exit.isSuccess(yield* Effect.exit(log.append(entry(index))))) index++
      expect(yield* failureReason(log.append(entry(index)))).toBe("io")
      expect(requests).not.toHaveBeenCalled()
    })
  ))

test("a worker thread runs the checkpoints of a raft.db that has grown", () =>
  runScoped(
    Effect.gen(function* () {
      const requests = spyOn(FileWorker.prototype, "request")
      const log = yield* makeSqliteRaftLog({ directory: yield* newPath, logJournalBytes: 200_000 })
      for (let index = 1; index < 30; index++) {
        yield* log.append([{ groupId: 1, entries: entriesFrom(index, index, 1, 100_000) }])
      }
      expect(requests).toHaveBeenCalled()
    })
  ))
