import { expect, test } from "bun:test"
import { Model } from "../../engine/src/plain/Model.ts"
import { defineEngine, engineLimits } from "../src/engine.ts"
import { collection, open, unchecked } from "../src/index.ts"

test("the longest key that a store writes is that of engineLimits", async () => {
  let longest = 0
  const engine = defineEngine({
    kind: "measuring",
    durable: false,
    open: () => {
      let model = new Model()
      return {
        get: (key) => model.get(key),
        scan: (range) => model.scan(range),
        snapshot: () => model,
        write: (changes) => {
          model = model.after(changes)
          for (const change of changes) if (change.type === "put") longest = Math.max(longest, change.key.length)
        },
        sync: () => {},
        close: () => {}
      }
    }
  })
  await using db = await open(":memory:", { engine })
  const rows = db.in(collection("rows", { key: [String], value: unchecked<number>() }))
  const keys = Array.from({ length: 30 }, (_, i) => "k".repeat(4070 + i))
  for (const [reason, put] of [
    ["invalid-key", (key: string) => rows.put([key], 1)],
    ["refused", (key: string) => db.raw.put(key, "1")]
  ] as const) {
    const results = await Promise.allSettled(keys.map(put))
    expect([results[0]?.status, results.at(-1)?.status]).toEqual(["fulfilled", "rejected"])
    expect(results.at(-1).reason).toMatchObject({ reason })
  }
  expect(longest).toBe(engineLimits.keyBytesMax)
})
