/**
 * Pauses and resumes a queue. The pause is one row.
 *
 * Invariant: a job starts only under a lease that was committed while the row was absent. A take, and the renewal that
 * confirms a late lease, read the row and have that read validated at their commit timestamp. Such a lease is therefore
 * older than the pause, so every later status counts it as running until it ends.
 *
 * Cost: a ReefKV store validates the read within a one-phase commit, with no further request or write. A take that
 * spans regions or runs on TiKV commits in two phases, and reads the row again between them.
 */

import type { Table } from "../../collections/contract/Table.ts"
import { type Pause, type QueueKey, queueKeys } from "../../format/messages.ts"
import { msOf } from "../../format/timestamps.ts"
import type { Messages } from "../definitions/queue.ts"
import type { InOrder } from "../sending/send.ts"
import type { QueueHost } from "../stored/QueueHost.ts"
import type { QueueStatus, statusOf } from "./status.ts"

/** Pauses a queue for all processes. The pause is stored, so it outlasts restarts. */
export interface Pausing {
  /**
   * Stops all consumers from taking messages. Running jobs finish, and `send` and schedules continue to work. Once
   * `status` then shows no running job, none starts until `resume`. Returns false if the queue was already paused.
   */
  pause(): Promise<boolean>
  /** Ends a pause. Returns false if the queue was not paused. */
  resume(): Promise<boolean>
  /** Returns the counts, the pause, the age of the oldest waiting message, the retries and the held groups, as of one moment. */
  status(): Promise<QueueStatus>
}

/**
 * The name under which `pause` and `resume` are ordered. No message or schedule has the empty name, so these calls wait
 * only for each other.
 */
const orderKeyOfPause = ""

export const makePausing = (
  host: QueueHost,
  messages: Messages,
  inOrder: InOrder,
  loadRare: () => Promise<{ readonly statusOf: typeof statusOf }>
): Pausing => {
  const setPaused = (paused: boolean): Promise<boolean> =>
    inOrder(orderKeyOfPause, () =>
      host.write(async (tx) => {
        // The cast is needed because a row's key determines the type of its value, which a table's type cannot express.
        const table: unknown = tx.in(messages)
        const rows = table as Table<QueueKey, Pause, Pause, never>
        const key = queueKeys.paused()
        if (((await rows.get(...key)) !== undefined) === paused) return false
        if (paused) await rows.put(key, { sinceMs: msOf(await tx.timestamp()) })
        else await rows.delete(...key)
        return true
      })
    )
  return {
    pause: () => setPaused(true),
    resume: () => setPaused(false),
    status: async () => (await loadRare()).statusOf(host, messages)
  }
}
