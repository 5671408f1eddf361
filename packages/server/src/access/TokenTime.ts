/**
 * The clock by which a process decides whether a token has expired. It follows the cluster's time, so that a machine
 * with a wrong clock neither denies a valid token nor accepts an expired one.
 *
 * A member of a scheduler group uses the group's clock. A store uses the time in the scheduler's heartbeat responses,
 * and its TTL clock until the first response arrives. The TTL clock alone is not enough: on a machine that started with
 * a slow clock it deliberately stays behind, so that no key expires early.
 */
import { notableGapMs } from "@reefkv/scheduler"

export class TokenTime {
  private ownMs: () => number
  private schedulerMs: (() => number) | undefined

  /** `ownMs`: the machine's clock, in Unix milliseconds like all times here. */
  constructor(ownMs: () => number) {
    this.ownMs = ownMs
  }

  /** Replaces the machine's clock, once the process has a better one. */
  use(ownMs: () => number): void {
    this.ownMs = ownMs
  }

  /**
   * Records the scheduler's time. `atMs` comes from a response that has just arrived, and is 0 if the scheduler sends
   * no time.
   */
  onSchedulerTime(atMs: number, monotonicMs: () => number): void {
    const originMs = atMs - monotonicMs()
    // Keep the local clock while it agrees with the scheduler's, because it is not affected by network delay.
    const isOwnRight = atMs === 0 || Math.abs(atMs - this.ownMs()) < notableGapMs
    this.schedulerMs = isOwnRight ? undefined : () => originMs + monotonicMs()
  }

  nowMs(): number {
    return (this.schedulerMs ?? this.ownMs)()
  }
}
