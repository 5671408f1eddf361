import { expect, test } from "bun:test"
import { EMPTY } from "@reefkv/wire"
import { Effect, FiberSet } from "effect"
import { TestClock } from "effect/testing"
import { type ReadRegion, ResolvedTimestamps } from "../src/command/ResolvedTimestamps.ts"
import { makeTxnWorld } from "./support/txns.ts"

const noLockExpires = (_regionId, locks) => expect(locks).toEqual([])

const everything = { start: EMPTY, end: EMPTY }

/** `now` is the scheduler's timestamp; the region with id 7 can be read, others cannot. */
const onTestClock = (
  body: (
    resolved: ResolvedTimestamps,
    scheduler: { now: bigint },
    world: Awaited<ReturnType<typeof makeTxnWorld>>
  ) => Effect.Effect<void>
): Promise<void> =>
  Effect.gen(function* () {
    const world = yield* Effect.promise(() => makeTxnWorld())
    const scheduler = { now: 100n }
    const read: ReadRegion = (regionId, _, use) =>
      Effect.sync(() => (regionId === 7 ? use(world.engine.latest, everything) : undefined))
    const clock = yield* Effect.clockWith((it) => Effect.succeed(it))
    const resolved = new ResolvedTimestamps(
      read,
      Effect.sync(() => scheduler.now),
      () => clock.currentTimeMillisUnsafe(),
      yield* FiberSet.makeRuntime<never, void, never>(),
      noLockExpires
    )
    yield* body(resolved, scheduler, world)
    yield* Effect.promise(() => world.close())
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)

test("a region is watched from its first stale read on, and its timestamp rises", () =>
  onTestClock((resolved, scheduler) =>
    Effect.gen(function* () {
      expect(resolved.lowest).toBe(0n)
      expect(resolved.has(7, 50n)).toBe(false)
      yield* TestClock.adjust("10 millis")
      expect([resolved.has(7, 100n), resolved.has(7, 101n), resolved.lowest]).toEqual([true, false, 100n])
      scheduler.now = 200n
      yield* TestClock.adjust("1 second")
      expect([resolved.has(7, 200n), resolved.lowest]).toEqual([true, 200n])
      resolved.forget(7)
      expect(resolved.has(7, 50n)).toBe(false)
    })
  ))

test("a prewritten lock holds the timestamp at its start, a pessimistic one does not", () =>
  onTestClock((resolved, _, world) =>
    Effect.gen(function* () {
      yield* Effect.promise(() => world.lock(30, "a"))
      yield* Effect.promise(() => world.prewrite(60, { b: "v" }))
      resolved.has(7, 1n)
      yield* TestClock.adjust("10 millis")
      expect([resolved.has(7, 60n), resolved.has(7, 61n)]).toEqual([true, false])
      yield* Effect.promise(() => world.commit(60, 90, ["b"]))
      yield* TestClock.adjust("1 second")
      expect(resolved.has(7, 100n)).toBe(true)
    })
  ))

test("a region that cannot be read stays unresolved; without stale reads the watch ends", () =>
  onTestClock((resolved) =>
    Effect.gen(function* () {
      resolved.has(8, 1n)
      yield* TestClock.adjust("3 seconds")
      expect([resolved.has(8, 1n), resolved.lowest]).toEqual([false, 0n])
      yield* TestClock.adjust("2 minutes")
      resolved.has(7, 1n)
      yield* TestClock.adjust("10 millis")
      expect(resolved.lowest).toBe(100n)
    })
  ))

test("a result that is under way when the region changes is discarded", () =>
  Effect.gen(function* () {
    const noLocks = { scan: () => {} }
    const slowRead = (_regionId, _ts, use) => Effect.as(Effect.sleep(100), use(noLocks, everything))
    const fork = yield* FiberSet.makeRuntime()
    const resolved = new ResolvedTimestamps(slowRead, Effect.succeed(100n), () => 0, fork, noLockExpires)
    resolved.has(7, 1n)
    yield* TestClock.adjust(50)
    resolved.forget(7)
    yield* TestClock.adjust(100)
    expect(resolved.has(7, 1n)).toBe(false)
    yield* TestClock.adjust(1_100)
    expect(resolved.has(7, 100n)).toBe(true)
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise))
