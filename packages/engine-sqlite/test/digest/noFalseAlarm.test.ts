/** A healthy file always matches its digests. A false alarm would take a replica out of service. */

import { expect, test } from "bun:test"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { copyRunningStore, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { seedRange } from "../../../../scripts/testSeed.ts"
import { DigestedRows } from "../../src/digest/DigestedRows.ts"
import { BulkLoad } from "../../src/directory/BulkLoad.ts"
import { writerStatements } from "../../src/worker/writerStatements.ts"
import { check, dataPath, flushAsOldRelease, keyOf, putRows, reclaimAll, withEngine, withSql } from "../digestFiles.ts"
import { temporaryDirectory } from "../temporary.ts"

const run = (body) => runScoped(Effect.flatMap(temporaryDirectory, (directory) => Effect.gen(() => body(directory))))

const randomOf = (seed: number) => {
  let state = seed
  return (below: number): number => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0
    return Math.floor((state / 2 ** 32) * below)
  }
}

const keys = 3_000
const randomBatch = (random): WriteBatch => {
  const batch = new WriteBatch()
  const cf = (["default", "write", "raft"] as const)[random(3)]!
  const [from, count, step] = [random(keys), 1 + random(random(2) === 0 ? 20 : 1_500), 1 + random(3)]
  const kind = random(10)
  if (kind === 0) batch.deleteFrom(cf, keyOf(from))
  else if (kind === 1) batch.deleteRange(cf, new Uint8Array(0), keyOf(count))
  else if (kind === 2) batch.deleteRange(cf, keyOf(from), keyOf(from + count))
  else {
    for (let n = from; n < from + count; n += step) {
      if (kind < 5) batch.delete(cf, keyOf(n))
      else batch.put(cf, keyOf(n), Buffer.alloc(random(100) === 0 ? 5_000 : random(20), random(256)))
    }
  }
  return batch
}

const seeds = seedRange(Number(process.env.REEFKV_SEEDS ?? 4), { fixed: 1 })

test.each(seeds)("random writes, splits of regions, kills and rollbacks raise no alarm, seed %d", (seed) =>
  run(function* (root) {
    const random = randomOf(seed)
    let directory = join(root, "0")
    for (let life = 1; life <= 6; life++) {
      const killed = random(2) === 0 ? join(root, String(life)) : undefined
      yield* withEngine(directory, function* (engine) {
        for (let step = 0; step < 10; step++) {
          const boundaries = Array.from({ length: random(6) }, () => random(keys)).sort((a, b) => a - b)
          engine.digests.setBoundaries(() => boundaries.map(keyOf))
          yield* engine.write(randomBatch(random), { sync: false })
          if (random(2) === 0) yield* engine.flush
          if (random(4) === 0) yield* engine.reclaim
          expect(yield* check(engine)).toEqual([])
        }
        expect(engine.digests.mismatches()).toEqual([])
        if (killed !== undefined) copyRunningStore(directory, killed)
      })
      if (killed !== undefined) directory = killed
      else if (random(3) === 0) flushAsOldRelease(directory, random(2) ? "last_batch" : "needed_batch", [random(keys)])
    }
  })
)

test("the digests of deleted rows are merged, so a queue leaves few behind", () =>
  run(function* (directory) {
    yield* withEngine(directory, function* (engine) {
      for (let from = 0; from < 12_000; from += 3_000) {
        yield* Effect.andThen(putRows(engine, "write", from, from + 3_000, "job"), engine.flush)
        const batch = new WriteBatch()
        for (let n = from; n < from + 3_000; n++) batch.delete("write", keyOf(n))
        yield* Effect.andThen(engine.write(batch, { sync: false }), engine.flush)
      }
      expect(yield* check(engine)).toEqual([])
    })
    expect(withSql(directory, (db) => db.prepare("SELECT count(*) FROM row_digest").pluck().get())).toBe(2)
  }))

test("an older release may continue an interrupted bulk load", () =>
  run(function* (directory) {
    const load = new BulkLoad(directory)
    load.write((to) => to.write.put(keyOf(1), Buffer.from("loaded")))
    load.commit()
    load.close({ checkpoint: false })
    withSql(directory, (db) => db.exec("DELETE FROM cf_write"))
    expect(yield* withEngine(directory, (engine) => Effect.andThen(reclaimAll(engine), check(engine)))).toEqual([])
  }))

test("a bulk load that overwrites, deletes and rolls back raises no alarm", () =>
  run(function* (directory) {
    const load = new BulkLoad(directory)
    const fill = (text: string) =>
      load.write((to) => {
        for (let i = 0; i < 2_000; i++)
          to.default.put(keyOf((i * 7) % 20 === 0 ? 5 : (i * 37) % 1_500), Buffer.from(text + i))
      })
    fill("kept")
    load.commit()
    fill("discarded")
    load.rollback()
    fill("again")
    load.write((to) => {
      to.default.delete(keyOf(37))
      to.default.deleteRange(keyOf(100), keyOf(900))
    })
    load.commit()
    fill("discarded by the close")
    load.close({ checkpoint: true })
    expect(
      withSql(directory, (db) => db.prepare("SELECT sum FROM row_digest WHERE position = x''").pluck().get())
    ).toBe(1)
    expect(yield* withEngine(directory, check)).toEqual([])
  }))

test("a transaction that fails on a full disk leaves the digests as they were", () =>
  run(function* (directory) {
    yield* withEngine(directory, (engine) => putRows(engine, "write", 0, 100, "open"))
    withSql(directory, (db) => {
      const rows = new DigestedRows(db, writerStatements())
      db.pragma(`max_page_count = ${db.pragma("page_count", { simple: true })}`)
      rows.digest.begin()
      rows.delete("write", keyOf(1))
      expect(() => rows.put("write", [keyOf(2), 1, new Uint8Array(100_000)])).toThrow("full")
      rows.digest.rollback()
      rows.digest.begin()
      rows.delete("write", keyOf(3))
      rows.digest.commit()
    })
    expect(yield* withEngine(directory, check)).toEqual([])
  }))

test("a viewer with an open transaction raises no alarm", () =>
  run(function* (directory) {
    yield* withEngine(directory, function* (engine) {
      const viewer = new Database(dataPath(directory), { readonly: true })
      viewer.exec("BEGIN; SELECT count(*) FROM cf_write_readable")
      for (const text of ["first", "second"]) {
        yield* Effect.andThen(putRows(engine, "write", 0, 2_000, text), engine.flush)
        expect(yield* check(engine)).toEqual([])
      }
      viewer.close()
    })
  }))
