import { expect, test } from "bun:test"
import { LoadedRows } from "../../src/backup/LoadedRows.ts"
import { defaultStorageConfig } from "../../src/command/StorageConfig.ts"
import { decodeWrite } from "../../src/mvcc/WriteRecord.ts"
import { bytes } from "../support/world.ts"

test("a bulk load writes no row for a key or value that the store would refuse", () => {
  let rows = 0
  const family = { put: () => void rows++, delete: () => void rows++ }
  const load = (key: Uint8Array, value: Uint8Array) =>
    new LoadedRows(10n).txn({ default: family, write: family }, { key, value }, false)
  const { keyMaxBytes, valueMaxBytes } = defaultStorageConfig
  expect(() => load(new Uint8Array(keyMaxBytes + 1), bytes("v"))).toThrow(String(keyMaxBytes))
  expect(() => load(bytes("k"), new Uint8Array(valueMaxBytes + 1))).toThrow(String(valueMaxBytes))
  expect(rows).toBe(0)
  load(bytes("k"), bytes("v"))
  expect(rows).toBe(1)
})

test.each([0, 255, 256, 2_048, 2_049])("a bulk load stores a value of %d bytes where a commit would", (length) => {
  const rows = { default: [], write: [] }
  const family = (name: string) => ({ put: (_, value) => void rows[name].push(value), delete: () => {} })
  const value = new Uint8Array(length).fill(7)
  new LoadedRows(10n).txn({ default: family("default"), write: family("write") }, { key: bytes("k"), value }, false)
  expect([decodeWrite(rows.write[0]).shortValue, rows.default]).toEqual(
    length > 2_048 ? [undefined, [value]] : [value, []]
  )
})
