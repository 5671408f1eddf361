import { expect, test } from "bun:test"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { EngineError } from "../src/EngineError.ts"
import { verifyRows } from "../src/verifyRows.ts"

test.each([
  ["Too many open files", 2, 3, true],
  ["Too many open files", 1_000, 121, false],
  ["Input/output error", 2, 1, false]
])("a background check that meets %p %d times makes %d attempts", async (message, failures, attempts, passes) => {
  let calls = 0
  const verify = () =>
    calls++ < failures ? Effect.fail(new EngineError({ reason: "io", message })) : Effect.succeed({ found: [] })
  const check = Effect.isSuccess(verifyRows({ digests: { verify } }, { families: ["write"], inBackground: true }))
  const run = Effect.flatMap(Effect.forkChild(check), (fiber) =>
    Effect.andThen(TestClock.adjust("1 hour"), Fiber.join(fiber))
  )
  expect([await Effect.runPromise(Effect.provide(run, TestClock.layer())), calls]).toEqual([passes, attempts])
})
