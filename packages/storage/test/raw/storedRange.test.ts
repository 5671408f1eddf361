import { expect, test } from "bun:test"
import { encodeMemcomparable } from "@reefkv/wire"
import { defaultStorageConfig } from "../../src/command/StorageConfig.ts"
import { storedRange } from "../../src/raw/storedRange.ts"

test("a range with a bound far above the limit for keys is refused", () => {
  const config = { ...defaultStorageConfig, apiVersion: "V1" } as const
  const withEnd = (length: number) => ({ start: new Uint8Array(1), end: new Uint8Array(length).fill(1) })
  const largest = withEnd(config.keyMaxBytes)
  expect(storedRange(config, undefined, largest)).toEqual(largest)
  expect(storedRange(config, undefined, withEnd(4 * config.keyMaxBytes))).toHaveProperty("refused")
})

test.each(["V1", "V1TTL", "DUAL"] as const)(
  "%s: a range can end where a region was split at a transaction's longest key",
  (apiVersion) => {
    const config = { ...defaultStorageConfig, apiVersion }
    const range = { start: new Uint8Array(1), end: encodeMemcomparable(new Uint8Array(config.keyMaxBytes).fill(1)) }
    expect(storedRange(config, undefined, range)).toEqual(range)
  }
)
