/**
 * Brings the messages of a dead process back to the start of a backlog. The key of such a message has the end of its lease, so it is
 * behind all messages that were due before. A message with a lane has a promotion for this. For the others that would cost each job two
 * more writes, so a consumer in a backlog reads the keys of the due messages once instead.
 */
import { encodeValue, hasLane, lanesEnd, type QueueKey, queueKeys, queueMsOf, serialOf } from "@reefkv/format/internal"
import { PageSize, pageBytesMax } from "../common/PageSize.ts"
import type { Holder } from "./JobLease.ts"
import { isBefore, keyAfter, keyAt } from "./keyOrder.ts"
import { QueueRows, type Stored } from "./QueueRows.ts"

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

  /** Looks behind the consumer's `cursor`, if it is time to. Returns the earliest time to which it has moved a message. */
  async moveToFront(cursor: QueueKey): Promise<number | undefined> {
    const { clock, failed, messages, transaction } = this.holder
    if (clock.nowMs() < this.lookAtMs) return undefined
    const from = isBefore(this.next, cursor) ? cursor : this.next
    try {
      const { frontMs, next } = await transaction((tx) => this.look(new QueueRows(tx, messages), from, cursor[1]))
      this.next = next
      return frontMs
    } catch (error) {
      // The consumer can take messages all the same.
      failed("looking for ended leases of", error)
      return undefined
    } finally {
      this.lookAtMs = clock.nowMs() + intervalMs
    }
  }

  private async look(rows: QueueRows, from: QueueKey, cursorMs: number): Promise<Look> {
    const keys = await rows.messages.list({ from, to: keyAt(await rows.nowMs()), limit: keysMax }).keys()
    // A message under the key of its sending was never taken.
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
        // Not the time of its sending alone: a message that was delayed for a month has not waited for a month.
        const endMs = Math.max(queueMsOf(key[2]), cursorMs - 1)
        await rows.messages.delete(...key)
        // The lease moves too, so that the taker learns of the crash.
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
