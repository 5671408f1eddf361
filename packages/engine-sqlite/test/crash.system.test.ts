/**
 * Crashes of a SQLite store. The files of an open store are copied, as a power loss would leave them, and the copy is
 * opened. The journal of the copy is cut at some byte after the last synced one.
 */
import { expect, test } from "bun:test"
import { mkdirSync, readdirSync, readFileSync, truncateSync } from "node:fs"
import { join } from "node:path"
import { type EngineService, type RaftLogService, WriteBatch } from "@reefkv/engine"
import {
  bytes,
  type CrashStore,
  crashSuite,
  dumpLog,
  dumpView,
  entriesFrom,
  type OpenStore,
  runScoped
} from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect, Exit, Scope } from "effect"
import { makeSqliteEngine, makeSqliteRaftLog, makeSqliteStore } from "../src/store/store.ts"
import { newPath, temporaryDirectory } from "./temporary.ts"

const journals = ["data.journal0", "data.journal1"] as const
const journalHeadBytes = 44

/** The last byte of each journal file, and the number of its first batch, which changes when the file starts again. */
const journalEnds = (directory: string) =>
  journals.map((name) => {
    const content = readFileSync(join(directory, name))
    const first = content.length > journalHeadBytes ? content.readDoubleLE(journalHeadBytes + 8) : 0
    return { first, bytes: content.length }
  })

/** Copies in another process, so that no descriptor of the original is closed in this one. */
const copyWithoutOpening = (from: string, to: string): void => {
  if (Bun.spawnSync(["cp", from, to]).exitCode !== 0) throw new Error(`cp ${from}`)
}

const copyStore = (from: string, to: string): void => {
  mkdirSync(to, { recursive: true })
  for (const name of readdirSync(from)) {
    if (!/\.(db|db-wal|journal[01])$|^engine$/.test(name)) continue
    copyWithoutOpening(join(from, name), join(to, name))
  }
}

const makeCrashStore = Effect.fnUntraced(function* (tableBytes: number) {
  const root = yield* temporaryDirectory
  const storeScope = yield* Scope.Scope
  let life = 0
  let directory = join(root, "0")
  let scope: Scope.Closeable | undefined
  let synced: ReturnType<typeof journalEnds> = []
  /** Called after a sync: everything up to the current end of the journal is durable. */
  const noteSynced = () => {
    synced = journalEnds(directory)
  }
  const open: CrashStore["open"] = Effect.gen(function* () {
    scope = yield* Scope.fork(storeScope)
    const store = yield* Scope.provide(makeSqliteStore({ directory, checkpointWorker: false, tableBytes }), scope)
    const watched: EngineService = {
      ...store.engine,
      write: (batch, options) =>
        Effect.tap(store.engine.write(batch, options), () => Effect.sync(() => options.sync && noteSynced())),
      sync: Effect.tap(store.engine.sync, () => Effect.sync(noteSynced))
    }
    noteSynced()
    const opened: OpenStore = { engine: watched, raftLog: store.raftLog as RaftLogService }
    return opened
  })
  const close = Effect.suspend(() => {
    const closing = scope
    scope = undefined
    return closing === undefined ? Effect.void : Scope.close(closing, Exit.void)
  })
  const crash: CrashStore["crash"] = (keep) =>
    Effect.gen(function* () {
      const next = join(root, String(++life))
      const ends = journalEnds(directory)
      copyStore(directory, next)
      for (const [i, { bytes, first }] of ends.entries()) {
        const low = first === synced[i]!.first ? synced[i]!.bytes : 0
        truncateSync(join(next, journals[i]!), Math.floor(low + keep * (bytes - low)))
      }
      yield* close
      directory = next
    })
  yield* Effect.addFinalizer(() => close)
  const store: CrashStore = { open, crash, close }
  return store
})

const mib = 1024 * 1024
crashSuite("sqlite", { make: makeCrashStore(mib), runs: 0.5 })
crashSuite("sqlite with small tables in memory", { make: makeCrashStore(2000), runs: 0.5 })

test("the simulated crash removes exactly the unsynced commits", () =>
  runScoped(
    Effect.gen(function* () {
      const store = yield* makeCrashStore(mib)
      const { engine } = yield* store.open
      const put = (n: number, sync: boolean) =>
        engine.write(new WriteBatch().put("default", bytes(n), bytes(n)), { sync })
      for (let n = 0; n < 5; n++) yield* put(n, n === 3)
      for (let n = 5; n < 9; n++) yield* put(n, false)
      yield* store.crash(0)
      const after = yield* store.open
      expect(dumpView(after.engine.latest).length).toBe(4)
      yield* store.close
    })
  ))

test("replaced entries do not come back after their replacements are compacted", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const life = (body: (log: RaftLogService) => Effect.Effect<void, unknown>) =>
        Effect.scoped(Effect.flatMap(makeSqliteRaftLog({ directory }), (log) => Effect.orDie(body(log))))
      yield* life((log) =>
        Effect.gen(function* () {
          // More dead rows than one append deletes.
          yield* log.append([{ groupId: 1, entries: entriesFrom(1, 3000, 1) }])
          yield* log.append([{ groupId: 1, entries: entriesFrom(10, 14, 2) }])
          yield* log.compact([{ groupId: 1, mark: { index: 14, term: 2 } }])
        })
      )
      for (let i = 0; i < 3; i++) {
        yield* life((log) =>
          Effect.sync(() => {
            expect(dumpLog(log)).toEqual(["group 1: 14/2 … 14/2 state none"])
          })
        )
      }
    })
  ))

test("only needed entries reach the file, and the rows of compacted ones are deleted, also after a failed append", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      // Each append fills the journal.
      const log = yield* makeSqliteRaftLog({ directory, logJournalBytes: 1, checkpointWorker: false })
      yield* log.append([{ groupId: 1, entries: entriesFrom(1, 1000, 1, 100) }])
      yield* log.append([{ groupId: 1, entries: entriesFrom(901, 910, 2, 100) }])
      yield* log.append([{ groupId: 2, entries: entriesFrom(1, 20, 2) }])
      yield* log.destroy([2])
      yield* log.compact([{ groupId: 1, mark: { index: 900, term: 1 } }])
      const broken = [...entriesFrom(911, 911, 2), { index: 912, term: 2, kind: 0, data: "text" as never }]
      expect(String(yield* Effect.exit(log.append([{ groupId: 1, entries: broken }])))).toContain("entries are bytes")
      expect(log.group(1)).toMatchObject({ truncated: { index: 900, term: 1 }, lastIndex: 910 })
      for (let i = 0; i < 8; i++) yield* log.append([{ groupId: 1, entries: entriesFrom(911 + i, 911 + i, 2) }])
      const copy = join(directory, "copy")
      copyStore(directory, copy)
      const db = new Database(join(copy, "raft.db"))
      // The last entry is in the current file of the journal.
      expect(db.prepare("SELECT log_index FROM raft_entry").pluck().all()).toEqual(
        entriesFrom(901, 917, 2).map(({ index }) => index)
      )
      db.close()
    })
  ))

test("a write that fails in the middle changes nothing, and later writes work", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeSqliteEngine({ directory: yield* newPath })
      yield* engine.write(new WriteBatch().put("default", bytes(1), bytes(1)), { sync: false })
      const batch = new WriteBatch().delete("default", bytes(1)).put("lock", bytes(2), bytes(2))
      batch.put("write", bytes(3), "text" as never)
      expect(String(yield* Effect.exit(engine.write(batch, { sync: false })))).toContain("entries are bytes")
      expect(dumpView(engine.latest)).toEqual(["default 01 01"])
      yield* engine.write(new WriteBatch().put("default", bytes(1), bytes(2)), { sync: true })
      expect(dumpView(engine.latest)).toEqual(["default 01 02"])
    })
  ))
