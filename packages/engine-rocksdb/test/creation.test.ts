/** A directory lacks its marker file if a crash interrupted its creation, or if the store has lost that file. */
import { expect, test } from "bun:test"
import { readdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import { WriteBatch } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { makeRocksdbStore } from "../src/store.ts"
import { newPath } from "./temporary.ts"

test.each([
  ["a creation that has ended before RocksDB's OPTIONS file starts again", /^engine$|pair$|OPTIONS|\.sst$/, undefined],
  ["a store without its marker keeps its rows", /^engine$|pair$/, 2]
])("%s", (_, missing, value) =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      const open = makeRocksdbStore({ directory })
      const batch = new WriteBatch().put("default", bytes(1), bytes(2))
      yield* Effect.scoped(Effect.flatMap(open, ({ engine }) => engine.write(batch, { sync: true })))
      for (const name of readdirSync(directory, { recursive: true, encoding: "utf8" })) {
        if (missing.test(name)) rmSync(join(directory, name))
      }
      expect((yield* open).engine.latest.get("default", bytes(1))?.[0]).toBe(value)
    })
  )
)
