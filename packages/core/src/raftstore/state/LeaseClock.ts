/**
 * The clock against which leases are measured: the monotonic clock, plus every forward jump of the wall clock.
 *
 * The monotonic clock stands still while a machine is suspended, so a leader would wake up with the rest of its lease.
 * The wall clock does show that time. A step by a time service looks the same, and is counted too. It only makes the
 * current leases older, until the next heartbeat round is answered.
 *
 * A hypervisor can stop both clocks, so the timestamps in requests are a third clock. Invariant: a lease serves a read
 * at a timestamp only if that timestamp was issued before the lease ended. No later leader has committed below it, so a
 * pause after the check does no harm either.
 *
 * The scheduler's last timestamp, plus the monotonic time since it arrived, is a lower bound of the cluster's time. A
 * read is judged as if it came later by as much as its timestamp is above that bound. No tolerance applies, so short
 * pauses add up. Only the scheduler's own answers move the bound, because a request's timestamp can be in the future.
 * The argument assumes that the scheduler's time does not fall behind the real time after such an answer.
 *
 * Raw reads have no timestamp, and bring a reading of their client's clock instead (ClientClocks.ts).
 */
import { physicalMsOf, TIMESTAMP_MAX } from "@reefkv/wire"
import type { Clock } from "effect"

/** The wall clock counts whole milliseconds, so a smaller difference is no jump. Such differences still add up. */
const noiseMs = 2
/**
 * While reads have timestamps, the scheduler is asked at this interval. Requests end all leases at most this often, so
 * that a client that keeps reading in the future does not take them from other clients.
 */
const askEveryMs = 1_000
/** An older answer of the scheduler is no lower bound, because the two machines' clocks drift apart. */
const answerLifeMs = 10_000

export class LeaseClock {
  private readonly clock: Pick<Clock.Clock, "currentTimeMillisUnsafe">
  /** By how much the wall clock was ahead of the monotonic clock after its last jump in either direction. */
  private wallLeadMs: number
  private jumpsMs = 0
  private readonly leaseMs: number
  /** By how much the scheduler's last timestamp was ahead of the monotonic clock when it arrived. */
  private schedulerLeadMs = Number.NEGATIVE_INFINITY
  private answeredMs = Number.NEGATIVE_INFINITY
  private endedMs = Number.NEGATIVE_INFINITY
  /** Requests a timestamp for `onSchedulerTimestamp`. */
  askScheduler: (() => void) | undefined

  constructor(clock: Pick<Clock.Clock, "currentTimeMillisUnsafe">, monotonicMs: number, leaseMs: number) {
    this.clock = clock
    this.leaseMs = leaseMs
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

  /** Returns how much more time a request's timestamp shows than this store has seen, or infinity if that is unknown. */
  unseenMs(ts: bigint | undefined, monotonicMs: number): number {
    if (ts === undefined || ts === 0n || ts === TIMESTAMP_MAX) return 0
    const ageMs = monotonicMs - this.answeredMs
    if (ageMs >= askEveryMs) this.askScheduler?.()
    if (ageMs >= answerLifeMs) return Number.POSITIVE_INFINITY
    const unseenMs = physicalMsOf(ts) - monotonicMs - this.schedulerLeadMs
    // End the leases for reads without a timestamp too. Smaller differences come from the delay of the answer.
    if (unseenMs > this.leaseMs / 2 && monotonicMs - this.endedMs >= askEveryMs) {
      this.endedMs = monotonicMs
      this.jumpsMs += this.leaseMs
      this.askScheduler?.()
    }
    return Math.max(0, unseenMs)
  }

  /** Takes a timestamp that the scheduler has given to this store. Time that the store has missed makes leases older. */
  onSchedulerTimestamp(ts: bigint, monotonicMs: number): void {
    const leadMs = physicalMsOf(ts) - monotonicMs
    if (leadMs > this.schedulerLeadMs) this.jumpsMs += Math.min(leadMs - this.schedulerLeadMs, this.leaseMs)
    this.schedulerLeadMs = leadMs
    this.answeredMs = monotonicMs
  }
}
