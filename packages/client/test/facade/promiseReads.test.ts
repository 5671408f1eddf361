import { expect, test } from "bun:test"
import { open } from "../../../embedded/src/clients/open.ts"
import { valueAtOnce } from "../reads.ts"

test("a new store in memory reads without a promise after its process has stood still", async () => {
  await using kv = await open()
  await kv.transaction((tx) => tx.put("a", "1"))
  // Longer than the first window of timestamps of a store with files.
  Bun.sleepSync(250)
  expect(valueAtOnce(kv.snapshot(), "a")).toEqual({ value: new TextEncoder().encode("1") })
})

test("get of a transaction returns a copy of a stored value, and of its own write", async () => {
  await using kv = await open()
  await kv.transaction((tx) => tx.put("stored", "1"))
  await kv.transaction(async (tx) => {
    tx.put("written", "1")
    for (const key of ["stored", "written"]) {
      ;(await tx.get(key)).fill(0)
      expect(await tx.getString(key)).toBe("1")
    }
  })
})
