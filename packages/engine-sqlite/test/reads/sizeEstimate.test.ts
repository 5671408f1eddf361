/** Compares estimated sizes with exact ones after puts, deletes and range deletes. */
import { expect, test } from "bun:test"
import { type EngineService, type KeyRange, WriteBatch } from "@reefkv/engine"
import { bytes, everything, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { makeSqliteEngine } from "../../src/store/store.ts"
import { newPath } from "../temporary.ts"

const key = (n: number) => bytes(n >> 16, (n >> 8) & 255, n & 255)
const families = ["default", "lock", "write"] as const

const exact = (engine: EngineService, range: KeyRange) => {
  let sum = 0
  let keys = 0
  for (const cf of families) {
    engine.latest.scan(cf, { ...range, limit: Number.MAX_SAFE_INTEGER }, (k, v) => {
      sum += k.length + v.length
      keys++
    })
  }
  return { bytes: sum, keys }
}

/** Allows an error of a quarter, or of 300 kB. */
const expectNear = (engine: EngineService, range: KeyRange) => {
  const estimate = engine.approximateSize(range)
  const real = exact(engine, range)
  const slack = Math.max(real.bytes / 4, 300_000)
  expect(estimate.bytes).toBeGreaterThanOrEqual(real.bytes - slack)
  expect(estimate.bytes).toBeLessThanOrEqual(real.bytes + slack)
}

const load = (engine: EngineService, from: number, to: number, size: number) =>
  Effect.gen(function* () {
    for (let n = from; n < to; n += 500) {
      const batch = new WriteBatch()
      for (let i = n; i < Math.min(n + 500, to); i++) batch.put(families[i % 3]!, key(i), new Uint8Array(size))
      yield* engine.write(batch, { sync: false })
    }
  })

test(
  "estimates follow loads, overwrites, deletes and range deletes",
  () =>
    runScoped(
      Effect.gen(function* () {
        const engine = yield* makeSqliteEngine({ directory: yield* newPath })
        const range = (from: number, to: number) => ({ start: key(from), end: key(to) })
        const ranges = [everything, range(0, 5000), range(4000, 12_000), range(12_000, 30_000), range(50_000, 60_000)]
        const check = () => {
          for (const one of ranges) expectNear(engine, one)
        }
        yield* load(engine, 0, 20_000, 200)
        check()
        yield* load(engine, 0, 20_000, 50)
        check()
        yield* load(engine, 18_000, 24_000, 900)
        check()
        yield* engine.write(
          new WriteBatch()
            .deleteRange("default", key(1001), key(1101))
            .deleteRange("write", key(4001), key(23_000))
            .deleteFrom("lock", key(10_007)),
          { sync: false }
        )
        check()
        const batch = new WriteBatch()
        for (let n = 0; n < 9000; n++) batch.delete(families[n % 3]!, key(n))
        yield* engine.write(batch, { sync: false })
        check()
        for (const cf of families) yield* engine.write(new WriteBatch().deleteFrom(cf, bytes()), { sync: false })
        expect(engine.approximateSize(everything)).toEqual({ bytes: 0, keys: 0 })
      })
    ),
  120_000
)

test(
  "a store opened again knows its exact size at once",
  () =>
    runScoped(
      Effect.gen(function* () {
        const directory = yield* newPath
        yield* Effect.scoped(Effect.flatMap(makeSqliteEngine({ directory }), (engine) => load(engine, 0, 80_000, 20)))
        const engine = yield* makeSqliteEngine({ directory })
        expect(engine.approximateSize(everything)).toEqual(exact(engine, everything))
      })
    ),
  120_000
)

test("after a range delete the rest of the memtable still counts", () =>
  runScoped(
    Effect.gen(function* () {
      for (const [from, to] of [
        [1000, 2000],
        [0, 1000],
        [5000, 6000]
      ] as const) {
        const engine = yield* makeSqliteEngine({ directory: yield* newPath })
        yield* load(engine, 0, 6000, 300)
        const batch = new WriteBatch()
        for (const cf of families) batch.deleteRange(cf, key(from), key(to))
        yield* engine.write(batch, { sync: false })
        expectNear(engine, everything)
      }
    })
  ))

test("the estimate of a few keys in a memtable is exact", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeSqliteEngine({ directory: yield* newPath, checkpointWorker: false })
      const puts = [1, 2, 3].map((n) => new WriteBatch().put("default", key(n), new Uint8Array(4_096)))
      const deletes = [1, 2, 3].map((n) => new WriteBatch().delete("default", key(n)))
      for (const batch of [...puts, ...deletes]) {
        yield* engine.write(batch, { sync: false })
        expect(engine.approximateSize(everything)).toEqual(exact(engine, everything))
      }
    })
  ))

const partRows = 12_000
const partOf = (part: number): KeyRange => ({ start: key(part * partRows), end: key((part + 1) * partRows) })

const fillPart = (engine: EngineService, part: number) => {
  const batch = new WriteBatch()
  for (let n = 0; n < partRows; n++) batch.put("write", key(part * partRows + n), new Uint8Array(300))
  return engine.write(batch, { sync: false })
}

/** An engine with four parts in its file. */
const withFourParts = Effect.gen(function* () {
  const directory = yield* newPath
  const fill = (engine: EngineService) => Effect.forEach([0, 1, 2, 3], (part) => fillPart(engine, part))
  yield* Effect.scoped(Effect.flatMap(makeSqliteEngine({ directory }), fill))
  return yield* makeSqliteEngine({ directory })
})

test("the first estimate of each part of a large store is near its size, in the file and in a memtable", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* withFourParts
      for (const part of [4, 5]) yield* fillPart(engine, part)
      for (const range of [...[0, 1, 2, 3, 4].map(partOf), { ...partOf(5), end: bytes() }]) {
        const estimate = engine.approximateSize(range)
        expect(Math.abs(estimate.bytes / (partRows * 303) - 1)).toBeLessThan(0.1)
        expect(Math.abs(estimate.keys / partRows - 1)).toBeLessThan(0.1)
      }
    })
  ))

test("rows that a memtable has deleted do not count", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* withFourParts
      yield* engine.write(new WriteBatch().deleteFrom("write", partOf(1).start), { sync: false })
      expect(engine.approximateSize(everything).bytes).toBeLessThan(2 * partRows * 303)
    })
  ))
