/**
 * A single timer for all open calls. It is set to the earliest deadline; when it fires, it checks all calls and is set
 * again. A timer per call would cost more than the call.
 */
import { ChurnSet } from "@reefkv/wire/internal"
import { type Clock, Effect, type Fiber } from "effect"
import { monotonicMs } from "../time/monotonicMs.ts"

export interface Timed {
  /** When to call `onDue`, on the monotonic clock, in milliseconds. It can change in both directions. */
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

  /** Must be called after `add`, and when `dueMs` of a call has become earlier. */
  moved(timed: T): void {
    if (timed.dueMs < this.ringsMs) this.set(timed.dueMs)
  }

  private set(atMs: number): void {
    this.alarm?.interruptUnsafe()
    this.ringsMs = atMs
    // Rounded up to whole milliseconds: the clock may not advance by a fraction, and the timer would fire repeatedly.
    const waitMs = Math.max(0, Math.ceil(atMs - monotonicMs(this.clock)))
    this.alarm = this.fork(Effect.map(Effect.sleep(waitMs), () => this.ring()))
  }

  private ring(): void {
    this.alarm = undefined
    this.ringsMs = Number.POSITIVE_INFINITY
    const now = monotonicMs(this.clock)
    let next = Number.POSITIVE_INFINITY
    for (const timed of this.open.values()) {
      // The `onDue` of one call can end another.
      if (timed.dueMs <= now && this.open.has(timed)) timed.onDue(now)
      // After `onDue` a call that continues has a later due time.
      if (this.open.has(timed) && timed.dueMs < next) next = timed.dueMs
    }
    if (next < this.ringsMs) this.set(next)
  }
}
