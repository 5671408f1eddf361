/** The library uses blob files only on request. The samples in tests/product/releases have those of earlier releases. */
import { expect, test } from "bun:test"
import { readdirSync } from "node:fs"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { makeRocksdbEngine } from "../src/store.ts"
import { temporaryDirectory } from "./temporary.ts"

test.each([
  [2_000, 0],
  [2_048, 1]
])("a value of %d bytes makes %d blob files, and is read after a restart", (length, blobFiles) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      const value = new Uint8Array(length).fill(7)
      const batch = new WriteBatch().put("default", bytes(1), value)
      yield* Effect.scoped(
        Effect.flatMap(makeRocksdbEngine({ directory }), (engine) => engine.write(batch, { sync: true }))
      )
      expect(readdirSync(join(directory, "data")).filter((name) => name.endsWith(".blob"))).toHaveLength(blobFiles)
      expect((yield* makeRocksdbEngine({ directory })).latest.get("default", bytes(1))).toEqual(value)
    })
  )
)
