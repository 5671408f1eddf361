/**
 * When the lease of a lock or a message is renewed, and when it counts as lost.
 *
 * A process that computes without a pause can miss the end of its lease. That alone loses nothing, as no other process may have
 * wanted it. So the lease is renewed late, and is over only if the store has failed to answer while this process was listening.
 */
import { type Clock, timerMsMax } from "./Clock.ts"

/** Renewals in the time of a lease. */
const renewals = 3
/** The share of a lease that must be left when its work begins, because the clock of the database is not exactly ours. */
const leftShareMin = 0.1

/** Whether work may begin under a lease. The answer that grants a lease can arrive after another process has taken over. */
export const hasTimeLeft = (clock: Clock, leaseMs: number, endMs: number): boolean =>
  endMs - clock.nowMs() > leaseMs * leftShareMin

export class Renewals {
  private readonly clock: Clock
  private readonly leaseMs: number
  private readonly intervalMs: number
  /** Both are by the clock: the end of the lease, and the start of the last attempt. */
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
    // If the store was slow to give the lease, little of it is left, and the attempt needs that time. After a failure the pause comes first.
    const lastMs = hasFailed ? endMs : endMs - intervalMs
    return clock.pause(isOver ? intervalMs : Math.min(intervalMs, Math.max(0, lastMs - clock.nowMs())), signal)
  }

  /**
   * Whether the lease has ended in the pause after a failed attempt. Call it before the next attempt, which can take a
   * third of a lease to fail too.
   */
  isOverAfterPause(): boolean {
    return this.hasFailed && this.isOverAfterFailure()
  }

  /** Returns the time that the attempt may take. */
  begin(): number {
    this.startMs = this.clock.nowMs()
    // A transaction refuses a longer time limit.
    return Math.min(timerMsMax, this.startMs < this.endMs ? this.endMs - this.startMs : this.intervalMs)
  }

  renewed(): void {
    this.endMs = this.startMs + this.leaseMs
    this.isOver = false
    this.hasFailed = false
  }

  isOverAfterFailure(): boolean {
    const nowMs = this.clock.nowMs()
    // An attempt that fails long after its deadline was held up by this process.
    const wasBlocked = this.startMs < this.endMs && nowMs > this.endMs + this.intervalMs
    this.hasFailed = true
    this.isOver = nowMs >= this.endMs && !wasBlocked
    return this.isOver
  }
}
