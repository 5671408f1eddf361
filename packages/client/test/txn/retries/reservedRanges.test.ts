import { expect, test } from "bun:test"
import { keyInRange, RESERVED_RANGES_MAX } from "@reefkv/wire"
import * as fc from "fast-check"
import { ReadSet } from "../../../src/txn/reads/ReadSet.ts"
import { keysPerRegion, rangesAround } from "../../../src/txn/retries/reservedRanges.ts"
import { bytes, text } from "../scriptedStores.ts"

test("a few ranges cover every key and range that was read", async () => {
  const key = fc.uint8Array({ maxLength: 3, max: 5 })
  await fc.assert(
    fc.property(fc.array(key, { maxLength: 80, size: "max" }), fc.array(key, { maxLength: 3 }), (keys, prefixes) => {
      const reads = new ReadSet()
      for (const one of keys) reads.addKey(one, undefined)
      for (const start of prefixes) {
        const end = start.length === 0 ? start : Uint8Array.of(...start, 9)
        reads.addCount({ count: 0, range: { start, end }, scanStart: start })
      }
      const ranges = rangesAround(reads)
      expect(ranges.length).toBeLessThanOrEqual(RESERVED_RANGES_MAX)
      for (const one of [...keys, ...prefixes, ...prefixes.map((start) => Uint8Array.of(...start, 8))])
        expect(ranges.some(({ end, start }) => keyInRange(one, start, end))).toBe(true)
    })
  )
})

test("the gap between two collections stays free", () => {
  const reads = new ReadSet()
  for (let i = 10; i < 99; i++) for (const name of ["orders", "users"]) reads.addKey(bytes(`${name}/${i}`), undefined)
  const names = rangesAround(reads).map(({ end, start }) => [text(start)[0], text(end)[0]].join(""))
  expect(new Set(names)).toEqual(new Set(["oo", "uu"]))
})

test("a range that spans regions gets a key to lock in each of them", () => {
  const regions = ["f", "m", "t", ""].map((end) => ({ end: bytes(end) }))
  const cache = { locate: (key) => regions.find(({ end }) => end.length === 0 || text(key) < text(end)) }
  const ranges = ["ab", "ct", "ux"].map(([start, end]) => ({ start: bytes(start), end: bytes(end) }))
  const keysFor = (lost: string) => keysPerRegion(cache, ranges, bytes(lost)).map(text)
  expect(["a", "g", "v"].map(keysFor)).toEqual([[], ["c", "f", "m"], []])
})
