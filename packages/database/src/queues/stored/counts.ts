/**
 * Counts the messages of a queue, mostly by their keys. A running message can be distinguished from a delayed message
 * only by its value, so the messages that are due within the longest lease are read. No count is stored, because all
 * senders would conflict on its key.
 */
import type { Store } from "@reefkv/client"
import type { TableReader } from "../../collections/contract/Table.ts"
import { dueMsOf, isInLane, lanePagesMax, laneStep, lanesEnd, queueMsOf } from "../../format/lanes.ts"
import { longestLeaseKey } from "../../format/layout.ts"
import { type Message, type QueueKey, stateOf } from "../../format/messages.ts"
import { decodeValue, encodeValue } from "../../format/values.ts"
import { PageSize } from "../../store/PageSize.ts"
import type { Messages } from "../definitions/queue.ts"
import { keyAfter } from "./keyOrder.ts"
import type { QueueSnapshot } from "./QueueHost.ts"

export interface QueueCounts {
  /** The number of messages that are due, including those whose lease has expired. */
  readonly waiting: number
  /** The number of messages that are due later, including those that wait for a retry. */
  readonly delayed: number
  readonly running: number
  readonly dead: number
}

/**
 * At least this many delayed messages are always read. Older releases do not store their longest lease, and this finds
 * their running jobs in most queues.
 */
const firstRows = 256

/** Decodes the queue's longest lease from the value of `longestLeaseKey`. The default is 30 seconds. */
export const longestLeaseMs = (stored?: Uint8Array): number => (stored ? Number(decodeValue(stored)) : 30_000)

export const countMessages = async (
  store: Store,
  snapshot: QueueSnapshot,
  messages: Messages
): Promise<QueueCounts> => {
  const table = snapshot.in(messages)
  const nowMs = queueMsOf(await snapshot.timestamp())
  // Read the longest lease from a later snapshot, which is safe because it only grows. Take that snapshot before any
  // read starts, because `snapshot` throws after a close.
  const later = store.snapshot()
  const [waiting, dead, longest] = await Promise.all([
    table.count({ from: ["waiting"], to: ["waiting", nowMs] }),
    table.count({ prefix: ["dead"] }),
    later.get(longestLeaseKey(messages.name))
  ])
  const counts = { waiting, delayed: 0, running: 0, dead }
  const leasesEndMs = nowMs + longestLeaseMs(longest)
  for await (const [key, message] of table.list({ from: ["waiting", nowMs] })) {
    counts[stateOf(key, message, nowMs)] += 1
    if (key[1] > leasesEndMs && counts.delayed >= firstRows)
      return { ...counts, delayed: counts.delayed + (await table.count({ from: keyAfter(key) })) }
  }
  return counts
}

const laneRowsMax = 32

/**
 * Returns when the oldest waiting message became due, or `nowMs` if none is waiting. It reads the first message of each
 * lane, and the first message without a lane.
 */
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
