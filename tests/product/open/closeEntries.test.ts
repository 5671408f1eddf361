import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { open as openBytes } from "@reefkv/embedded"
import { open } from "../../../packages/reefkv/src/index.ts"

test.each([
  ["the client's close", openBytes, (kv) => kv.close()],
  ["the client's disposal", openBytes, (kv) => kv[Symbol.asyncDispose]()],
  ["db.raw.close beside db.close", open, (db) => Promise.all([db.raw.close(), db.close()])]
])("%s finishes accepted writes and transactions", async (_, openStore, close) => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-close-"))
  using _directory = { [Symbol.dispose]: () => rmSync(directory, { recursive: true }) }
  const store = await openStore(directory)
  const kv = store.raw ?? store
  const puts = ["1", "2", "3"].map((value) => kv.put("k", value))
  const transaction = kv.transaction(async (txn) => {
    await Promise.all(puts)
    txn.put("t", (await txn.getString("t")) ?? "new")
  })
  await Promise.all([...puts, transaction, close(store)])
  await using next = await openBytes(directory)
  expect([await next.getString("k"), await next.snapshot().getString("t")]).toEqual(["3", "new"])
})
