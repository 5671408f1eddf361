/** Sends the occurrences of a queue's schedules when they are due, and lets its dates follow a clock that is set. */

import { msOf, type QueueKey } from "@reefkv/format/internal"
import type { Collection } from "../collections/definitions/Collection.ts"
import type { Alarm } from "../common/Alarm.ts"
import { deferredMs } from "../common/Background.ts"
import { clockOffsetOf } from "../common/clockOffsetOf.ts"
import { followDates } from "./givenDates.ts"
import { reportFailure } from "./QueueHost.ts"
import { QueueRows } from "./QueueRows.ts"
import type { Messages } from "./queue.ts"
import { type ScheduleHost, sendDue } from "./schedules.ts"

/** A look for timers begins so long before the last one. Those of slower transactions are found by a look at all, at this interval. */
const overlapMs = 60_000
/** The most rows that one step reads. */
const pageRows = 64
/** How soon a schedule that another process has stored is seen. A watch would keep a program alive that has only called `repeat`. */
const lookAgainMs = 5_000

/** A send can wait for the senders of its group. After this time it goes on in the background, and other schedules do not wait for it. */
const sendWaitMs = 250
/** With so many sends in the background, the loop waits for new ones. */
const slowSendsMax = 1_024

type Names = Collection<QueueKey, string, string, never>

/** Runs until the signal, after which `alarm` must ring. Any number of processes may run it for one queue. */
export const sendOccurrences = async (
  host: ScheduleHost,
  messages: Messages,
  alarm: Alarm,
  signal: AbortSignal
): Promise<void> => {
  const { clock } = host.background
  const { name: queue } = messages
  // The values of the rows that are read here are names; see `QueueRows`.
  const names = messages as unknown as Names
  let lookedAtAllMs = Number.NEGATIVE_INFINITY
  /** A scan passes the remains of deleted timers, so it begins at the very first one only at intervals. */
  let fromMs = 0
  /** The lead to which all dates of the queue were last adjusted. */
  let followedOffsetMs: number | undefined

  const send = (name: string): Promise<boolean> =>
    host
      .transaction((tx) => sendDue(host, queue, new QueueRows(tx, messages), name))
      .then(
        () => true,
        (error: unknown) => {
          // The other schedules go on: this one may have a time zone that only a newer runtime knows.
          reportFailure(host, `sending a repeating job of ${queue}`, error)
          return false
        }
      )

  const slowSends = new Set<string>()
  /** Returns false if the send has failed or has not ended yet. */
  const sendOrLeave = async (name: string): Promise<boolean> => {
    if (slowSends.has(name)) return false
    const ended = new AbortController()
    const sending = send(name).finally(() => ended.abort(null))
    await clock.pause(sendWaitMs, ended.signal)
    if (ended.signal.aborted || slowSends.size >= slowSendsMax) return sending
    slowSends.add(name)
    host.background.run(async () => {
      const isSent = await sending
      slowSends.delete(name)
      if (isSent) alarm.ring()
    })
    return false
  }

  /** Returns the time until the next schedule is due. */
  const step = async (): Promise<number> => {
    const snapshot = host.snapshot()
    const table = snapshot.in(names)
    const timestamp = await snapshot.timestamp()
    const startMs = clock.nowMs()
    const clockOffsetMs = await clockOffsetOf(host.store)
    const nowMs = msOf(timestamp) - clockOffsetMs
    const isNewOffset = clockOffsetMs !== followedOffsetMs
    // After a step back of the clock, any schedule can be too far ahead.
    const untilMs = isNewOffset && clockOffsetMs > 0 ? Number.POSITIVE_INFINITY : nowMs
    let hasFailed = false
    const looksAtAll = isNewOffset || nowMs - lookedAtAllMs > overlapMs
    let from: [string, number] | QueueKey = ["timer", looksAtAll ? 0 : fromMs]
    let firstFailedMs = nowMs
    let next: QueueKey | undefined
    let hasSent = false
    do {
      const page: Array<readonly [QueueKey, string]> = await table
        .list({ from, to: ["timer", Number.POSITIVE_INFINITY], limit: pageRows + 1 })
        .toArray()
      const due = page.slice(0, pageRows).filter(([[, atMs]]) => atMs <= untilMs)
      if (due.length > 0 && host.background.isDeferred()) return deferredMs
      await Promise.all(
        due.map(async ([[, atMs], name]) => {
          if (await sendOrLeave(name)) hasSent = true
          else if (atMs > nowMs) hasFailed = true
          else firstFailedMs = Math.min(firstFailedMs, atMs)
        })
      )
      next = page[due.length]?.[0]
      from = next ?? from
    } while (next !== undefined && next[1] <= untilMs && !signal.aborted)
    fromMs = firstFailedMs - overlapMs
    if (looksAtAll) lookedAtAllMs = nowMs
    if (isNewOffset && !host.background.isDeferred()) {
      await followDates(host, messages, "all", signal)
      if (hasFailed) return lookAgainMs
      followedOffsetMs = clockOffsetMs
    }
    // The snapshot does not have the new times of those schedules.
    if (hasSent) return 0
    return (next?.[1] ?? Number.POSITIVE_INFINITY) - nowMs - (clock.nowMs() - startMs)
  }

  while (!signal.aborted) {
    try {
      const nextMs = (await host.restoreGate.isOpen(queue)) ? await step() : lookAgainMs
      if (nextMs > 0) await alarm.wait(Math.min(nextMs, lookAgainMs))
    } catch (error) {
      reportFailure(host, `reading the schedules of ${queue}`, error)
      await clock.pause(lookAgainMs, signal)
    }
  }
}
