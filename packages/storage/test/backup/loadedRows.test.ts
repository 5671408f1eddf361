import { expect, test } from "bun:test"
import { LoadedRows } from "../../src/backup/LoadedRows.ts"
import { defaultStorageConfig } from "../../src/command/StorageConfig.ts"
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
