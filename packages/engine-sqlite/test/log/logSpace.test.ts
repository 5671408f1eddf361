/** The raft log gives the space of compacted entries back, with appends and without them. */
import { expect, test } from "bun:test"
import { readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import { copyRunningStore, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import type { SqliteRaftLogHandle } from "../../src/log/SqliteRaftLog.ts"
import { makeSqliteRaftLog } from "../../src/store/store.ts"
import { closable, newPath } from "../temporary.ts"

const mb = 1_000_000
const diskOf = (directory: string) =>
  readdirSync(directory).reduce((sum, name) => sum + statSync(join(directory, name)).size, 0)
const open = (directory: string, reclaimAtCloseMs = 0) =>
  closable(makeSqliteRaftLog({ directory, checkpointWorker: false, reclaimAtCloseMs }))

const append = (log: SqliteRaftLogHandle, groupId: number, count: number) => {
  const first = (log.group(groupId)?.lastIndex ?? 0) + 1
  const entryOf = (index: number) => ({ index, term: 1, kind: 0, data: new Uint8Array(100_000).fill(index) })
  return Effect.forEach(
    Array.from({ length: count }, (_, i) => first + i),
    (index) => log.append([{ groupId, entries: [entryOf(index)] }])
  )
}
const compact = (log: SqliteRaftLogHandle, groupId: number, kept: number) =>
  log.compact([{ groupId, mark: { index: log.group(groupId)!.lastIndex - kept, term: 1 } }])

/** Reclaims space until the log is idle, which stands for one second of a running store. */
const second = (log: SqliteRaftLogHandle) =>
  Effect.gen(function* () {
    for (let steps = 0; (yield* log.reclaim) === "worked"; steps++) expect(steps).toBeLessThan(100)
  })

const expectEntries = (log: SqliteRaftLogHandle, groupId: number, from: number, to: number) => {
  expect(log.group(groupId)!.lastIndex).toBe(to)
  for (let index = from; index <= to; index++)
    expect(log.entries(groupId, index, index + 1, 1)[0]!.data[99]).toBe(index & 255)
}

test("under steady appends the files stay level, and a crash in any second loses no entry", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const log = yield* open(directory)
      yield* append(log, 2, 1)
      for (let round = 1; round <= 25; round++) {
        yield* append(log, 1, 15)
        yield* compact(log, 1, 5)
        yield* second(log)
        expect(diskOf(directory)).toBeLessThan(20 * mb)
        if (round > 9) continue
        yield* Effect.scoped(
          Effect.gen(function* () {
            const copy = yield* newPath
            copyRunningStore(directory, copy)
            const crashed = yield* open(copy)
            expectEntries(crashed, 1, round * 15 - 4, round * 15)
            expectEntries(crashed, 2, 1, 1)
          })
        )
      }
    })
  ))

for (const isInFile of [false, true]) {
  test(`an idle log shrinks after a compaction of entries in ${isInFile ? "a raft.db without auto_vacuum" : "the journal"}`, () =>
    runScoped(
      Effect.gen(function* () {
        const directory = yield* newPath
        let log = yield* open(directory)
        yield* append(log, 1, 100)
        if (isInFile) {
          yield* log.close
          new Database(join(directory, "raft.db")).exec("PRAGMA auto_vacuum = NONE; VACUUM").close()
          log = yield* open(directory)
        }
        yield* compact(log, 1, 1)
        for (let i = 0; i < 30; i++) yield* second(log)
        expect(diskOf(directory)).toBeLessThan(1.5 * mb)
        expect(log.stats().reclaimedBytes).toBeGreaterThan(9 * mb)
        yield* append(log, 1, 1)
        const copy = yield* newPath
        copyRunningStore(directory, copy)
        expectEntries(yield* open(copy), 1, 100, 101)
      })
    ))
}

test("a program that compacts and closes at once gets its space back", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const first = yield* open(directory)
      yield* append(first, 1, 80)
      yield* first.close
      const log = yield* open(directory, 60_000)
      yield* compact(log, 1, 30)
      yield* log.close
      expect(diskOf(directory)).toBeLessThan(3.5 * mb)
      expectEntries(yield* open(directory), 1, 51, 80)
    })
  ))

test("a raft.db that keeps too many entries for one VACUUM shrinks in steps", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const first = yield* open(directory)
      yield* append(first, 1, 60)
      yield* first.close
      const log = yield* open(directory)
      yield* compact(log, 1, 25)
      for (let i = 0; i < 30; i++) yield* second(log)
      expect(statSync(join(directory, "raft.db")).size).toBeLessThan(3 * mb)
      expectEntries(log, 1, 36, 60)
    })
  ))

test("without blocking syncs, appends alone keep the files of the journal bounded", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const log = yield* closable(
        makeSqliteRaftLog({
          directory,
          checkpointWorker: false,
          blockingSyncs: false,
          syncThread: true,
          logJournalBytes: mb / 4
        })
      )
      for (let i = 0; i < 40; i++) {
        yield* append(log, 1, 1)
        yield* compact(log, 1, 0)
      }
      const journals = readdirSync(directory).filter((name) => name.includes("journal"))
      expect(Math.max(...journals.map((name) => statSync(join(directory, name)).size))).toBeWithin(1, 3 * mb)
    })
  ))
