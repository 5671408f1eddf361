/**
 * Counts the messages of a queue. It reads those that are due later, because only their values tell whether they run. A stored count
 * would be one key that all senders write.
 */
import { msOf, stateOf } from "@reefkv/format/internal"
import type { QueueSnapshot } from "./QueueHost.ts"
import type { Messages } from "./queue.ts"

export interface QueueCounts {
  /** The number of messages that are due, including those whose lease has expired. */
  readonly waiting: number
  /** The number of messages that are due later, including those that wait for a retry. */
  readonly delayed: number
  readonly running: number
  readonly dead: number
}

export const countMessages = async (snapshot: QueueSnapshot, messages: Messages): Promise<QueueCounts> => {
  const table = snapshot.in(messages)
  const nowMs = msOf(await snapshot.timestamp())
  const [waiting, dead] = await Promise.all([
    table.count({ from: ["waiting"], to: ["waiting", nowMs] }),
    table.count({ prefix: ["dead"] })
  ])
  const counts = { waiting, delayed: 0, running: 0, dead }
  for await (const [key, message] of table.list({ from: ["waiting", nowMs] })) counts[stateOf(key, message, nowMs)] += 1
  return counts
}
