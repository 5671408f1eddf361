/**
 * Reports the counts and the status of a queue to a program. It uses the same readers as `ctl` and the dashboard, but
 * its counts have no limit. It is loaded on demand.
 */
import { queueMsOf } from "../../format/lanes.ts"
import { longestLeaseKey } from "../../format/layout.ts"
import { queueKeys } from "../../format/messages.ts"
import { countMessages } from "../../inspect/browse/counts.ts"
import { oldestWaiting } from "../../inspect/browse/oldestWaiting.ts"
import { QueueReader } from "../../inspect/browse/QueueReader.ts"
import { findFailures } from "../../inspect/browse/queueFailures.ts"
import { slowHolders } from "../../inspect/browse/slotHolders.ts"
import { timestampOf } from "../../store/read.ts"
import type { Messages } from "../definitions/queue.ts"
import { clockOffsetOf } from "../stored/clockOffsetOf.ts"
import { longestLeaseMs } from "../stored/longestLease.ts"
import type { QueueHost } from "../stored/QueueHost.ts"

export interface QueueCounts {
  /** The number of messages that are due, including those whose lease has expired. */
  readonly waiting: number
  /** The number of messages that are due later, including those that wait for a retry. */
  readonly delayed: number
  readonly running: number
  readonly dead: number
}

/** A handler that has not returned, and so keeps a slot of its group. */
export interface HungHandler {
  /** The id of its message. */
  readonly id: string
  readonly group: string
  /** Its process, as `host:pid`. */
  readonly process: string
  readonly runningMs: number
}

/** A group that `keepOrder` holds back, and the message that blocks it. `runNow(id)` or `cancel(id)` ends the wait. */
export interface HeldGroup {
  readonly group: string
  /** The id of the blocking message. */
  readonly id: string
  /** The number of the blocking message's attempts that have ended. */
  readonly attempts: number
  /** Why the blocking message's last attempt has failed. Absent if the message was postponed. */
  readonly error?: string
  /** Whether the blocking message's job has called `postpone`. */
  readonly isPostponed: boolean
  /** When the blocking message runs again. If it is already due, this is the time at which the status was read. */
  readonly dueAt: Date
}

export interface QueueStatus extends QueueCounts {
  readonly paused: boolean
  /** How long the oldest waiting message has been due, in milliseconds. It is 0 if no message waits. */
  readonly oldestWaitingMs: number
  /**
   * The handlers that are still running after their timeout or after the stop of their consumer, and so block their
   * groups. Absent if there are none.
   */
  readonly hung?: ReadonlyArray<HungHandler>
  /**
   * The handlers that are not in `hung`, but have held a slot of their group for at least a minute. Absent if there are
   * none.
   */
  readonly longRunning?: ReadonlyArray<HungHandler>
  /** How many of the `delayed` messages wait for a retry after a failed attempt. Absent if there are none. */
  readonly retrying?: number
  /** How many of the `waiting` messages are retries that have become due. Absent if there are none. */
  readonly retriesDue?: number
  /** The most frequent error of the messages that are being retried. */
  readonly retryError?: string
  /** Up to ten groups that `keepOrder` holds back, those with the most attempts first. Absent if there are none. */
  readonly heldGroups?: ReadonlyArray<HeldGroup>
  /** The number of all held groups. Absent if there are none. */
  readonly heldGroupCount?: number
  /**
   * Names the counts that may be too low, or wrongly absent. A status reads at most 10,000 delayed messages, 1,000
   * waiting messages and 1,000 blocking messages, and fewer if they are large. Absent if all counts are exact.
   */
  readonly lowerBounds?: ReadonlyArray<"retrying" | "retriesDue" | "heldGroupCount">
}

export const countsOf = async (host: QueueHost, messages: Messages): Promise<QueueCounts> =>
  exactCounts(await newestRows(host, messages))

export const statusOf = async (host: QueueHost, messages: Messages): Promise<QueueStatus> => {
  const queue = await newestRows(host, messages)
  const [counts, pause, { oldestWaitingMs }, holders] = await Promise.all([
    exactCounts(queue),
    queue.get(queue.keyOf(queueKeys.paused())),
    oldestWaiting(queue),
    holdersIn(queue)
  ])
  const failures = await failuresIn(host, queue, counts)
  return { ...counts, paused: pause !== undefined, oldestWaitingMs, ...holders, ...failures }
}

/** Fails if the stored shape does not fit the queue. */
const newestRows = async ({ shapes, store }: QueueHost, messages: Messages): Promise<QueueReader> => {
  const snapshot = store.snapshot()
  const nowMs = queueMsOf(await timestampOf(snapshot))
  await shapes.check(messages)
  return new QueueReader(snapshot, messages.name, nowMs)
}

const exactCounts = async (queue: QueueReader): Promise<QueueCounts> => {
  // A take stores a longer lease in its own transaction, so the snapshot has no lease that is longer than this one.
  const longest = await queue.get(longestLeaseKey(queue.name))
  const { dead, delayed, running, waiting } = await countMessages(queue, { longestLeaseMs: longestLeaseMs(longest) })
  return { waiting: waiting.count, delayed: delayed.count, running: running.count, dead: dead.count }
}

const failuresIn = async (
  { store }: QueueHost,
  queue: QueueReader,
  { waiting }: QueueCounts
): Promise<Partial<QueueStatus>> => {
  const found = await findFailures(queue, { readsWaiting: waiting > 0 })
  const { heldGroups, retryError } = found
  const dateMs = queue.nowMs - (heldGroups === undefined ? 0 : await clockOffsetOf(store))
  const counted = ["retrying", "retriesDue", "heldGroupCount"] as const
  const lowerBounds = counted.filter((field) => found[field]?.isPartial)
  return {
    ...Object.fromEntries(counted.flatMap((field) => (found[field]?.count ? [[field, found[field].count]] : []))),
    ...(retryError !== undefined && { retryError }),
    ...(heldGroups && {
      heldGroups: heldGroups.map(({ dueInMs, ...held }) => ({ ...held, dueAt: new Date(dateMs + dueInMs) }))
    }),
    ...(lowerBounds.length > 0 && { lowerBounds })
  }
}

const holdersIn = async (queue: QueueReader): Promise<Pick<QueueStatus, "hung" | "longRunning">> => {
  const hung: Array<HungHandler> = []
  const longRunning: Array<HungHandler> = []
  for (const { isHung, ...handler } of await slowHolders(queue)) (isHung ? hung : longRunning).push(handler)
  return { ...(hung.length > 0 && { hung }), ...(longRunning.length > 0 && { longRunning }) }
}
