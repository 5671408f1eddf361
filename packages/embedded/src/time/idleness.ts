/** Makes the timers of a store without writes ring seldom and together, because each wake-up costs its process CPU time. */
import type { IdlenessService } from "@reefkv/engine/internal"
import { monotonicMs } from "@reefkv/network-client/internal"
import { type Clock, Effect, Latch } from "effect"

/**
 * Periodic work keeps its own interval for this long after the last write. The store counts some delays in ticks, so this must be
 * long enough for its peers to hibernate and to release their caches.
 */
const busyMs = 15_000
/** Then it waits for this long, or until the next write. */
const restMs = 5_000

/** The time until the next multiple of `everyMs`, at least half of it. Timers that wait for it share one wake-up. */
const untilBeatMs = (clock: Clock.Clock, everyMs: number): number =>
  Math.ceil(1.5 * everyMs - ((monotonicMs(clock) + everyMs / 2) % everyMs))

export const makeIdleness = (clock: Clock.Clock): IdlenessService => {
  // A write only opens the latch, and the next pause reads the clock for it.
  const written = Latch.makeUnsafe(true)
  let writtenMs = 0
  return {
    onWrite: () => void written.openUnsafe(),
    pause: (ms) =>
      Effect.suspend(() => {
        const nowMs = monotonicMs(clock)
        if (written.closeUnsafe()) writtenMs = nowMs
        if (nowMs - writtenMs < busyMs) return Effect.sleep(ms)
        // The pause after the write keeps the periodic work out of the first call.
        const woken = Effect.andThen(written.await, Effect.sleep(ms))
        return Effect.raceFirst(woken, Effect.sleep(Math.max(ms, untilBeatMs(clock, restMs))))
      })
  }
}
