import { expect, test } from "bun:test"
import { LinkRate, rateAgeMsMax } from "../../src/store/transport/LinkRate.ts"

/** Pieces of 1,000 bytes. */
const rateOf = (arrivalsMs: ReadonlyArray<number>, sentEveryMs = 0, laterMs = 0) => {
  const rate = new LinkRate()
  for (const [at, arrivedMs] of arrivalsMs.entries()) rate.add(1_000, at * sentEveryMs, arrivedMs)
  return rate.bytesPerMsAt(arrivalsMs.at(-1)! + laterMs)
}

test("three even gaps give the rate, and later ones replace it", () => {
  expect(rateOf([10, 20, 30, 40])).toBe(100)
  expect(rateOf([10, 20, 30, 40, 42, 44, 46])).toBe(500)
  expect(rateOf([10, 20, 30, 40, 90, 140, 190])).toBe(20)
})

test("a pause and the bunch after it leave the rate as it was", () => {
  expect(rateOf([10, 20, 30, 40, 600, 600.25, 600.5, 600.75, 601])).toBe(100)
})

test.each([
  ["two gaps", [10, 20, 30]],
  ["bunches", [400, 400, 800, 800, 1_200, 1_200, 1_600]],
  ["even gaps with a shorter one between them", [10, 11, 12, 12.75, 13.75, 14.75]],
  ["gaps that shrink", [100, 500, 600, 620]],
  ["gaps that grow", [100, 120, 220, 620]]
])("%s give no rate", (_, arrivalsMs) => {
  expect(rateOf(arrivalsMs)).toBe(Number.POSITIVE_INFINITY)
})

test("the pace of a slow sender is not the link's rate", () => {
  expect(rateOf([1, 51, 101, 151, 201], 50)).toBe(Number.POSITIVE_INFINITY)
})

test("a measurement expires", () => {
  expect(rateOf([10, 20, 30, 40], 0, rateAgeMsMax)).toBe(100)
  expect(rateOf([10, 20, 30, 40], 0, rateAgeMsMax + 1)).toBe(Number.POSITIVE_INFINITY)
})
