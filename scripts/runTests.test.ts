import { expect, test } from "bun:test"
import { parseTimeScale } from "../packages/node/src/testing/deadlines.ts"
import { lowestPriority, lowPriority, timeScaleAt } from "./runTests.ts"

test.each([
  [1, [1, 5, 15]],
  [3, [3, 15, 45]],
  [100, [100, 100, 100]]
])("with TEST_TIME_SCALE=%d, a lower priority gets longer deadlines, up to the limit", (machineScale, expected) => {
  const scales = [undefined, lowPriority, lowestPriority].map((priority) => timeScaleAt(priority, machineScale))
  expect(scales.map((scale) => parseTimeScale(`${scale}`))).toEqual(expected)
})
