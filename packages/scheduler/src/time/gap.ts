/** The texts that report an offset between two clocks. */
import { duration } from "../common/words.ts"

/** Smaller gaps are not worth a warning. */
export const notableGapMs = 2_000

/** Formats an offset as `5 s ahead of` or `5 s behind`. */
export const gapText = (aheadMs: number): string =>
  `${duration(Math.abs(aheadMs))} ${aheadMs > 0 ? "ahead of" : "behind"}`

export const stepText = (skippedMs: number): string =>
  `the clock has stepped forward by ${duration(skippedMs)}, as after a pause of the machine. That time counts for TTLs, delays and leases.`

export const gapAdvice =
  "Check the clock. If it is right, nothing needs to be done: dates follow the clock, and TTLs, delays and leases keep their length."
