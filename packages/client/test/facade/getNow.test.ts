import { expect, test } from "bun:test"
import { open } from "../../src/index.ts"

test("a new store in memory reads without a promise after its process has stood still", async () => {
  await using kv = await open()
  await kv.transaction((tx) => tx.put("a", "1"))
  // Longer than the first window of timestamps of a store with files.
  Bun.sleepSync(250)
  expect(await kv.transaction((tx) => tx.getNow("a"))).toEqual({ value: new TextEncoder().encode("1") })
})
