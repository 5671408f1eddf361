/** How long an extra store goes on serving while its scheduler is silent. */
import { expect, test } from "bun:test"
import { Clock, Effect, Fiber, Logger } from "effect"
import { TestClock } from "effect/testing"
import { handOverReplicas } from "../../src/store/handOverReplicas.ts"

test.each([
  ["with replicas waits for a late answer", true, 6_000, 6_000],
  ["with replicas leaves time for its leaders", true, 60_000, 15_000],
  ["without replicas gives up early", false, 60_000, 2_000]
])("a stopping store %s", async (_, hasReplicas, silentMs, expectedMs) => {
  const scheduler = { getStore: () => Effect.delay(Effect.succeed({ canHandOver: false }), silentMs) }
  const stoppedMs = await Effect.gen(function* () {
    const handOver = handOverReplicas(scheduler, 1, 20_000, () => hasReplicas)
    const stopping = yield* Effect.forkChild(Effect.andThen(handOver, Clock.currentTimeMillis))
    yield* TestClock.adjust(20_000)
    return yield* Fiber.join(stopping)
  }).pipe(Effect.provide([TestClock.layer(), Logger.layer([])]), Effect.runPromise)
  expect(stoppedMs).toBe(expectedMs)
})
