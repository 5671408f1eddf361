import { expect, test } from "bun:test"
import { schedulerEventLine, storeEventLine } from "../../src/events/eventLine.ts"

const asked = (cause, splitKeys = [Buffer.from("m")]) =>
  storeEventLine({ type: "SplitAsked", storeId: 1, regionId: 2, version: 1, cause, splitKeys })

test.each([
  [{ type: "size", measured: 2048, limit: 1536 }, "is too large (2KiB, limit 1.5KiB)"],
  [{ type: "size", measured: 1000, limit: 1024 }, "is almost too large (1000B, limit 1KiB)"],
  [{ type: "keys", measured: 12, limit: 10 }, "has too many keys (12, limit 10)"],
  [{ type: "client" }, "has a request from a client"],
  [{ type: "scheduler" }, "has a request from the scheduler"]
])("the default log has the cause of a split: %j", (cause, text) => {
  expect(asked(cause)).toEqual({ level: "info", text: `region 2 ${text}, and asks for ids to split at m` })
})

test("the scheduler says that the load causes a split", () => {
  const event = { type: "OperatorStarted", desc: "split-hot-region", regionId: 2, steps: ["split at 1 key"] }
  expect(schedulerEventLine(event).text).toEndWith("split at 1 key, because of the region's load")
})

test("the lines of a split at many long keys are short", () => {
  const regions = Array.from({ length: 1_000 }, (_, id) => ({ id, startKey: Buffer.from("k".repeat(99)) }))
  const keys = regions.map(({ startKey }) => startKey)
  expect(asked({ type: "client" }, keys).text.length).toBeLessThan(120)
  expect(storeEventLine({ type: "SplitApplied", storeId: 1, regionId: 2, regions }).text.length).toBeLessThan(120)
})

test("a stopping store logs the words that scripts for earlier releases wait for", () => {
  const stopping = (leaders: number) => storeEventLine({ type: "StoreStopping", storeId: 1, leaders }).text
  expect(stopping(2)).toBe("store 1 is stopping and transfers 2 leaders")
  expect(stopping(1)).toBe("store 1 is stopping and transfers 1 leader")
})

test("a shortened line counts the ids and keys that it leaves out", () => {
  const regions = Array.from({ length: 12 }, (_, id) => ({ id, startKey: Buffer.from(`k${id}`) }))
  expect(storeEventLine({ type: "SplitApplied", storeId: 1, regionId: 2, regions }).text).toBe(
    "region 2 split into 0, 1, 2, 3, 4, 5, 6, 7, 8, 9 and 2 more at k1 and 10 more keys"
  )
})
