/** A tombstone's record is named by its start, so an empty tombstone would take the record of the next one. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, dumpView, overrideLimits, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { loadBinding } from "../src/binding.ts"
import { maybeRefilled, RangeTombstones } from "../src/RangeTombstones.ts"
import type { RocksdbEngineHandle } from "../src/RocksdbEngine.ts"
import { Rows } from "../src/Rows.ts"
import { sweep, sweepLimits } from "../src/Sweeper.ts"
import { ownSpace, spaceOf } from "../src/spaces.ts"
import { makeRocksdbEngine } from "../src/store.ts"
import { readTombstones } from "../src/tombstoneRecords.ts"
import { newPath } from "./temporary.ts"

const noSync = { sync: false }
const inLife = <A>(directory: string, use: (engine: RocksdbEngineHandle) => Effect.Effect<A, unknown>) =>
  Effect.scoped(
    Effect.flatMap(makeRocksdbEngine({ directory, syncThread: false }), (engine) => Effect.orDie(use(engine)))
  )
const withRows = <A>(directory: string, use: (rows: Rows) => A) =>
  Effect.map(loadBinding(), (binding) => {
    const rows = new Rows(binding, { path: join(directory, "data"), cacheBytes: 1 << 20, writeBufferBytes: 1 << 20 })
    try {
      return use(rows)
    } finally {
      rows.close()
    }
  })

const fill = (engine: RocksdbEngineHandle) => {
  const batch = new WriteBatch()
  for (let n = 0; n < 40; n++) batch.put("default", bytes(n), bytes())
  return engine.write(batch, noSync)
}
const deleteRange = (engine: RocksdbEngineHandle, start: Uint8Array, end: Uint8Array) =>
  engine.write(new WriteBatch().deleteRange("default", start, end), noSync)
const sweepAll = (engine: RocksdbEngineHandle) =>
  Effect.map(
    Effect.forEach(Array.from({ length: 60 }), () => engine.reclaim),
    (results) => expect(results.at(-1)).toBe("idle")
  )
const rowsOf = (engine: RocksdbEngineHandle) => Effect.sync(() => dumpView(engine.latest))

test.each([1, 2, 3, 4, 5])(
  "adjacent ranges of %d rows stay deleted, wherever the budget of a sweep ends",
  async (rows) => {
    // After the cost of starting a range, this budget is enough for three rows.
    using _limits = overrideLimits([[sweepLimits, { rowsPerWrite: 11, opsPerStep: 1 }]])
    await runScoped(
      Effect.gen(function* () {
        const directory = yield* newPath
        yield* inLife(directory, fill)
        yield* inLife(directory, (engine) =>
          Effect.gen(function* () {
            // After this step, the engine leaves the sweep to the background steps.
            yield* engine.reclaim
            yield* deleteRange(engine, bytes(), bytes(rows - 1, 0))
            yield* deleteRange(engine, bytes(rows - 1, 0), bytes(40))
            yield* engine.reclaim
          })
        )
        expect(yield* inLife(directory, rowsOf)).toEqual([])
        yield* inLife(directory, sweepAll)
      })
    )
  }
)

test.each([
  ["before", 9],
  ["at the start of", 5],
  ["inside", 2]
])("an empty tombstone that 0.12 has stored %s a deleted range does not stop the sweep, and is removed", (_, start) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      yield* inLife(directory, fill)
      yield* withRows(directory, (rows) => {
        const stage = rows.stage()
        stage.put(ownSpace, Buffer.from("number"), bytes(0, 0, 0, 0, 0, 1))
        stage.put(ownSpace, Buffer.concat([Buffer.from("gone"), bytes(spaceOf.default, 5)]), bytes(0, 0, 0, 0, 0, 1, 5))
        stage.commit()
        rows.flushNow()
        expect(readTombstones(rows).emptyRecords).toHaveLength(1)
      })
      yield* inLife(directory, (engine) => deleteRange(engine, bytes(start), bytes(40)))
      expect(yield* inLife(directory, rowsOf)).toHaveLength(start)
      yield* inLife(directory, sweepAll)
      expect(yield* inLife(directory, rowsOf)).toHaveLength(start)
      const { emptyRecords, families } = yield* withRows(directory, readTombstones)
      expect([emptyRecords, families.default.list]).toEqual([[], []])
    })
  )
)

test("a sweep forgets the empty records, so that no later change deletes a new record with the same key", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      yield* inLife(directory, fill)
      const after = yield* withRows(directory, (rows) => {
        const { families, number } = readTombstones(rows)
        const range = { start: bytes(5), end: bytes(9), number: number + 1, refilled: maybeRefilled() }
        const before = {
          number: number + 1,
          families: { ...families, default: new RangeTombstones([range]) },
          emptyRecords: [bytes(5)]
        }
        const stage = rows.stage()
        const swept = sweep(rows, stage, before, 1, { deletes: 0, deletedBytes: 0 })
        stage.commit()
        return swept
      })
      expect([after.emptyRecords ?? [], after.families.default.list]).toEqual([[], []])
    })
  ))
