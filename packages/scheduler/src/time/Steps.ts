/**
 * Decides how a scheduler treats steps (jumps) of the wall clock. A step forward counts as elapsed time, because a
 * paused virtual machine is indistinguishable from a clock that was set forward. In a scheduler group, the wall clock
 * is the clock on which the majority agrees (GroupClock.ts).
 *
 * No program has run during the skipped time, so no program could renew its hold on old versions. GC therefore counts
 * the skipped time only after `settleMs`.
 */
import type { Clock } from "effect"
import type { MachineTimeService } from "./MachineTime.ts"
import { monotonicMsOf } from "./SteadyClock.ts"

/** After a step, open reads and backups have this long to end or to renew their holds on old versions. */
export const settleMs = 10 * 60_000
/** Steps within this interval are merged into one, which bounds their number. */
const joinMs = 10_000

export class Steps {
  private readonly clock: Clock.Clock
  private readonly knownOf: MachineTimeService["elapsedOf"]
  /** The recent steps, oldest first. `atMs` is on the monotonic clock. */
  private recent: Array<{ readonly atMs: number; skippedMs: number }> = []
  private unreportedMs = 0

  constructor(clock: Clock.Clock, knownOf: MachineTimeService["elapsedOf"]) {
    this.clock = clock
    this.knownOf = knownOf
  }

  /**
   * Returns the part of a step that is elapsed time. `aheadMs` is how far the scheduler's time was ahead of the wall
   * clock before the step. A step forward first cancels that offset, and only the rest counts. Otherwise a clock that
   * is set back and then corrected would shorten every TTL.
   */
  elapsedOf(stepMs: number, aheadMs: number): number {
    const knownMs = this.knownOf(stepMs)
    const believedMs = Math.max(0, stepMs - knownMs - Math.max(0, aheadMs))
    const skippedMs = knownMs + believedMs
    this.unreportedMs += believedMs
    if (skippedMs > 0) this.remember(skippedMs)
    return skippedMs
  }

  /** The time that was skipped within the last `settleMs`. */
  unsettledMs(): number {
    if (this.recent.length === 0) return 0
    const sinceMs = monotonicMsOf(this.clock) - settleMs
    this.recent = this.recent.filter(({ atMs }) => atMs > sinceMs)
    return this.recent.reduce((sum, { skippedMs }) => sum + skippedMs, 0)
  }

  /**
   * Returns the time that was skipped since the last call, apart from steps with a known cause such as a suspension.
   */
  takeUnreportedMs(): number {
    const { unreportedMs } = this
    this.unreportedMs = 0
    return unreportedMs
  }

  private remember(skippedMs: number): void {
    const atMs = monotonicMsOf(this.clock)
    const last = this.recent.at(-1)
    if (last !== undefined && atMs - last.atMs < joinMs) last.skippedMs += skippedMs
    else this.recent = [...this.recent.filter((step) => step.atMs > atMs - settleMs), { atMs, skippedMs }]
  }
}
