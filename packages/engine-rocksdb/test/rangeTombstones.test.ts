/** Range deletes: the rows of a deleted range are invisible at once, and later writes delete them. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { columnFamilies, type EngineService, type ReadView, WriteBatch } from "@reefkv/engine"
import {
  batchArbitrary,
  batchOf,
  bytes,
  dumpView,
  everything,
  hex,
  keyArbitrary,
  NaiveState,
  runScoped
} from "@reefkv/engine/testing"
import { Effect, Exit, Scope } from "effect"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../scripts/sample.ts"
import { loadBinding } from "../src/binding.ts"
import { Rows } from "../src/Rows.ts"
import { makeRocksdbEngine } from "../src/store.ts"
import { readTombstones } from "../src/tombstoneRecords.ts"
import { newPath } from "./temporary.ts"

const noSync = { sync: false }
/** RocksDB has each batch when the write returns. Otherwise a range delete would only change the memtable. */
const committing = { tableBytes: 1, syncThread: false }
const key = (n: number) => bytes(n >> 8, n & 255)

const fill = (engine: EngineService, from: number, to: number) => {
  const batch = new WriteBatch()
  for (let n = from; n < to; n++) batch.put("default", key(n), key(n))
  return engine.write(batch, { sync: true })
}
const scanned = (view: ReadView, reverse = false, keyOnly = false): Array<string> => {
  const found: Array<string> = []
  view.scan("default", { ...everything, limit: 1e6, reverse, keyOnly }, (k) => {
    found.push(hex(k))
  })
  return found
}

/** What the files contain: rows of the family `default`, dead ones too, and range tombstones. */
const stored = (directory: string) =>
  Effect.map(loadBinding(), (binding) => {
    const rows = new Rows(binding, { path: join(directory, "data"), cacheBytes: 1 << 20, writeBufferBytes: 1 << 20 })
    const cursor = rows.scan(2, { ...everything, reverse: false, values: false }, undefined)
    let count = 0
    while (cursor.next()) count++
    cursor.close()
    const ranges = columnFamilies.reduce((sum, cf) => sum + readTombstones(rows).families[cf].list.length, 0)
    rows.close()
    return { rows: count, ranges }
  })

test("a range delete leaves the rows to later writes, also after a start, until nothing of it is left", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const life = (use: (engine: EngineService) => Effect.Effect<void, unknown>) =>
        Effect.scoped(Effect.flatMap(makeRocksdbEngine({ directory }), (engine) => Effect.orDie(use(engine))))
      yield* life((engine) => fill(engine, 0, 3000))
      yield* life((engine) =>
        Effect.gen(function* () {
          yield* engine.write(new WriteBatch().deleteRange("default", key(10), key(2900)), noSync)
          expect(scanned(engine.latest).length).toBe(110)
        })
      )
      expect(yield* stored(directory)).toEqual({ rows: 3000, ranges: 1 })
      yield* life((engine) =>
        Effect.gen(function* () {
          expect(scanned(engine.latest).length).toBe(110)
          for (let i = 0; i < 5; i++) yield* engine.write(new WriteBatch().put("raft", bytes(i), bytes()), noSync)
        })
      )
      const middle = yield* stored(directory)
      expect(middle.rows).toBeLessThan(3000)
      expect(middle.rows).toBeGreaterThan(2000)
      yield* life((engine) =>
        Effect.gen(function* () {
          // Each operation sweeps two rows.
          for (let i = 0; i < 1500; i++) yield* engine.write(new WriteBatch().put("raft", key(i), bytes()), noSync)
          expect(scanned(engine.latest).length).toBe(110)
        })
      )
      expect(yield* stored(directory)).toEqual({ rows: 110, ranges: 0 })
    })
  ))

test("scans jump over dead rows to the rows that were put since, in both directions", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeRocksdbEngine({ directory: yield* newPath, ...committing })
      yield* fill(engine, 0, 5000)
      const before = yield* engine.snapshot
      yield* engine.write(new WriteBatch().deleteRange("default", key(100), key(4900)), noSync)
      const expected = new Set([...Array(100).keys(), ...Array.from({ length: 100 }, (_, i) => 4900 + i)])
      const check = () => {
        const keys = [...expected].sort((a, b) => a - b).map((n) => hex(key(n)))
        for (const keyOnly of [false, true]) {
          expect(scanned(engine.latest, false, keyOnly)).toEqual(keys)
          expect(scanned(engine.latest, true, keyOnly)).toEqual(keys.toReversed())
        }
      }
      check()
      // The second range delete splits the first tombstone, so the puts lie outside some of its parts.
      for (const n of [2000, 2500, 1500]) {
        expected.add(n)
        yield* engine.write(new WriteBatch().put("default", key(n), bytes()), noSync)
        check()
        yield* engine.sync
        check()
      }
      for (const [from, to] of [
        [1900, 2100],
        [2400, 2450],
        [300, 310]
      ] as const) {
        for (let n = from; n < to; n++) expected.delete(n)
        yield* engine.write(new WriteBatch().deleteRange("default", key(from), key(to)), noSync)
        check()
      }
      expect(scanned(before).length).toBe(5000)
    })
  ))

test("random batches with many range deletes and restarts agree with a sorted array", async () => {
  const range = fc
    .tuple(keyArbitrary, keyArbitrary, fc.constantFrom(...columnFamilies))
    .map(([start, end, cf]) =>
      end.length === 0
        ? ({ type: "deleteFrom", cf, start } as const)
        : ({ type: "deleteRange", cf, start, end } as const)
    )
  const step = fc.record({
    ops: fc.tuple(batchArbitrary, fc.array(range, { maxLength: 3 }), batchArbitrary).map((parts) => parts.flat()),
    reopen: fc.nat(4),
    snapshot: fc.nat(3)
  })
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 15 }), (steps) =>
      runScoped(
        Effect.gen(function* () {
          const directory = yield* newPath
          const outer = yield* Scope.Scope
          const start = Effect.gen(function* () {
            const scope = yield* Scope.fork(outer)
            return { scope, engine: yield* Scope.provide(makeRocksdbEngine({ directory, ...committing }), scope) }
          })
          const twin = new NaiveState()
          let life = yield* start
          let kept: Array<{ readonly view: ReadView; readonly dump: ReadonlyArray<string> }> = []
          for (const { ops, reopen, snapshot } of steps) {
            if (reopen === 0) {
              yield* Scope.close(life.scope, Exit.void)
              life = yield* start
              kept = []
            }
            if (snapshot === 0) {
              kept.push({ view: yield* Scope.provide(life.engine.snapshot, life.scope), dump: twin.dump() })
            }
            yield* life.engine.write(batchOf(ops), noSync)
            twin.apply(ops)
            expect(dumpView(life.engine.latest)).toEqual(twin.dump())
            for (const { dump, view } of kept) expect(dumpView(view)).toEqual([...dump])
          }
        })
      )
    ),
    { numRuns: ciOrHunt(15, 60) }
  )
}, 120_000)
