import { expect, test } from "bun:test"
import { kvrpcpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { StoreHealth } from "../../src/store/tikv/StoreHealth.ts"
import { makeStore, run, STORE_ID } from "../support/store.ts"

/** One turn of `elapsedMs`, and then turns in time until the window is over. */
const windowWith = (health: StoreHealth, startMs: number, elapsedMs: number): number => {
  let nowMs = startMs + elapsedMs
  health.onProbe(elapsedMs, nowMs)
  for (; nowMs < startMs + 10_000; nowMs += 250) health.onProbe(250, nowMs)
  return startMs + 10_000
}

test("the slow score rises with late turns, up to 100, and falls in five minutes without any", () => {
  const health = new StoreHealth(1, 5)
  let nowMs = windowWith(health, 0, 250)
  expect(health.slowScore).toBe(1)
  nowMs = windowWith(health, nowMs, 900)
  expect(health.slowScore).toBeGreaterThan(1.5)
  for (let window = 0; window < 12; window++) nowMs = windowWith(health, nowMs, 5_000)
  expect(health.slowScore).toBe(100)
  for (let window = 0; window < 31; window++) nowMs = windowWith(health, nowMs, 250)
  expect(health.slowScore).toBe(1)
  expect([health.feedback().feedbackSeqNo, health.feedback().feedbackSeqNo]).toEqual([5, 6])
})

test("GetHealthFeedback names the store and its score", () =>
  run(
    Effect.gen(function* () {
      const { channel } = yield* makeStore()
      const request = kvrpcpb.GetHealthFeedbackRequest.create()
      const { healthFeedback } = yield* channel.unary(services.Tikv.methods.GetHealthFeedback, request)
      expect(healthFeedback).toMatchObject({ storeId: STORE_ID, slowScore: 1 })
      expect(healthFeedback?.feedbackSeqNo).toBeGreaterThan(0)
    })
  ))
