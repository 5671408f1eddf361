/** The retries and the held groups of a queue, and how much of the queue is read to find them. */
import { countedBytesMax, countMax } from "./counts.ts"
import { findHolds, type Holds } from "./heldGroups.ts"
import type { ReadPlan } from "./ReadPlan.ts"
import { findRetries, type Retries } from "./retries.ts"

const waitingRowsMax = 1_000
const holdsMax = 1_000
/** The queues of an overview share the bounds, but each one may read this much. */
const rowsMin = 128
const bytesMin = 2 ** 18

export interface QueueFailures extends Retries, Holds {}

export interface FailureSearch {
  /** False saves the scans of the waiting messages, which pass the deleted rows of all recent jobs. */
  readonly readsWaiting: boolean
  /** How many queues share the bounds. */
  readonly queues?: number
}

export function* findFailures(
  queue: string,
  nowMs: number,
  { queues = 1, readsWaiting }: FailureSearch
): ReadPlan<QueueFailures> {
  const rows = Math.max(rowsMin, Math.floor(countMax / queues))
  const bytes = Math.max(bytesMin, countedBytesMax / queues)
  const waitingRows = readsWaiting ? Math.min(rows, waitingRowsMax) : 0
  return {
    ...(yield* findRetries(queue, nowMs, { delayedRows: rows, waitingRows, bytes })),
    ...(yield* findHolds(queue, nowMs, { holds: Math.min(rows, holdsMax), bytes }))
  }
}
