/**
 * Tracks outages: periods in which a shared directory had no owner, or the owner's event loop was blocked. Guests (the
 * other processes that use the directory) cannot send transaction heartbeats during an outage, so it must not count
 * against the TTL of their locks.
 */
import type { Storage } from "@reefkv/storage"
import { composeTimestamp, physicalMsOf, TIMESTAMP_MAX } from "@reefkv/wire"

/**
 * After an outage, guests have this long to send heartbeats and to restart their watches. It equals the TTL of a lock.
 */
export const recoveryMs = 3_000
/** A longer gap between two checks by the owner is an outage. */
const gapMsMax = 500
/**
 * The outage that is assumed after a change of owner, whose real length is unknown. It is longer than any transaction.
 */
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

  /** Called when the first guest arrives and the checks begin. The time before that is not an outage. */
  start(): void {
    this.checkedAtMs = this.nowMs()
  }

  onTakeover(): void {
    this.takeoverCountsUntilMs = this.nowMs() + recoveryMs
  }

  /**
   * Returns the length of the outage that ended within the last `recoveryMs`, or 0. The owner calls this periodically.
   * Several outages are not added up, so every lock eventually expires.
   */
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

/**
 * Extends the TTL of every lock by `outageMs`. That applies to the store's own expiry check, and to the TTL that it
 * reports, because for async commit the client decides about expiry.
 */
export const withLongerLocks = (storage: Storage, outageMs: () => number): Storage => ({
  ...storage,
  runBatched: (request, deadlineMs, done, replyInstead, reservation) => {
    // A request with `TIMESTAMP_MAX` forces the transaction to end regardless of its TTL, so leave it unchanged.
    const ms = request.case === "checkTxnStatus" && request.value.currentTs !== TIMESTAMP_MAX ? outageMs() : 0
    if (ms === 0 || request.case !== "checkTxnStatus")
      return storage.runBatched(request, deadlineMs, done, replyInstead, reservation)
    const value = {
      ...request.value,
      currentTs: composeTimestamp(Math.max(0, physicalMsOf(request.value.currentTs) - ms), 0),
      // After a change of owner, a missing primary lock is no reason to roll back: its request may have been lost with
      // the previous owner, and will be retried.
      rollbackIfNotExist: request.value.rollbackIfNotExist && ms !== takeoverMs
    }
    const lengthen: typeof done = (reply) =>
      reply.case === "checkTxnStatus" && reply.value.lockTtl > 0
        ? done({ case: reply.case, value: { ...reply.value, lockTtl: reply.value.lockTtl + ms } })
        : done(reply)
    return storage.runBatched({ case: request.case, value }, deadlineMs, lengthen, replyInstead)
  }
})
