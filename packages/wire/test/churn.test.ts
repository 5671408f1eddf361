import { expect, spyOn, test } from "bun:test"
import { ChurnMap, ChurnSet, deletionsMin } from "../src/churn.ts"

test("entries and their order outlast the moves to new collections", () => {
  const [map, set] = [new ChurnMap<number, number>(), new ChurnSet<number>()]
  const deletes = [spyOn(Map.prototype, "delete"), spyOn(Set.prototype, "delete")]
  const count = 4 * deletionsMin
  for (let i = 0; i <= count + 2; i++) {
    map.set(i, -i)
    set.add(i)
    if (i < 3) continue
    map.delete(i - 1)
    set.delete(i - 1)
  }
  const collections = deletes.map((spy) => new Set(spy.mock.contexts).size)
  for (const spy of deletes) spy.mockRestore()
  expect(collections).toEqual([4, 4])
  expect(set.values()).toEqual([0, 1, count + 2])
  expect(map.values()).toEqual([-0, -1, -count - 2])
  expect([map.delete(2), set.delete(2), map.get(1), set.has(1)]).toEqual([false, false, -1, true])
})
