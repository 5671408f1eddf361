import { expect, test } from "bun:test"
import { rankOf } from "../../src/handover/requests.ts"

test("a database that found a longer log ranks higher, even if its clock is behind", () => {
  const inOrderOfOpening = [rankOf(9, 5_000, 0.9), rankOf(10, 900, 0.5), rankOf(10, 1_000, 0.1)]
  expect(inOrderOfOpening.toSorted()).toEqual(inOrderOfOpening)
})
