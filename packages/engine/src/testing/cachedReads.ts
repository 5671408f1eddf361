/** Tests of reads whose rows an engine may keep in memory: locks, and versions of one key (`ScanOptions.versions`). */
import { expect, test } from "bun:test"
import { Effect, type Scope } from "effect"
import * as fc from "fast-check"
import { type Derive, type Derived, type EngineService, type ReadView, versionBytes } from "../Engine.ts"
import type { EngineError } from "../EngineError.ts"
import { successor } from "../tree/successor.ts"
import { WriteBatch, type WriteOp } from "../WriteBatch.ts"
import { batchOf } from "./arbitraries.ts"
import { hex, NaiveState } from "./NaiveState.ts"

/** These counts exceed the versions per key and the locks that an engine caches. */
const versionsMax = 24
const locks = 9_000

const names = [[1], [1, 255], [2]].map((bytes) => Uint8Array.from(bytes))
/**
 * Builds the key of one version of `name`. The first byte is the name's length, so that no key is a prefix of another
 * key.
 */
const versioned = (name: Uint8Array, version: number): Uint8Array => {
  const key = new Uint8Array(1 + name.length + versionBytes)
  key[0] = name.length
  key.set(name, 1)
  key[key.length - 1] = version
  return key
}

const name = fc.constantFrom(...names)
const key = fc.record({ name, version: fc.nat(versionsMax) }).map((one) => versioned(one.name, one.version))
const value = fc.nat(255).map((byte) => Uint8Array.of(byte))
const cf = fc.constantFrom("write" as const, "lock" as const)
const change: fc.Arbitrary<WriteOp> = fc.oneof(
  { weight: 12, arbitrary: fc.record({ type: fc.constant("put"), cf, key, value }) },
  { weight: 6, arbitrary: fc.record({ type: fc.constant("delete"), cf, key }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant("deleteRange"), cf, start: key, end: key }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant("deleteFrom"), cf, start: key }) }
)
const read = fc.record({
  name,
  from: fc.nat(versionsMax),
  to: fc.nat(versionsMax),
  limit: fc.constantFrom(0, 1, 1, 1, 3, 99)
})

const show = (entries: ReadonlyArray<readonly [Uint8Array, Uint8Array]>): ReadonlyArray<string> =>
  entries.map(([at, bytes]) => `${hex(at)}=${hex(bytes)}`)

const scanned = (view: ReadView, start: Uint8Array, end: Uint8Array, limit: number): ReadonlyArray<string> => {
  const found: Array<readonly [Uint8Array, Uint8Array]> = []
  view.scan("write", { start, end, limit, versions: true }, (at, bytes) => void found.push([at, bytes]))
  return show(found)
}

/** A derived value that records its source row. */
class FirstRow implements Derived {
  readonly bytes = 100
  readonly row: string
  constructor(row: string) {
    this.row = row
  }
}
const firstRow: Derive = (at, bytes) => new FirstRow(show([[at, bytes]])[0]!)

/** What the engine has derived from the first version of a key; undefined if the row is not in memory. */
const firstOf = (view: ReadView, name: Uint8Array, derive = firstRow): string | undefined => {
  const key = versioned(name, 0)
  const derived = view.firstVersion?.(key.subarray(0, key.length - versionBytes), derive)
  return derived instanceof FirstRow ? derived.row : undefined
}

/** Registers the tests of cached reads. `make` must return a new, empty engine. */
export const cachedReads = (
  runScoped: <A>(effect: Effect.Effect<A, EngineError, Scope.Scope>) => Promise<A>,
  make: Effect.Effect<EngineService, EngineError, Scope.Scope>,
  numRuns: number
): void => {
  test("locks and versions after random writes agree with a sorted array", async () => {
    const step = fc.record({ ops: fc.array(change, { minLength: 1, maxLength: 8 }), reads: fc.array(read) })
    await fc.assert(
      fc.property(fc.array(step, { minLength: 4, maxLength: 20 }), (steps) =>
        runScoped(
          Effect.gen(function* () {
            const engine = yield* make
            const twin = new NaiveState()
            for (const { ops, reads } of steps) {
              yield* engine.write(batchOf(ops), { sync: false })
              twin.apply(ops)
              // Request each key twice, because a row is cached only on its second read.
              const several = reads.slice(0, 3).flatMap(({ name }) => [name, name])
              const firsts = engine.latest.firstVersions?.(
                several.map((one) => versioned(one, 0).slice(0, -versionBytes))
              )
              for (const [i, row] of firsts?.entries() ?? []) {
                const all = { start: versioned(several[i]!, 0), end: successor(versioned(several[i]!, 255)) }
                expect(show(row ? [[row.key, row.value]] : [])).toEqual(show(twin.range("write", all).slice(0, 1)))
              }
              for (const { from, limit, name, to } of reads) {
                const start = versioned(name, from)
                const end = successor(versioned(name, to))
                const expected = twin.range("write", { start, end }).slice(0, limit)
                expect(scanned(engine.latest, start, end, limit)).toEqual(show(expected))
                const [first] = twin.range("write", { start: versioned(name, 0), end: successor(versioned(name, 255)) })
                expect([undefined, first && show([first])[0]]).toContain(firstOf(engine.latest, name))
                const lock = engine.latest.get("lock", start)
                expect(lock && hex(lock)).toEqual(twin.get("lock", start) && hex(twin.get("lock", start)!))
              }
            }
          })
        )
      ),
      { numRuns }
    )
  })

  test("what was derived from the first version of a key is kept until the version changes", () =>
    runScoped(
      Effect.gen(function* () {
        const engine = yield* make
        const name = names[1]!
        const row = (version: number, byte: number) => [versioned(name, version), Uint8Array.of(byte)] as const
        const write = (...[key, value]: ReturnType<typeof row>) =>
          engine.write(new WriteBatch().put("write", key, value), { sync: false })
        let derived = 0
        const counted: Derive = (...row) => {
          derived++
          return firstRow(...row)
        }
        const first = () => firstOf(engine.latest, name, counted)
        yield* write(...row(5, 1))
        expect(scanned(engine.latest, versioned(name, 0), versioned(name, 255), 1)).toEqual(show([row(5, 1)]))
        if (engine.latest.firstVersion === undefined) return
        expect([first(), first(), derived]).toEqual([...show([row(5, 1), row(5, 1)]), 1])
        yield* write(...row(5, 2))
        expect([first(), first(), derived]).toEqual([...show([row(5, 2), row(5, 2)]), 2])
        yield* write(...row(3, 3))
        expect([first(), first(), derived]).toEqual([...show([row(3, 3), row(3, 3)]), 3])
        yield* engine.write(new WriteBatch().delete("write", versioned(name, 3)), { sync: false })
        expect([first(), first(), derived]).toEqual([...show([row(5, 2), row(5, 2)]), 4])
      })
    ))

  test("a key is found among many locks, and when most of them are gone", () =>
    runScoped(
      Effect.gen(function* () {
        const engine = yield* make
        const lockAt = (i: number): Uint8Array => Uint8Array.of(i >> 8, i & 255)
        const found = () => [0, 1, locks - 1].map((i) => engine.latest.get("lock", lockAt(i))?.[0])
        expect(found()).toEqual([undefined, undefined, undefined])
        const puts = new WriteBatch()
        for (let i = 1; i < locks; i++) puts.put("lock", lockAt(i), Uint8Array.of(7))
        yield* engine.write(puts, { sync: false })
        expect(found()).toEqual([undefined, 7, 7])
        const deletes = new WriteBatch()
        for (let i = 2; i < locks; i++) deletes.delete("lock", lockAt(i))
        yield* engine.write(deletes, { sync: false })
        expect(found()).toEqual([undefined, 7, undefined])
        yield* engine.write(new WriteBatch().put("lock", lockAt(0), Uint8Array.of(8)), { sync: false })
        yield* engine.write(new WriteBatch().delete("lock", lockAt(1)), { sync: false })
        expect(found()).toEqual([8, undefined, undefined])
      })
    ))
}
