/** A `raft.db` of release 0.1 has groups and entries, but no `next_seq` until its first move has ended. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { copyRunningStore, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { RaftFile } from "../../src/log/RaftFile.ts"
import { makeSqliteRaftLog } from "../../src/store/store.ts"
import { newPath } from "../temporary.ts"

const open = (directory: string) => makeSqliteRaftLog({ directory, checkpointWorker: false, syncThread: false })
const entryOf = (index: number) => ({ index, term: 1, kind: 0, data: new Uint8Array(100_000).fill(index) })
const append = (log, index: number) => log.append([{ groupId: 1, entries: [entryOf(index)] }])

test("a kill during the first move into a raft.db without next_seq loses no entry", () =>
  runScoped(
    Effect.gen(function* () {
      const [directory, killed] = [yield* newPath, yield* newPath]
      yield* Effect.scoped(Effect.flatMap(open(directory), (log) => append(log, 1)))
      const old = new Database(join(directory, "raft.db"))
      for (const name of old.prepare("SELECT name FROM sqlite_schema WHERE type = 'trigger'").pluck().all())
        old.exec(`DROP TRIGGER ${name}`)
      old.exec("DROP TABLE raft_digest; DELETE FROM store_info WHERE name = 'next_seq'").close()

      const log = yield* open(directory)
      for (let index = 2; index <= 50; index++) yield* append(log, index)
      // The move skips the compacted entries, which leaves a gap until its last transaction writes the mark.
      yield* log.compact([{ groupId: 1, mark: { index: 10, term: 1 } }])
      const file = new Database(join(directory, "raft.db"), { readonly: true })
      yield* Effect.addFinalizer(() => Effect.sync(() => file.close()))
      const valueIn = (query: string) => file.prepare(query).pluck().get()
      const hasMoved = () => valueIn("SELECT max(log_index) FROM raft_entry") > 10
      for (let step = 0; step < 200 && !hasMoved(); step++) yield* log.reclaim
      expect([hasMoved(), valueIn("SELECT truncated_index FROM raft_group")]).toEqual([true, 0])
      copyRunningStore(directory, killed)

      const recovered = yield* open(killed)
      expect(recovered.group(1).lastIndex).toBe(50)
      expect(recovered.entries(1, 11, 51, Infinity).map(({ data }) => data[0])).toEqual(
        Array.from({ length: 40 }, (_, i) => 11 + i)
      )
    })
  ))

/** A closed log with entry 1 in a `raft.db` without `next_seq`. */
const withoutNextSeq = Effect.gen(function* () {
  const directory = yield* newPath
  yield* Effect.scoped(Effect.flatMap(open(directory), (log) => append(log, 1)))
  const old = new Database(join(directory, "raft.db"))
  for (const name of old.prepare("SELECT name FROM sqlite_schema WHERE type = 'trigger'").pluck().all())
    old.exec(`DROP TRIGGER ${name}`)
  old.exec("DROP TABLE raft_digest; DELETE FROM store_info WHERE name = 'next_seq'").close()
  return directory
})

/** Such a log after its open, and a way to query `raft.db`. */
const opened = Effect.gen(function* () {
  const directory = yield* withoutNextSeq
  const log = yield* open(directory)
  const file = new Database(join(directory, "raft.db"), { readonly: true })
  yield* Effect.addFinalizer(() => Effect.sync(() => file.close()))
  const valueIn = (query: string) => file.prepare(query).pluck().get()
  /** Continues the move until `raft.db` has an entry above `index`. */
  const movePast = Effect.fnUntraced(function* (index: number) {
    const hasMoved = () => valueIn("SELECT max(log_index) FROM raft_entry") > index
    for (let step = 0; step < 200 && !hasMoved(); step++) yield* log.reclaim
    expect(hasMoved()).toBe(true)
  })
  const afterKill = Effect.fnUntraced(function* (from: number, to: number) {
    const killed = yield* newPath
    copyRunningStore(directory, killed)
    const entries = (yield* open(killed)).entries(1, from, to + 1, Infinity)
    expect(entries.map(({ data }) => data[0])).toEqual(Array.from({ length: to + 1 - from }, (_, i) => from + i))
  })
  return { afterKill, log, movePast, valueIn }
})

test("next_seq is saved with the first rows, also after a step that has written nothing", () =>
  runScoped(
    Effect.gen(function* () {
      const path = join(yield* withoutNextSeq, "raft.db")
      const file = new RaftFile(path, {})
      yield* Effect.addFinalizer(() => Effect.sync(() => file.close({ checkpoint: false })))
      file.load([])
      const { nextSeq } = file
      const record = { seq: nextSeq, change: { appends: [{ groupId: 1, entries: [entryOf(2)] }] } }
      const reader = new Database(path, { readonly: true })
      yield* Effect.addFinalizer(() => Effect.sync(() => reader.close()))
      const saved = () => reader.prepare("SELECT value FROM store_info WHERE name = 'next_seq'").pluck().get()
      file.write([], new Map())
      expect(saved()).toBeUndefined()
      file.write([record], new Map([[1, { has: () => true }]]))
      expect(saved()).toBe(String(nextSeq))
    })
  ))

test("a kill during the second move loses no entry of the first", () =>
  runScoped(
    Effect.gen(function* () {
      const { afterKill, log, movePast, valueIn } = yield* opened
      for (let index = 2; index <= 50; index++) yield* append(log, index)
      for (let step = 0; step < 200; step++) yield* log.reclaim
      const moved = valueIn("SELECT max(log_index) FROM raft_entry")
      expect(moved).toBeGreaterThan(1)
      const lastRecord = () => valueIn("SELECT value FROM store_info WHERE name = 'last_record'")
      const before = lastRecord()
      for (let index = 51; index <= 95; index++) yield* append(log, index)
      yield* movePast(moved)
      expect(lastRecord()).toBe(before)
      yield* afterKill(1, 95)
    })
  ))
