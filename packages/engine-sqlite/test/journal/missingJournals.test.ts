/** A store that was not closed refuses to open without its journals. A copy of the open files stands for a killed process. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { cpSync, readdirSync, readFileSync, rmSync, truncateSync } from "node:fs"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, entriesFrom, failureReason, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect, Fiber } from "effect"
import { peekSqlite } from "../../src/directory/peek.ts"
import { wasLeftOpen } from "../../src/salvage/log.ts"
import { makeSqliteEngine, makeSqliteRaftLog, makeSqliteStore } from "../../src/store/store.ts"
import { FileWorker } from "../../src/worker/FileWorker.ts"
import { newPath } from "../temporary.ts"

afterEach(() => mock.restore())

const put = (key: number) => new WriteBatch().put("default", bytes(key), new Uint8Array(1_000))
const entry = (index: number) => [{ groupId: 1, entries: entriesFrom(index, index, 1, 1_000) }]
/** A few writes fill a memtable and a file of the log's journal. */
const small = { tableBytes: 3_000, logJournalBytes: 3_000, checkpointWorker: false }
const parts = {
  data: {
    open: makeSqliteEngine,
    write: (engine, n) => engine.write(put(n), { sync: true }),
    has: (engine, n) => engine.latest.get("default", bytes(n)) !== undefined
  },
  raft: { open: makeSqliteRaftLog, write: (log, n) => log.append(entry(n)), has: (log, n) => log.term(1, n) === 1 }
}
const names = ["data", "raft"] as const

const copyOf = (directory: string, without = /^$/, damage: (file: string) => void = rmSync) =>
  Effect.map(newPath, (copy) => {
    cpSync(directory, copy, { recursive: true })
    for (const name of readdirSync(copy)) if (without.test(name)) damage(join(copy, name))
    return copy
  })
const contents = (directory: string) =>
  readdirSync(directory)
    .filter((name) => !name.endsWith(".lock"))
    .map((name) => `${name} ${Bun.hash(readFileSync(join(directory, name)))}`)
    .sort()
const opening = (directory: string, name: keyof typeof parts) =>
  failureReason(Effect.scoped(parts[name].open({ directory })))
const allButDb = /^(?!.*\.db$)/

test.each(names)("after each write to %s, a copy that lacks files has all writes or is refused unchanged", (name) =>
  runScoped(
    Effect.gen(function* () {
      const { has, open, write } = parts[name]
      const directory = yield* newPath
      const part = yield* open({ directory, ...small })
      const accidents: Array<[RegExp, ((file: string) => void)?]> = [
        [allButDb],
        [/journal/],
        [/journal0/],
        [/journal1/],
        [/journal0/, truncateSync],
        [/journal1/, truncateSync],
        [/-wal|-shm/]
      ]
      const refused = new Set()
      for (let n = 1; n <= 13; n++) {
        yield* write(part, n)
        for (const accident of accidents) {
          const copy = yield* copyOf(directory, ...accident)
          const before = contents(copy)
          const hasAll = (found) => Array.from({ length: n }, (_, i) => has(found, i + 1)).every(Boolean)
          const result = yield* Effect.result(Effect.scoped(Effect.map(open({ directory: copy }), hasAll)))
          if (result._tag === "Success") expect(result.success, `write ${n}, ${accident[0]}`).toBe(true)
          else {
            expect(result.failure).toMatchObject({
              reason: "corrupt",
              message: expect.stringMatching(/was not closed/)
            })
            expect(contents(copy)).toEqual(before)
            refused.add(accident)
          }
        }
      }
      expect([...refused]).toContainValues(accidents.slice(0, -1))
    })
  )
)

test.each(names)("the mark of %s survives a second kill, and the peek before an open sees it", (name) =>
  runScoped(
    Effect.gen(function* () {
      const { open, write } = parts[name]
      const directory = yield* newPath
      yield* write(yield* open({ directory }), 1)
      const peek = peekSqlite(yield* copyOf(directory, /journal/), name === "data" ? "engine" : "raftLog")
      expect(yield* failureReason(Effect.scoped(peek))).toBe("corrupt")
      const second = yield* copyOf(directory)
      yield* write(yield* open({ directory: second }), 2)
      const copy = yield* copyOf(second, allButDb)
      expect(wasLeftOpen(copy)).toBe(true)
      expect(yield* opening(copy, name)).toBe("corrupt")
    })
  )
)

// An older release that opens and closes such a store removes the journals, and writes nothing.
test("a killed store whose journals have no record beyond its files opens without them", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const { engine, raftLog } = yield* makeSqliteStore({ directory, checkpointWorker: false })
      yield* Effect.andThen(engine.write(put(1), { sync: true }), raftLog.append(entry(1)))
      const recovered = yield* copyOf(directory)
      const again = yield* makeSqliteStore({ directory: recovered, checkpointWorker: false })
      yield* Effect.andThen(again.engine.flush, again.engine.sync)
      const copy = yield* copyOf(recovered, /journal/)
      expect(wasLeftOpen(copy)).toBe(false)
      const found = yield* makeSqliteStore({ directory: copy })
      expect([parts.data.has(found.engine, 1), parts.raft.has(found.raftLog, 1)]).toEqual([true, true])
    })
  ))

test.each(names)("a closed %s.db opens alone", (name) =>
  runScoped(
    Effect.gen(function* () {
      const { has, open, write } = parts[name]
      const directory = yield* newPath
      yield* Effect.scoped(Effect.flatMap(open({ directory }), (part) => write(part, 1)))
      expect(has(yield* open({ directory: yield* copyOf(directory, allButDb) }), 1)).toBe(true)
    })
  )
)

test.each(names)("%s accepts writes while a viewer holds a lock, and writes its mark later", (name) =>
  runScoped(
    Effect.gen(function* () {
      const { open, write } = parts[name]
      const directory = yield* newPath
      const part = yield* open({ directory })
      const viewer = new Database(join(directory, `${name}.db`))
      viewer.exec("BEGIN IMMEDIATE")
      yield* write(part, 1)
      viewer.exec("ROLLBACK; BEGIN; SELECT * FROM store_info")
      yield* write(part, 2)
      expect(yield* opening(yield* copyOf(directory, /journal/), name)).toBe("corrupt")
      viewer.close()
      yield* write(part, 3)
      expect(yield* opening(yield* copyOf(directory, allButDb), name)).toBe("corrupt")
    })
  )
)

test.each(names)("%s keeps running if the disk has no room for the mark, and stops if its sync fails", (name) =>
  runScoped(
    Effect.gen(function* () {
      const { open, write } = parts[name]
      const part = yield* open({ directory: yield* newPath })
      const failWith = (code: string) =>
        spyOn(Database.prototype, "prepare").mockImplementation(() => {
          throw Object.assign(new Error("failed"), { code })
        })
      failWith("SQLITE_FULL")
      yield* write(part, 1)
      failWith("SQLITE_IOERR_FSYNC")
      expect(yield* failureReason(write(part, 2))).toBe("io")
      mock.restore()
      expect(yield* failureReason(write(part, 3))).toBe("io")
    })
  )
)

test("a write that is synced during a flush is marked when the flush ends", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const engine = yield* makeSqliteEngine({ directory })
      yield* engine.write(put(1), { sync: true })
      const flush = yield* Effect.forkChild(engine.flush, { startImmediately: true })
      yield* engine.write(put(2), { sync: true })
      yield* Fiber.join(flush)
      const db = new Database(join(directory, "data.db"), { readonly: true })
      const mark = db.prepare("SELECT value FROM store_info WHERE name = 'journal_record'").pluck()
      // The worker answers the flush before it handles the later request.
      while (mark.get() !== "2") yield* Effect.promise(() => Bun.sleep(1))
      db.close()
      expect(yield* opening(yield* copyOf(directory, /journal1/, truncateSync), "data")).toBe("corrupt")
    })
  ))

test("a deferred mark of data.db is written by the first step of reclaim, without another write", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const engine = yield* makeSqliteEngine({ directory, defersMark: true })
      yield* parts.data.write(engine, 1)
      expect(wasLeftOpen(yield* copyOf(directory, allButDb))).toBe(false)
      yield* engine.reclaim
      expect(yield* opening(yield* copyOf(directory, allButDb), "data")).toBe("corrupt")
    })
  ))

test("a mark that the worker writes reaches data.db although a read began before it", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const engine = yield* makeSqliteEngine({ directory, syncThread: true, blockingSyncs: false })
      yield* engine.reclaim
      const request = FileWorker.prototype.request
      const ended = Promise.withResolvers()
      spyOn(FileWorker.prototype, "request").mockImplementation(function (work, done) {
        if (work.type === "mark") expect(parts.data.has(engine, 2)).toBe(false)
        request.call(this, work, (answer) => {
          done(answer)
          if (!this.busy) ended.resolve(undefined)
        })
      })
      yield* parts.data.write(engine, 1)
      yield* Effect.promise(() => ended.promise)
      expect(yield* opening(yield* copyOf(directory, allButDb), "data")).toBe("corrupt")
    })
  ))

test.each([
  ["a server", { blockingSyncs: false }, true],
  ["a server that is still starting", { blockingSyncs: false }, false],
  ["a program", { blockingSyncs: true }, true]
])("a mark that a snapshot holds back in %s reaches data.db after its release", (_, options, isStarted) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const engine = yield* makeSqliteEngine({ directory, syncThread: true, ...options })
      if (isStarted) yield* engine.reclaim
      const request = FileWorker.prototype.request
      const answers: Array<Promise<unknown>> = []
      spyOn(FileWorker.prototype, "request").mockImplementation(function (work, done) {
        answers.push(new Promise((resolve) => request.call(this, work, (answer) => resolve(done(answer)))))
      })
      const untilIdle = Effect.promise(async () => {
        while (answers.length > 0) await answers.shift()
      })
      const openingCopy = Effect.flatMap(copyOf(directory, allButDb), (copy) => opening(copy, "data"))
      yield* Effect.scoped(
        Effect.gen(function* () {
          yield* engine.snapshot
          yield* parts.data.write(engine, 1)
          yield* untilIdle
          yield* Effect.andThen(engine.reclaim, untilIdle)
          expect(yield* openingCopy).not.toBe("corrupt")
        })
      )
      yield* Effect.andThen(engine.reclaim, untilIdle)
      expect(yield* openingCopy).toBe("corrupt")
    })
  )
)
