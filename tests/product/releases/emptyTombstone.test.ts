/** make.ts wrote the files. See emptyTombstoneSample.ts. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { Effect } from "effect"
import { WriteBatch } from "../../../packages/engine/src/index.ts"
import { loadBinding, makeRocksdbEngine } from "../../../packages/engine-rocksdb/src/index.ts"
import { Rows } from "../../../packages/engine-rocksdb/src/Rows.ts"
import { readTombstones } from "../../../packages/engine-rocksdb/src/tombstoneRecords.ts"
import { archivesOf, unpack } from "./archives.ts"
import { keyOf, pageRows, pages } from "./emptyTombstoneSample.ts"
import { upgraded } from "./upgraded.ts"

const allKeys = Array.from({ length: pages * pageRows }, (_, n) => keyOf(n))
const countIn = ({ latest }): number => latest.getMany("default", allKeys).filter(Boolean).length

test.each(archivesOf("empty-tombstone"))(
  "%s opens, its sweep ends, and its returned rows can be deleted",
  async (archive) => {
    using files = await unpack(archive)
    const directory = await upgraded(join(files.directory, "store"))
    const inLife = (use) =>
      Effect.runPromise(Effect.scoped(Effect.flatMap(makeRocksdbEngine({ directory }), Effect.fnUntraced(use))))
    const binding = await Effect.runPromise(loadBinding())
    const records = () => {
      const rows = new Rows(binding, { path: join(directory, "data"), cacheBytes: 1 << 20, writeBufferBytes: 1 << 20 })
      const { emptyRecords, families } = readTombstones(rows)
      rows.close()
      return { empty: emptyRecords.length, others: families.default.list.length }
    }

    expect(records()).toEqual({ empty: 1, others: 2 })
    await inLife(function* (engine) {
      // The record of the second page is gone, so nothing shows that its rows were deleted.
      expect(countIn(engine)).toBe(pageRows)
      for (let step = 0; step < 20; step++) yield* engine.reclaim
      expect(yield* engine.reclaim).toBe("idle")
    })
    expect(records()).toEqual({ empty: 0, others: 0 })
    await inLife(function* (engine) {
      expect(countIn(engine)).toBe(pageRows)
      yield* engine.write(new WriteBatch().deleteFrom("default", keyOf(0)), { sync: false })
    })
    await inLife(function* (engine) {
      expect(countIn(engine)).toBe(0)
    })
  }
)
