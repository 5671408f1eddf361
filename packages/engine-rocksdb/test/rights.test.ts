/** RocksDB creates its files with the umask of the process. */
import { expect, test } from "bun:test"
import { chmodSync, readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import { runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { makeRocksdbEngine } from "../src/store.ts"
import { temporaryDirectory } from "./temporary.ts"

test("the files of a store get the mode of its directory", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* temporaryDirectory
      chmodSync(directory, 0o770)
      yield* Effect.scoped(makeRocksdbEngine({ directory }))
      const modes = readdirSync(directory, { recursive: true }).map(
        (name) => statSync(join(directory, name)).mode & 0o777
      )
      expect(new Set(modes)).toEqual(new Set([0o660, 0o770]))
    })
  ))
