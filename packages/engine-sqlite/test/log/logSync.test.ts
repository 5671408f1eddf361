/** Syncs of a write-ahead log that overlap. */
import { expect, test } from "bun:test"
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { failureReason, runScoped } from "@reefkv/engine/testing"
import { Effect, Fiber } from "effect"
import { LogSync } from "../../src/journal/LogSync.ts"
import { newPath } from "../temporary.ts"

test("a sync fails if another one failed while it ran, because Linux reports a lost write only once", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      mkdirSync(directory)
      const path = join(directory, "x")
      writeFileSync(path, "")
      const log = new LogSync(path, "syncing")
      const second = yield* Effect.forkChild(log.sync)
      yield* Effect.yieldNow
      expect(log.busy).toBe(true)
      log.fail(Object.assign(new Error("input/output error"), { code: "EIO" }))
      expect(yield* failureReason(Fiber.join(second))).toBe("io")
      expect(yield* failureReason(log.sync)).toBe("io")
      yield* Effect.callback<void>((resume) => log.close(() => resume(Effect.void)))
    })
  ))

test("a caller that arrives during a sync gets the next one, and a close waits for both", () =>
  runScoped(
    Effect.gen(function* () {
      const directory = yield* newPath
      mkdirSync(directory)
      const path = join(directory, "x")
      writeFileSync(path, "")
      const log = new LogSync(path, "syncing")
      const events: Array<string> = []
      for (const written of [1, 2, 3]) {
        log.written = written
        log.start((error) => events.push(error?.message ?? `write ${written}, synced ${log.synced}`))
      }
      log.afterSync(() => events.push("work"))
      yield* Effect.callback<void>((resume) => log.close(() => resume(Effect.void)))
      expect(events).toEqual(["work", "write 1, synced 1", "write 2, synced 3", "write 3, synced 3"])
    })
  ))
