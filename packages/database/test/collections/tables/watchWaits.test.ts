import { expect, test } from "bun:test"
import { TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"

test("a transaction that stays between its phases delays only the watches of its keys, which report that once", async () => {
  const warnings: Array<string> = []
  await using world = await virtualStore({ onWatchWarning: (message) => warnings.push(message) })
  const { run, store } = world
  const seen: Array<string> = []
  const since = await store.snapshot().timestamp()
  const watches = ["a/", "b/"].map(async (prefix) => {
    for await (const _ of store.watch({ prefix, since })) return seen.push(prefix)
  })
  const renewal = Promise.withResolvers<bigint>()
  const slow = store.transaction(
    (tx) => {
      tx.put("a/slow", "1")
      tx.limitCommit({ timestamp: 1n, renew: () => renewal.promise })
      return tx.get("other")
    },
    { isolation: "serializable", timeoutMs: 60_000, attempts: 1 }
  )
  await run(Effect.sleep(10))
  for (const key of ["a/1", "b/1"]) await store.transaction((tx) => tx.put(key, "1"))
  await run(Effect.sleep(1_000))
  expect([seen, warnings]).toEqual([["b/"], []])
  await run(Effect.sleep(8_000))
  expect([seen, warnings]).toEqual([["b/"], [expect.stringContaining("has locked a/slow")]])
  renewal.resolve(TIMESTAMP_MAX)
  await Promise.all([slow, ...watches])
  expect(seen).toEqual(["b/", "a/"])
})
