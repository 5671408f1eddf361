/**
 * Moves the messages of a dead process to the front of a backlog. The key of a leased message contains the end of its
 * lease, so after the lease the message sorts behind all messages that were due earlier.
 *
 * A message with a priority or a group is moved forward by its promotion row. For other messages, such a row would cost
 * two more writes per job. Instead, a consumer that has a backlog scans the keys of the due messages once.
 */

import { hasLane, lanesEnd, queueMsOf } from "../../format/lanes.ts"
import { type QueueKey, queueKeys, serialOf } from "../../format/messages.ts"
import { encodeValue } from "../../format/values.ts"
import { PageSize, pageBytesMax } from "../../store/PageSize.ts"
import type { Holder } from "../jobs/JobLease.ts"
import { isBefore, keyAfter, keyAt } from "../stored/keyOrder.ts"
import { QueueRows, type Stored } from "../stored/QueueRows.ts"

const intervalMs = 1_000
/** The maximum number of keys that one scan reads, and the approximate maximum of messages that it moves. */
const keysMax = 4_096
const movedMax = 256

interface Look {
  readonly next: QueueKey
  /** The earliest time to which a message was moved. */
  readonly frontMs: number | undefined
}

export class EndedLeases {
  private readonly holder: Holder
  /** Whether a job of this database has the message. */
  private readonly isProcessed: (key: QueueKey) => boolean
  private next = keyAt(lanesEnd)
  private lookAtMs = Number.NEGATIVE_INFINITY

  constructor(holder: Holder, isProcessed: (key: QueueKey) => boolean) {
    this.holder = holder
    this.isProcessed = isProcessed
  }

  /**
   * Scans the messages after the consumer's `cursor` for ended leases, at most once per `intervalMs`. Returns the
   * earliest due time to which it has moved a message.
   */
  async moveToFront(cursor: QueueKey): Promise<number | undefined> {
    const { clock, failed, messages, transaction } = this.holder
    if (clock.nowMs() < this.lookAtMs) return undefined
    const from = isBefore(this.next, cursor) ? cursor : this.next
    try {
      const { frontMs, next } = await transaction((tx) => this.look(new QueueRows(tx, messages), from, cursor[1]))
      this.next = next
      return frontMs
    } catch (error) {
      // Only report the error, because the consumer can still take messages.
      failed("looking for ended leases of", error)
      return undefined
    } finally {
      this.lookAtMs = clock.nowMs() + intervalMs
    }
  }

  private async look(rows: QueueRows, from: QueueKey, cursorMs: number): Promise<Look> {
    const keys = await rows.messages.list({ from, to: keyAt(await rows.nowMs()), limit: keysMax }).keys()
    // Skip messages whose due time is still their send time, because they were never taken.
    const candidates = keys.filter((key) => key[1] !== queueMsOf(key[2]) && !this.isProcessed(key))
    const size = new PageSize(movedMax)
    const moved: Array<Stored> = []
    let [count, bytes] = [0, 0]
    while (count < candidates.length && moved.length < movedMax && bytes < pageBytesMax) {
      const page = candidates.slice(count, count + size.rows)
      const found = await rows.messages.getMany(page)
      size.cut(found, (message) => {
        const { length } = encodeValue(message)
        bytes += length
        return length
      })
      count += page.length
      for (const [i, key] of page.entries()) {
        const message = found[i]
        if (message?.lease?.endMs !== key[1] || hasLane(message)) continue
        // Move the message to just before the cursor, but not before its send time. The send time alone would be too
        // early, because a message that was delayed for a month has not been waiting for a month.
        const endMs = Math.max(queueMsOf(key[2]), cursorMs - 1)
        await rows.messages.delete(...key)
        // Keep the lease valid under the new key, so that the next consumer sees that the previous attempt has crashed.
        const lease = { ...message.lease, endMs }
        moved.push([queueKeys.waiting(endMs, serialOf(key)), { ...message, hasPlace: true, lease }])
      }
    }
    await rows.put(moved)
    const last = keys.at(-1)
    return {
      next: candidates[count] ?? (last === undefined ? from : keyAfter(last)),
      frontMs: moved.length === 0 ? undefined : Math.min(...moved.map(([key]) => key[1]))
    }
  }
}
