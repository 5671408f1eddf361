import { expect, test } from "bun:test"
import { KvError } from "@reefkv/client"
import { Effect, Fiber, Layer } from "effect"
import { TestClock, TestConsole } from "effect/testing"
import { attemptsMax, withRetries } from "../../src/common/withRetries.ts"

/** Runs a call that fails so many times. */
const run = (reason: KvError["reason"], failures: number) =>
  Effect.gen(function* () {
    let calls = 0
    const call = Effect.suspend(() =>
      ++calls > failures ? Effect.void : Effect.fail(new KvError({ reason, message: "no leader" }))
    )
    const fiber = yield* Effect.forkChild(Effect.isSuccess(withRetries(call)))
    yield* TestClock.adjust("1 minute")
    const hasSucceeded = yield* Fiber.join(fiber)
    return { hasSucceeded, calls, printed: yield* TestConsole.errorLines }
  }).pipe(Effect.provide(Layer.merge(TestClock.layer(), TestConsole.layer)), Effect.runPromise)

test("a backup says why it waits", async () => {
  expect(await run("deadline", 1)).toEqual({
    hasSucceeded: true,
    calls: 2,
    printed: ["warning: no leader; attempt 2 of 7 follows"]
  })
})

test("a conflict is repeated without a warning, and a refusal is not repeated", async () => {
  expect(await run("conflict", 2)).toEqual({ hasSucceeded: true, calls: 3, printed: [] })
  expect(await run("refused", 1)).toEqual({ hasSucceeded: false, calls: 1, printed: [] })
})

test("the attempts have a limit", async () => {
  expect(await run("unavailable", attemptsMax)).toMatchObject({ hasSucceeded: false, calls: attemptsMax })
})
