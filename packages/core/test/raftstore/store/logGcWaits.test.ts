/** Truncations of the log wait for an engine that prefers a later sync, but not for ever. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { startOneStore } from "../support/oneStore.ts"

const intervalMs = 50

for (const [name, isLater, waitMs] of [
  ["until the engine welcomes a sync", false, intervalMs],
  ["at most sixty intervals", true, 60 * intervalMs]
] as const) {
  test(`a truncation waits ${name}`, () =>
    Effect.gen(function* () {
      let prefersLater = true
      const store = yield* startOneStore({
        config: { logGcIntervalMs: intervalMs, logGcThreshold: 5 },
        engine: (engine) => ({ ...engine, prefersLaterSync: () => prefersLater })
      })
      const truncated = () => store.raftLog.group(store.region("a").id)!.truncated.index
      for (let i = 0; i < 10; i++) yield* store.write("a")
      const before = truncated()
      yield* store.forMs(20 * intervalMs)
      expect(store.state.logGcDue.size).toBe(1)
      expect(truncated()).toBe(before)

      prefersLater = isLater
      yield* store.until("the log is truncated", () => truncated() > before, waitMs)
    }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise))
}

test("truncations that wait for the engine are not pending work until they are overdue", () =>
  Effect.gen(function* () {
    // Consistency checks fill the log without any client, so the next truncation is due as soon as the previous one is
    // submitted.
    const store = yield* startOneStore({
      config: { logGcIntervalMs: intervalMs, logGcThreshold: 2 },
      engine: (engine) => ({ ...engine, prefersLaterSync: () => true })
    })
    const { id: regionId, regionEpoch } = store.region("a")
    const header = { regionId, epoch: regionEpoch!, peer: undefined, term: 0, deadlineMs: 0 }
    const check = store.router.adminEffect({ header, command: { type: "consistencyCheck" } })
    yield* Effect.forkScoped(Effect.forever(Effect.andThen(check, Effect.sleep(10))))
    yield* store.until("a truncation waits", () => store.state.logGcDue.size === 1)
    for (let look = 0; look < 70; look++) {
      yield* store.forMs(intervalMs)
      expect(store.router.pending().get("truncations")).toBe(0)
    }
    yield* store.until("a truncation waits", () => store.state.logGcDue.size === 1)
    store.state.logGcRounds = 60
    expect(store.router.pending().get("truncations")).toBe(1)
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise))
