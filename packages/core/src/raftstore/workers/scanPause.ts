/**
 * Throttles background scans, which share the thread with requests. Without pauses, the scan of a large region takes
 * half of the thread's time.
 */
import { Effect } from "effect"

/** A scan does not pause before it has read this many entries, because a shorter scan ends before clients notice it. */
export const shortScanEntries = 32_768

/** The pause or yield after a slice, for a scan that has read `entries` so far. */
export const scanPause = (entries: number, pauseMs: number): Effect.Effect<void> =>
  entries < shortScanEntries ? Effect.yieldNow : Effect.sleep(pauseMs)
