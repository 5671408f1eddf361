import { expect, spyOn, test } from "bun:test"
import { newKeysMax, VersionRows, versionsMax } from "../../src/cache/VersionRows.ts"

const none = () => undefined

test("the limit also holds for keys that are known already and are written again and again", () => {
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

test("a load of new keys does not fill the cache, and a key that is asked for again and again is kept at last", () => {
  const rows = new VersionRows(2 ** 30)
  const keys = Array.from({ length: 3 * newKeysMax }, (_, i) => Uint8Array.of(i >> 8, i & 255))
  const versioned = (key: Uint8Array) => Uint8Array.of(...key, 0, 0, 0, 0, 0, 0, 0, 0)
  for (const key of keys) expect(rows.of(versioned(key), none)).toMatchObject({ isAll: true, rows: [] })
  const wanted = Uint8Array.of(255, 255)
  for (let i = 0; i < 100; i++) rows.of(versioned(wanted), none)
  expect(rows.at(wanted)).toBeDefined()
  expect(keys.filter((key) => rows.at(key) !== undefined).length).toBeLessThan(1.1 * newKeysMax)
})
