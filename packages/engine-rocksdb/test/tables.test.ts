/** Reads return the same rows at every step of a memtable's commit to RocksDB. */
import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import {
  batchOf,
  bytes,
  copyRunningStore,
  dumpView,
  everything,
  hex,
  NaiveState,
  runScoped
} from "@reefkv/engine/testing"
import { Effect, Exit, Scope } from "effect"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../scripts/sample.ts"
import { makeRocksdbEngine } from "../src/store.ts"
import { newPath } from "./temporary.ts"

const noSync = { sync: false }
const key = (n) => bytes(n >> 8, n & 255)
const turn = Effect.callback((resume) => void setImmediate(() => resume(Effect.void)))

const keysOf = (view, options) => {
  const found = []
  view.scan("default", { ...everything, limit: 1e6, ...options }, (one) => void found.push(hex(one)))
  return found
}

test("memtables that take several event-loop ticks agree with a sorted array, also in snapshots and after a start", async () => {
  const place = fc.nat(3_000)
  const step = fc.record({
    type: fc.constantFrom("put", "put", "put", "delete", "deleteRange"),
    from: place,
    count: fc.integer({ min: 1, max: 900 }),
    next: fc.constantFrom("nothing", "nothing", "turn", "turn", "snapshot", "release", "sync", "reclaim"),
    scan: fc.record({ start: place.map(key), limit: fc.nat(40), reverse: fc.boolean() })
  })
  await fc.assert(
    fc.property(fc.array(step, { minLength: 8, maxLength: 14 }), (steps) =>
      runScoped(
        Effect.gen(function* () {
          const directory = yield* newPath
          const life = yield* Scope.make()
          const engine = yield* Scope.provide(makeRocksdbEngine({ directory, tableBytes: 50_000 }), life)
          const twin = new NaiveState()
          const kept = []
          for (const [i, { count, from, next, scan, type }] of steps.entries()) {
            const ops =
              type === "deleteRange"
                ? [{ type, cf: "default", start: key(from), end: key(from + count) }]
                : Array.from({ length: count }, (_, n) => ({
                    type,
                    cf: "default",
                    key: key(from + n),
                    value: bytes(i)
                  }))
            yield* engine.write(batchOf(ops), noSync)
            twin.apply(ops)
            const dump = twin.dump()
            if (next === "turn") yield* turn
            if (next === "sync") yield* engine.sync
            if (next === "reclaim") yield* engine.reclaim
            if (next === "release") for (const { scope } of kept.splice(0)) yield* Scope.close(scope, Exit.void)
            if (next === "snapshot") {
              const scope = yield* Scope.fork(life)
              kept.push({ scope, dump, view: yield* Scope.provide(engine.snapshot, scope) })
            }
            for (const one of [{ view: engine.latest, dump }, ...kept]) {
              expect(dumpView(one.view).join()).toBe(one.dump.join())
            }
            const all = dump.map((row) => row.split(" ")[1]).filter((one) => one >= hex(scan.start))
            expect(keysOf(engine.latest, scan)).toEqual((scan.reverse ? all.reverse() : all).slice(0, scan.limit))
          }
          yield* Scope.close(life, Exit.void)
          expect(dumpView((yield* makeRocksdbEngine({ directory })).latest).join()).toBe(twin.dump().join())
        })
      )
    ),
    { numRuns: ciOrHunt(5, 12) }
  )
})

test("a sync during a commit ends when a copy of the files has the rows", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const engine = yield* makeRocksdbEngine({ directory, tableBytes: 50_000 })
      const batch = new WriteBatch()
      for (let n = 0; n < 3_000; n++) batch.put("default", key(n), key(n))
      yield* engine.write(batch, noSync)
      yield* Effect.forkChild(engine.sync, { startImmediately: true })
      yield* engine.sync
      const copy = yield* newPath
      copyRunningStore(directory, copy)
      expect(keysOf((yield* makeRocksdbEngine({ directory: copy })).latest)).toHaveLength(3_000)
    })
  ))
