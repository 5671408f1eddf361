import { expect, test } from "bun:test"
import * as fc from "fast-check"
import * as metapb from "../src/generated/metapb.ts"
import { compareBytes } from "../src/keys/bytes.ts"
import { encodeMemcomparable } from "../src/keys/memcomparable.ts"
import { regionContains } from "../src/region.ts"
import { exactRegionId, hasRoundBounds, isRoundedId, roundedBound, roundedRegion } from "../src/roundedRegion.ts"

const byte = fc.constantFrom(0, 0, 0, 1, 0x61, 0xf6, 0xf7, 0xf8, 0xfb, 0xfe, 0xff, 0xff)
const bytes = fc.array(byte, { maxLength: 20, size: "max" }).map((list) => Uint8Array.from(list))
/** A key, and two bounds that begin like its stored form. */
const nearby = fc.tuple(bytes, fc.nat(27), bytes, fc.nat(27), bytes).map(([key, a, afterA, b, afterB]) => {
  const stored = encodeMemcomparable(key)
  const near = (length: number, rest: Uint8Array) => Uint8Array.of(...stored.subarray(0, length), ...rest)
  const [startKey, endKey] = [near(a, afterA), near(b, afterB)].sort(compareBytes)
  return { stored, region: metapb.Region.create({ id: 7, startKey, endKey }) }
})

test("a rounded region has memcomparable bounds and the transactional keys of the exact one", async () => {
  const seen = new Set<string>()
  await fc.assert(
    fc.property(nearby, ({ region, stored }) => {
      const rounded = roundedRegion(region)
      const isInside = regionContains(region, stored)
      seen.add(`${rounded === undefined ? "none" : isRoundedId(rounded.id)} ${isInside}`)
      expect(rounded !== undefined && regionContains(rounded, stored)).toBe(isInside)
      expect(compareBytes(roundedBound(region.endKey), region.endKey)).toBeGreaterThanOrEqual(0)
      if (rounded === undefined) return
      expect([hasRoundBounds(rounded), exactRegionId(rounded.id)]).toEqual([true, 7])
      expect(isRoundedId(rounded.id)).toBe(!hasRoundBounds(region))
    }),
    { numRuns: 5_000 }
  )
  expect([...seen]).toEqual(expect.arrayContaining(["none false", "true true", "true false"]))
})

test("no transactional key lies between raw keys with nine equal bytes", () => {
  const [startKey, endKey] = [Buffer.from("session:a1"), Buffer.from("session:a9")]
  expect(roundedRegion(metapb.Region.create({ id: 7, startKey, endKey }))).toBeUndefined()
})
