/** Seeks that end between the same two rows of the file are answered from memory. */
import { expect, test } from "bun:test"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { LayeredView, rowSum, WriteBatch } from "@reefkv/engine"
import { runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { gapsMax, KeyGaps, missesPerGap } from "../../src/reads/KeyGaps.ts"
import { SqliteView } from "../../src/reads/SqliteView.ts"
import { makeSqliteStore } from "../../src/store/store.ts"
import { newPath } from "../temporary.ts"

const keyOf = (n: number) => Buffer.from(`key ${String(n).padStart(6, "0")}`.padEnd(92))
const versionOf = (n: number) => Buffer.concat([keyOf(n), Buffer.alloc(8, 7)])
const numbers = (from: number, count: number, step = 1) => Array.from({ length: count }, (_, i) => from + step * i)
const value = Buffer.from("value")

const fileWith = (stored: ReadonlyArray<number>) => {
  let statements = 0
  const db = new Database(":memory:", { verbose: () => statements++ })
  for (const cf of ["write", "default"])
    db.exec(`CREATE TABLE cf_${cf} (key BLOB PRIMARY KEY, sum INTEGER NOT NULL, value BLOB NOT NULL) WITHOUT ROWID`)
  const put = (cf: string, n: number, sum = rowSum(versionOf(n), value)) =>
    db.prepare(`INSERT INTO cf_${cf} VALUES (?, ?, ?)`).run(versionOf(n), sum, value)
  for (const n of stored) put("write", n)
  const view = new LayeredView(() => [], new SqliteView(db, "data.db", () => {}))
  const found = (all: ReadonlyArray<number>) => all.filter((n) => view.firstVersions([keyOf(n)])[0] !== undefined)
  const statementsOf = (read: () => unknown): number => {
    statements = 0
    read()
    return statements
  }
  return { found, put, statementsOf, view, [Symbol.dispose]: () => void db.close() }
}

test.each([
  ["before the first row", 0, 1],
  ["between two rows", 101, 1],
  ["in descending order", 199, -1],
  ["after the last row", 301, 1]
])("absent keys %s soon need no statement, and the rows are still found", (_, from, step) => {
  using file = fileWith([100, 200, 300])
  expect(file.statementsOf(() => file.found(numbers(from, 99, step)))).toBe(missesPerGap + 2)
  const all = numbers(0, 400)
  expect(file.view.firstVersions(all.map(keyOf)).flatMap((row, n) => (row ? [n] : []))).toEqual([100, 200, 300])
  expect(file.found(all)).toEqual([100, 200, 300])
})

test("keys that exist, or lie in different gaps, take one statement each", () => {
  using file = fileWith(numbers(0, 50, 2))
  expect(file.statementsOf(() => file.found([...numbers(0, 100), ...numbers(4, 20, 0)]))).toBe(120)
})

test("only a scan of the write family that lies inside a gap is skipped", () => {
  using file = fileWith([100, 200])
  file.put("default", 150)
  file.found(numbers(101, missesPerGap))
  for (const reverse of [false, true]) {
    const count = (cf: "write" | "default", start: Uint8Array, end: Uint8Array) => {
      let rows = 0
      file.view.scan(cf, { start, end, limit: 5, reverse }, () => void rows++)
      return rows
    }
    expect(file.statementsOf(() => count("write", keyOf(101), versionOf(200)))).toBe(0)
    expect(count("write", versionOf(100), versionOf(200))).toBe(1)
    expect(count("write", keyOf(101), Uint8Array.of(...versionOf(200), 0))).toBe(1)
    expect(count("write", keyOf(101), new Uint8Array(0))).toBe(1)
    expect(count("default", keyOf(101), keyOf(199))).toBe(1)
  }
})

test("the number of gaps is bounded", () => {
  const stored = numbers(0, gapsMax + 1, 100)
  using file = fileWith(stored)
  for (const n of stored.slice(1).reverse()) file.found(numbers(n + 1, missesPerGap))
  expect(file.statementsOf(() => file.found(numbers(150, gapsMax, 100)))).toBe(0)
  file.found(numbers(1, missesPerGap))
  expect(file.statementsOf(() => file.found([50, 150]))).toBe(1)
})

test.each([120, 180])("each seek beside the corrupt key %d fails", (corrupt) => {
  using file = fileWith([100, 200])
  file.put("write", corrupt, 1)
  for (const n of numbers(130, 3 * missesPerGap)) expect(() => file.found([n])).toThrow("a key of write")
})

test.each([300, undefined])("no gap is learned if the seek from its lower row ends at %p instead", (other) => {
  const [below, above] = [versionOf(100), versionOf(200)]
  const gaps = new KeyGaps((key) => [below, key === above ? above : other === undefined ? undefined : versionOf(other)])
  for (const n of numbers(101, missesPerGap)) gaps.onSeek(keyOf(n), above)
  expect(gaps.lacksVersions(keyOf(150))).toBe(false)
})

const open = (directory: string) =>
  Effect.map(
    makeSqliteStore({ directory, checkpointWorker: false, syncThread: false, versionCacheBytes: 0 }),
    ({ engine }) => engine
  )
const batchOf = (all: ReadonlyArray<number>) =>
  all.reduce((batch, n) => batch.put("write", versionOf(n), value), new WriteBatch())

test("a row that is written into a gap is found before and after its flush, also by snapshots", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* open(yield* newPath)
      const expectRows = (stored: Array<number>) =>
        Effect.scoped(
          Effect.map(engine.snapshot, (snapshot) => {
            for (const view of [engine.latest, snapshot])
              expect(numbers(0, 100).filter((n) => view.firstVersions?.([keyOf(n)])[0])).toEqual(stored)
          })
        )
      for (const stored of [[10], [10, 80], [10, 50, 80]]) {
        yield* engine.write(batchOf(stored), { sync: false })
        yield* expectRows(stored)
        yield* engine.flush
        yield* expectRows(stored)
      }
    })
  ))

test.each([50, 550])("a misplaced copy of the leaf with row %d hides no row of an intact leaf", (from) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const all = numbers(0, 600)
      yield* Effect.scoped(Effect.flatMap(open(directory), (engine) => engine.write(batchOf(all), { sync: true })))
      const path = join(directory, "data.db")
      const file = readFileSync(path)
      const indexLeaf = 10
      const pages = numbers(0, file.length / 4_096, 4_096).map((at) => file.subarray(at, at + 4_096))
      const leafWith = (n: number) =>
        pages.find((page) => page[0] === indexLeaf && page.includes(keyOf(n))) ?? expect.unreachable()
      const overwritten = leafWith(300)
      const intact = all.filter((n) => !overwritten.includes(keyOf(n)))
      leafWith(from).copy(overwritten)
      writeFileSync(path, file)

      const { latest } = yield* open(directory)
      const found = () => all.filter((n) => latest.firstVersions?.([keyOf(n)])[0])
      const first = found()
      expect(first.length).toBeGreaterThanOrEqual(intact.length - 1)
      expect(found()).toEqual(first)
    })
  )
)
