import { expect, test } from "bun:test"
import { CatchUp } from "../../../src/raftstore/state/CatchUp.ts"

test("a replaying peer needs only the entries after its match index, and an unchanged index is not progress", () => {
  const catchUp = new CatchUp(1, 2, 5, { index: 10, startedMs: 0, sentBytes: 0, nowMs: () => 0 })
  expect(catchUp.neededIndex).toBe(10)
  catchUp.onMatch(20, 100, 50, 1_000)
  catchUp.onMatch(20, 100, 50, 2_000)
  expect([catchUp.neededIndex, catchUp.progressMs]).toEqual([20, 1_000])
})
