/** `skip` counts rows in the file's tree, and estimates how the memtables change that count. */
import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { makeSqliteEngine } from "../../src/store/store.ts"
import { newPath } from "../temporary.ts"

const keyAt = (n: number) => Buffer.from(String(n).padStart(6, "0"))
const value = new Uint8Array(1)
const noEnd = new Uint8Array(0)
const every = (step: number, from = 0) => Array.from({ length: 10_000 / step }, (_, i) => keyAt(from + i * step))
const puts = (keys: ReadonlyArray<Uint8Array>) =>
  keys.reduce((batch, key) => batch.put("default", key, value), new WriteBatch())
const deletes = (keys: ReadonlyArray<Uint8Array>) =>
  keys.reduce((batch, key) => batch.delete("default", key), new WriteBatch())

/** The file has every tenth key below 10,000, and `batch` is in memory. Skips 500 rows from key 1,000 on. */
const skipAfter = (batch: WriteBatch, end: Uint8Array = noEnd) =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeSqliteEngine({ directory: yield* newPath, checkpointWorker: false })
      yield* engine.write(puts(every(10)), { sync: false })
      yield* engine.flush
      yield* engine.write(batch, { sync: false })
      const skipped = engine.skip?.("default", { start: keyAt(1_000), end }, 500)
      return skipped && [Number(Buffer.from(skipped.last).toString()), skipped.keys]
    })
  )

test.each([
  ["no keys", () => puts([]), 500],
  ["new keys", () => puts(every(20, 1)), 750],
  ["new values", () => puts(every(20)), 500],
  ["deleted keys", () => deletes(every(20)), 250],
  ["deletions of absent keys", () => deletes(every(20, 1)), 500]
])("counts correctly with %s in memory", async (_, batch, keys) => {
  expect(await skipAfter(batch())).toEqual([5_990, keys])
})

test("does not skip to the end of the range, over a deleted range, or where most keys are in memory", async () => {
  expect(await skipAfter(puts([]), keyAt(5_991))).toEqual([5_990, 500])
  expect(await skipAfter(puts([]), keyAt(5_990))).toBeUndefined()
  expect(await skipAfter(new WriteBatch().deleteRange("default", keyAt(2_000), keyAt(3_000)))).toBeUndefined()
  expect(await skipAfter(puts(every(2, 1)))).toBeUndefined()
})
