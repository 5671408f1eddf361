/**
 * The optimisations that avoid calls to RocksDB: the filter of keys with versions, gaps, the reader's reused iterators,
 * and reads of many keys.
 */
import { expect, spyOn, test } from "bun:test"
import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import {
  columnFamilies,
  EngineError,
  type EngineService,
  type ReadView,
  versionBytes,
  WriteBatch
} from "@reefkv/engine"
import {
  batchArbitrary,
  batchOf,
  bytes,
  everything,
  hex,
  keyArbitrary,
  NaiveState,
  runScoped
} from "@reefkv/engine/testing"
import { Effect } from "effect"
import * as fc from "fast-check"
import { Rows } from "../src/Rows.ts"
import { makeRocksdbEngine } from "../src/store.ts"
import { newPath } from "./temporary.ts"

const noSync = { sync: false }
/** RocksDB has each batch when the write returns, and no cache answers in its place. */
const direct = { tableBytes: 1, syncThread: false, versionCacheBytes: 1, rowCacheBytes: 1, slowSeekMs: Infinity }

const key = (n: number) => bytes(n >> 8, n & 255)
const versioned = (n: number) => Uint8Array.of(...key(n), ...new Uint8Array(versionBytes).fill(7))
const numbers = (from: number, to: number, step = 1) =>
  Array.from({ length: Math.ceil((to - from) / step) }, (_, i) => from + i * step)

const putVersions = (engine: EngineService, ns: ReadonlyArray<number>) => {
  const batch = new WriteBatch()
  for (const n of ns) batch.put("write", versioned(n), key(n))
  return engine.write(batch, noSync)
}
const withVersions = (view: ReadView, ns: ReadonlyArray<number>) => {
  const rows = view.firstVersions!(ns.map(key))
  return ns.filter((_, i) => rows[i] !== undefined)
}
const seeksOf = (read: () => void): number => {
  const scan = spyOn(Rows.prototype, "scan")
  try {
    read()
    return scan.mock.calls.length
  } finally {
    scan.mockRestore()
  }
}

const even = numbers(0, 4000, 2)
const odd = numbers(1, 4000, 2)
const storeWithEvenKeys = Effect.tap(newPath, (directory) =>
  Effect.scoped(Effect.flatMap(makeRocksdbEngine({ directory }), (engine) => putVersions(engine, even)))
)

test("the filter hides no key while it is built from the files, and then saves the seeks for absent keys", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeRocksdbEngine({ directory: yield* storeWithEvenKeys, ...direct })
      for (let round = 0; round < 6; round++) {
        expect(withVersions(engine.latest, even)).toEqual(even)
        expect(withVersions(engine.latest, odd.slice(-32))).toEqual([])
        yield* putVersions(engine, [odd[round]!])
        expect(withVersions(engine.latest, odd.slice(0, 6))).toEqual(odd.slice(0, round + 1))
      }
      expect(seeksOf(() => withVersions(engine.latest, odd.slice(6)))).toBeLessThan(20)
    })
  ))

test("a snapshot finds the versions that were deleted before the filter was built", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeRocksdbEngine({ directory: yield* storeWithEvenKeys, ...direct })
      const snapshot = yield* engine.snapshot
      yield* engine.write(new WriteBatch().delete("write", versioned(2)), noSync)
      expect(withVersions(engine.latest, [...odd, 2])).toEqual([])
      expect(withVersions(snapshot, [1, 2])).toEqual([2])
    })
  ))

test("a filter that is full of deleted keys starts again, and keeps the other keys", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeRocksdbEngine({ directory: yield* newPath, ...direct, filterBytes: 1024 })
      const kept = numbers(0, 50)
      const absent = numbers(60_000, 60_200)
      yield* putVersions(engine, kept)
      withVersions(engine.latest, absent)
      const passing = numbers(100, 4000)
      yield* putVersions(engine, passing)
      expect(seeksOf(() => withVersions(engine.latest, absent))).toBeGreaterThan(80)
      const batch = new WriteBatch()
      for (const n of passing) batch.delete("write", versioned(n))
      yield* engine.write(batch, noSync)
      yield* putVersions(engine, [50])
      expect(withVersions(engine.latest, [...kept, 50, ...absent, ...kept])).toEqual([...kept, 50, ...kept])
      expect(seeksOf(() => withVersions(engine.latest, absent))).toBeLessThan(10)
    })
  ))

test("a corrupt block fails the reads of its own keys, and no others", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* storeWithEvenKeys
      const name = readdirSync(join(directory, "data")).find((file) => file.endsWith(".sst"))!
      const content = readFileSync(join(directory, "data", name))
      content[Math.floor(content.length / 3)]! ^= 1
      writeFileSync(join(directory, "data", name), content)
      const { latest } = yield* makeRocksdbEngine({ directory, ...direct })
      const outcomeOf = (read: () => unknown) => {
        try {
          return read()
        } catch (error) {
          if (error instanceof EngineError) return error.reason
          throw error
        }
      }
      expect(withVersions(latest, numbers(5000, 5400))).toEqual([])
      const outcomes = even.map((n) => outcomeOf(() => withVersions(latest, [n]).length))
      expect(new Set(outcomes)).toEqual(new Set([1, "corrupt"]))
      expect([outcomes[0], outcomes.at(-1)]).toEqual([1, 1])
      expect(outcomeOf(() => latest.getMany("write", even.map(versioned)))).toBe("corrupt")
    })
  ))

test("a scan sees a commit that ran on RocksDB's thread after the previous scan", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeRocksdbEngine({ directory: yield* newPath, tableBytes: 1 })
      let written = 0
      for (let round = 0; round < 4; round++) {
        yield* putVersions(engine, numbers(written, written + 1500))
        written += 1500
        let count = 0
        engine.latest.scan("write", { ...everything, limit: 1e6 }, () => void count++)
        expect(count).toBe(written)
      }
    })
  ))

test("a scan of a snapshot continues in its state when its visitor commits", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeRocksdbEngine({ directory: yield* newPath, ...direct })
      yield* putVersions(engine, [2, 4, 6])
      const found: Array<Uint8Array> = []
      const snapshot = yield* engine.snapshot
      snapshot.scan("write", { ...everything, limit: 10 }, (_, value) => {
        found.push(value)
        Effect.runSync(putVersions(engine, [2 * found.length + 1]))
      })
      expect(found.map(hex)).toEqual([2, 4, 6].map(key).map(hex))
    })
  ))

test("getMany and scans return rows of every size, also beyond the buffers that RocksDB shares", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeRocksdbEngine({ directory: yield* newPath, ...direct })
      const sizes = [...numbers(0, 70), 505, 506, 507, 8186, 8187, 200_000, 200_001, 300_000]
      const keys = sizes.map((_, i) => new Uint8Array(1001).fill(i))
      const values = sizes.map((size, i) => (i % 7 === 3 ? undefined : Buffer.alloc(size, `${i} of many`)))
      const batch = new WriteBatch()
      for (const [i, value] of values.entries()) if (value !== undefined) batch.put("default", keys[i]!, value)
      yield* engine.write(batch, noSync)
      const asBuffer = (value: Uint8Array | undefined) => value && Buffer.from(value)
      expect(engine.latest.getMany("default", keys).map(asBuffer)).toEqual(values)
      const scanned: Array<Uint8Array> = []
      engine.latest.scan("default", { ...everything, limit: 100 }, (_, value) => void scanned.push(value))
      expect(scanned.map(asBuffer)).toEqual(values.filter((value) => value !== undefined))
    })
  ))

test("a scan starts after the deleted rows that an earlier scan has skipped, and finds rows that are put there", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeRocksdbEngine({ directory: yield* newPath, ...direct, slowSeekMs: 0 })
      yield* putVersions(engine, [1, 5, 9])
      yield* engine.write(new WriteBatch().delete("write", versioned(1)).delete("write", versioned(9)), noSync)
      const scanned = (reverse: boolean, range = everything) => {
        const found: Array<number> = []
        engine.latest.scan("write", { ...range, limit: 9, reverse }, (at) => void found.push(at[1]!))
        return found
      }
      expect([scanned(false), scanned(true)]).toEqual([[5], [5]])
      expect(seeksOf(() => scanned(false, { start: key(0), end: key(4) }))).toBe(0)
      expect(seeksOf(() => scanned(true, { start: key(6), end: key(10) }))).toBe(0)
      yield* putVersions(engine, [2, 8])
      expect(scanned(false)).toEqual([2, 5, 8])
      expect(scanned(true)).toEqual([8, 5, 2])
    })
  ))

test("scans that keep every gap agree with a sorted array", async () => {
  const range = fc.record({ start: keyArbitrary, end: keyArbitrary, reverse: fc.boolean() })
  const step = fc.record({ ops: batchArbitrary, ranges: fc.array(range, { minLength: 4 }) })
  await fc.assert(
    fc.property(fc.array(step, { minLength: 15, maxLength: 20 }), (steps) =>
      runScoped(
        Effect.gen(function* () {
          const engine = yield* makeRocksdbEngine({ directory: yield* newPath, ...direct, slowSeekMs: 0 })
          const twin = new NaiveState()
          for (const { ops, ranges } of steps) {
            yield* engine.write(batchOf(ops), noSync)
            twin.apply(ops)
            for (const cf of columnFamilies) {
              for (const options of ranges) {
                const found: Array<string> = []
                engine.latest.scan(cf, { ...options, limit: 1e6 }, (at) => void found.push(hex(at)))
                const expected = twin.range(cf, options).map(([at]) => hex(at))
                expect(found.sort()).toEqual(expected.sort())
              }
            }
          }
        })
      )
    ),
    { numRuns: 8 }
  )
})
