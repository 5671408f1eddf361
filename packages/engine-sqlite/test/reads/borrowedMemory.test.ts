import { expect, test } from "bun:test"
import { WriteBatch } from "@reefkv/engine"
import { runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { keyOf, putRows, withEngine } from "../digestFiles.ts"
import { temporaryDirectory } from "../temporary.ts"

const keys = Array.from({ length: 20 }, (_, n) => keyOf(n))

const use = function* (engine) {
  const batch = new WriteBatch()
  for (const key of keys) batch.put("write", Buffer.concat([key, Buffer.alloc(8)]), Buffer.alloc(5_000, "P"))
  yield* engine.write(batch, { sync: false })
  yield* putRows(engine, "raw", 0, 10_000, "a short value")
  yield* engine.flush
  const { latest } = engine
  const cached = () => keys.filter((key) => latest.firstVersion(key, () => ({ bytes: 0 })) !== undefined).length
  for (let round = 0; round < 2; round++) latest.firstVersions(keys)
  expect(cached()).toBe(20)
  for (let n = 0; n < 10_000; n += 50) latest.get("raw", keyOf(n))
  // The versions' own share holds nine of them.
  expect(cached()).toBeWithin(1, 11)
}

test("the cache of versions borrows the memory that blocks leave unused, and gives it back", () =>
  runScoped(
    Effect.flatMap(temporaryDirectory, (directory) =>
      withEngine(directory, use, { versionCacheBytes: 60_000, blockCacheBytes: 120_000 })
    )
  ))
