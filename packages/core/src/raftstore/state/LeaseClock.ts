/**
 * The clock against which leases are measured: the monotonic clock, plus every forward jump of the wall clock.
 *
 * The monotonic clock stands still while a machine is suspended, so a leader would wake up with the rest of its lease.
 * The wall clock does show that time. A step by a time service looks the same, and is counted too. It only makes the
 * current leases older, until the next heartbeat round is answered. A pause that stops both clocks cannot be noticed.
 */
import type { Clock } from "effect"

/** The wall clock counts whole milliseconds, so a smaller difference is no jump. Such differences still add up. */
const noiseMs = 2

export class LeaseClock {
  private readonly clock: Pick<Clock.Clock, "currentTimeMillisUnsafe">
  /** By how much the wall clock was ahead of the monotonic clock after its last jump in either direction. */
  private wallLeadMs: number
  private jumpsMs = 0

  constructor(clock: Pick<Clock.Clock, "currentTimeMillisUnsafe">, monotonicMs: number) {
    this.clock = clock
    this.wallLeadMs = clock.currentTimeMillisUnsafe() - monotonicMs
  }

  /** Returns the present time. `monotonicMs` must have been read just now. */
  read(monotonicMs: number): number {
    const leadMs = this.clock.currentTimeMillisUnsafe() - monotonicMs
    const jumpMs = leadMs - this.wallLeadMs
    if (jumpMs > noiseMs) this.jumpsMs += jumpMs
    if (jumpMs > noiseMs || jumpMs < 0) this.wallLeadMs = leadMs
    return monotonicMs + this.jumpsMs
  }

  /** Like `read`, but without looking for a new jump. The result is never later than that of `read`. */
  atLeast(monotonicMs: number): number {
    return monotonicMs + this.jumpsMs
  }
}
