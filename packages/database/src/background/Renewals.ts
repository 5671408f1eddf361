/**
 * Decides when the lease of a lock or a message is renewed, and when the lease counts as lost.
 *
 * A process that blocks its event loop can miss the end of its lease. That alone does no harm, because no other process
 * may have taken the lock or message meanwhile. So the renewal is still attempted, and the lease counts as lost only if
 * the store has failed to answer while this process was not blocked.
 */
import { type Clock, timerMsMax } from "../time/Clock.ts"

/** How many times a lease is renewed within its duration. */
const renewals = 3
/**
 * The fraction of a lease that must remain when work under the lease begins. This margin is needed because the
 * database's clock and the local clock can differ.
 */
const leftShareMin = 0.1

/**
 * Returns whether enough of a lease remains to begin work. The reply that grants a lease can arrive so late that
 * another process has already taken over.
 */
export const hasTimeLeft = (clock: Clock, leaseMs: number, endMs: number): boolean =>
  endMs - clock.nowMs() > leaseMs * leftShareMin

export class Renewals {
  private readonly clock: Clock
  private readonly leaseMs: number
  private readonly intervalMs: number
  /** The end of the lease. Like `startMs`, the start of the last renewal attempt, it is a time of `clock`. */
  private endMs: number
  private startMs = 0
  private isOver = false
  private hasFailed = false

  constructor(clock: Clock, leaseMs: number, endMs: number) {
    this.clock = clock
    this.leaseMs = leaseMs
    this.intervalMs = leaseMs / renewals
    this.endMs = endMs
  }

  untilDue(signal: AbortSignal): Promise<void> {
    const { clock, endMs, hasFailed, intervalMs, isOver } = this
    // Renew at least one interval before the lease ends, so that the attempt has enough time even if the store was slow
    // to grant the lease. After a failed attempt, however, pause before the retry.
    const lastMs = hasFailed ? endMs : endMs - intervalMs
    return clock.pause(isOver ? intervalMs : Math.min(intervalMs, Math.max(0, lastMs - clock.nowMs())), signal)
  }

  /**
   * Returns whether the lease has ended during the pause after a failed attempt. Call this method before the next
   * attempt, because that attempt can take another third of the lease to fail.
   */
  isOverAfterPause(): boolean {
    return this.hasFailed && this.isOverAfterFailure()
  }

  /** Records the start of a renewal attempt, and returns the timeout for the attempt. */
  begin(): number {
    this.startMs = this.clock.nowMs()
    // A transaction refuses a timeout above `timerMsMax`.
    return Math.min(timerMsMax, this.startMs < this.endMs ? this.endMs - this.startMs : this.intervalMs)
  }

  /**
   * Returns whether `attempt` is still running after `timeoutMs`, the result of `begin`. A transaction can outlast its
   * timeout by seconds while it finds out whether it has committed, and another process can take over meanwhile.
   *
   * If this process was blocked, the reply may be waiting to be read. So the attempt gets as much more time as the
   * timer was late, up to one interval.
   */
  async isOverdue(attempt: Promise<unknown>, timeoutMs: number): Promise<boolean> {
    const { clock, intervalMs } = this
    const ended = new AbortController()
    const end = (): void => ended.abort()
    attempt.then(end, end)
    const lateMsAfter = async (ms: number): Promise<number> => {
      const dueMs = clock.nowMs() + ms
      await clock.pause(ms, ended.signal)
      return clock.nowMs() - dueMs
    }
    let lateMs = await lateMsAfter(timeoutMs)
    if (lateMs > 0) {
      do lateMs = await lateMsAfter(Math.min(lateMs, intervalMs))
      while (lateMs > intervalMs)
    }
    return !ended.signal.aborted
  }

  renewed(): void {
    this.endMs = this.startMs + this.leaseMs
    this.isOver = false
    this.hasFailed = false
  }

  isOverAfterFailure(): boolean {
    const nowMs = this.clock.nowMs()
    // If an attempt fails long after its deadline, this process was blocked, and the store is not at fault.
    const wasBlocked = this.startMs < this.endMs && nowMs > this.endMs + this.intervalMs
    this.hasFailed = true
    this.isOver = nowMs >= this.endMs && !wasBlocked
    return this.isOver
  }
}
