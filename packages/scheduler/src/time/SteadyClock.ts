/**
 * A time in Unix milliseconds whose differences are elapsed time. It follows a reference, usually the wall clock, as
 * long as the reference runs evenly. When the reference jumps, this time follows only the part of the step that
 * `elapsedOf` returns. The rest becomes a gap.
 */
import type { Clock } from "effect"

/** Smaller steps and gaps are noise from reading two clocks, and are simply followed. */
export const noiseMs = 100

export interface SteadyClockOptions {
  readonly clock: Clock.Clock
  readonly referenceMs: () => number
  /** How far this time is ahead of the reference at the start; negative if it is behind. */
  readonly aheadMs: number
  /** While there is a gap, this time runs faster or slower by this share. */
  readonly catchUpRate: number
  /** The reference has moved by `stepMs` more than the monotonic clock. Returns the part of that which is elapsed time. */
  readonly elapsedOf: (stepMs: number) => number
}

export const monotonicMsOf = (clock: Clock.Clock): number => Number(clock.monotonicTimeNanosUnsafe()) / 1e6

export class SteadyClock {
  private readonly options: SteadyClockOptions
  /** How far this time was ahead of the reference at the last reading. */
  aheadMs: number
  private wallMs: number
  private referenceMs: number
  private monotonicMs: number

  constructor(options: SteadyClockOptions) {
    this.options = options
    this.aheadMs = options.aheadMs
    this.wallMs = options.clock.currentTimeMillisUnsafe()
    this.referenceMs = options.referenceMs()
    this.monotonicMs = monotonicMsOf(options.clock)
  }

  /** The result can fall by `noiseMs`. */
  nowMs(): number {
    // Most calls are in the millisecond of the last one, and need no second clock.
    if (this.options.clock.currentTimeMillisUnsafe() !== this.wallMs) this.read()
    return this.referenceMs + this.aheadMs
  }

  /** Reads the reference again. */
  read(): void {
    const { catchUpRate, clock, elapsedOf } = this.options
    const referenceMs = this.options.referenceMs()
    const monotonicMs = monotonicMsOf(clock)
    const elapsedMs = monotonicMs - this.monotonicMs
    const stepMs = referenceMs - this.referenceMs - elapsedMs
    let aheadMs = Math.sign(this.aheadMs) * Math.max(0, Math.abs(this.aheadMs) - elapsedMs * catchUpRate)
    if (Math.abs(stepMs) > noiseMs) aheadMs -= stepMs - elapsedOf(stepMs)
    this.aheadMs = Math.abs(aheadMs) > noiseMs ? aheadMs : 0
    this.wallMs = clock.currentTimeMillisUnsafe()
    this.referenceMs = referenceMs
    this.monotonicMs = monotonicMs
  }
}
