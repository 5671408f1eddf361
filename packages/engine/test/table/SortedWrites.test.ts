import { expect, test } from "bun:test"
import { seedOr } from "../../../../scripts/testSeed.ts"
import { SortedWrites } from "../../src/table/SortedWrites.ts"
import { Writes } from "../../src/table/Writes.ts"

test("hasPrefix agrees with a search of all keys, also at the ends of leaves and within words", () => {
  let seed = seedOr(1)
  const below = (bound: number) => {
    seed = (Math.imul(seed, 1_103_515_245) + 12_345) >>> 0
    // The low bits of this generator repeat soon.
    return Math.floor((seed / 2 ** 32) * bound)
  }
  const keyOf = (length: number) => Uint8Array.from({ length }, () => [0, 1, 128, 255][below(4)]!)
  const textOf = (key: Uint8Array) => String.fromCharCode(...key)
  const sorted = new SortedWrites(new Writes())
  const keys = Array.from({ length: 800 }, () => keyOf(3 + below(8)))
  for (const key of keys) sorted.put(key, key)
  expect(sorted.leaves.length).toBeGreaterThan(3)
  const texts = keys.map(textOf)
  const prefixes = keys.flatMap((key) => [key.slice(0, -1), Uint8Array.of(...key, 0), keyOf(below(10))])
  expect(prefixes.map((prefix) => sorted.hasPrefix(prefix))).toEqual(
    prefixes.map(textOf).map((prefix) => texts.some((text) => text.startsWith(prefix)))
  )
})
