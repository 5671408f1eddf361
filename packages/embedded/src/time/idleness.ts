/**
 * Slows down and aligns the periodic timers of a store without writes, because each wake-up costs the process CPU time.
 */

import { monotonicMs } from "@reefkv/client"
import type { IdlenessService } from "@reefkv/engine"
import { type Clock, Effect, Latch } from "effect"

/**
 * Periodic work keeps its own interval for this long after the last write. The store counts some delays in ticks, so this must be
 * long enough for its peers to hibernate and to release their caches.
 */
const busyMs = 15_000
/** The interval of periodic work once the store is idle. A write ends the wait early. */
const restMs = 5_000

/**
 * Returns the time until the next multiple of `everyMs` that is at least half an interval away. Timers that wait this
 * long share one wake-up.
 */
const untilBeatMs = (clock: Clock.Clock, everyMs: number): number =>
  Math.ceil(1.5 * everyMs - ((monotonicMs(clock) + everyMs / 2) % everyMs))

export const makeIdleness = (clock: Clock.Clock): IdlenessService => {
  // A write only opens this latch, which is cheap. The next pause then records the time of the write.
  const written = Latch.makeUnsafe(true)
  let writtenMs = 0
  return {
    onWrite: () => void written.openUnsafe(),
    pause: (ms) =>
      Effect.suspend(() => {
        const nowMs = monotonicMs(clock)
        if (written.closeUnsafe()) writtenMs = nowMs
        if (nowMs - writtenMs < busyMs) return Effect.sleep(ms)
        // After the write that ends the idleness, wait one more interval, so that the periodic work does not slow that
        // first call down.
        const woken = Effect.andThen(written.await, Effect.sleep(ms))
        return Effect.raceFirst(woken, Effect.sleep(Math.max(ms, untilBeatMs(clock, restMs))))
      })
  }
}
