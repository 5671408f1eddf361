/**
 * Keeps messages that wait for a date on time. A message's key holds the database's time, which is the date plus the
 * database's offset from the system clock. That offset shrinks if a clock that was behind is corrected, if a downtime
 * is longer than the offset, and in a restore. The message would then be late. So it gets a row with its original date,
 * which consumers use to move it. A database without a clock offset writes no such rows.
 */

import type { Collection } from "../../collections/definitions/Collection.ts"
import { queueMsOf } from "../../format/lanes.ts"
import { type GivenDate, isTaken, type QueueKey, queueKeys, serialOf } from "../../format/messages.ts"
import type { Messages } from "../definitions/queue.ts"
import { clockOffsetOf } from "./clockOffsetOf.ts"
import type { QueueHost } from "./QueueHost.ts"
import { QueueRows } from "./QueueRows.ts"

/** The most rows of one transaction. */
const pageRows = 256

/** A message is due after the delay, and not before the date. */
export interface Due {
  readonly delayMs: number
  readonly atMs: number | undefined
}

/**
 * Returns the database time at which a date is due. If the clock offset has grown since the date was given, the
 * original offset is used, because deadlines keep their remaining time when the clock is set back.
 */
export const timeOfDate = (date: GivenDate | undefined, clockOffsetMs = Number.POSITIVE_INFINITY): number =>
  date === undefined ? 0 : date.atMs + Math.min(date.leadMs, clockOffsetMs)

/** Stores the date row for a message that was written under `key`, if the database has a clock offset. */
export const noteDate = async (rows: QueueRows, key: QueueKey, date: GivenDate): Promise<void> => {
  if (date.leadMs > 0) await rows.dates.put(queueKeys.givenDate(key[1], serialOf(key)), date)
}

const follow = async (
  rows: QueueRows,
  [own, date]: readonly [QueueKey, GivenDate],
  clockOffsetMs: number
): Promise<void> => {
  const nowMs = await rows.nowMs()
  const before = queueKeys.waiting(own[1], serialOf(own))
  const after = queueKeys.waiting(Math.max(nowMs + 1, timeOfDate(date, clockOffsetMs)), serialOf(own))
  if (after[1] === before[1]) return
  await rows.dates.delete(...own)
  const message = before[1] > nowMs ? await rows.messages.get(...before) : undefined
  if (message === undefined || isTaken(before, message)) return
  await rows.unlink([[before, message]])
  await rows.messages.delete(...before)
  await rows.put([[after, message]])
  await noteDate(rows, after, date)
}

/**
 * Moves messages whose due time no longer matches their date, and deletes the date rows of messages that are due. With
 * "due", it reads only the rows of messages that are due.
 */
export const followDates = async (
  host: QueueHost,
  messages: Messages,
  which: "all" | "due",
  signal: AbortSignal
): Promise<void> => {
  const keyAt = (ms: number): QueueKey => queueKeys.givenDate(ms, [0n, 0])
  // The cast is safe, because the rows in the scanned range hold dates; see `QueueRows`.
  const table: unknown = messages
  const dates = table as Collection<QueueKey, GivenDate, GivenDate, never>
  for (let from: QueueKey | undefined = keyAt(1); from !== undefined && !signal.aborted;) {
    const snapshot = host.snapshot()
    const nowMs = queueMsOf(await snapshot.timestamp())
    const to = keyAt(which === "all" ? Number.POSITIVE_INFINITY : nowMs)
    const page: Array<readonly [QueueKey, GivenDate]> = await snapshot
      .in(dates)
      .list({ from, to, limit: pageRows + 1 })
      .toArray()
    if (page.length === 0) return
    from = page[pageRows]?.[0]
    const clockOffsetMs = await clockOffsetOf(host.store)
    const outdated = page
      .slice(0, pageRows)
      .filter(([[, dueMs], date]) => dueMs <= nowMs || dueMs !== timeOfDate(date, clockOffsetMs))
    if (outdated.length === 0) continue
    await host.transaction(async (tx) => {
      const rows = new QueueRows(tx, messages)
      for (const row of outdated) await follow(rows, row, clockOffsetMs)
    })
  }
}
