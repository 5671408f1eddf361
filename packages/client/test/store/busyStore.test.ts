import { expect, test } from "bun:test"
import { Clock, Effect, FiberSet } from "effect"
import { TestClock } from "effect/testing"
import { Detours } from "../../src/store/Detours.ts"

test.each([
  ["a busy store that answers in time only for a moment gets no detour", (ms) => ms >= 500 && ms < 550, []],
  ["a store behind a broken link gets its detour without a further wait", (_, via) => via !== undefined, [1]]
])("%s", (_, isInTime, expected) =>
  Effect.gen(function* () {
    const abandoned = []
    const detours = new Detours({
      fork: yield* FiberSet.makeRuntime(),
      storeIds: () => [1, 2],
      onDetour: (storeId) => abandoned.push(storeId),
      answers: (_, via) =>
        Effect.flatMap(Clock.currentTimeMillis, (ms) =>
          isInTime(ms, via) ? Effect.as(Effect.sleep(100), true) : Effect.as(Effect.sleep(500), false)
        )
    })
    detours.check(1)
    yield* TestClock.adjust(1_100)
    expect(abandoned).toEqual(expected)
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)
)
