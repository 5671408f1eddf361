import { expect, test } from "bun:test"
import * as fc from "fast-check"
import { absent, RowCache } from "../../src/cache/RowCache.ts"

const keyOf = (n: number): Uint8Array => new TextEncoder().encode(`user${n}`)

test("a row in the cache is the one that was added after the last write of its key", async () => {
  const step = fc.record({
    what: fc.nat(100),
    cf: fc.constantFrom("default", "write"),
    n: fc.nat(20),
    length: fc.oneof(fc.constantFrom(-1, 0, 9_000, 70_000), fc.nat(300))
  })
  let hits = 0
  await fc.assert(
    fc.property(
      fc.constantFrom(0, 700, 4_000, 100_000),
      fc.array(step, { minLength: 500, maxLength: 500 }),
      (size, steps) => {
        const cache = new RowCache(size)
        const added = { default: new Map<number, Uint8Array>(), write: new Map<number, Uint8Array>() }
        for (const [i, { cf, length, n, what }] of steps.entries()) {
          const key = keyOf(n)
          const found = cache.get(cf, key)
          if (found === undefined) {
            const value = length < 0 ? absent : new Uint8Array(length).fill(i)
            cache.add(cf, key, value)
            added[cf].set(n, value)
          } else {
            hits++
            expect([added[cf].get(n), added[cf].get(n) === absent]).toEqual([found, found === absent])
          }
          if (what === 50) {
            cache.onWrite({ type: "deleteFrom", cf, start: keyOf(0) })
            added[cf].clear()
          } else if (what < 20) {
            cache.onWrite({ type: "delete", cf, key })
            added[cf].delete(n)
          }
        }
      }
    ),
    { numRuns: 60 }
  )
  expect(hits).toBeGreaterThan(3_000)
})

test("a full cache has nearly all of the newest rows, and none of the old ones", () => {
  const cache = new RowCache(1024 * 1024)
  for (let n = 0; n < 20_000; n++) cache.add("default", keyOf(n), new Uint8Array(256))
  const known = (from: number, length: number) =>
    Array.from({ length }, (_, i) => cache.get("default", keyOf(from + i))).filter((value) => value !== undefined)
      .length
  expect(known(0, 16_000)).toBe(0)
  expect(known(17_000, 3_000)).toBeGreaterThan(2_850)
})
