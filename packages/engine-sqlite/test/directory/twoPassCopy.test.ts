/** A store is copied while it runs, and again over that copy after its close. The second pass deletes no file. */
import { expect, test } from "bun:test"
import { cpSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, copyRunningStore, entriesFrom, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { peekSqlite } from "../../src/directory/peek.ts"
import { frameBytes, frameHeadBytes, restartWal, walHeadBytes } from "../../src/file/WriteAheadLog.ts"
import { walMisfit } from "../../src/file/walMisfit.ts"
import { makeSqliteStore } from "../../src/store/store.ts"
import { closable, newPath } from "../temporary.ts"

const write = ({ engine, raftLog }, n: number, size = 10_000) =>
  Effect.andThen(
    raftLog.append([{ groupId: 1, entries: entriesFrom(n, n, 1, size) }]),
    engine.write(new WriteBatch().put("default", bytes(n), new Uint8Array(size)), { sync: true })
  )
const hashes = (directory: string) =>
  readdirSync(directory)
    .sort()
    .map((name) => `${name} ${Bun.hash(readFileSync(join(directory, name)))}`)

const expectWrites = (directory: string, last: number) =>
  Effect.scoped(
    Effect.gen(function* () {
      const { engine, raftLog } = yield* makeSqliteStore({ directory, checkpointWorker: false })
      for (let n = 1; n <= last; n++) expect(engine.latest.get("default", bytes(n))).toBeDefined()
      expect(raftLog.entries(1, 1, last + 1, 1e9).length).toBe(last)
      yield* engine.checkPages
    })
  )

const expectRefusal = (directory: string, name: string) =>
  Effect.gen(function* () {
    const before = hashes(directory)
    for (const open of [peekSqlite(directory, "store"), makeSqliteStore({ directory })]) {
      const { message, path, reason } = yield* Effect.flip(Effect.scoped(open))
      expect([reason, path]).toEqual(["corrupt", join(directory, name)])
      expect(message).toMatch(new RegExp(`^${name} does not fit .* leftover .* delete ${path} .* the disk has lost`))
    }
    expect(hashes(directory)).toEqual(before)
  })

/** Runs `first`, copies the store, makes the writes `next` to `next + 3`, closes the store and copies it again. */
const moved = (options, next: number, first: (store, directory: string) => Effect.Effect<unknown, unknown>) =>
  Effect.gen(function* () {
    const [directory, copy] = [yield* newPath, yield* newPath]
    const store = yield* closable(makeSqliteStore({ directory, checkpointWorker: false, ...options }))
    yield* first(store, directory)
    copyRunningStore(directory, copy)
    for (let n = next; n <= next + 3; n++) yield* write(store, n)
    yield* store.close
    cpSync(directory, copy, { recursive: true })
    return copy
  })

test.each([
  ["a program", { defersMark: true }],
  ["a server", { blockingSyncs: false, syncThread: true, checkpointWorker: true }]
])("a copy of %s whose first pass came before the first flush has all writes", (_, options) =>
  runScoped(
    Effect.gen(function* () {
      const copy = yield* moved(options, 2, (store) =>
        Effect.gen(function* () {
          yield* store.engine.reclaim
          yield* write(store, 1)
          // The worker answers in order, so it has written the mark after this step.
          yield* store.engine.digests.verify("default", { start: bytes(), end: bytes() })
        })
      )
      for (const name of ["data.db-wal", "raft.db-wal"]) expect(statSync(join(copy, name)).size).toBe(0)
      yield* expectWrites(copy, 5)
    })
  )
)

test("a log that a viewer keeps from being emptied is emptied after the viewer has left", () =>
  runScoped(
    Effect.gen(function* () {
      const copy = yield* moved({}, 4, (store, directory) =>
        Effect.gen(function* () {
          const viewers = [0, 1].map(() => new Database(join(directory, "data.db")))
          for (const [i, viewer] of viewers.entries()) {
            viewer.exec("BEGIN; SELECT * FROM store_info")
            viewers[i - 1]?.close()
            yield* write(store, i + 1)
          }
          viewers[1].close()
          yield* write(store, 3)
        })
      )
      yield* expectWrites(copy, 7)
    })
  ))

const inSqlite = (name: string, use: (db) => void) => (store, directory: string) =>
  Effect.gen(function* () {
    for (const n of [1, 2, 3, 4]) yield* write(store, n)
    const db = new Database(join(directory, name))
    use(db)
    db.close()
  })

test.each([
  [
    "a flush",
    "data.db-wal",
    {},
    (store) =>
      Effect.andThen(
        Effect.forEach([1, 2, 3, 4], (n) => write(store, n)),
        store.engine.flush
      )
  ],
  [
    "a move of the journal",
    "raft.db-wal",
    { logJournalBytes: 5_000 },
    (store) => Effect.forEach([1, 2, 3, 4], (n) => write(store, n))
  ],
  [
    "the mark of release 0.7",
    "data.db-wal",
    {},
    inSqlite("data.db", (db) => db.exec("REPLACE INTO store_info VALUES ('journal_record', '4')"))
  ],
  ["a restart of the log", "raft.db-wal", {}, inSqlite("raft.db", restartWal)]
])(
  "after %s, the leftover %s is refused unchanged, and without it the copy has all writes",
  (_, name, options, first) =>
    runScoped(
      Effect.gen(function* () {
        const copy = yield* moved(options, 5, first)
        yield* expectRefusal(copy, name)
        rmSync(join(copy, name))
        yield* expectWrites(copy, 8)
      })
    )
)

test("a log that has lost commits which the file already has is refused unchanged", () =>
  runScoped(
    Effect.gen(function* () {
      const [directory, copy] = [yield* newPath, yield* newPath]
      const store = yield* makeSqliteStore({ directory, checkpointWorker: false })
      // The viewer keeps both flushes in one log.
      const viewer = new Database(join(directory, "data.db"))
      viewer.exec("BEGIN; SELECT * FROM store_info")
      yield* Effect.andThen(write(store, 1), store.engine.flush)
      const bytesOfFirst = statSync(join(directory, "data.db-wal")).size
      yield* Effect.andThen(write(store, 2), store.engine.flush)
      viewer.exec("ROLLBACK; PRAGMA wal_checkpoint(PASSIVE)")
      viewer.close()
      copyRunningStore(directory, copy)
      expect(walMisfit(join(copy, "data.db"))).toBeUndefined()
      truncateSync(join(copy, "data.db-wal"), bytesOfFirst)
      yield* expectRefusal(copy, "data.db-wal")
    })
  ))

test("a store opens if a power loss has garbled a first page that its log still has", () =>
  runScoped(
    Effect.gen(function* () {
      const [directory, copy] = [yield* newPath, yield* newPath]
      const store = yield* makeSqliteStore({ directory, checkpointWorker: false })
      yield* Effect.andThen(write(store, 1), store.engine.flush)
      copyRunningStore(directory, copy)
      const path = join(copy, "data.db")
      writeFileSync(path, readFileSync(path).fill(0xff, 0, 512))
      yield* expectWrites(copy, 1)
    })
  ))

test("frames whose pages a power loss has torn do not count", () =>
  runScoped(
    Effect.gen(function* () {
      const [path, copy] = [yield* newPath, yield* newPath]
      const db = new Database(path)
      db.exec("PRAGMA journal_mode = WAL; CREATE TABLE t (v)")
      cpSync(path, copy)
      const log = readFileSync(`${path}-wal`)
      db.close()
      const firstPageAt = walHeadBytes + frameHeadBytes
      writeFileSync(`${copy}-wal`, log.fill(0, firstPageAt, firstPageAt + 512))
      expect(walMisfit(copy)).toBeUndefined()
    })
  ))

const shrinking = "DELETE FROM t; PRAGMA wal_checkpoint(TRUNCATE); PRAGMA incremental_vacuum"
const growing = "INSERT INTO t VALUES (zeroblob(50000))"
const restarting = "PRAGMA user_version = 0"
const updating = "UPDATE u SET n = n + 1"

/**
 * Runs `first` on a plain SQLite file, and saves its write-ahead log. Returns `walMisfit` of that log and the file at
 * three times: at once, after a checkpoint, and after `later`.
 */
const misfitsOf = (first: string, later: string) =>
  Effect.gen(function* () {
    const [path, copy] = [yield* newPath, yield* newPath]
    const db = new Database(path)
    db.exec("PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL; CREATE TABLE u (n); CREATE TABLE t (v)")
    db.exec(
      `INSERT INTO u VALUES (0); INSERT INTO t VALUES (zeroblob(4000000)); PRAGMA wal_checkpoint(TRUNCATE); ${first}`
    )
    cpSync(`${path}-wal`, `${copy}-wal`)
    const misfits = ["SELECT 1", "PRAGMA wal_checkpoint(TRUNCATE)", `${later}; PRAGMA wal_checkpoint(TRUNCATE)`].map(
      (sql) => {
        db.exec(sql)
        cpSync(path, copy)
        return walMisfit(copy)
      }
    )
    db.close()
    return misfits
  })

test.each([
  [restarting, growing, /newer header/],
  [restarting, "DELETE FROM t", /newer header/],
  [shrinking, growing, /newer header/],
  [growing, "VACUUM; CREATE TABLE w (v); PRAGMA shrink_memory; DROP TABLE w", /newer header/],
  ["CREATE VIEW v AS SELECT 1", growing, /newer header/],
  [updating, growing, /the log is for \d+ pages/]
])("a log without store_info fits after %p, and no longer after %p", async (first, later, misfit) => {
  expect(await runScoped(misfitsOf(first, later))).toEqual([undefined, undefined, expect.stringMatching(misfit)])
})

test.each([true, false])(
  "the files of a killed store always fit, also with a torn log (blocking syncs: %p)",
  (blockingSyncs) =>
    runScoped(
      Effect.gen(function* () {
        const [directory, copy] = [yield* newPath, yield* newPath]
        const small = { tableBytes: 300_000, logJournalBytes: 200_000, checkpointWorker: false }
        const store = yield* makeSqliteStore({ directory, blockingSyncs, ...small })
        let longLogs = 0
        for (let n = 1; n <= 60; n++) {
          yield* write(store, n, n % 30 < 20 ? 90_000 : 100)
          if (n % 30 === 20) {
            yield* store.engine.write(new WriteBatch().deleteRange("default", bytes(0), bytes(n)), { sync: true })
            yield* store.raftLog.compact([{ groupId: 1, mark: { index: n, term: 1 } }])
          }
          yield* Effect.andThen(store.engine.reclaim, store.raftLog.reclaim)
          for (const name of ["data.db", "raft.db"]) {
            for (const suffix of ["", "-wal"]) cpSync(join(directory, name + suffix), copy + suffix)
            const { size } = statSync(`${copy}-wal`)
            if (size > walHeadBytes + frameBytes) longLogs++
            truncateSync(`${copy}-wal`, size + n * 100)
            expect(walMisfit(copy), `${name} after write ${n}`).toBeUndefined()
          }
        }
        expect(longLogs).toBeGreaterThan(30)
      })
    )
)
