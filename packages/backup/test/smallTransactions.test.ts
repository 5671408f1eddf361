import { expect, test } from "bun:test"
import { inSmallParts } from "../src/endpoint/smallTransactions.ts"

const lengthsOf = (count: number, valueBytes: number, isTikv: boolean) => {
  const item = { key: new Uint8Array(64), value: new Uint8Array(valueBytes), expiresAt: 0 }
  return inSmallParts(Array(count).fill(item), isTikv).map(({ length }) => length)
}

test("a restore commits a batch at once in ReefKV, and 4,096 bytes of keys in TiKV", () => {
  expect(lengthsOf(1_000, 300, false)).toEqual([1_000])
  expect(lengthsOf(150, 300, true)).toEqual([64, 64, 22])
})

test("large values end a part early, and a larger value is alone", () => {
  expect(lengthsOf(25, 100_000, false)).toEqual([10, 10, 5])
  expect(lengthsOf(2, 3_000_000, false)).toEqual([1, 1])
})
