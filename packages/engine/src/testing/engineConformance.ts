/**
 * Tests that every engine must pass. The tests of an engine package call this suite with a function that makes a new engine.
 * Files, locks and versions are tested in the engine's own package.
 */
import { describe, expect, test } from "bun:test"
import { Cause, Effect, Exit, Fiber, Scope } from "effect"
import * as fc from "fast-check"
import { allFamilies, type ColumnFamily, columnFamilies, rawFamilies } from "../ColumnFamily.ts"
import type { EngineService, ReadView, ScanOptions } from "../Engine.ts"
import { EngineError } from "../EngineError.ts"
import { engineLimits } from "../plain/PlainEngine.ts"
import { scanWithCursor } from "../scanWithCursor.ts"
import { WriteBatch } from "../WriteBatch.ts"
import { batchArbitrary, batchOf, keyArbitrary, rangeArbitrary, scanArbitrary } from "./arbitraries.ts"
import { cachedReads } from "./cachedReads.ts"
import { dumpView, type Entry, everything, hex, NaiveState } from "./NaiveState.ts"

export interface EngineHarness {
  /** A new, empty engine. Its files are deleted with the scope. */
  readonly make: Effect.Effect<EngineService, EngineError, Scope.Scope>
  /** Factor for the number of property runs; default 1. */
  readonly runs?: number
}

export const bytes = (...codes: Array<number>): Uint8Array => Uint8Array.from(codes)
const key = (text: string): Uint8Array => new TextEncoder().encode(text)
const noSync = { sync: false }

/** Runs a test's Effect in its own scope. Failures and defects reject the promise. */
export const runScoped = <A>(effect: Effect.Effect<A, EngineError, Scope.Scope>): Promise<A> =>
  Effect.runPromise(Effect.scoped(effect))

/** The reason of the EngineError that a call throws. */
export const reasonOf = (call: () => unknown): string => {
  try {
    call()
  } catch (error) {
    return error instanceof EngineError ? error.reason : `not an EngineError: ${String(error)}`
  }
  return "did not throw"
}

/** The reason with which an Effect fails. */
export const failureReason = <A>(effect: Effect.Effect<A, EngineError>): Effect.Effect<string> =>
  Effect.match(effect, { onFailure: (error) => error.reason, onSuccess: () => "did not fail" })

/** The text of the defect with which an Effect has ended. */
export const defectOf = (exit: Exit.Exit<unknown, unknown>): string =>
  Exit.isFailure(exit) && Cause.hasDies(exit.cause) ? String(Cause.squash(exit.cause)) : "no defect"

/** Returns the rows of a scan, and checks that a cursor visits the same rows. */
const collect = (view: ReadView, cf: ColumnFamily, options: Partial<ScanOptions> = {}): Array<string> => {
  const entries: Array<string> = []
  view.scan(cf, { ...everything, limit: 1000, ...options }, (k, v) => {
    entries.push(`${hex(k)}=${hex(v)}`)
  })
  const atCursor: Array<string> = []
  scanWithCursor(view, cf, { ...everything, limit: 1000, ...options }, (row) => {
    const value = row.values.subarray(row.valueStart, row.valueEnd)
    atCursor.push(`${hex(row.keys.subarray(row.keyStart, row.keyEnd))}=${hex(value)}`)
    return true
  })
  expect(atCursor).toEqual(entries)
  return entries
}
const printEntries = (entries: ReadonlyArray<Entry>): Array<string> => entries.map(([k, v]) => `${hex(k)}=${hex(v)}`)

/** Runs a scan on the reference state, and formats the rows as `collect` does. */
const naiveScan = (state: NaiveState, cf: ColumnFamily, options: ScanOptions): Array<string> => {
  const entries = state.range(cf, options)
  const ordered = options.reverse === true ? entries.reverse() : entries
  return printEntries(
    ordered.slice(0, options.limit).map(([k, v]) => (options.keyOnly === true ? [k, new Uint8Array(0)] : [k, v]))
  )
}

export const engineConformance = (name: string, harness: EngineHarness): void => {
  const it = (what: string, body: (engine: EngineService) => Effect.Effect<void, EngineError, Scope.Scope>): void => {
    test(what, () => runScoped(Effect.flatMap(harness.make, body)))
  }
  const numRuns = (n: number): number => n * (harness.runs ?? 1)

  describe(`Engine conformance: ${name}`, () => {
    it("a fresh engine is empty", (engine) =>
      Effect.gen(function* () {
        expect(dumpView(engine.latest)).toEqual([])
        expect(engine.latest.get("default", key("a"))).toBeUndefined()
        expect(engine.approximateSize(everything)).toEqual({ bytes: 0, keys: 0 })
        const view = yield* engine.snapshot
        expect(dumpView(view)).toEqual([])
        expect(engine.stats().openSnapshots).toBe(1)
      }))

    it("keys and values of any bytes: empty ones, zero bytes, high bytes, a view into a larger buffer", (engine) =>
      Effect.gen(function* () {
        const larger = bytes(9, 9, 1, 2, 9, 9)
        const batch = new WriteBatch()
          .put("default", bytes(), bytes(1))
          .put("default", bytes(0), bytes())
          .put("default", bytes(0xff, 0xff), bytes(0, 0xff, 0))
          .put("default", larger.subarray(2, 4), larger.subarray(4))
        yield* engine.write(batch, noSync)
        expect(collect(engine.latest, "default")).toEqual(["=01", "00=", "0102=0909", "ffff=00ff00"])
        expect(engine.latest.get("default", bytes())).toEqual(Buffer.from([1]))
        expect(engine.latest.get("default", bytes(0))?.length).toBe(0)
        expect(engine.latest.getMany("default", [bytes(1, 2), bytes(1), bytes(0)]).map((v) => v?.length)).toEqual([
          2,
          undefined,
          0
        ])
        expect(engine.latest.getMany("default", [])).toEqual([])
      }))

    it("keys are ordered by unsigned bytes, a prefix before the longer key", (engine) =>
      Effect.gen(function* () {
        const keys = ["ff", "00", "80", "7f", "7f00", "0000", "", "ffff"]
        const batch = new WriteBatch()
        for (const text of keys) batch.put("write", Uint8Array.from(Buffer.from(text, "hex")), bytes())
        yield* engine.write(batch, noSync)
        const sorted = ["", "00", "0000", "7f", "7f00", "80", "ff", "ffff"].map((text) => `${text}=`)
        expect(collect(engine.latest, "write")).toEqual(sorted)
        expect(collect(engine.latest, "write", { reverse: true })).toEqual(sorted.toReversed())
      }))

    it("the longest keys and the largest value of a store", (engine) =>
      Effect.gen(function* () {
        // The limit includes a byte for the column family.
        const long = (last: number) => new Uint8Array(engineLimits.keyBytesMax - 1).fill(last, -1)
        const large = Buffer.alloc(engineLimits.valueBytesMax, "abc")
        const batch = new WriteBatch().put("default", long(1), large)
        for (const last of [3, 1, 2]) batch.put("write", long(last), bytes(last))
        yield* engine.write(batch.deleteRange("write", long(2), long(3)), { sync: true })
        expect(collect(engine.latest, "write")).toEqual([`${hex(long(1))}=01`, `${hex(long(3))}=03`])
        expect(large.equals(engine.latest.get("default", long(1))!)).toBe(true)
      }))

    it("column families are separate", (engine) =>
      Effect.gen(function* () {
        const batch = new WriteBatch()
        for (const cf of columnFamilies) batch.put(cf, key("k"), key(cf))
        yield* engine.write(batch, noSync)
        yield* engine.write(new WriteBatch().deleteFrom("lock", bytes()).delete("raft", key("k")), noSync)
        expect(columnFamilies.map((cf) => engine.latest.get(cf, key("k")) !== undefined)).toEqual([
          true,
          false,
          true,
          false
        ])
      }))

    it("raw families, if the engine has them, are separate and count in estimates", (engine) =>
      Effect.gen(function* () {
        const families = engine.hasRawFamilies === true ? allFamilies : columnFamilies
        const batch = new WriteBatch()
        for (const cf of families) batch.put(cf, key("k"), key(cf))
        yield* engine.write(batch, noSync)
        yield* engine.write(new WriteBatch().deleteFrom("default", bytes()), { sync: true })
        for (const cf of families.slice(1)) expect(collect(engine.latest, cf).length).toBe(1)
        for (const cf of families.slice(1)) expect(engine.latest.get(cf, key("k"))).toEqual(key(cf))
        for (const cf of engine.hasRawFamilies === true ? rawFamilies : []) {
          yield* engine.write(new WriteBatch().put(cf, key(`z${cf}.`), new Uint8Array(50_000)), { sync: true })
          expect(engine.approximateSize({ start: key(`z${cf}.`), end: key(`z${cf}/`) }).bytes > 25_000).toBe(true)
        }
      }))

    it("a later operation of a batch overrides an earlier one, range deletes included", (engine) =>
      Effect.gen(function* () {
        const batch = new WriteBatch()
          .put("default", key("a"), bytes(1))
          .put("default", key("a"), bytes(2))
          .put("default", key("b"), bytes(1))
          .delete("default", key("b"))
          .put("default", key("c"), bytes(1))
          .deleteRange("default", key("c"), key("d"))
          .deleteRange("default", key("e"), key("f"))
          .put("default", key("e"), bytes(3))
          .put("default", key("z"), bytes(1))
          .deleteFrom("default", key("y"))
          .put("default", key("y"), bytes(4))
        yield* engine.write(batch, noSync)
        expect(collect(engine.latest, "default")).toEqual(["61=02", "65=03", "79=04"])
      }))

    it("a range whose start is not below its end is empty, for scans and deletes", (engine) =>
      Effect.gen(function* () {
        yield* engine.write(new WriteBatch().put("default", key("b"), bytes(1)), noSync)
        expect(collect(engine.latest, "default", { start: key("c"), end: key("a") })).toEqual([])
        expect(collect(engine.latest, "default", { start: key("b"), end: key("b") })).toEqual([])
        yield* engine.write(
          new WriteBatch().deleteRange("default", key("c"), key("a")).deleteRange("default", key("b"), key("b")),
          noSync
        )
        expect(engine.latest.get("default", key("b"))).toBeDefined()
        expect(engine.approximateSize({ start: key("c"), end: key("a") })).toEqual({ bytes: 0, keys: 0 })
      }))

    it("a scan stops at its limit or when the visitor returns false, and with keyOnly returns no values", (engine) =>
      Effect.gen(function* () {
        const batch = new WriteBatch()
        for (let i = 0; i < 2000; i++) batch.put("default", bytes(i >> 8, i & 255), bytes(i & 255))
        yield* engine.write(batch, noSync)
        expect(collect(engine.latest, "default", { limit: 0 })).toEqual([])
        for (const limit of [1, 15, 16, 17, 999, 2000]) {
          expect(collect(engine.latest, "default", { limit }).length).toBe(limit)
          const reverse = collect(engine.latest, "default", { limit, reverse: true })
          expect(reverse.length).toBe(limit)
          expect(reverse[0]).toBe("07cf=cf")
        }
        const seen: Array<string> = []
        engine.latest.scan("default", { ...everything, limit: 5000 }, (k) => seen.push(hex(k)) < 700)
        expect(seen.length).toBe(700)
        expect(collect(engine.latest, "default", { limit: 2, keyOnly: true })).toEqual(["0000=", "0001="])
        expect(() => collect(engine.latest, "default", { limit: -1 })).toThrow("scan: limit -1")
      }))

    it("a visitor may read and scan any column family, but not write", (engine) =>
      Effect.gen(function* () {
        const batch = new WriteBatch()
        for (const text of ["a", "b", "c"]) batch.put("default", key(text), key(text)).put("lock", key(text), bytes())
        yield* engine.write(batch, noSync)
        const pairs: Array<string> = []
        engine.latest.scan("default", { ...everything, limit: 10 }, (outer) => {
          engine.latest.scan("default", { ...everything, limit: 10 }, (inner) => {
            expect(engine.latest.get("lock", inner)).toBeDefined()
            pairs.push(`${hex(outer)}${hex(inner)}`)
          })
        })
        expect(pairs.length).toBe(9)
        expect(() =>
          engine.latest.scan("default", { ...everything, limit: 1 }, () => {
            Effect.runSync(engine.write(new WriteBatch().delete("default", key("a")), noSync))
          })
        ).toThrow("a scan of the latest state")
        expect(engine.latest.get("default", key("a"))).toBeDefined()
        yield* engine.write(new WriteBatch().delete("default", key("a")), noSync)
        expect(engine.latest.get("default", key("a"))).toBeUndefined()
      }))

    it("later writes do not change the arrays that a read returned", (engine) =>
      Effect.gen(function* () {
        yield* engine.write(new WriteBatch().put("default", key("a"), bytes(1, 2, 3)), noSync)
        const value = engine.latest.get("default", key("a"))!
        const entries: Array<Uint8Array> = []
        engine.latest.scan("default", { ...everything, limit: 9 }, (k, v) => {
          entries.push(k, v)
        })
        yield* engine.write(new WriteBatch().put("default", key("a"), bytes(9, 9, 9)), noSync)
        yield* engine.write(new WriteBatch().deleteFrom("default", bytes()), noSync)
        expect([value, ...entries].map(hex)).toEqual(["010203", "61", "010203"])
      }))

    it("writing a batch a second time is a defect and changes nothing", (engine) =>
      Effect.gen(function* () {
        const batch = new WriteBatch().put("default", key("a"), bytes(1))
        yield* engine.write(batch, noSync)
        yield* engine.write(new WriteBatch().delete("default", key("a")), noSync)
        const exit = yield* Effect.exit(engine.write(batch, noSync))
        expect(defectOf(exit)).toContain("WriteBatch used twice")
        expect(engine.latest.get("default", key("a"))).toBeUndefined()
      }))

    it("an empty batch can be written", (engine) => engine.write(new WriteBatch(), { sync: true }))

    it("a second sync does not return before the writes are durable, also while the first is under way", (engine) =>
      Effect.gen(function* () {
        yield* engine.write(new WriteBatch().put("default", key("a"), bytes(1)), noSync)
        // No device can finish a sync between these lines. So either both syncs had nothing to wait for, or both still wait.
        const first = yield* Effect.forkChild(engine.sync, { startImmediately: true })
        const second = yield* Effect.forkChild(engine.sync, { startImmediately: true })
        expect(second.pollUnsafe()).toEqual(first.pollUnsafe())
        yield* Fiber.join(first)
        yield* Fiber.join(second)
      }))

    it("a write is applied when its Effect runs, not when it is created", (engine) =>
      Effect.gen(function* () {
        const write = engine.write(new WriteBatch().put("default", key("a"), bytes(1)), noSync)
        expect(engine.latest.get("default", key("a"))).toBeUndefined()
        yield* write
        expect(engine.latest.get("default", key("a"))).toBeDefined()
      }))

    it("later writes do not change open snapshots", (engine) =>
      Effect.gen(function* () {
        const views: Array<{ readonly view: ReadView; readonly dump: Array<string> }> = []
        const twin = new NaiveState()
        for (let i = 0; i < 6; i++) {
          const ops = [
            { type: "put", cf: "default", key: bytes(i), value: bytes(i) },
            { type: "put", cf: "raft", key: key("applied"), value: bytes(i) },
            { type: "delete", cf: "default", key: bytes(i - 3) }
          ] as const
          twin.apply(ops)
          yield* engine.write(batchOf(ops), noSync)
          views.push({ view: yield* engine.snapshot, dump: twin.dump() })
        }
        yield* engine.write(new WriteBatch().deleteFrom("default", bytes()).deleteFrom("raft", bytes()), noSync)
        for (const { dump, view } of views) expect(dumpView(view)).toEqual(dump)
        expect(dumpView(engine.latest)).toEqual([])
        expect(engine.stats().openSnapshots).toBe(6)
        expect(views[3]!.view.get("raft", key("applied"))).toEqual(Buffer.from([3]))
      }))

    it("a snapshot is released with its scope and unusable afterwards", (engine) =>
      Effect.gen(function* () {
        yield* engine.write(new WriteBatch().put("default", key("a"), bytes(1)), noSync)
        // Take and release more snapshots than a pool has connections.
        for (let i = 0; i < 100; i++) {
          const view = yield* Effect.scoped(engine.snapshot)
          expect(reasonOf(() => view.get("default", key("a")))).toBe("closed")
        }
        expect(engine.stats().openSnapshots).toBe(0)
        const scope = yield* Scope.make()
        const view = yield* Scope.provide(engine.snapshot, scope)
        expect(engine.stats().openSnapshots).toBe(1)
        yield* Scope.close(scope, Exit.void)
        expect(reasonOf(() => view.scan("default", { ...everything, limit: 1 }, () => true))).toBe("closed")
        expect(reasonOf(() => view.getMany("default", [key("a")]))).toBe("closed")
      }))

    test("after close every call throws or fails with reason closed", () =>
      runScoped(
        Effect.gen(function* () {
          const engine = yield* Effect.scoped(harness.make)
          const a = key("a")
          expect(reasonOf(() => engine.latest.get("default", a))).toBe("closed")
          expect(reasonOf(() => engine.latest.getMany("default", [a]))).toBe("closed")
          expect(reasonOf(() => collect(engine.latest, "default"))).toBe("closed")
          expect(reasonOf(() => engine.approximateSize(everything))).toBe("closed")
          expect(reasonOf(() => engine.stats())).toBe("closed")
          for (const call of [
            engine.write(new WriteBatch().put("default", a, a), noSync),
            engine.sync,
            Effect.scoped(Effect.asVoid(engine.snapshot))
          ]) {
            expect(yield* failureReason(call)).toBe("closed")
          }
        })
      ))

    it("estimated sizes count the three data column families, not the raft family", (engine) =>
      Effect.gen(function* () {
        const entry = 10_000
        const count = 60
        for (let i = 0; i < count; i++) {
          const batch = new WriteBatch()
          for (const cf of columnFamilies) batch.put(cf, key(`k${String(i).padStart(3, "0")}`), new Uint8Array(entry))
          yield* engine.write(batch, noSync)
        }
        const all = engine.approximateSize(everything)
        const expected = 3 * count * entry
        expect(all.bytes).toBeGreaterThan(expected * 0.5)
        expect(all.bytes).toBeLessThan(expected * 2)
        expect(all.keys).toBeGreaterThan(3 * count * 0.5)
        expect(all.keys).toBeLessThan(3 * count * 2)
        const half = engine.approximateSize({ start: key("k000"), end: key("k030") })
        expect(half.bytes).toBeGreaterThan(expected * 0.2)
        expect(half.bytes).toBeLessThan(expected * 0.8)
        expect(engine.approximateSize({ start: key("x"), end: bytes() }).bytes).toBeLessThan(expected * 0.2)

        yield* engine.write(new WriteBatch().deleteFrom("default", bytes()).deleteFrom("lock", bytes()), noSync)
        yield* engine.write(new WriteBatch().deleteFrom("write", bytes()), noSync)
        expect(engine.approximateSize(everything).bytes).toBeLessThan(expected * 0.1)
        yield* engine.sync
        expect(engine.stats().sizeBytes).toBeGreaterThan(0)
        expect(engine.stats().kind).toBe(engine.kind)
      }))

    test("random batches, reads and snapshots agree with a sorted array", async () => {
      const step = fc.record({ ops: batchArbitrary, scan: scanArbitrary, snapshot: fc.nat(5), read: keyArbitrary })
      await fc.assert(
        fc.property(fc.array(step, { minLength: 1, maxLength: 12 }), rangeArbitrary, (steps, range) =>
          runScoped(
            Effect.gen(function* () {
              const engine = yield* harness.make
              const twin = new NaiveState()
              const kept: Array<{ readonly view: ReadView; readonly state: NaiveState }> = []
              for (const { ops, read, scan, snapshot } of steps) {
                yield* engine.write(batchOf(ops), noSync)
                twin.apply(ops)
                if (snapshot === 0) kept.push({ view: yield* engine.snapshot, state: twin.copy() })
                for (const cf of columnFamilies) {
                  expect(collect(engine.latest, cf, scan)).toEqual(naiveScan(twin, cf, scan))
                  const found = engine.latest.get(cf, read)
                  expect(found && hex(found)).toEqual(twin.get(cf, read) && hex(twin.get(cf, read)!))
                }
              }
              expect(dumpView(engine.latest)).toEqual(twin.dump())
              for (const { state, view } of kept) {
                expect(dumpView(view)).toEqual(state.dump())
                const { read, scan } = steps[0]!
                for (const cf of columnFamilies) {
                  expect(collect(view, cf, scan)).toEqual(naiveScan(state, cf, scan))
                  expect(view.getMany(cf, [read, read]).map((v) => v && hex(v))).toEqual(
                    [0, 1].map(() => state.get(cf, read) && hex(state.get(cf, read)!))
                  )
                }
              }
              engine.approximateSize(range)
            })
          )
        ),
        { numRuns: numRuns(60) }
      )
    })

    it("a cursor visits the rows of a long scan, stops on request, and leaves the bytes of its keys unchanged", (engine) =>
      Effect.gen(function* () {
        const batch = new WriteBatch()
        for (let i = 0; i < 700; i++)
          batch.put("default", bytes(i >> 8, i & 255), new Uint8Array(i % 350 === 9 ? 9_000 : i % 7).fill(i))
        yield* engine.write(batch, { sync: true })
        yield* engine.write(
          new WriteBatch().delete("default", bytes(0, 5)).put("default", bytes(1, 0, 0), bytes(1)),
          noSync
        )
        for (const reverse of [false, true]) {
          const expected = collect(engine.latest, "default", { reverse, keyOnly: true }).slice(0, 650)
          expect(collect(engine.latest, "default", { reverse })).toHaveLength(700)
          const keys: Array<Uint8Array> = []
          scanWithCursor(
            engine.latest,
            "default",
            { ...everything, limit: 1000, reverse },
            (row) => keys.push(row.key()) < 650
          )
          expect(keys.map((one) => `${hex(one)}=`)).toEqual(expected)
        }
      }))

    cachedReads(runScoped, harness.make, numRuns(60))
  })
}
