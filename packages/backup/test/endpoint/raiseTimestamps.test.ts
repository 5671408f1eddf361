import { expect, test } from "bun:test"
import { composeTimestamp } from "@reefkv/wire"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { raiseTimestamps } from "../../src/endpoint/raiseTimestamps.ts"

test.each([
  ["advances is waited for", 1, 0],
  ["stands still is moved after a second", 0, 1]
])("a target that is slightly behind and whose time %s", async (_, rate, expectedSteps) => {
  let steps = 0
  const timestamp = Effect.clockWith((clock) =>
    Effect.sync(() => composeTimestamp(rate * clock.currentTimeMillisUnsafe() + 1_000 * steps, 0))
  )
  const schedulers = [{ raiseTimestamps: () => Effect.sync(() => ++steps > 0) }]
  const target = { timestamp, schedulers, isShared: Effect.succeed(false) }
  const story = Effect.gen(function* () {
    const raising = yield* Effect.forkChild(raiseTimestamps(target, composeTimestamp(300, 0)))
    yield* TestClock.adjust(1_000)
    expect([raising.pollUnsafe()?._tag, steps]).toEqual(["Success", expectedSteps])
    yield* Fiber.join(raising)
  })
  await Effect.runPromise(Effect.provide(story, TestClock.layer()))
})
