/** A healthy file always passes its check. A false alarm would take a replica out of service. */

import { expect, test } from "bun:test"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { copyRunningStore, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { seedRange } from "../../../../scripts/testSeed.ts"
import { BulkLoad } from "../../src/directory/BulkLoad.ts"
import { TreeFile } from "../../src/trees/TreeFile.ts"
import { check, dataPath, keyOf, putRows, withEngine, withSql } from "../digestFiles.ts"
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

test.each(seeds)("random writes and kills raise no alarm, seed %d", (seed) =>
  run(function* (root) {
    const random = randomOf(seed)
    let directory = join(root, "0")
    for (let life = 1; life <= 6; life++) {
      const killed = random(2) === 0 ? join(root, String(life)) : undefined
      yield* withEngine(directory, function* (engine) {
        for (let step = 0; step < 10; step++) {
          yield* engine.write(randomBatch(random), { sync: false })
          if (random(2) === 0) yield* engine.flush
          if (random(4) === 0) yield* engine.reclaim
          expect(yield* check(engine)).toEqual([])
        }
        expect(engine.digests.mismatches()).toEqual([])
        if (killed !== undefined) copyRunningStore(directory, killed)
      })
      if (killed !== undefined) directory = killed
    }
  })
)

test("a queue leaves no block behind", () =>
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
    expect(withSql(directory, (db) => db.prepare("SELECT count(*) FROM blocks").pluck().get())).toBe(0)
  }))

test("a bulk load that overwrites, deletes and rolls back raises no alarm", () =>
  run(function* (directory) {
    const load = new BulkLoad(directory)
    const numberOf = (i: number) => ((i * 7) % 20 === 0 ? 5 : (i * 37) % 1_500)
    const fill = (text: string) =>
      load.write((to) => {
        for (let i = 0; i < 2_000; i++) to.default.put(keyOf(numberOf(i)), Buffer.from(text + i))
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
    const again = new BulkLoad(directory)
    const loaded = again.write((to) =>
      [...to.default.rowsFrom(keyOf(0))].map(([key, value]) => [key, value].map((bytes) => `${Buffer.from(bytes)}`))
    )
    again.close({ checkpoint: true })
    const model = new Map(Array.from({ length: 2_000 }, (_, i) => [numberOf(i), `again${i}`]))
    const kept = [...model].filter(([n]) => n !== 37 && (n < 100 || n >= 900)).sort(([a], [b]) => a - b)
    expect(loaded).toEqual(kept.map(([n, value]) => [`${keyOf(n)}`, value]))
    expect(yield* withEngine(directory, check)).toEqual([])
  }))

test("a transaction that fails on a full disk leaves the trees as they were", () =>
  run(function* (directory) {
    yield* withEngine(directory, (engine) => putRows(engine, "write", 0, 100, "open"))
    withSql(directory, (db) => {
      const trees = new TreeFile(db)
      db.pragma(`max_page_count = ${db.pragma("page_count", { simple: true })}`)
      trees.begin()
      trees.write([{ type: "delete", cf: "write", key: keyOf(1) }])
      expect(() => trees.write([{ type: "put", cf: "write", key: keyOf(2), value: new Uint8Array(100_000) }])).toThrow(
        "full"
      )
      trees.rollback()
      trees.begin()
      trees.write([{ type: "delete", cf: "write", key: keyOf(3) }])
      trees.commit()
      expect(trees.table.roots().totals("write").keys).toBe(99)
    })
    expect(yield* withEngine(directory, check)).toEqual([])
  }))

test("a viewer with an open transaction raises no alarm", () =>
  run(function* (directory) {
    yield* withEngine(directory, function* (engine) {
      const viewer = new Database(dataPath(directory), { readonly: true })
      viewer.exec("BEGIN; SELECT count(*) FROM blocks")
      for (const text of ["first", "second"]) {
        yield* Effect.andThen(putRows(engine, "write", 0, 2_000, text), engine.flush)
        expect(yield* check(engine)).toEqual([])
      }
      viewer.close()
    })
  }))
