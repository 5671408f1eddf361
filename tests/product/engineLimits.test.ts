import { expect, test } from "bun:test"
import { Model } from "../../packages/engine/src/plain/Model.ts"
import { defineEngine, engineLimits } from "../../packages/reefkv/src/engine.ts"
import { collection, open, unchecked } from "../../packages/reefkv/src/index.ts"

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
  for (const [reason, shortest, put] of [
    ["invalid-key", 4070, (key: string) => rows.put([key], 1)],
    ["refused", 8166, (key: string) => db.raw.put(key, "1")],
    ["refused", 8166, (key: string) => db.raw.transaction((tx) => tx.put(key, "1"))]
  ] as const) {
    const keys = Array.from({ length: 30 }, (_, i) => "k".repeat(shortest + i))
    const results = await Promise.allSettled(keys.map(put))
    expect([results[0]?.status, results.at(-1)?.status]).toEqual(["fulfilled", "rejected"])
    expect(results.at(-1).reason).toMatchObject({ reason })
  }
  expect(longest).toBe(engineLimits.keyBytesMax)
})
