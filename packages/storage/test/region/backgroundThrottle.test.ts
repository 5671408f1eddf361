/** A read in the background leaves the time to clients while there are some. */
import { expect, test } from "bun:test"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { BackgroundThrottle } from "../../src/region/BackgroundThrottle.ts"

const slices = 200
const sliceMs = 1

/** How long `slices` slices of a millisecond take, with so many requests of clients in a second. */
const durationWith = (requestsPerSecond: number): Promise<number> => {
  let workedMs = 0
  return Effect.runPromise(
    Effect.gen(function* () {
      const clock = yield* Clock.Clock
      const nowMs = () => clock.currentTimeMillisUnsafe() + workedMs
      const throttle = new BackgroundThrottle({
        monotonicMs: nowMs,
        activity: () => Math.floor((nowMs() * requestsPerSecond) / 1_000)
      })
      let done = 0
      const reading = yield* Effect.forkChild(
        throttle.run(() => {
          workedMs += sliceMs
          return ++done === slices
        })
      )
      while (reading.pollUnsafe() === undefined) yield* TestClock.adjust(1)
      return nowMs()
    }).pipe(Effect.provide(TestClock.layer()))
  )
}

test("without clients it takes all the time that it needs", async () => {
  expect(await durationWith(10)).toBeLessThan(2 * slices * sliceMs)
})

test("while clients use the store it takes less than a tenth of the time", async () => {
  expect(await durationWith(1_000)).toBeGreaterThan(10 * slices * sliceMs)
})
