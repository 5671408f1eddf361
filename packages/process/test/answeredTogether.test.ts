import { expect, test } from "bun:test"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { answeredTogether } from "../src/backup/answeredTogether.ts"

/** The times of the answers to requests that arrive at the given times. */
const answersMs = (flushMs, arrivalsMs) =>
  Effect.gen(function* () {
    const ask = Effect.andThen(answeredTogether(Effect.sleep(flushMs)), Clock.currentTimeMillis)
    const asking = Effect.forEach(arrivalsMs, (ms) => Effect.delay(ask, ms), { concurrency: "unbounded" })
    const fiber = yield* Effect.forkChild(asking)
    yield* TestClock.adjust(10_000)
    return yield* Fiber.join(fiber)
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)

test.each([
  ["a slow flush", 2_000, 2_600],
  ["a flush that ends before the last request arrives", 100, 1_000]
])("no node of a stopping cluster gets its answer before the others, with %s", async (_, flushMs, endMs) => {
  for (const ms of await answersMs(flushMs, [0, 50, 600])) expect(ms).toBeWithin(endMs, endMs + 20)
})
