/**
 * The time at which a scheduler continues after a restart. Only the wall clock can say how long it was stopped. While
 * the time is ahead of that clock, a stop looks like a correction of the clock, and a correction must not count:
 *
 * - If the clock has reached the time, the offset is gone.
 * - A clock offset within the skipped time comes from a clock that was ahead, or from a restore. The stop counts.
 * - A greater offset means that the clock has lost measured time, as after a boot in 1970. Only a quick restart counts,
 *   because a TTL that ends late loses no data.
 */
import type { Persisted } from "../records/persist.ts"
import { notableGapMs } from "./gap.ts"

/** Enough for a restart of a program, or a change of a group's leader. */
const restartMsMax = 60_000

export interface Resumed {
  /** How far the time is ahead of the wall clock. */
  readonly aheadMs: number
  /** The total time that has counted as elapsed without being measured, including this stop. */
  readonly skippedMs: number
  /** The time stays at this value at first, because the clock is slightly behind, as a new leader's clock can be. */
  readonly heldMs?: number
  /** Set if the wall clock may have been set while the scheduler was stopped, so that the length of the stop is not known. */
  readonly isStopUnknown: boolean
}

/** `windowMsMax`: the longest window of timestamps. */
export const resume = (
  { time, tsoWindowMs }: Pick<Persisted, "time" | "tsoWindowMs">,
  wallMs: number,
  windowMsMax: number
): Resumed => {
  // Some releases saved only the limit. Each of their restarts moved it further ahead of the clock.
  if (time === undefined) {
    const aheadMs = tsoWindowMs - wallMs > windowMsMax ? tsoWindowMs - wallMs : 0
    return { aheadMs, skippedMs: aheadMs, isStopUnknown: false }
  }
  const { aheadMs, atMs, skippedMs = Math.max(0, aheadMs) } = time
  const stopMs = wallMs + aheadMs - atMs
  if (stopMs < 0 && stopMs > -notableGapMs) return { aheadMs, heldMs: atMs, skippedMs, isStopUnknown: false }
  const isBelieved = stopMs > 0 && (stopMs <= restartMsMax || aheadMs < skippedMs + notableGapMs)
  const countedMs = wallMs >= atMs ? wallMs - atMs : isBelieved ? stopMs : 0
  return {
    aheadMs: atMs + countedMs - wallMs,
    skippedMs: skippedMs + countedMs,
    isStopUnknown: Math.abs(stopMs - countedMs) >= notableGapMs
  }
}

export const stopUnknownText =
  "the clock may have been set while the store was stopped, so the length of the stop is not known: TTLs, delays and leases from before it can end late"
