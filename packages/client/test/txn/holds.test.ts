/** Holds against a store that only notes the timestamps of its reads. */
import { expect, test } from "bun:test"
import { makeKeyCodec } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { Holds, holdEveryMs, someKey } from "../../src/txn/history/Holds.ts"

/** `plot` gets the holds, and an effect that returns the timestamps of the next interval's reads. */
const withHolds = (safePoint, plot) => {
  const read = []
  const run = (command) => {
    const { version } = command.transport.request({ context: undefined }).value
    read.push(version)
    const error = version < safePoint ? { abort: `the data at timestamp ${version} was garbage collected` } : undefined
    return Effect.succeed({ reply: { value: { error } } })
  }
  const holds = new Holds({ pd: {}, codec: makeKeyCodec("V1", "txn"), runner: { run, nowMs: () => 0 } })
  const interval = TestClock.adjust(holdEveryMs).pipe(
    Effect.andThen(Effect.promise(() => new Promise(setImmediate))),
    Effect.map(() => read.splice(0))
  )
  return Effect.forkChild(holds.run(), { startImmediately: true }).pipe(
    Effect.andThen(Effect.gen(() => plot(holds, interval))),
    Effect.provide(TestClock.layer()),
    Effect.runPromise
  )
}
const at = (ts) => () => ({ ts, key: someKey })

test("a hold ends when it is released, or when its reader is garbage", () =>
  withHolds(0n, function* (holds, interval) {
    const kept = holds.hold(at(100n))
    const dropped = Array.from({ length: 7 }, () => holds.hold(at(5n)))
    expect(yield* interval).toHaveLength(8)
    dropped.length = 0
    yield* interval
    Bun.gc(true)
    const left = yield* interval
    expect(left).toContain(100n)
    // The collector may find a stale pointer on the stack.
    expect(left.length).toBeLessThan(4)
    kept.release()
    expect(yield* interval).not.toContain(100n)
  }))

test("readers that have lost their versions do not keep a newer one from holding its own", () =>
  withHolds(50n, function* (holds, interval) {
    for (let ts = 1n; ts <= 8n; ts++) holds.add({ held: at(ts) })
    holds.add({ held: at(100n) })
    yield* interval
    expect(yield* interval).toEqual([100n])
  }))
