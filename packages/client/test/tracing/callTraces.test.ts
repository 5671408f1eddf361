import { expect, test } from "bun:test"
import { traceHeaders } from "@reefkv/rpc"
import { Clock, Effect, Random, Tracer } from "effect"
import { TestClock } from "effect/testing"
import { makeNetworkClient } from "../../src/clients/networkClient.ts"
import { CallTraces, tracesPerSecondMax } from "../../src/tracing/CallTraces.ts"

const makeTraces = (ratio: number) =>
  Effect.gen(function* () {
    const tracer = Tracer.make({ span: (options) => new Tracer.NativeSpan(options) })
    return new CallTraces(tracer, ratio, yield* Clock.Clock, yield* Random.Random)
  })
const begun = (traces: CallTraces) => Array.from({ length: 1_000 }, () => traces.begin("rawGet")).filter(Boolean).length

test("a share of the calls is traced, and at most a bounded number each second", () =>
  Effect.gen(function* () {
    expect(begun(yield* makeTraces(0))).toBe(0)
    const some = begun(yield* makeTraces(0.05))
    expect(some).toBeGreaterThan(20)
    expect(some).toBeLessThan(tracesPerSecondMax)
    const all = yield* makeTraces(1)
    expect(begun(all)).toBe(tracesPerSecondMax)
    yield* TestClock.adjust(1_000)
    expect(begun(all)).toBe(tracesPerSecondMax)
  }).pipe(Random.withSeed("traces"), Effect.provide(TestClock.layer()), Effect.runPromise))

test("a span is passed on as W3C's traceparent", () =>
  Effect.gen(function* () {
    const span = (yield* makeTraces(1)).begin("rawPut")!
    expect(traceHeaders(span).traceparent).toMatch(/^00-[0-9a-f]{32}-[0-9a-f]{16}-01$/)
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise))

test("wrong options are named before the client connects", async () => {
  const url = "http://127.0.0.1:4318/v1/traces"
  const connect = (options: object) =>
    Effect.runPromise(Effect.scoped(makeNetworkClient({ endpoints: "127.0.0.1:1", ...options })))
  await expect(connect({ tracing: { url: "nowhere" } })).rejects.toThrow("tracing.url must be a URL")
  await expect(connect({ tracing: { url, ratio: 2 } })).rejects.toThrow("tracing.ratio must be between 0 and 1")
})
