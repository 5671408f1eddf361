/** Scans that no client waits for share the thread with requests. Without pauses, that of a large region takes half of its time. */
import { Effect } from "effect"

/** A scan of fewer entries ends before clients notice it. */
export const shortScanEntries = 32_768

/** What follows a slice, for a scan that has read `entries` so far. */
export const scanPause = (entries: number, pauseMs: number): Effect.Effect<void> =>
  entries < shortScanEntries ? Effect.yieldNow : Effect.sleep(pauseMs)
