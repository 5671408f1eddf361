/**
 * A single timer for all open calls. It is set to the earliest deadline; when it fires, it checks all calls and is set
 * again. A timer per call would cost more than the call.
 */
import { ChurnSet } from "@reefkv/wire"
import { type Clock, Effect, type Fiber } from "effect"
import { monotonicMs } from "../time/monotonicMs.ts"

export interface Timed {
  /** The time at which `onDue` is called, in milliseconds on the monotonic clock. It can move earlier or later. */
  readonly dueMs: number
  onDue(nowMs: number): void
}

export class Deadlines<T extends Timed> {
  private readonly clock: Clock.Clock
  private readonly fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>
  private readonly open = new ChurnSet<T>()
  private ringsMs = Number.POSITIVE_INFINITY
  private alarm: Fiber.Fiber<void> | undefined

  constructor(clock: Clock.Clock, fork: (effect: Effect.Effect<void>) => Fiber.Fiber<void>) {
    this.clock = clock
    this.fork = fork
  }

  get size(): number {
    return this.open.size
  }

  add(timed: T): void {
    this.open.add(timed)
  }

  delete(timed: T): void {
    this.open.delete(timed)
  }

  all(): ReadonlyArray<T> {
    return this.open.values()
  }

  /**
   * Moves the timer if `timed` is now the earliest. Call this after `add`, and whenever a call's `dueMs` has become
   * earlier.
   */
  moved(timed: T): void {
    if (timed.dueMs < this.ringsMs) this.set(timed.dueMs)
  }

  private set(atMs: number): void {
    this.alarm?.interruptUnsafe()
    this.ringsMs = atMs
    // Round up to whole milliseconds. The clock may not advance by a fraction, and the timer would then fire
    // repeatedly.
    const waitMs = Math.max(0, Math.ceil(atMs - monotonicMs(this.clock)))
    this.alarm = this.fork(Effect.map(Effect.sleep(waitMs), () => this.ring()))
  }

  private ring(): void {
    this.alarm = undefined
    this.ringsMs = Number.POSITIVE_INFINITY
    const now = monotonicMs(this.clock)
    let next = Number.POSITIVE_INFINITY
    for (const timed of this.open.values()) {
      // Check that the call is still open, because the `onDue` of an earlier call can have ended it.
      if (timed.dueMs <= now && this.open.has(timed)) timed.onDue(now)
      // After `onDue` a call that continues has a later due time.
      if (this.open.has(timed) && timed.dueMs < next) next = timed.dueMs
    }
    if (next < this.ringsMs) this.set(next)
  }
}
