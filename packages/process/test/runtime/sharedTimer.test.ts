import { expect, test } from "bun:test"
import { Idleness } from "@reefkv/engine/internal"
import { nextPeriod, periodically } from "@reefkv/wire/internal/Periods"
import { Clock, Duration, Effect, Fiber, Layer } from "effect"
import { TestClock } from "effect/testing"
import { keepMemoryTarget } from "../../src/runtime/memoryTarget.ts"
import { layerSharedTimer } from "../../src/runtime/sharedTimer.ts"

const run = (program) =>
  Effect.gen(program).pipe(
    Effect.scoped,
    Effect.provide(layerSharedTimer()),
    Effect.provide(TestClock.layer()),
    Effect.runPromise
  )

const wait = Effect.fnUntraced(function* (ms: number) {
  for (let passedMs = 0; passedMs < ms; passedMs += 10) yield* Effect.andThen(Effect.yieldNow, TestClock.adjust(10))
})

const startTask = Effect.fnUntraced(function* (periodMs: number, workMs = 0) {
  const times: Array<number> = []
  const task = Effect.gen(function* () {
    yield* nextPeriod(periodMs)
    times.push(yield* Clock.currentTimeMillis)
    if (workMs > 0) yield* Effect.sleep(workMs)
  })
  return { times, fiber: yield* Effect.forkScoped(periodically(task)) }
})

test("tasks get in step and keep their periods, until they are interrupted", () =>
  run(function* () {
    yield* wait(30)
    const [tick, call, slow, odd] = yield* Effect.all([
      startTask(100),
      startTask(500, 20),
      startTask(500, 450),
      startTask(750)
    ])
    yield* wait(300)
    yield* Fiber.interrupt(tick.fiber)
    yield* wait(1_300)
    expect(tick.times).toEqual([100, 200, 300])
    expect(call.times).toEqual([400, 900, 1_400])
    expect(slow.times).toEqual([400, 1_400])
    expect(odd.times).toEqual([780, 1_530])
  }))

test.each([
  ["an idle", 0, 10],
  ["a busy", 40, 20]
])("%s process with %d ms of work checks its memory %d times a second", (_, workMs, expected) =>
  run(function* () {
    let looks = 0
    const heap = { residentBytes: () => ++looks, cpuMs: () => looks * workMs }
    yield* keepMemoryTarget(0, heap, {})
    yield* wait(200)
    const before = looks
    yield* wait(1_000)
    expect(looks - before).toBe(expected)
  })
)

/** Runs a task under a timer that fires `lateMs(timeMs)` late. Returns the times between its runs. */
const gapsOf = (pause, lateMs: (timeMs: number) => number) =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const sleep = (duration) =>
      clock.sleep(Duration.sum(duration, Duration.millis(lateMs(clock.currentTimeMillisUnsafe()))))
    const timer = yield* Effect.provideService(Layer.build(layerSharedTimer()), Clock.Clock, { ...clock, sleep })
    const times: Array<number> = []
    const task = Effect.map(pause, () => times.push(clock.currentTimeMillisUnsafe()))
    yield* Effect.forkScoped(Effect.provideContext(periodically(task), timer))
    yield* wait(4_000)
    return times.slice(1).map((time, i) => time - times[i])
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)

const tickOf = (ms: number) => Effect.withFiber((fiber) => fiber.getRef(Idleness).pause(ms))

test.each([
  ["a task", nextPeriod(500)],
  ["a Raft tick", tickOf(500)]
])("the delays of late steps do not add up in the period of %s", async (_, pause) => {
  expect(new Set(await gapsOf(pause, () => 300))).toEqual(new Set([800]))
})

test.each([100, 200, 500])("Raft ticks of %d ms do not come faster after late steps", async (tickMs) => {
  for (const untilMs of [300, 700, 1_100]) {
    const gaps = await gapsOf(tickOf(tickMs), (timeMs) => (timeMs < untilMs ? 300 : 0))
    expect(Math.min(...gaps)).toBe(tickMs)
  }
})

test("a task that throws does not stop the others", () =>
  run(function* () {
    yield* Effect.forkScoped(periodically(Effect.map(nextPeriod(100), () => JSON.parse("{"))))
    const { times } = yield* startTask(100)
    yield* wait(1_000)
    expect(times.length).toBeGreaterThanOrEqual(9)
  }))

test.each([
  [30, 70],
  [90, 50]
])("after a step of %d ms the timer sleeps for %d ms", (workMs, expectedMs) =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const sleeps: Array<number> = []
    let workedMs = 0
    const timer = yield* Effect.provideService(Layer.build(layerSharedTimer()), Clock.Clock, {
      ...clock,
      monotonicTimeNanosUnsafe: () => clock.monotonicTimeNanosUnsafe() + BigInt(workedMs * 1e6),
      sleep: (duration) => {
        sleeps.push(Duration.toMillis(duration))
        return clock.sleep(duration)
      }
    })
    const task = Effect.map(nextPeriod(100), () => {
      workedMs += workMs
    })
    yield* Effect.forkScoped(Effect.provideContext(periodically(task), timer))
    yield* wait(400)
    expect(sleeps.at(-1)).toBe(expectedMs)
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)
)
