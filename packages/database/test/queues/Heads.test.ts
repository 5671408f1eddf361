import { expect, test } from "bun:test"
import { laneStep, priorityStep } from "../../src/format/lanes.ts"
import { keyAt } from "../../src/queues/stored/keyOrder.ts"
import { Heads } from "../../src/queues/taking/Heads.ts"

test("with more groups than there is room for, each one has a turn again and again", async () => {
  const groups = 16_400
  // Each lane is longer than a page.
  const keys = async ([, from], _to, limit: number) =>
    from > groups * laneStep ? [] : Array(limit).fill(keyAt(Math.max(from, laneStep)))
  const heads = new Heads()
  const turns = Array(groups).fill(0)
  heads.beginFullScan()
  for (let take = 0, lane = 0; take < 3 * groups; take++) {
    await heads.continueFullScan({ keys })
    lane = heads.next(lane + laneStep)
    if (lane >= priorityStep) lane = heads.next(0)
    turns[lane / laneStep - 1] += 1
    heads.advance(lane, keyAt(lane), false)
  }
  expect(turns.filter((count) => count < 2)).toEqual([])
})
