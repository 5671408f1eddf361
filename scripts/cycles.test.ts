import { expect, test } from "bun:test"
import { cyclesOf } from "./cycles.ts"

const cyclesIn = (edges) => cyclesOf(new Map(Object.entries(edges))).map((cycle) => cycle.join(""))

test("two paths to the same node are no cycle", () => {
  expect(cyclesIn({ a: ["b", "c"], b: ["d"], c: ["d"], d: ["outside"] })).toEqual([])
})

test("each cycle is named without the path that leads to it", () => {
  expect(cyclesIn({ a: ["b"], b: ["c"], c: ["d"], d: ["b", "b"], e: ["a", "e"] })).toEqual(["bcdb", "ee"])
})
