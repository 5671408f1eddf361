import { expect, test } from "bun:test"
import { CachedReads, missesBeforeFilter } from "../../src/cache/CachedReads.ts"
import { EngineError } from "../../src/EngineError.ts"
import { type FileView, LayeredView } from "../../src/table/LayeredView.ts"
import { MemTable } from "../../src/table/MemTable.ts"
import type { WriteOp } from "../../src/WriteBatch.ts"

const keyOf = (n: number) => Uint8Array.of(n >> 16, n >> 8, n)
const versionOf = (n: number, age = 0) => Uint8Array.of(...keyOf(n), 0, 0, 0, 0, 0, 0, 0, age)
const numbers = (from: number, count: number, step = 1) => Array.from({ length: count }, (_, i) => from + step * i)
const put = (n: number, age = 0): WriteOp => ({ type: "put", cf: "write", key: versionOf(n, age), value: keyOf(n) })

/** Cached reads over a memtable. `state.seeks` counts the keys that pass the filter. */
const makeReads = (filterBytes: number) => {
  const memtable = new MemTable()
  const noFile: FileView = { get: () => undefined, cursor: () => {} }
  const view = new LayeredView(() => [memtable.families], noFile)
  const state = { seeks: 0, scanFailure: undefined as EngineError | undefined }
  const reads = new CachedReads(
    {
      get: (cf, key) => view.get(cf, key),
      getMany: (cf, keys) => view.getMany(cf, keys),
      scan: (cf, options, visit) => {
        if (state.scanFailure !== undefined) throw state.scanFailure
        view.scan(cf, options, visit)
      },
      firstVersions: (keys) => {
        state.seeks += keys.length
        return view.firstVersions(keys)
      }
    },
    () => {},
    { filterBytes, versionBytes: 0 }
  )
  const write = (ops: ReadonlyArray<WriteOp>): void => {
    memtable.write(ops)
    reads.onWrite(ops)
  }
  const found = (all: ReadonlyArray<number>): Array<number> => {
    const rows = reads.firstVersions(all.map(keyOf))
    return all.filter((_, i) => rows[i] !== undefined)
  }
  const seeksOfAbsent = (from: number, count: number): number => {
    state.seeks = 0
    expect(found(numbers(from, count))).toEqual([])
    return state.seeks
  }
  return { found, seeksOfAbsent, state, write }
}

test("the filter hides no key at any step of its scan, and then saves most seeks of absent keys", () => {
  const { found, seeksOfAbsent, write } = makeReads(8_192)
  const stored = numbers(0, 300, 100)
  // With three versions of each key, steps end within a key.
  write(stored.flatMap((n) => [put(n, 0), put(n, 1), put(n, 2)]))
  expect(seeksOfAbsent(100_000, missesBeforeFilter)).toBe(missesBeforeFilter)
  for (let round = 1; round <= 10; round++) {
    const added = [round, 15_000 + round, 50_000 + round]
    write(added.map((n) => put(n)))
    stored.push(...added)
    seeksOfAbsent(200_000 + 32 * round, 32)
    expect(found(stored)).toEqual(stored)
  }
  expect(seeksOfAbsent(300_000, 1_000)).toBeLessThan(20)
})

test("a filter that is full of deleted keys starts again, and keeps the keys of the same write", () => {
  const { found, seeksOfAbsent, write } = makeReads(1_024)
  seeksOfAbsent(100_000, missesBeforeFilter + 32)
  const old = numbers(0, 6_000)
  write(old.map((n) => put(n)))
  expect(seeksOfAbsent(200_000, 100)).toBeGreaterThan(50)
  write([put(7_000), ...old.map((n): WriteOp => ({ type: "delete", cf: "write", key: versionOf(n) }))])
  expect(found([0, 7_000])).toEqual([7_000])
  seeksOfAbsent(300_000, 32)
  expect(seeksOfAbsent(400_000, 100)).toBeLessThan(5)
  expect(found([0, 7_000])).toEqual([7_000])
})

test("corrupt rows stop the filter's scan without failing the search for other keys", () => {
  const { found, seeksOfAbsent, state, write } = makeReads(1_024)
  write([put(1)])
  state.scanFailure = new EngineError({ reason: "corrupt", message: "a key of write is corrupt" })
  seeksOfAbsent(100_000, missesBeforeFilter + 32)
  expect(seeksOfAbsent(200_000, 100)).toBe(100)
  expect(found([1, 2])).toEqual([1])
})
