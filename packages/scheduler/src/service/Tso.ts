/**
 * Timestamps: `physical` in Unix milliseconds, and `logical`, a counter of 18 bits. They rise strictly over all callers,
 * clock jumps and restarts.
 *
 * - Restart: a timestamp is allocated only if it is below an upper limit on disk. After a restart new ones start at this
 *   limit.
 * - Clock set back: `physical` never falls. The counter continues in the old millisecond.
 * - Counter full: the caller waits for one millisecond. If the clock was set back and is still behind, `physical` rises by
 *   one all the same; otherwise a clock set back by an hour would stop the cluster for an hour.
 */
import { type Clock, Effect, Semaphore } from "effect"
import type { CommandLog } from "../persist.ts"
import { type SchedulerError, schedulerError } from "../SchedulerError.ts"
import type { Timestamp } from "../SchedulerService.ts"

const logicalBits = 18
export const logicalEnd = 2 ** logicalBits

export interface Tso {
  /** Allocates `count` consecutive timestamps of one millisecond and returns the largest. */
  next(count: number): Effect.Effect<Timestamp, SchedulerError>
  /** As `next`, at once. Undefined if that is not possible: `next` waits, or says why it fails. */
  nextUnsafe(count: number): Timestamp | undefined
  /** The physical part of a timestamp that is allocated now. It is ahead of a clock that was set back. */
  physicalMs(): number
}

/** `savedMs`: the upper limit on disk, or 0. */
export const makeTso = (log: CommandLog, clock: Clock.Clock, savedMs: number, saveAheadMs: () => number): Tso => {
  let physical = savedMs
  let logical = 0
  let saved = savedMs
  const saving = Semaphore.makeUnsafe(1)

  const save = Effect.fnUntraced(function* () {
    if (physical < saved) return
    const untilMs = physical + saveAheadMs()
    yield* log.write([{ type: "tsoWindow", untilMs }], { sync: true })
    saved = untilMs
  })

  const isValid = (count: number): boolean => Number.isSafeInteger(count) && count >= 1 && count < logicalEnd

  const nextUnsafe = (count: number): Timestamp | undefined => {
    const now = Math.floor(clock.currentTimeMillisUnsafe())
    if (now > physical) {
      physical = now
      logical = 0
    }
    if (physical >= saved || !isValid(count) || logical + count >= logicalEnd) return undefined
    logical += count
    return { physical, logical }
  }

  return {
    nextUnsafe,
    physicalMs: () => Math.max(physical, clock.currentTimeMillisUnsafe()),
    next: Effect.fnUntraced(function* (count: number) {
      if (!isValid(count)) {
        return yield* schedulerError("refused", `tso count must be between 1 and ${logicalEnd - 1}, is ${count}`)
      }
      for (;;) {
        const next = nextUnsafe(count)
        if (next !== undefined) return next
        if (physical >= saved) {
          yield* saving.withPermit(Effect.suspend(save))
        } else {
          const full = physical
          yield* Effect.sleep(1)
          if (physical === full && clock.currentTimeMillisUnsafe() <= full) {
            physical += 1
            logical = 0
          }
        }
      }
    })
  }
}
