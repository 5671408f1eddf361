/** An estimate says when it is only a share of the engine's total size. */
import { expect, test } from "bun:test"
import { SizeEstimate, type SizeSource } from "../src/SizeEstimate.ts"

const rows = 100_000
const rowBytes = 100
const key = (n: number) => Uint8Array.of(n >> 16, (n >> 8) & 0xff, n & 0xff)
const firstRowFrom = (start: Uint8Array) =>
  ((start[0] ?? 0) << 16) + ((start[1] ?? 0) << 8) + (start[2] ?? 0) + (start.length > 3 ? 1 : 0)

const source: SizeSource = {
  measure: (cf, start, end, limit) => {
    const first = firstRowFrom(start)
    const left = cf === "write" ? Math.max(0, (end === undefined ? rows : firstRowFrom(end)) - first) : 0
    const keys = Math.min(limit, left)
    return { keys, bytes: keys * rowBytes, last: key(first + keys - 1), complete: keys === left, cost: keys }
  },
  firstKey: (_, start) => key(firstRowFrom(start))
}
const half = { start: key(rows / 2), end: new Uint8Array(0) }
const exact = { bytes: (rows / 2) * rowBytes, keys: rows / 2 }

test("a large range is a guess until its last row has been measured", () => {
  const sizes = new SizeEstimate(source, 3 * rows * rowBytes)
  const estimates = Array.from({ length: 50 }, () => sizes.estimate(half))
  const guesses = estimates.findIndex(({ isGuess }) => isGuess !== true)
  expect(guesses).toBeGreaterThan(1)
  expect(estimates.slice(guesses)).toEqual(Array(50 - guesses).fill(exact))
})

test("a small range of a large store is measured at once", () => {
  const sizes = new SizeEstimate(source, 3 * rows * rowBytes)
  expect(sizes.estimate({ start: key(10), end: key(20) })).toEqual({ bytes: 10 * rowBytes, keys: 10 })
})

test("the engine's totals replace the guess", () => {
  const totals: SizeSource["totals"] = (cf) => (cf === "write" ? exact : { bytes: 0, keys: 0 })
  expect(new SizeEstimate({ ...source, totals }, 3 * rows * rowBytes).estimate(half)).toEqual(exact)
})

test.each([0, 1])("a guess stays one when the buckets are merged in pairs (%d more buckets before it)", (shift) => {
  // Each row fills a bucket, so that measuring the rows before `unmeasured` exceeds the number of buckets.
  const large: SizeSource = {
    ...source,
    measure: (cf, start, end) => ({ ...source.measure(cf, start, end, 1), bytes: 2 ** 16, cost: 0 })
  }
  let isMeasuring = true
  const sizes = new SizeEstimate(
    { ...source, measure: (...args) => (isMeasuring ? large : source).measure(...args) },
    3 * rows * rowBytes
  )
  const unmeasured = key(66_000 + shift)
  sizes.estimate({ start: new Uint8Array(0), end: unmeasured })
  isMeasuring = false
  expect(sizes.estimate({ start: new Uint8Array(0), end: new Uint8Array(0) }).isGuess).toBe(true)
})
