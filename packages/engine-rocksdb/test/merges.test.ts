/** What keeps the merges of files from slowing down requests. */
import { expect, test } from "bun:test"
import { readdirSync, readFileSync } from "node:fs"
import { getPriority } from "node:os"
import { WriteBatch } from "@reefkv/engine"
import { bytes, runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { makeRocksdbEngine } from "../src/store.ts"
import { newPath } from "./temporary.ts"

test("the engine prefers a later sync while that would write a small file", () =>
  runScoped(
    Effect.gen(function* () {
      const engine = yield* makeRocksdbEngine({ directory: yield* newPath, writeBufferBytes: 1_000_000 })
      const write = (length: number) =>
        engine.write(new WriteBatch().put("default", bytes(1), new Uint8Array(length)), { sync: false })
      const seen = [engine.prefersLaterSync?.()]
      for (const step of [write(500_000), write(400_000), engine.sync, write(1)]) {
        yield* step
        seen.push(engine.prefersLaterSync?.())
      }
      expect(seen).toEqual([false, true, false, false, true])
    })
  ))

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
