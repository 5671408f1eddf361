import { expect, test } from "bun:test"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { settle } from "../src/report.ts"

/** One region whose replicas change every 10 s until `changesMs`, and that has all three from `completeMs` on. */
const settleWith = (changesMs: number, completeMs: number) =>
  Effect.gen(function* () {
    const regionAt = (nowMs: number) => ({
      id: 1,
      epoch: { version: 1, confVer: Math.floor(Math.min(nowMs, changesMs) / 10_000) },
      leader: {},
      peers: Array.from({ length: nowMs < completeMs ? 1 : 3 }, () => ({ role: 0 }))
    })
    const client = {
      regions: () => Effect.map(Clock.currentTimeMillis, (nowMs) => [regionAt(nowMs)]),
      stores: () => Effect.succeed([])
    }
    const fiber = yield* Effect.forkChild(Effect.all([settle(client, 3), Clock.currentTimeMillis]))
    yield* TestClock.adjust("5 minutes")
    const [{ settled }, endMs] = yield* Fiber.join(fiber)
    return { settled, seconds: endMs / 1_000 }
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)

test("the report waits for replicas that a slow machine is still moving", async () => {
  expect(await settleWith(60_000, 60_000)).toEqual({ settled: true, seconds: 61 })
})

test("the report does not wait long for a move that is stuck, or for moves that never end", async () => {
  expect(await settleWith(10_000, Infinity)).toEqual({ settled: false, seconds: 40 })
  expect(await settleWith(Infinity, Infinity)).toEqual({ settled: false, seconds: 180 })
})
