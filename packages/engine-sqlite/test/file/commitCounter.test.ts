/** Each commit of a store makes all earlier write-ahead logs misfit, and no crash leaves a log that does not fit. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { basename, join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, copyRunningStore, entriesFrom, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { pageBytes } from "../../src/contract/options.ts"
import { BulkLoad } from "../../src/directory/BulkLoad.ts"
import { countCommit, parseCounter } from "../../src/file/commitCounter.ts"
import { truncateLog, vacuum } from "../../src/file/fileSpace.ts"
import { frameBytes, frameHeadBytes, walHeadBytes } from "../../src/file/WriteAheadLog.ts"
import { walMisfit } from "../../src/file/walMisfit.ts"
import { shrinkLimits } from "../../src/space/DataReclaimer.ts"
import { makeSqliteStore } from "../../src/store/store.ts"
import { closable, newPath } from "../temporary.ts"

const usualLimits = { ...shrinkLimits }
afterEach(() => {
  mock.restore()
  Object.assign(shrinkLimits, usualLimits)
})

const open = (directory: string, options = {}) =>
  closable(makeSqliteStore({ directory, checkpointWorker: false, syncThread: false, ...options }))
const withSql = (path: string, sql: string) => new Database(path).exec(sql).close()
/** Long enough for the position of a copy to be a long row of `store_info`. */
const keyOf = (n: number) => new Uint8Array(80).fill(n)
const put = ({ engine }, from: number, to: number, size = 100_000) => {
  const batch = new WriteBatch()
  for (let n = from; n < to; n++) batch.put("default", keyOf(n), new Uint8Array(size))
  return engine.write(batch, { sync: true })
}
const settle = (part) =>
  Effect.gen(function* () {
    for (let idle = 0; idle < 12; idle++) if ((yield* part.reclaim) === "worked") idle = 0
  })

/** A log that ends with a commit, and the first pages of its file before and after a checkpoint. */
interface Commit {
  readonly log: Buffer
  readonly before: Buffer
  readonly after: Buffer
}

/** Collects all commits to the files of this name. A log loses frames only after a checkpoint. */
const recordCommits = (name: string): Array<Commit> => {
  const commits: Array<Commit> = []
  const seen = new Set<string>()
  const record = (path: string) => {
    const log = readFileSync(`${path}-wal`)
    const before = readFileSync(path).subarray(0, 5 * pageBytes)
    const head = Buffer.from(before)
    const salt = log.toString("hex", 16, 24)
    for (let at = walHeadBytes; at < log.length && log.toString("hex", at + 8, at + 16) === salt; at += frameBytes) {
      const page = log.readUInt32BE(at)
      if (page <= 5) log.copy(head, (page - 1) * pageBytes, at + frameHeadBytes, at + frameBytes)
      if (log.readUInt32BE(at + 4) === 0 || seen.has(`${salt} ${at}`)) continue
      seen.add(`${salt} ${at}`)
      commits.push({ log: log.subarray(0, at + frameBytes), before, after: Buffer.from(head) })
    }
  }
  const { pragma } = Database.prototype
  spyOn(Database.prototype, "pragma").mockImplementation(function (text, options) {
    if (basename(this.name) === name && text.startsWith("wal_checkpoint")) record(this.name)
    return pragma.call(this, text, options)
  })
  return commits
}

/** Every second run of `step` bytes is from the other version. */
const torn = (one: Buffer, other: Buffer, step: number) => {
  const mixed = Buffer.from(one)
  for (let at = step; at < other.length; at += 2 * step) other.copy(mixed, at, at, at + step)
  return mixed
}

const expectOrdered = (commits: ReadonlyArray<Commit>) =>
  Effect.map(newPath, (path) => {
    const misfitWith = (head: Buffer) => {
      writeFileSync(path, head)
      return walMisfit(path)
    }
    expect(commits.length).toBeGreaterThan(2)
    for (const [i, { after, before, log }] of commits.entries()) {
      writeFileSync(`${path}-wal`, log)
      expect(log.includes("commit_counter"), `commit ${i} has a counter`).toBe(true)
      const crashed = [
        before,
        after,
        torn(before, after, 512),
        torn(after, before, 512),
        torn(after, before, pageBytes)
      ]
      for (const head of crashed) expect(misfitWith(head), `commit ${i} after a crash`).toBeUndefined()
      for (const later of [commits[i + 1], commits.at(-1)])
        if (later && later !== commits[i]) expect(misfitWith(later.after), `commit ${i} as a leftover`).toBeString()
    }
  })

const shrinkData = (directory: string, keptRows: number, options = {}) =>
  Effect.gen(function* () {
    const store = yield* open(directory, options)
    yield* Effect.andThen(put(store, 0, keptRows + 14), store.engine.flush)
    yield* store.engine.write(new WriteBatch().deleteRange("default", keyOf(0), keyOf(14)), { sync: true })
    yield* store.engine.flush
    yield* settle(store.engine)
    expect(store.engine.stats().reclaimableBytes).toBe(0)
    yield* store.close
  })

const shrinkLog = (directory: string, keptEntries: number, options = {}) =>
  Effect.gen(function* () {
    const last = keptEntries + 14
    const first = yield* open(directory, { logJournalBytes: 700_000, ...options })
    for (let n = 1; n <= last; n++)
      yield* first.raftLog.append([{ groupId: 1, entries: entriesFrom(n, n, 1, 100_000) }])
    yield* first.close
    const { close, raftLog } = yield* open(directory, options)
    yield* raftLog.compact([{ groupId: 1, mark: { index: 14, term: 1 } }])
    yield* raftLog.append([{ groupId: 1, entries: entriesFrom(last + 1, last + 1, 1, 10) }])
    yield* Effect.andThen(settle(raftLog), settle(raftLog))
    yield* close
    expect(readFileSync(join(directory, "raft.db")).length).toBeLessThan((keptEntries + 4) * 100_000)
  })

const withoutAutoVacuum = (directory: string) =>
  Effect.gen(function* () {
    yield* (yield* open(directory)).close
    withSql(join(directory, "data.db"), "PRAGMA auto_vacuum = NONE; VACUUM")
  })

const server = { blockingSyncs: false, syncThread: true }

test.each([
  ["steps of a shrink", "data.db", (directory) => shrinkData(directory, 20)],
  ["a vacuum in a server", "data.db", (directory) => shrinkData(directory, 1, server)],
  [
    "a vacuum that moves store_info",
    "data.db",
    (directory) => Effect.andThen(withoutAutoVacuum(directory), shrinkData(directory, 1))
  ],
  [
    "a vacuum that frees no page",
    "data.db",
    (directory) =>
      Effect.gen(function* () {
        yield* (yield* open(directory)).close
        const db = new Database(join(directory, "data.db"))
        countCommit(db)
        vacuum(db)
        truncateLog(db)
        db.close()
      })
  ],
  [
    "a switch to a copy",
    "data.db",
    (directory) =>
      Effect.gen(function* () {
        Object.assign(shrinkLimits, { vacuumBytesMax: 0, searchedBytesMax: 0 })
        yield* shrinkData(directory, 24)
        const store = yield* open(directory)
        yield* Effect.andThen(put(store, 0, 1, 10), store.close)
      })
  ],
  [
    "a bulk load",
    "data.db",
    (directory) =>
      Effect.gen(function* () {
        yield* (yield* open(directory)).close
        const load = new BulkLoad(directory)
        for (const n of [1, 2, 3]) {
          load.write((families) => families.default.put(keyOf(n), bytes(n)))
          load.commit()
        }
        load.close({ checkpoint: true })
        const store = yield* open(directory)
        yield* Effect.andThen(settle(store.engine), store.close)
      })
  ],
  ["moves, deletions and a shrink", "raft.db", (directory) => shrinkLog(directory, 24)],
  ["restarts of the log and a vacuum", "raft.db", (directory) => shrinkLog(directory, 1, server)],
  [
    "a recovery",
    "raft.db",
    (directory) =>
      Effect.gen(function* () {
        const killed = yield* newPath
        const { raftLog } = yield* open(directory, { logJournalBytes: 200_000 })
        for (let n = 1; n <= 3; n++) yield* raftLog.append([{ groupId: 1, entries: entriesFrom(n, n, 1, 110_000) }])
        copyRunningStore(directory, killed)
        yield* (yield* open(killed)).close
      })
  ]
])("%s: the log of %s fits until the next commit", (_, name, run) =>
  runScoped(
    Effect.gen(function* () {
      const commits = recordCommits(name)
      yield* run(yield* newPath)
      yield* expectOrdered(commits)
    })
  )
)

test("each leftover log of a shrinking file is refused by name, or the copy has all rows", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const commits = recordCommits("data.db")
      yield* shrinkData(directory, 20)
      const stopped = readFileSync(join(directory, "data.db"))
      for (const { log } of commits.splice(0).slice(0, -1)) {
        writeFileSync(join(directory, "data.db-wal"), log)
        const { message } = yield* Effect.flip(open(directory))
        expect(message).toStartWith("data.db-wal does not fit data.db")
        expect(readFileSync(join(directory, "data.db")).equals(stopped)).toBe(true)
      }
      rmSync(join(directory, "data.db-wal"))
      const { engine } = yield* open(directory)
      for (let n = 14; n < 34; n++) expect(engine.latest.get("default", keyOf(n))).toHaveLength(100_000)
    })
  ))

/** A closed store whose copy to `data.db.next` has made one step. */
const withDraft = Effect.gen(function* () {
  Object.assign(shrinkLimits, { vacuumBytesMax: 0, searchedBytesMax: 0 })
  const directory = yield* newPath
  const store = yield* open(directory)
  yield* Effect.andThen(put(store, 0, 38), store.engine.flush)
  yield* store.engine.write(new WriteBatch().deleteFrom("default", keyOf(24)), { sync: true })
  yield* Effect.andThen(store.engine.flush, store.engine.reclaim)
  yield* store.close
  const draft = join(directory, "data.db.next")
  expect(existsSync(draft)).toBe(true)
  return { directory, draft }
})

test("a draft is deleted if its log is a leftover, and kept after a kill", () =>
  runScoped(
    Effect.gen(function* () {
      const { directory, draft } = yield* withDraft
      const [killed, db] = [yield* newPath, new Database(draft)]
      countCommit(db)
      copyRunningStore(directory, killed)
      countCommit(db)
      db.close()
      cpSync(join(killed, "data.db.next-wal"), `${draft}-wal`)
      for (const one of [directory, killed]) yield* open(one)
      expect([directory, killed].map((one) => existsSync(join(one, "data.db.next")))).toEqual([false, true])
    })
  ))

test("a counter that a torn write has mixed from two versions does not count", () => {
  const [older, newer] = ["199 0123456789abcdef 199", "200 0123456789abcdef 200"]
  for (let at = 0; at <= older.length; at++) {
    for (const mixed of [older.slice(0, at) + newer.slice(at), newer.slice(0, at) + older.slice(at)])
      expect([undefined, 199, 200]).toContain(parseCounter(mixed)?.commits)
  }
  expect(parseCounter(newer)).toEqual({ fileId: "0123456789abcdef", commits: 200 })
})
