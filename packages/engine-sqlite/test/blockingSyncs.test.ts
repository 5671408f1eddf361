/** With `BlockingSyncs` off, a store that has started never syncs on the calling thread, and neither does SQLite. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { join } from "node:path"
import { BlockingSyncs, WriteBatch } from "@reefkv/engine"
import { copyRunningStore, entriesFrom, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect, Fiber } from "effect"
import { shrinkLimits } from "../src/space/DataReclaimer.ts"
import { makeSqliteStore } from "../src/store/store.ts"
import { newPath } from "./temporary.ts"

afterEach(() => mock.restore())

const kib = 1024
const bytes = (text) => new TextEncoder().encode(text)
const statement = Object.getPrototypeOf(new Database(":memory:").prepare("SELECT 1"))

/** The salt changes when the write-ahead log starts again, and that commit syncs. */
const saltOf = (database) => {
  const fd = fs.openSync(`${database}-wal`, "r")
  const salt = Buffer.alloc(8)
  fs.readSync(fd, salt, 0, 8, 16)
  fs.closeSync(fd)
  return salt.toString("hex")
}

/** Records what syncs on this thread: the store's own calls, SQLite's checkpoints, and commits that restart a write-ahead log. */
const watchSyncs = () => {
  const found = []
  const watch = (owner, name, note) => {
    const original = owner[name]
    spyOn(owner, name).mockImplementation(function (...given) {
      return note(this, given[0], () => original.apply(this, given))
    })
  }
  const sql = (path, text, run) => {
    // A new file has no write-ahead log yet, and is written without syncs.
    if (path.endsWith(".creating")) return run()
    if (/wal_checkpoint/.test(text)) found.push(text)
    if (!/^(commit|insert|update|delete|replace|pragma (user_version =|incremental|auto_vacuum =))/i.test(text))
      return run()
    const before = saltOf(path)
    const result = run()
    if (saltOf(path) !== before) found.push(`restart by ${text}`)
    return result
  }
  for (const name of ["fsyncSync", "fdatasyncSync"]) watch(fs, name, (_, __, run) => found.push(name) && run())
  watch(Database.prototype, "exec", (db, text, run) => sql(db.name, text, run))
  for (const name of ["run", "get", "all"])
    watch(statement, name, ({ database, source }, _, run) => sql(database.name, source, run))
  return found
}

const syncsOfWork = (blockingSyncs) =>
  Effect.gen(function* () {
    const directory = yield* newPath
    const open = makeSqliteStore({ directory, logJournalBytes: 512 * kib, tableBytes: 256 * kib, entryCacheBytes: 0 })
    const { engine, raftLog } = yield* Effect.provideService(open, BlockingSyncs, blockingSyncs)
    yield* raftLog.append([{ groupId: 2, entries: entriesFrom(1, 1, 1, 10) }])
    yield* engine.reclaim
    const found = watchSyncs()
    const rounds = 120
    for (let n = 0; n < rounds; n++) {
      const appending = yield* Effect.forkChild(
        raftLog.append([{ groupId: 1, entries: entriesFrom(n * 2 + 1, n * 2 + 2, 1, 24 * kib) }]),
        { startImmediately: true }
      )
      // Space is given back while an append waits for its sync.
      if (n % 3 === 0) yield* raftLog.reclaim
      yield* Fiber.join(appending)
      if (n === 80) yield* raftLog.compact([{ groupId: 1, mark: { index: 150, term: 1 } }])
      yield* engine.write(new WriteBatch().put("default", bytes(`k${n}`), new Uint8Array(8 * kib)), {
        sync: n % 4 === 3
      })
    }
    for (let n = 0; n < 30; n++) yield* Effect.andThen(raftLog.reclaim, engine.reclaim)
    yield* engine.flush
    const syncs = [...new Set(found)]
    mock.restore()

    expect(raftLog.entries(1, 151, rounds * 2 + 1, Number.MAX_SAFE_INTEGER).length).toBe(rounds * 2 - 150)
    expect(engine.latest.get("default", bytes(`k${rounds - 1}`))?.length).toBe(8 * kib)
    expect(fs.statSync(join(directory, "raft.journal0")).size).toBeLessThan(2_200 * kib)
    return syncs
  })

test("appends, synced writes, flushes and the return of disk space sync only on other threads", async () => {
  expect(await runScoped(syncsOfWork(false))).toEqual([])
})

test("the same work of an embedded database syncs on the calling thread in each of these ways", async () => {
  const syncs = await runScoped(syncsOfWork(true))
  expect(syncs).toContain("fdatasyncSync")
  expect(syncs).toContain("fsyncSync")
  expect(syncs.some((one) => one.includes("wal_checkpoint"))).toBe(true)
  expect(syncs.some((one) => one.startsWith("restart by"))).toBe(true)
})

test("a smaller copy replaces the file beside reads, without a sync on the calling thread", () =>
  runScoped(
    Effect.gen(function* () {
      const usual = { ...shrinkLimits }
      yield* Effect.addFinalizer(() => Effect.sync(() => Object.assign(shrinkLimits, usual)))
      Object.assign(shrinkLimits, { vacuumBytesMax: 0, searchedBytesMax: 0 })
      const [directory, copy] = [yield* newPath, yield* newPath]
      const { engine } = yield* makeSqliteStore({ directory, blockingSyncs: false })
      const write = (batch) => engine.write(batch, { sync: true })
      yield* engine.reclaim
      yield* write(new WriteBatch().put("default", bytes("k"), new Uint8Array(3_000 * kib)))
      yield* engine.flush
      yield* write(new WriteBatch().delete("default", bytes("k")).put("default", bytes("kept"), bytes("v")))
      yield* engine.flush
      let reads = 0
      const read = Effect.sync(() => engine.latest.get("default", bytes(`absent${reads++}`)))
      yield* Effect.forkScoped(Effect.forever(Effect.andThen(read, Effect.yieldNow)))
      const { ino } = fs.statSync(join(directory, "data.db"))
      const found = watchSyncs()
      for (let n = 0; n < 10; n++) yield* engine.reclaim
      yield* write(new WriteBatch().put("default", bytes("later"), bytes("w")))
      expect(found).toEqual([])
      mock.restore()
      expect(fs.statSync(join(directory, "data.db")).ino).not.toBe(ino)
      copyRunningStore(directory, copy)
      const { latest } = (yield* makeSqliteStore({ directory: copy })).engine
      expect(["kept", "later"].map((key) => latest.get("default", bytes(key))?.[0])).toEqual([0x76, 0x77])
    })
  ))

test("a server's store that was killed still refuses to open without its data journal", () =>
  runScoped(
    Effect.gen(function* () {
      const [directory, copy] = [yield* newPath, yield* newPath]
      const { engine } = yield* makeSqliteStore({ directory, blockingSyncs: false })
      yield* engine.reclaim
      yield* engine.write(new WriteBatch().put("default", bytes("k"), bytes("v")), { sync: true })
      // The worker answers in order, so it has written the mark after this step.
      yield* engine.digests.verify("default", { start: bytes(""), end: bytes("") })
      copyRunningStore(directory, copy)
      for (const side of [0, 1]) fs.rmSync(join(copy, `data.journal${side}`))
      expect((yield* Effect.flip(makeSqliteStore({ directory: copy }))).reason).toBe("corrupt")
    })
  ))
