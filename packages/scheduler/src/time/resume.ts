/**
 * Computes the time at which a scheduler continues after a restart. Only the wall clock can say how long the downtime
 * was. If the scheduler's time was ahead of the wall clock, however, downtime is indistinguishable from a correction of
 * the wall clock, which must not count as elapsed time. The rules are:
 *
 * - If the wall clock has reached the saved time, the scheduler continues at the wall clock, without an offset.
 * - If the offset is no larger than the time that was skipped earlier (`skippedMs`), it comes from a wall clock that
 *   was once ahead, or from a restore. The downtime counts.
 * - A larger offset means that the wall clock has lost measured time, as after a boot in 1970. Then only a short
 *   downtime counts. Counting too little is safe, because a TTL that ends late loses no data.
 */
import type { Persisted } from "../records/persist.ts"
import { notableGapMs } from "./gap.ts"

/**
 * A downtime up to this length always counts as elapsed time. It is enough for a restart of the program, or a failover
 * in a scheduler group.
 */
const restartMsMax = 60_000

export interface Resumed {
  /** How far the time is ahead of the wall clock. */
  readonly aheadMs: number
  /**
   * The total time that has counted as elapsed without being measured by a monotonic clock, including this downtime.
   */
  readonly skippedMs: number
  /**
   * Set if the wall clock is slightly behind the saved time, as a new leader's clock can be. The time stays at this
   * value until the wall clock has caught up.
   */
  readonly heldMs?: number
  /**
   * True if the wall clock may have been set while the scheduler was stopped, so that the length of the downtime is not
   * known.
   */
  readonly isStopUnknown: boolean
}

/**
 * Computes the time after a restart from the persisted records. `windowMsMax` is the furthest that the timestamp limit
 * is normally ahead of the clock.
 */
export const resume = (
  { time, tsoWindowMs }: Pick<Persisted, "time" | "tsoWindowMs">,
  wallMs: number,
  windowMsMax: number
): Resumed => {
  // Older releases persisted only the timestamp limit, and each of their restarts moved it further ahead of the wall
  // clock. Treat a limit that is more than a window ahead as a clock offset.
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
