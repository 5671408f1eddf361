/** The end of a watch whose keys were deleted without a transaction. Its reason is `too-old`, because the remedy is the same. */
import { KvError } from "../contract/KvError.ts"

export const rangeDeletionError = (sinceTs: bigint): KvError =>
  new KvError({
    reason: "too-old",
    code: "range-deleted",
    // Programs written for 0.4 have no code to compare.
    cause: "range deletion",
    message: `watch: a range deletion (KvDeleteRange or UnsafeDestroyRange) has removed watched keys after revision ${sinceTs}, and has left no changes to report. Read the data again, and watch from the timestamp of that snapshot`
  })
