/** Finds the retried messages and the blocked groups of a queue, and limits how much of the queue is read for that. */
import { countedBytesMax, countMax } from "./counts.ts"
import { findHolds, type Holds } from "./heldGroups.ts"
import type { QueueReader } from "./QueueReader.ts"
import { findRetries, type Retries } from "./retries.ts"

const waitingRowsMax = 1_000
const holdsMax = 1_000
/** In an overview, all queues share the read limits, but each queue may read at least this many rows and bytes. */
const rowsMin = 128
const bytesMin = 2 ** 18

export interface QueueFailures extends Retries, Holds {}

export interface FailureSearch {
  /**
   * Whether to scan the waiting messages too. These scans are costly, because they must skip the deleted rows of all
   * recent jobs.
   */
  readonly readsWaiting: boolean
  /** The number of queues that share the read limits. */
  readonly queues?: number
}

export const findFailures = async (
  queue: QueueReader,
  { queues = 1, readsWaiting }: FailureSearch
): Promise<QueueFailures> => {
  const rows = Math.max(rowsMin, Math.floor(countMax / queues))
  const bytes = Math.max(bytesMin, countedBytesMax / queues)
  const waitingRows = readsWaiting ? Math.min(rows, waitingRowsMax) : 0
  return {
    ...(await findRetries(queue, { delayedRows: rows, waitingRows, bytes })),
    ...(await findHolds(queue, { holds: Math.min(rows, holdsMax), bytes }))
  }
}
