/** A program that opens stores again and again must not run out of file descriptors. */
import { expect, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { readdirSync, readlinkSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { EngineError, WriteBatch } from "@reefkv/engine"
import { bytes, entriesFrom, failureReason, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { BulkLoad } from "../src/directory/BulkLoad.ts"
import { peekSqlite } from "../src/directory/peek.ts"
import { connect } from "../src/file/connection.ts"
import { createFile, dataRole } from "../src/info/storeFile.ts"
import { Journal } from "../src/journal/Journal.ts"
import { journalPath, removeJournal } from "../src/journal/JournalFiles.ts"
import { RecordFile } from "../src/journal/RecordFile.ts"
import { sqliteRemains } from "../src/salvage/data.ts"
import { logRemains } from "../src/salvage/log.ts"
import { makeSqliteStore } from "../src/store/store.ts"
import { FileWorker } from "../src/worker/FileWorker.ts"
import { newPath, temporaryDirectory } from "./temporary.ts"

const pathOf = (fd: string): string => {
  try {
    return readlinkSync(`/proc/self/fd/${fd}`)
  } catch (error) {
    // The descriptor was closed after the listing.
    if (error.code === "ENOENT") return ""
    throw error
  }
}

/** Without deleted journals, which another thread closes a moment later. */
const openFilesIn = (directory: string) =>
  readdirSync("/proc/self/fd")
    .map(pathOf)
    .filter((path) => path.startsWith(directory) && !/journal\d \(deleted\)$/.test(path))

test.skipIf(process.platform !== "linux")("no file stays open after a close, a tool or a failed open", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const open = makeSqliteStore({ directory, checkpointWorker: false, logJournalBytes: 4_096 })
      const work = Effect.gen(function* () {
        const { engine, raftLog } = yield* open
        for (let i = 1; i <= 4; i++) yield* raftLog.append([{ groupId: 1, entries: entriesFrom(i, i, 1, 3_000) }])
        yield* engine.write(new WriteBatch().put("default", bytes(1), bytes(2)), { sync: true })
        yield* engine.flush
        yield* engine.snapshot
        expect(openFilesIn(directory)).toContain(join(directory, "data.db"))
      })
      const refusedOpen = Effect.gen(function* () {
        writeFileSync(join(directory, "data.db"), Buffer.alloc(8_192, 7))
        expect(yield* failureReason(open)).toBe("corrupt")
      })
      const failedCreation = Effect.sync(() => {
        const initialize = () => {
          throw new EngineError({ reason: "disk-full", message: "no space" })
        }
        expect(() => createFile(join(directory, "new.db"), { ...dataRole, initialize }, "id")).toThrow(EngineError)
      })
      const steps = {
        work,
        peek: peekSqlite(directory, "store"),
        load: Effect.sync(() => new BulkLoad(directory).close({ checkpoint: true })),
        dataRemains: Effect.sync(() => sqliteRemains(directory).close()),
        logRemains: Effect.sync(() => [...logRemains(directory)]),
        failedCreation,
        refusedOpen
      }
      for (const [name, step] of Object.entries(steps)) {
        yield* Effect.scoped(step)
        expect([name, ...openFilesIn(directory)]).toEqual([name])
      }
    })
  )
)

test.skipIf(process.platform !== "linux")("a journal that gets no descriptor for its syncs closes its file", () =>
  runScoped(
    Effect.gen(function* () {
      const path = yield* newPath
      writeFileSync(path, "")
      const { openSync } = fs
      const opened: Array<number> = []
      const opening = spyOn(fs, "openSync").mockImplementation((file, flags) => {
        if (flags === "r+") throw new Error("too many open files")
        opened.push(openSync(file, flags))
        return opened.at(-1)
      })
      yield* Effect.addFinalizer(() => Effect.sync(() => opening.mockRestore()))
      expect(() => new RecordFile(path, { syncing: "syncing" })).toThrow("too many open files")
      expect(opened).not.toEqual([])
      expect(openFilesIn(path)).toEqual([])
    })
  )
)

test.skipIf(process.platform !== "linux")("a journal that cannot open its second file closes the first", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      fs.mkdirSync(join(directory, "data.journal1"), { recursive: true })
      expect(() => new Journal(join(directory, "data.db"), "0".repeat(32))).toThrow("EISDIR")
      expect(openFilesIn(directory)).toEqual([])
    })
  )
)

test.each([true, false])("the first syncs of a store need no free descriptor (blocking: %p)", (blockingSyncs) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      yield* Effect.scoped(makeSqliteStore({ directory }))
      const { engine, raftLog } = yield* makeSqliteStore({ directory, blockingSyncs, checkpointWorker: false })
      const write = (n: number) =>
        Effect.all([
          raftLog.append([{ groupId: 1, entries: entriesFrom(n, n, 1, 10) }]),
          engine.write(new WriteBatch().put("default", bytes(n), bytes(2)), { sync: true }),
          engine.write(new WriteBatch().put("lock", bytes(n), bytes(2)), { sync: false }),
          engine.sync
        ])
      const opening = spyOn(fs, "openSync").mockImplementation(() => {
        throw Object.assign(new Error("too many open files"), { code: "EMFILE" })
      })
      yield* Effect.ensuring(
        write(1),
        Effect.sync(() => opening.mockRestore())
      )
      yield* write(2)
      expect([engine.syncFailure(), raftLog.syncFailure(), raftLog.group(1).lastIndex]).toEqual([
        undefined,
        undefined,
        2
      ])
    })
  )
)

test("a close needs no free descriptor to delete a journal", () =>
  runScoped(
    Effect.map(temporaryDirectory, (directory) => {
      const path = join(directory, "raft.db")
      writeFileSync(journalPath(path, 0), "")
      using _opening = spyOn(fs, "openSync").mockImplementation(() => {
        throw Object.assign(new Error("too many open files"), { code: "EMFILE" })
      })
      removeJournal(path)
      expect(readdirSync(directory)).toEqual([])
    })
  ))

test.each([
  ["EMFILE", false],
  ["EACCES", true]
])("if opens fail with %s, a check starts a thread: %p", (code, startsThread) =>
  runScoped(
    Effect.gen(function* () {
      const path = yield* newPath
      createFile(path, dataRole, "id")
      const db = connect(path, { cacheBytes: 65_536, readonly: false })
      const worker = new FileWorker(path, db, true)
      yield* Effect.addFinalizer(() =>
        Effect.callback((resume) => worker.close(() => resume(Effect.sync(() => db.close()))))
      )
      const answer = yield* Effect.callback((resume) => {
        using _opening = spyOn(fs, "openSync").mockImplementation(() => {
          throw Object.assign(new Error("open"), { code })
        })
        worker.request({ type: "checkPages" }, (given) => resume(Effect.succeed(given)))
      })
      expect([answer.type, worker.hasThread]).toEqual(["done", startsThread])
    })
  )
)
