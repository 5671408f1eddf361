/** The metric of the expired rows that are not deleted yet. */
import type { Effect } from "effect"
import { gauge } from "../../monitoring/prometheus.ts"
import { metricsOnScrape } from "./metricsOnScrape.ts"

/** The count is a scan, and programs delete expired rows only about twice a minute. */
const keptMs = 60_000

export const makeExpiryMetrics = (count: Effect.Effect<number, unknown>) =>
  metricsOnScrape(count, keptMs, (rows) => [
    gauge(
      "reefkv_expiry_pending_rows",
      "Expired rows and counters that no program has deleted yet, at the last successful count. The count ends at 100,000.",
      // Before the first successful count, a 0 would hide a backlog that is too large to count in time.
      rows ?? []
    )
  ])
