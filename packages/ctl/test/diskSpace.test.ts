import { expect, test } from "bun:test"
import { leastFreeText } from "../src/diskSpace.ts"

const store = (id: number, available: string, capacity: string, state_name = "Up") => ({
  store: { id, state_name },
  status: { available, capacity }
})

test("the free space of three stores on one disk is not added up", () => {
  const stores = [5, 1, 4].map((id) => store(id, "70GiB", "252GiB"))
  expect(leastFreeText(stores)).toBe("store 1 has the least space: 70 GiB of 252 GiB free")
})

test("a full disk is the least, but a removed store and a store without a disk are not", () => {
  const others = [store(1, "0B", "0B"), store(2, "0B", "1TiB", "Tombstone")]
  expect(leastFreeText(others)).toBeUndefined()
  const stores = [...others, store(3, "900MiB", "1GiB"), store(4, "0B", "2TiB")]
  expect(leastFreeText(stores)).toBe("store 4 has the least space: 0 B of 2 TiB free")
})
