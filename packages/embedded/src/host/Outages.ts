/**
 * The times in which a directory had no owner, or one whose event loop was blocked. Guests could send no heartbeats then, so these
 * times must not count against the locks of their transactions.
 */
import type { Storage } from "@reefkv/storage"
import { composeTimestamp, physicalMsOf, TIMESTAMP_MAX } from "@reefkv/wire"

/** After an outage, guests have this long to send heartbeats and to start their watches again. It is the life time of a lock. */
export const recoveryMs = 3_000
/** A longer gap between two checks by the owner is an outage. */
const gapMsMax = 500
/** How long a directory had no owner is not known. This is longer than any transaction. */
const takeoverMs = 2 ** 40

export class Outages {
  private readonly nowMs: () => number
  private checkedAtMs: number
  private gapMs = 0
  private gapCountsUntilMs = Number.NEGATIVE_INFINITY
  private takeoverCountsUntilMs = Number.NEGATIVE_INFINITY

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
    this.checkedAtMs = nowMs()
  }

  /** The checks begin with the first guest. The time before that is no outage. */
  start(): void {
    this.checkedAtMs = this.nowMs()
  }

  onTakeover(): void {
    this.takeoverCountsUntilMs = this.nowMs() + recoveryMs
  }

  /** The length of the outage that has just ended, or 0. The owner calls it at intervals. Gaps do not add up, so every lock expires. */
  check(): number {
    const nowMs = this.nowMs()
    if (nowMs >= this.gapCountsUntilMs) this.gapMs = 0
    const gapMs = nowMs - this.checkedAtMs
    this.checkedAtMs = nowMs
    if (gapMs > Math.max(gapMsMax, this.gapMs)) {
      this.gapMs = Math.ceil(gapMs)
      this.gapCountsUntilMs = nowMs + recoveryMs
    }
    return nowMs < this.takeoverCountsUntilMs ? takeoverMs : this.gapMs
  }
}

/** Makes each lock live longer by `outageMs`: for the store, and for the client, which decides about async commits. */
export const withLongerLocks = (storage: Storage, outageMs: () => number): Storage => ({
  ...storage,
  runBatched: (request, deadlineMs, done, replyInstead, reservation) => {
    // The highest timestamp ends a transaction whatever its locks say.
    const ms = request.case === "checkTxnStatus" && request.value.currentTs !== TIMESTAMP_MAX ? outageMs() : 0
    if (ms === 0 || request.case !== "checkTxnStatus")
      return storage.runBatched(request, deadlineMs, done, replyInstead, reservation)
    const value = {
      ...request.value,
      currentTs: composeTimestamp(Math.max(0, physicalMsOf(request.value.currentTs) - ms), 0),
      // The request that locks the primary key may have been lost with the last owner, and is sent again.
      rollbackIfNotExist: request.value.rollbackIfNotExist && ms !== takeoverMs
    }
    const lengthen: typeof done = (reply) =>
      reply.case === "checkTxnStatus" && reply.value.lockTtl > 0
        ? done({ case: reply.case, value: { ...reply.value, lockTtl: reply.value.lockTtl + ms } })
        : done(reply)
    return storage.runBatched({ case: request.case, value }, deadlineMs, lengthen, replyInstead)
  }
})
