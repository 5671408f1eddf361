/** Scans of regions in API version dual, as TiKV's transactional clients see them. */
import { expect, test } from "bun:test"
import { compareBytes, EMPTY, encodeMemcomparable, metapb, pdpb, roundedRegion } from "@reefkv/wire"
import { Effect } from "effect"
import * as fc from "fast-check"
import { lookupsFor } from "../../src/pd/regionLookups.ts"

const text = fc.string({ unit: fc.constantFrom("a", "b"), minLength: 1, maxLength: 3 })
/** Raw bounds with the same first eight bytes are all rounded to one key. */
const rawBound = fc
  .tuple(fc.constantFrom("session:", "sessions", "a"), text)
  .map((parts) => Buffer.from(parts.join("")))
const txnKey = fc
  .constantFrom("a", "b", "session:", "session;", "sessions", "t", "z")
  .map((key) => encodeMemcomparable(Buffer.from(key)))
const sorted = (keys, minLength) =>
  fc
    .uniqueArray(keys, { minLength, maxLength: 6, selector: (key) => Buffer.from(key).toString("hex") })
    .map((all) => all.sort(compareBytes))

const isBelow = (key, end) => end.length === 0 || compareBytes(key, end) < 0
const overlapping = (regions, ranges) =>
  regions.filter((one) =>
    ranges.some(({ endKey, startKey }) => isBelow(one.startKey, endKey) && isBelow(startKey, one.endKey))
  )

test("a scan returns exactly the rounded regions that overlap its ranges", async () => {
  let leftOut = 0
  const property = fc.property(
    sorted(fc.oneof(rawBound, txnKey), 1),
    sorted(txnKey, 2),
    fc.nat(4),
    (bounds, keys, limit) => {
      const regions = [EMPTY, ...bounds].map((startKey, at) =>
        metapb.Region.create({ id: at + 1, startKey, endKey: bounds[at] ?? EMPTY })
      )
      const upTo = (found, most) => found.slice(0, most > 0 ? most : undefined)
      const scan = (ranges, most) =>
        Effect.succeed(upTo(overlapping(regions, ranges), most).map((region) => pdpb.Region.create({ region })))
      const scheduler = {
        getAllStores: () => Effect.succeed([{ apiVersion: "DUAL" }]),
        scanRegions: (startKey, endKey, most) => scan([{ startKey, endKey }], most),
        batchScanRegions: scan
      }
      const lookups = lookupsFor(scheduler, { metadata: () => undefined, connection: {} }, undefined, keys)
      const ranges = keys.flatMap((endKey, at) => (at % 2 === 1 ? [{ startKey: keys[at - 1], endKey }] : []))
      const rounded = (some) => some.flatMap((region) => roundedRegion(region) ?? [])
      const expectRegions = (lookup, asked) =>
        expect(Effect.runSync(lookup).map(({ region }) => region)).toEqual(
          upTo(overlapping(rounded(regions), asked), limit)
        )

      expectRegions(lookups.scanRegions(keys[0], keys[1], limit), ranges.slice(0, 1))
      expectRegions(lookups.batchScanRegions(ranges, limit, { containAllKeyRange: false }), ranges)
      if (rounded(overlapping(regions, ranges)).length > overlapping(rounded(regions), ranges).length) leftOut++
    }
  )
  await fc.assert(property, { numRuns: 300 })
  expect(leftOut).toBeGreaterThan(5)
})
