/**
 * How long the steps of a write take on one store. The store's loop reads the clock a few times in each pass that
 * writes, and never for a single request, because reading the clock costs as much as a small read.
 */
import { Histogram } from "./Histogram.ts"

/** TiKV's buckets: 10 µs to 5 minutes. */
const histogram = (): Histogram => new Histogram({ firstMs: 0.01, buckets: 26 })

export class StoreDurations {
  /** Writing the log entries of one pass, with the sync. */
  readonly appendLog: Histogram = histogram()
  /** Applying the committed entries of one pass, with the write to the engine. */
  readonly applyLog: Histogram = histogram()
  /** From the proposal of a write's entry until this store knows that it is committed. */
  readonly commitLog: Histogram = histogram()
  /** The time from the proposal of a write until it is applied. Each write of a batched entry counts separately. */
  readonly write: Histogram = histogram()
}
