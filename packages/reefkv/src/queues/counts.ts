/**
 * Counts the messages of a queue. It reads those that are due later, because only their values tell whether they run. A stored count
 * would be one key that all senders write.
 */
import {
  dueMsOf,
  encodeValue,
  isInLane,
  lanePagesMax,
  laneStep,
  lanesEnd,
  type Message,
  msOf,
  type QueueKey,
  stateOf
} from "@reefkv/format/internal"
import type { TableReader } from "../collections/contract/Table.ts"
import { PageSize } from "../common/PageSize.ts"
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

const laneRowsMax = 32

/** When the oldest waiting message became due, or `nowMs`. It reads the first message of each lane, and the first one without a lane. */
export const oldestDueMs = async (table: TableReader<QueueKey, Message, never>, nowMs: number): Promise<number> => {
  const size = new PageSize(laneRowsMax)
  let oldestMs = nowMs
  for (let from = 0, pages = 1; ; pages++) {
    const limit = from < lanesEnd ? size.rows : 1
    const page = await table.list({ from: ["waiting", from], to: ["waiting", nowMs], limit }).toArray()
    size.cut(page, ([, message]) => encodeValue(message).length)
    for (const [key, message] of page) oldestMs = Math.min(oldestMs, dueMsOf(key, message))
    const last = page[limit - 1]?.[0]
    if (last === undefined || !isInLane(last)) return oldestMs
    from = pages < lanePagesMax ? last[1] + laneStep : lanesEnd
  }
}
