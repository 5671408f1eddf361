import { expect, spyOn, test } from "bun:test"
import * as fc from "fast-check"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { hashOf } from "../../src/cache/hashOf.ts"
import { newKeysMax, VersionRows, versionsMax } from "../../src/cache/VersionRows.ts"

const none = () => undefined

test("the limit also holds for keys that are known already and are written repeatedly", () => {
  const bytesMax = 20_000
  const valueBytes = 200
  const rows = new VersionRows(bytesMax)
  const names = Array.from({ length: 30 }, (_, i) => i)
  const versioned = (name: number, version: number) => Uint8Array.of(name, 0, 0, 0, 0, 0, 0, 0, version)
  for (const name of names) rows.of(versioned(name, 0), none)
  for (let version = versionsMax; version > 0; version--) {
    for (const name of names) {
      rows.onWrite({ type: "put", cf: "write", key: versioned(name, version), value: new Uint8Array(valueBytes) })
    }
  }
  const kept = names.reduce((sum, name) => sum + rows.of(versioned(name, 0), none).rows.length, 0)
  expect(kept * valueBytes).toBeLessThan(bytesMax)
})

test("a row that is a view into a larger buffer is kept as a copy", () => {
  const rows = new VersionRows(100_000)
  const slab = new Uint8Array(16_384)
  const row = { key: slab.subarray(8, 108), value: slab.subarray(108, 308) }
  const [kept] = rows.of(row.key, () => row).rows
  expect([kept?.key.buffer.byteLength, kept?.value.buffer.byteLength]).toEqual([100, 200])
})

test("a full cache forgets its keys in one pass over them, not with a search for each", () => {
  const rows = new VersionRows(100_000)
  const passes = [spyOn(Map.prototype, "values"), spyOn(Map.prototype, Symbol.iterator)]
  for (let i = 0; i < 5_000; i++) rows.of(Uint8Array.of(i >> 8, i & 255, 0, 0, 0, 0, 0, 0, 0, 0), none)
  const count = passes.reduce((sum, spy) => sum + spy.mock.calls.length, 0)
  for (const spy of passes) spy.mockRestore()
  expect(rows.at(Uint8Array.of(0, 0))).toBeUndefined()
  expect(count).toBeLessThan(50)
})

test("a load of new keys does not fill the cache, and a key that is requested repeatedly is eventually cached", () => {
  const rows = new VersionRows(2 ** 30)
  const keys = Array.from({ length: 3 * newKeysMax }, (_, i) => Uint8Array.of(i >> 8, i & 255))
  const versioned = (key: Uint8Array) => Uint8Array.of(...key, 0, 0, 0, 0, 0, 0, 0, 0)
  for (const key of keys) expect(rows.of(versioned(key), none)).toMatchObject({ isAll: true, rows: [] })
  const wanted = Uint8Array.of(255, 255)
  for (let i = 0; i < 100; i++) rows.of(versioned(wanted), none)
  expect(rows.at(wanted)).toBeDefined()
  expect(keys.filter((key) => rows.at(key) !== undefined).length).toBeLessThan(1.1 * newKeysMax)
})

test("the count of bytes stays exact, so that the cache neither outgrows its limit nor shrinks over time", async () => {
  const keyOf = (n: number) => (n < 8 ? Uint8Array.of(n) : Uint8Array.of((n - 8) ^ 160, 0, 0, 0))
  expect(hashOf(keyOf(9), 4)).toBe(hashOf(keyOf(1), 1))
  const bytesMax = 3_000
  const step = fc.record({ what: fc.nat(40), n: fc.nat(10), version: fc.nat(3), size: fc.nat(300) })
  await fc.assert(
    fc.property(fc.array(step, { minLength: 100, maxLength: 100 }), (steps) => {
      const cache = new VersionRows(bytesMax)
      for (const { n, size, version, what } of steps) {
        const row = { key: Uint8Array.of(...keyOf(n), 0, 0, 0, 0, 0, 0, 0, version), value: new Uint8Array(size) }
        if (what === 0) cache.onWrite({ type: "deleteFrom", cf: "write", start: row.key })
        else if (what < 8) cache.onWrite({ type: "delete", cf: "write", key: row.key })
        else if (what < 20) cache.onWrite({ type: "put", cf: "write", ...row })
        else if (what < 34) cache.of(row.key, () => (what < 26 ? undefined : row))
        else {
          const known = cache.at(keyOf(n))
          if (known !== undefined) cache.keepDerived(Object.assign(known, { derive: none }), { bytes: size })
        }
        let bytes = 0
        for (const { derived, key, rows } of [...cache.recent.values(), ...cache.older.values()]) {
          bytes += 150 + key.length + (derived?.bytes ?? 0)
          for (const { key, value } of rows) bytes += 120 + key.length + value.length
        }
        expect(cache.bytes).toBe(bytes)
        // The cache evicts before it adds a key, so it can exceed the limit by that key.
        expect(bytes).toBeLessThan(bytesMax + 600)
      }
    }),
    { numRuns: ciOrHunt(8, 30) }
  )
})

test("a key that its own growth has evicted no longer changes the count of bytes", () => {
  const cache = new VersionRows(1_000)
  const row = (version: number, size: number) => ({
    key: Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0, version),
    value: new Uint8Array(size)
  })
  const known = cache.of(row(5, 0).key, () => row(5, 10))
  known.derive = none
  cache.keepDerived(known, { bytes: 100 })
  cache.onWrite({ type: "put", cf: "write", ...row(4, 1_000) })
  expect([cache.at(known.key), cache.bytes]).toEqual([undefined, 0])
  cache.add(known, row(6, 10))
  cache.keepDerived(known, { bytes: 100 })
  expect(cache.bytes).toBe(0)
})

const rowOf = (version: number, byte = 0) => ({
  key: Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0, version),
  value: Uint8Array.of(byte)
})
const putOf = (version: number, byte = 0) => ({ type: "put", cf: "write", ...rowOf(version, byte) }) as const
const deleteOf = (version: number) => ({ type: "delete", cf: "write", key: rowOf(version).key }) as const

test("a version that is written again replaces its row, so that a delete does not bring the old value back", () => {
  const cache = new VersionRows(100_000)
  const known = cache.of(rowOf(5).key, () => rowOf(5, 1))
  cache.onWrite(putOf(5, 2))
  expect(known.rows).toEqual([rowOf(5, 2)])
  cache.onWrite(deleteOf(5))
  expect(known.rows).toEqual([])
})

test("a version after the known ones is kept only if no unknown one can lie between them", () => {
  const cache = new VersionRows(100_000)
  const known = cache.of(rowOf(0).key, none)
  const versions = Array.from({ length: versionsMax }, (_, at) => at)
  for (const version of versions) cache.onWrite(putOf(version))
  const rows = versions.map((version) => rowOf(version))
  expect([known.rows, known.isAll]).toEqual([rows, true])
  for (const op of [putOf(100), deleteOf(0), putOf(101)]) cache.onWrite(op)
  expect([known.rows, known.isAll]).toEqual([rows.slice(1), false])
})

test.each([
  ["a newer version", false, putOf(4)],
  ["another value of the first version", false, putOf(5, 1)],
  ["a delete of the first version", false, deleteOf(5)],
  ["an older version", true, putOf(6)],
  ["a delete of an absent version", true, deleteOf(4)]
])("after %s, the value that was derived from the first version stays: %p", (_, stays, op) => {
  const cache = new VersionRows(100_000)
  const known = cache.of(rowOf(5).key, () => rowOf(5))
  const derived = { bytes: 100 }
  known.derive = none
  cache.keepDerived(known, derived)
  expect(cache.onWrite(op)).toBe(stays ? undefined : known)
  expect(known.derived).toBe(stays ? derived : undefined)
})
