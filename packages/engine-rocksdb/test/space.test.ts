/** The engine gives the space of deleted rows back without further writes. */
import { expect, test } from "bun:test"
import { randomBytes } from "node:crypto"
import { WriteBatch } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import type { RocksdbEngineHandle } from "../src/RocksdbEngine.ts"
import { makeRocksdbEngine } from "../src/store.ts"
import { newPath } from "./temporary.ts"

const mb = 1_000_000
const all = { start: bytes(), end: bytes() }
const keyOf = (i: number) => bytes(i >> 8, i & 255)

/** Each batch of `fill` then fills the journal, and RocksDB has flushed it when the write returns. */
const flushing = { writeBufferBytes: 4 * mb, syncThread: false }

/** 12 MB in files that each have keys of the whole range. With the fourth file RocksDB starts a merge of its own. */
const fill = (engine: RocksdbEngineHandle, rows: number, files = 3) =>
  Effect.forEach(Array(files).keys(), (file) => {
    const batch = new WriteBatch()
    for (let i = file; i < rows; i += files) batch.put("default", keyOf(i), randomBytes((12 * mb) / rows))
    return engine.write(batch, { sync: true })
  })

const settle = (engine: RocksdbEngineHandle, idleSteps = 2) =>
  Effect.gen(function* () {
    for (let idle = 0, steps = 0; idle < idleSteps; steps++) {
      expect(steps).toBeLessThan(200)
      idle = (yield* engine.reclaim) === "idle" ? idle + 1 : 0
    }
  })

const deletes = {
  range: (rows: number) => new WriteBatch().deleteFrom("default", keyOf(rows / 10)),
  keys: (rows: number) => {
    const batch = new WriteBatch()
    for (let i = rows / 10; i < rows; i++) batch.delete("default", keyOf(i))
    return batch
  }
}

for (const [values, rows] of [
  ["short values", 12_000],
  ["long values, which are in blob files,", 600]
] as const) {
  for (const how of ["range", "keys"] as const) {
    for (const restarts of [false, true]) {
      test(`${values} give their space back after a delete by ${how}${restarts ? " and a restart" : ""}`, () =>
        runScoped(
          Effect.gen(function* () {
            const directory = yield* newPath
            const check = (engine: RocksdbEngineHandle) =>
              Effect.gen(function* () {
                yield* settle(engine)
                expect(engine.stats().sizeBytes).toBeLessThan(2.4 * mb)
                expect(engine.stats().reclaimedBytes).toBeGreaterThan(9 * mb)
                expect(engine.approximateSize(all).keys).toBe(rows / 10)
              })
            yield* Effect.scoped(
              Effect.gen(function* () {
                const engine = yield* makeRocksdbEngine({ directory, ...flushing })
                // The close writes a file too. A fourth file would start a merge, which could free the space before the
                // reopened engine measures it.
                yield* fill(engine, rows, restarts ? 2 : 3)
                yield* settle(engine)
                yield* engine.write(deletes[how](rows), { sync: false })
                if (!restarts) yield* check(engine)
              })
            )
            if (restarts) yield* check(yield* makeRocksdbEngine({ directory }))
          })
        ))
    }
  }
}

test.each([
  [30, true],
  [20, false]
])("after a restart, %d of 100 rows that were deleted before it start a pass: %p", (percent, startsPass) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      yield* Effect.scoped(
        Effect.gen(function* () {
          const engine = yield* makeRocksdbEngine({ directory, ...flushing })
          yield* fill(engine, 6_000, 1)
          const batch = new WriteBatch()
          for (let i = 0; i < 60 * percent; i++) batch.delete("default", keyOf(i))
          yield* engine.write(batch, { sync: false })
        })
      )
      const engine = yield* makeRocksdbEngine({ directory })
      yield* settle(engine)
      expect(engine.stats().sizeBytes < 11 * mb).toBe(startsPass)
    })
  )
)

test("space that RocksDB frees by a merge of its own counts as reclaimed", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeRocksdbEngine({ directory: yield* newPath, ...flushing })
      yield* fill(engine, 12_000)
      const before = engine.stats().sizeBytes
      const batch = deletes.keys(12_000)
      // This value fills the journal, so RocksDB writes the fourth file. It is compressed to almost nothing.
      yield* engine.write(batch.put("default", keyOf(0), new Uint8Array(4 * mb)), { sync: true })
      while (engine.stats().sizeBytes > before / 2) yield* Effect.sleep("5 millis")
      expect(engine.stats().reclaimedBytes).toBeGreaterThan(before / 2)
    })
  ))

test("rows that a snapshot kept during a merge pass are removed after the snapshot is released", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeRocksdbEngine({ directory: yield* newPath, ...flushing })
      yield* fill(engine, 600)
      yield* Effect.scoped(
        Effect.gen(function* () {
          const snapshot = yield* engine.snapshot
          yield* engine.write(deletes.range(600), { sync: false })
          yield* settle(engine)
          expect(snapshot.get("default", keyOf(599))).toHaveLength(20_000)
        })
      )
      yield* settle(engine, 61)
      expect(engine.stats().sizeBytes).toBeLessThan(2.4 * mb)
    })
  ))

test("deleted rows that are still in the journal give their space back", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeRocksdbEngine({ directory: yield* newPath, syncThread: false })
      yield* fill(engine, 600)
      yield* engine.write(deletes.keys(600), { sync: false })
      expect(engine.stats().sizeBytes).toBeGreaterThan(12 * mb)
      yield* settle(engine)
      expect(engine.stats().sizeBytes).toBeLessThan(2.4 * mb)
    })
  ))
