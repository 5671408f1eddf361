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

// The node that has the first answer stops. If it is the leader, an answer that is due a millisecond later is never sent.
test.each([
  ["the first request ends last", () => Effect.sleep(103), 1_000],
  ["the last request ends last", () => Effect.sleep(1_203), 1_810],
  ["the flushes run one after the other", () => inTurn(2_001), 6_003]
])("all answers are given in the same millisecond if %s", async (_, flush, endMs) => {
  expect(await answersMs(flush(), [0, 51, 607])).toEqual([endMs, endMs, endMs])
})

test("the requests of a later stop are answered together too", async () => {
  const answers = await answersMs(Effect.sleep(103), [0, 51, 1_002, 1_053])
  expect(answers).toEqual([1_000, 1_000, 2_002, 2_002])
})

test("no other task runs between the answers", async () => {
  const order = []
  const ask = Effect.map(answeredTogether(Effect.sleep(20), 8_000), () => {
    order.push("answer")
    queueMicrotask(() => order.push("task"))
  })
  await Effect.gen(function* () {
    const fiber = yield* Effect.forkChild(Effect.all([ask, ask, ask], { concurrency: "unbounded" }))
    yield* TestClock.adjust(20_000)
    yield* Fiber.join(fiber)
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)
  expect(order).toEqual(["answer", "answer", "answer", "task", "task", "task"])
})
