import { expect, test } from "bun:test"
import { defaultStorageConfig } from "../../src/index.ts"
import { storedRange } from "../../src/raw/storedRange.ts"

test("a range with a bound far above the limit for keys is refused", () => {
  const config = { ...defaultStorageConfig, apiVersion: "V1" } as const
  const withEnd = (length: number) => ({ start: new Uint8Array(1), end: new Uint8Array(length).fill(1) })
  const largest = withEnd(config.keyMaxBytes)
  expect(storedRange(config, undefined, largest)).toEqual(largest)
  expect(storedRange(config, undefined, withEnd(4 * config.keyMaxBytes))).toHaveProperty("refused")
})
