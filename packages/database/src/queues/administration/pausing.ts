/**
 * Pauses and resumes a queue, and reports its state. The pause is one row.
 *
 * Invariant: a job starts only under a lease that was committed while the row was absent. A take, and the renewal that
 * confirms a late lease, read the row and have that read validated at their commit timestamp. Such a lease is therefore
 * older than the pause, so every later status counts it as running until it ends.
 *
 * Cost: a ReefKV store validates the read within a one-phase commit, with no further request or write. A take that
 * spans regions or runs on TiKV commits in two phases, and reads the row again between them.
 */

import type { Table, TableReader } from "../../collections/contract/Table.ts"
import { queueMsOf } from "../../format/lanes.ts"
import {
  allSlots,
  generatedId,
  groupOfSlot,
  longRunMs,
  type Pause,
  type QueueKey,
  queueKeys,
  type Slot
} from "../../format/messages.ts"
import { msOf } from "../../format/timestamps.ts"
import { findFailures } from "../../inspect/browse/queueFailures.ts"
import type { Messages } from "../definitions/queue.ts"
import type { InOrder } from "../sending/send.ts"
import { clockOffsetOf } from "../stored/clockOffsetOf.ts"
import { countMessages, oldestDueMs, type QueueCounts } from "../stored/counts.ts"
import type { QueueHost, QueueSnapshot } from "../stored/QueueHost.ts"
import { readPlan } from "./readPlan.ts"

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
  { snapshot, store, write }: QueueHost,
  messages: Messages,
  inOrder: InOrder,
  loadRare: () => Promise<{ readonly statusOf: typeof statusOf }>
): Pausing => {
  const setPaused = (paused: boolean): Promise<boolean> =>
    inOrder(orderKeyOfPause, () =>
      write(async (tx) => {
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
    status: async () => (await loadRare()).statusOf(store, snapshot(), messages)
  }
}

/** Loaded on demand. The build leaves it out of the code that every program loads. */
export const statusOf = async (
  store: QueueHost["store"],
  snapshot: QueueSnapshot,
  messages: Messages
): Promise<QueueStatus> => {
  const table = snapshot.in(messages)
  const timestamp = await snapshot.timestamp()
  const nowMs = queueMsOf(timestamp)
  const [counts, pause, oldestMs, holders] = await Promise.all([
    countMessages(store, snapshot, messages),
    table.get(...queueKeys.paused()),
    oldestDueMs(table, nowMs),
    slotHolders(snapshot, messages, nowMs)
  ])
  const failures = await failuresAt(store, messages, timestamp, counts)
  return { ...counts, paused: pause !== undefined, oldestWaitingMs: nowMs - oldestMs, ...holders, ...failures }
}

const failuresAt = async (
  store: QueueHost["store"],
  { name }: Messages,
  timestamp: bigint,
  { waiting }: QueueCounts
): Promise<Partial<QueueStatus>> => {
  const nowMs = queueMsOf(timestamp)
  const found = await readPlan(store.snapshot({ timestamp }), findFailures(name, nowMs, { readsWaiting: waiting > 0 }))
  const { heldGroups, retryError } = found
  const dateMs = nowMs - (heldGroups === undefined ? 0 : await clockOffsetOf(store))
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

const slotHolders = async (
  snapshot: QueueSnapshot,
  messages: Messages,
  nowMs: number
): Promise<Pick<QueueStatus, "hung" | "longRunning">> => {
  const table: unknown = snapshot.in(messages)
  const hung: Array<HungHandler> = []
  const longRunning: Array<HungHandler> = []
  for await (const [key, slot] of (table as TableReader<QueueKey, Slot, never>).list(allSlots)) {
    const { endMs, isHung, process = "", serial, taken } = slot
    if (taken === undefined || endMs <= nowMs) continue
    const handler = {
      id: slot.id ?? generatedId(serial),
      group: groupOfSlot(key),
      process,
      runningMs: nowMs - queueMsOf(taken)
    }
    if (isHung) hung.push(handler)
    else if (handler.runningMs >= longRunMs) longRunning.push(handler)
  }
  return { ...(hung.length > 0 && { hung }), ...(longRunning.length > 0 && { longRunning }) }
}
