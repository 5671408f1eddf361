import { expect, test } from "bun:test"
import { open } from "../../../embedded/src/clients/open.ts"

test("a new store in memory reads without a promise after its process has stood still", async () => {
  await using kv = await open()
  await kv.transaction((tx) => tx.put("a", "1"))
  // Longer than the first window of timestamps of a store with files.
  Bun.sleepSync(250)
  expect(await kv.transaction((tx) => tx.getNow("a"))).toEqual({ value: new TextEncoder().encode("1") })
})

test("getNow of a transaction returns a copy of a stored value, and of its own write", async () => {
  await using kv = await open()
  await kv.transaction((tx) => tx.put("stored", "1"))
  await kv.transaction((tx) => {
    tx.put("written", "1")
    for (const key of ["stored", "written"]) {
      tx.getNow(key)?.value?.fill(0)
      expect(tx.getNow(key)).toEqual({ value: new TextEncoder().encode("1") })
    }
  })
})
