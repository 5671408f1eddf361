/** RocksDB's background merges of files must not slow down requests. */
import { expect, test } from "bun:test"
import { readdirSync, readFileSync } from "node:fs"
import { getPriority } from "node:os"
import { runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { makeRocksdbEngine } from "../src/store.ts"
import { newPath } from "./temporary.ts"

test.skipIf(process.platform !== "linux")(
  "threads that merge files have a low priority, and the caller keeps its own",
  () =>
    runScoped(
      Effect.gen(function* () {
        const own = getPriority()
        yield* makeRocksdbEngine({ directory: yield* newPath })
        const lowered = readdirSync("/proc/self/task").flatMap((id) => {
          try {
            return getPriority(Number(id)) >= 10 ? [readFileSync(`/proc/self/task/${id}/comm`, "utf8").trim()] : []
          } catch {
            // The thread has ended.
            return []
          }
        })
        expect(lowered).toContain("rocksdb:low")
        expect(getPriority()).toBe(own)
      })
    )
)
