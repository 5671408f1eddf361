/**
 * Sends the occurrences of a queue's schedules when they are due. When the system clock is changed, it also adjusts the
 * schedules and the messages that wait for a date.
 */

import { deferredMs } from "../../background/Background.ts"
import type { Collection } from "../../collections/definitions/Collection.ts"
import type { QueueKey } from "../../format/messages.ts"
import { msOf } from "../../format/timestamps.ts"
import type { Alarm } from "../../time/Alarm.ts"
import type { Messages } from "../definitions/queue.ts"
import { clockOffsetOf } from "../stored/clockOffsetOf.ts"
import { followDates } from "../stored/givenDates.ts"
import { reportFailure } from "../stored/QueueHost.ts"
import { QueueRows } from "../stored/QueueRows.ts"
import { type ScheduleHost, sendDue } from "./schedules.ts"

/**
 * Each scan for due timers starts this long before the previous scan, to find timers that were committed late. Timers
 * that were committed even later are found by a full scan, which runs at the same interval.
 */
const overlapMs = 60_000
/** The most rows that one step reads. */
const pageRows = 64
/**
 * The polling interval for schedules that another process has stored. A watch is not used, because it would keep a
 * program alive that has only called `repeat`.
 */
const lookAgainMs = 5_000

/**
 * How long the loop waits for one send, which can be blocked by the senders of its group. After this time the send
 * continues in the background, so that it does not delay other schedules.
 */
const sendWaitMs = 250
/** The most sends that continue in the background. At this limit, the loop waits for each further send to end. */
const slowSendsMax = 1_024

type Names = Collection<QueueKey, string, string, never>

/**
 * Sends due occurrences until the signal is aborted. The caller must ring `alarm` after the abort. Any number of
 * processes may run this function for one queue.
 */
export const sendOccurrences = async (
  host: ScheduleHost,
  messages: Messages,
  alarm: Alarm,
  signal: AbortSignal
): Promise<void> => {
  const { name: queue } = messages
  const timers = new DueTimers(host, messages, alarm, signal)
  while (!signal.aborted) {
    try {
      const nextMs = (await host.stored.mayHaveWork(queue)) ? await timers.step() : lookAgainMs
      if (nextMs > 0) await alarm.wait(Math.min(nextMs, lookAgainMs))
    } catch (error) {
      reportFailure(host, `reading the schedules of ${queue}`, error)
      await host.background.clock.pause(lookAgainMs, signal)
    }
  }
}

/** Finds the due timers of one queue, and sends their occurrences. */
class DueTimers {
  private readonly host: ScheduleHost
  private readonly messages: Messages
  private readonly alarm: Alarm
  private readonly signal: AbortSignal
  private readonly slowSends = new Set<string>()
  private lookedAtAllMs = Number.NEGATIVE_INFINITY
  /**
   * The time from which the next scan starts. A scan from the very beginning has to skip the tombstones of deleted
   * timers, so it runs only at intervals.
   */
  private fromMs = 0
  /** The clock offset to which all dates of the queue were last adjusted. */
  private followedOffsetMs: number | undefined

  constructor(host: ScheduleHost, messages: Messages, alarm: Alarm, signal: AbortSignal) {
    this.host = host
    this.messages = messages
    this.alarm = alarm
    this.signal = signal
  }

  /** Sends all due occurrences, and returns the time until the next schedule is due. */
  async step(): Promise<number> {
    const { host, messages, signal } = this
    const { clock } = host.background
    // The cast is safe, because the timer rows hold the names of schedules; see `QueueRows`.
    const names = messages as unknown as Names
    const snapshot = host.snapshot()
    const table = snapshot.in(names)
    const timestamp = await snapshot.timestamp()
    const startMs = clock.nowMs()
    const clockOffsetMs = await clockOffsetOf(host.store)
    const nowMs = msOf(timestamp) - clockOffsetMs
    const isNewOffset = clockOffsetMs !== this.followedOffsetMs
    // After the clock was set back, check all schedules, because any of them can now be too far in the future.
    const untilMs = isNewOffset && clockOffsetMs > 0 ? Number.POSITIVE_INFINITY : nowMs
    let hasFailed = false
    const looksAtAll = isNewOffset || nowMs - this.lookedAtAllMs > overlapMs
    let from: [string, number] | QueueKey = ["timer", looksAtAll ? 0 : this.fromMs]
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
          if (await this.sendOrLeave(name)) hasSent = true
          else if (atMs > nowMs) hasFailed = true
          else firstFailedMs = Math.min(firstFailedMs, atMs)
        })
      )
      next = page[due.length]?.[0]
      from = next ?? from
    } while (next !== undefined && next[1] <= untilMs && !signal.aborted)
    this.fromMs = firstFailedMs - overlapMs
    if (looksAtAll) this.lookedAtAllMs = nowMs
    if (isNewOffset && !host.background.isDeferred()) {
      await followDates(host, messages, "all", signal)
      if (hasFailed) return lookAgainMs
      this.followedOffsetMs = clockOffsetMs
    }
    // Scan again at once, because the snapshot lacks the new times of the schedules that were just sent.
    if (hasSent) return 0
    return (next?.[1] ?? Number.POSITIVE_INFINITY) - nowMs - (clock.nowMs() - startMs)
  }

  /**
   * Sends a schedule's due occurrences, and moves a slow send to the background. Returns false if the send has failed
   * or has not ended yet.
   */
  private async sendOrLeave(name: string): Promise<boolean> {
    const { alarm, host, slowSends } = this
    const { clock } = host.background
    if (slowSends.has(name)) return false
    const ended = new AbortController()
    const sending = this.send(name).finally(() => ended.abort(null))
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

  private send(name: string): Promise<boolean> {
    const { host, messages } = this
    const { name: queue } = messages
    return host
      .transaction((tx) => sendDue(host, queue, new QueueRows(tx, messages), name))
      .then(
        () => true,
        (error: unknown) => {
          // Report the error and continue with the other schedules. This schedule may have a time zone that only a
          // newer runtime knows.
          reportFailure(host, `sending a repeating job of ${queue}`, error)
          return false
        }
      )
  }
}
