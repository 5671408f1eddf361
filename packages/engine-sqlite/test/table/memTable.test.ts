/** Compares a memtable with a sorted array, and tests the reuse of its memory. */
import { expect, test } from "bun:test"
import { existsSync, truncateSync } from "node:fs"
import { join } from "node:path"
import type { CursorRange, FamilyTable } from "@reefkv/engine"
import { deleted, WriteBatch, type WriteOp } from "@reefkv/engine"
import { bytes, dumpView, hex, NaiveState, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { Journal, readJournal } from "../../src/journal/Journal.ts"
import { makeSqliteEngine } from "../../src/store/store.ts"
import { NumberedMemTable } from "../../src/table/NumberedMemTable.ts"
import { rowsInFile } from "../digestFiles.ts"
import { newPath } from "../temporary.ts"

// Keys that differ in their padding or in the highest bit of a word, and enough others for many leaves.
const key = fc.oneof(
  fc.array(fc.constantFrom(0, 0x7f, 0x80, 0xff), { maxLength: 9 }).map((list) => Uint8Array.from(list)),
  fc.nat(2_000).map((n) => bytes(n >> 3, n & 7))
)
const value = fc
  .tuple(fc.constantFrom(0, 1, 8_192, 8_193), fc.nat(255))
  .map(([size, n]) => new Uint8Array(size).fill(n))
const cf = fc.constant("default")
const operation: fc.Arbitrary<WriteOp> = fc.oneof(
  { weight: 200, arbitrary: fc.record({ type: fc.constant("put"), cf, key, value }) },
  { weight: 30, arbitrary: fc.record({ type: fc.constant("delete"), cf, key }) },
  {
    weight: 1,
    arbitrary: fc.record({
      type: fc.constant("deleteRange"),
      cf,
      start: key,
      end: key.filter(({ length }) => length > 0)
    })
  }
)
const batch = fc.array(operation, { minLength: 300, maxLength: 600 })
const line = (at: Uint8Array, found: Uint8Array): string => `${hex(at)} ${Bun.hash(found)}`

const linesOf = (table: FamilyTable, range: CursorRange, afterEach = () => {}): Array<string> => {
  const lines: Array<string> = []
  for (const cursor = table.cursor(range); cursor.key !== undefined; cursor.next()) {
    if (cursor.value() !== deleted) lines.push(line(cursor.key, cursor.value()))
    afterEach()
  }
  return lines
}

test("a state of a memtable agrees with a sorted array, also while writes follow", async () => {
  await fc.assert(
    fc.property(batch, batch, key, key, fc.boolean(), (first, later, start, end, reverse) => {
      const table = new NumberedMemTable(1, false)
      const twin = new NaiveState()
      const range = { start, end: end.length === 0 ? undefined : end, reverse }
      const compare = (state: FamilyTable, afterEach?: () => void) => {
        const expected = twin.range("default", { start, end }).map(([at, found]) => line(at, found))
        expect(linesOf(state, range, afterEach)).toEqual(reverse ? expected.toReversed() : expected)
        for (const op of later) {
          if (op.type !== "put") continue
          const found = state.get(op.key)
          expect(found === deleted ? undefined : found).toEqual(twin.get("default", op.key))
        }
      }
      table.write(first)
      twin.apply(first)
      const waiting = [...later]
      compare(table.state().default, () => table.write(waiting.splice(0, 5)))
      table.write(waiting)
      twin.apply(later)
      compare(table.families.default)
    }),
    { numRuns: ciOrHunt(15, 60) }
  )
})

test("later memtables change neither an open snapshot nor values that were read", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeSqliteEngine({ directory: yield* newPath, checkpointWorker: false })
      const put = (n: number) => engine.write(new WriteBatch().put("default", bytes(1), bytes(n)), { sync: false })
      yield* put(1)
      const read = engine.latest.get("default", bytes(1))
      yield* engine.flush
      yield* put(2)
      const snapshot = yield* engine.snapshot
      yield* Effect.scoped(engine.snapshot)
      for (let n = 3; n < 8; n++) yield* Effect.andThen(engine.flush, put(n))
      expect([read, snapshot.get("default", bytes(1))]).toEqual([bytes(1), bytes(2)])
    })
  ))

/** A store whose journal has the keys 1 and 2 in a frozen table, and 3 and 4 in the next one. */
const crashedWithTwoTables = Effect.gen(function* () {
  const directory = yield* newPath
  yield* Effect.scoped(makeSqliteEngine({ directory }))
  const path = join(directory, "data.db")
  const db = new Database(path)
  const pairId = String(db.prepare("SELECT value FROM store_info WHERE name = 'pair_id'").pluck().get())
  db.close()
  const journal = new Journal(path, pairId)
  for (const table of [new NumberedMemTable(1, true), new NumberedMemTable(3, false)]) {
    for (const n of [table.firstBatch, table.firstBatch + 1]) {
      const ops = new WriteBatch().put("default", bytes(n), bytes(n)).takeOps()
      journal.append(table, ops)
      table.write(ops)
    }
  }
  journal.close(() => undefined)
  return { directory, tables: () => readJournal(path, pairId, 0) }
})

test("after a crash both memtables are read from the journal, and reach the file later", () =>
  runScoped(
    Effect.gen(function* () {
      const { directory, tables } = yield* crashedWithTwoTables
      yield* Effect.scoped(
        Effect.gen(function* () {
          const engine = yield* makeSqliteEngine({ directory })
          expect(dumpView(engine.latest).length).toBe(4)
          yield* engine.write(new WriteBatch().put("default", bytes(5), bytes(5)), { sync: true })
          expect(tables().map(({ batches }) => batches.length)).toEqual([3, 2])
        })
      )
      expect(existsSync(join(directory, "data.journal0"))).toBe(false)
      expect(dumpView((yield* makeSqliteEngine({ directory })).latest).length).toBe(5)
    })
  ))

test("a large memtable from the journal is written with the next batch, although it is not full", () =>
  runScoped(
    Effect.gen(function* () {
      const { directory } = yield* crashedWithTwoTables
      const engine = yield* makeSqliteEngine({ directory, checkpointWorker: false, tableBytes: 1_000 })
      yield* engine.write(new WriteBatch().put("default", bytes(5), bytes(5)), { sync: false })
      const db = new Database(join(directory, "data.db"), { readonly: true })
      expect(rowsInFile(db)).toBe(5)
      db.close()
    })
  ))

test("batches after a lost one do not return when a new batch has its number", () =>
  runScoped(
    Effect.gen(function* () {
      const { directory, tables } = yield* crashedWithTwoTables
      truncateSync(join(directory, "data.journal1"), tables()[1]!.bytes.length - 1)
      const engine = yield* makeSqliteEngine({ directory })
      expect(dumpView(engine.latest).length).toBe(1)
      yield* engine.write(new WriteBatch().put("default", bytes(9), bytes(9)), { sync: true })
      expect(tables().map(({ batches }) => batches.length)).toEqual([2])
    })
  ))
