/** How the time in timestamps behaves after a crash, and after it was raised. */
import { expect, test } from "bun:test"
import { Engine } from "@reefkv/engine"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { composeTimestamp, physicalMsOf } from "@reefkv/wire"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { makeSingleStoreScheduler } from "../../src/singleStore.ts"
import { MemoryDisk, refusalOf, run } from "../support.ts"

const hour = 3_600_000
const startOn = (disk: MemoryDisk) =>
  Effect.provideService(makeSingleStoreScheduler, Engine, makeMemoryEngine({ disk }))

test("after a crash the first timestamp waits for the saved limit, so that it is not ahead of the clock", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const before = yield* startOn(disk)
      yield* TestClock.adjust(hour)
      const last = yield* before.client.timestamp
      disk.crash()
      const after = yield* startOn(disk)
      expect(after.timestampUnsafe()).toBeUndefined()
      const first = yield* Effect.forkChild(Effect.all([after.client.timestamp, Clock.currentTimeMillis]))
      yield* TestClock.adjust(60_000)
      const [ts, answeredMs] = yield* Fiber.join(first)
      expect(ts).toBeGreaterThan(last)
      expect(physicalMsOf(ts)).toBe(answeredMs)
    })
  ))

test("a raised time keeps running, survives a crash, and counts the length of the stop", () =>
  run(
    Effect.gen(function* () {
      const disk = new MemoryDisk()
      const before = yield* startOn(disk)
      const raisedMs = 100 * hour
      yield* before.time.raise(composeTimestamp(raisedMs - 1, 5))
      yield* before.time.raise(composeTimestamp(hour, 0))
      expect(before.time.nowMs()).toBe(raisedMs)
      expect((yield* refusalOf(before.time.raise(2n ** 63n))).reason).toBe("refused")
      disk.crash()
      yield* TestClock.adjust(hour)
      const after = yield* startOn(disk)
      expect(physicalMsOf(yield* after.client.timestamp)).toBe(raisedMs + hour)
    })
  ))
