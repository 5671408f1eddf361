import { expect, spyOn, test } from "bun:test"
import { SortedIds } from "../../../src/txn/buffer/SortedIds.ts"

const idsOf = (count: number) => Array.from({ length: count }, (_, i) => `${10_000 + i}`)

test.each([0, 1, 512, 513, 1_024])("a set that begins with %d ids stays in order when it grows", (count) => {
  const ids = new SortedIds(idsOf(count).reverse())
  for (const id of ["2", "0", "10000"]) ids.add(id)
  expect(ids.between("", "9", Number.POSITIVE_INFINITY)).toEqual(["0", ...idsOf(Math.max(1, count)), "2"])
})

test("an insert moves no more than a chunk of ids, however many there are", () => {
  const [ids, descending] = [new SortedIds(), idsOf(2_000).reverse()]
  for (const id of descending) ids.add(id)
  const splice = spyOn(Array.prototype, "splice")
  try {
    ids.add("0")
    expect(splice.mock.contexts[0].length).toBeLessThanOrEqual(512)
  } finally {
    splice.mockRestore()
  }
})
