/** `latest` caches the rows that it reads. Every write updates the cache, so reads are correct wherever the data is. */
import { expect, test } from "bun:test"
import type { ColumnFamily, KeyRange, ReadView, WriteOp } from "@reefkv/engine"
import { batchOf, hex, NaiveState, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { makeSqliteEngine } from "../../src/store/store.ts"
import { newPath } from "../temporary.ts"

// Few keys, so that most of what is written was read before.
const keys = [[], [0], [0, 0], [1], [1, 0], [1, 255], [2], [2, 0, 0], [255]].map((bytes) => Uint8Array.from(bytes))
const key = fc.constantFrom(...keys)
const families: ReadonlyArray<ColumnFamily> = ["default", "write"]
const cf = fc.constantFrom(...families)
const value = fc.nat(5).map((length) => new Uint8Array(length))
const operation: fc.Arbitrary<WriteOp> = fc.oneof(
  { weight: 6, arbitrary: fc.record({ type: fc.constant("put"), cf, key, value }) },
  { weight: 4, arbitrary: fc.record({ type: fc.constant("delete"), cf, key }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant("deleteFrom"), cf, start: key }) }
)
const step = fc.record({ ops: fc.array(operation, { minLength: 1, maxLength: 4 }), flush: fc.boolean() })

const firstOf = (view: ReadView, family: ColumnFamily, range: KeyRange): string | undefined => {
  let found: string | undefined
  view.scan(family, { ...range, limit: 1 }, (at, bytes) => {
    found = `${hex(at)} ${hex(bytes)}`
  })
  return found
}

test("gets and first rows after random writes agree with a sorted array", async () => {
  // A cache of 1 kB is often full, and one of 1 MB never.
  const cacheBytes = fc.constantFrom(1_000, 1_000_000)
  await fc.assert(
    fc.property(fc.array(step, { minLength: 2, maxLength: 12 }), cacheBytes, key, (steps, rowCacheBytes, end) =>
      runScoped(
        Effect.gen(function* () {
          const directory = yield* newPath
          const engine = yield* makeSqliteEngine({ directory, checkpointWorker: false, rowCacheBytes })
          const twin = new NaiveState()
          for (const { flush, ops } of steps) {
            yield* engine.write(batchOf(ops), { sync: false })
            twin.apply(ops)
            if (flush) yield* engine.flush
            for (const family of families) {
              for (const start of keys) {
                const [first] = twin.range(family, { start, end })
                const expected = first && `${hex(first[0])} ${hex(first[1])}`
                expect(firstOf(engine.latest, family, { start, end })).toEqual(expected)
                const found = engine.latest.get(family, start)
                expect(found && hex(found)).toEqual(twin.get(family, start) && hex(twin.get(family, start)!))
              }
            }
          }
        })
      )
    ),
    { numRuns: ciOrHunt(7, 25) }
  )
})
