import { expect, test } from "bun:test"
import { Effect, Fiber, FiberSet } from "effect"
import { TestClock } from "effect/testing"
import { KeyQueue } from "../src/txn/KeyQueue.ts"
import { retryTurn } from "../src/txn/retryTurn.ts"

test("turns of a key follow in order, end after 200 ms, and skip a transaction that has stopped waiting", () =>
  Effect.gen(function* () {
    const timers = yield* FiberSet.make<void>()
    const fork = yield* FiberSet.runtime(timers)()
    const retries = new KeyQueue()
    const ends = new Map<string, () => void>()
    const take = (key: string, name: string) =>
      Effect.forkChild(
        retryTurn(retries, fork, key, (end) => ends.set(name, end)),
        { startImmediately: true }
      )
    const begun = () => [...ends.keys()].join(" ")
    yield* take("01", "a")
    const leaving = yield* take("01", "left")
    for (const name of ["b", "c", "d"]) yield* take("01", name)
    yield* take("02", "other")
    yield* Fiber.interrupt(leaving)
    expect(begun()).toBe("a other")

    ends.get("a")?.()
    yield* TestClock.adjust(199)
    expect(begun()).toBe("a other b")
    yield* TestClock.adjust(1)
    // The turn of b is over already, so this must not end that of c.
    ends.get("b")?.()
    expect(begun()).toBe("a other b c")

    for (const name of ["c", "d"]) ends.get(name)?.()
    yield* take("01", "e")
    ends.get("e")?.()
    expect([begun(), yield* FiberSet.size(timers)]).toEqual(["a other b c d e", 0])
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise))
