import { expect, test } from "bun:test"
import { Clock, Effect, Fiber, Semaphore } from "effect"
import { TestClock } from "effect/testing"
import { answeredTogether } from "../../src/backup/answeredTogether.ts"

/** The times of the answers to requests that arrive at the given times. */
const answersMs = (flush, arrivalsMs) =>
  Effect.gen(function* () {
    const ask = Effect.andThen(answeredTogether(flush, 8_000), Clock.currentTimeMillis)
    const asking = Effect.forEach(arrivalsMs, (ms) => Effect.delay(ask, ms), { concurrency: "unbounded" })
    const fiber = yield* Effect.forkChild(asking)
    yield* TestClock.adjust(20_000)
    return yield* Fiber.join(fiber)
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)

test.each([
  ["a slow flush", 2_000, 2_600],
  ["a flush that ends before the last request arrives", 100, 1_000]
])("no node of a stopping cluster gets its answer before the others, with %s", async (_, flushMs, endMs) => {
  for (const ms of await answersMs(Effect.sleep(flushMs), [0, 50, 600])) expect(ms).toBeWithin(endMs, endMs + 20)
})

const inTurn = (flushMs) => Semaphore.makeUnsafe(1).withPermits(1)(Effect.sleep(flushMs))

test("slow flushes that run one after the other are answered together", async () => {
  for (const ms of await answersMs(inTurn(2_000), [0, 50, 600])) expect(ms).toBeWithin(6_000, 6_020)
})

test("a request does not wait for others until its sender gives up", async () => {
  expect(await answersMs(inTurn(3_000), [0, 50, 600])).toEqual([8_000, 8_050, 9_000])
})
