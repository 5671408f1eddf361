/**
 * The timers of one simulated process. The world runs events in random order if they are simultaneous, or became due
 * during a pause. Programs rely on the order of their timers, so an event is not tied to one timer: each event fires
 * the earliest timer that is due.
 */
import type { Host } from "@reefkv/sim"

export interface Timer {
  /** The timer's sequence number within its process. */
  readonly number: number
  readonly dueMs: number
  readonly ring: () => void
  /** True for a timer of the application that would keep a real process alive, and does not repeat. */
  isAwaited: boolean
  /** False for the timers of the database. */
  readonly isOfApplication: boolean
}

/** The virtual duration of one event-loop tick. If it were 0, a loop of `setImmediate` would stop the clock. */
export const loopTickMs = 0.1

export class Timers {
  count = 0
  private isPostponing = false
  /** Sorted by their time, and then by their creation. */
  private readonly pending: Array<Timer> = []
  private readonly host: Host

  constructor(host: Host) {
    this.host = host
  }

  get hasOfApplication(): boolean {
    return this.pending.some(({ isOfApplication }) => isOfApplication)
  }
  hasAwaitedUntil(endMs: number): boolean {
    return this.pending.some(({ dueMs, isAwaited }) => isAwaited && dueMs <= endMs)
  }

  hasAwaitedSince(count: number): boolean {
    return this.pending.some(({ isAwaited, number }) => isAwaited && number >= count)
  }

  /** Postpones the application's timers until the returned function is called. The timers keep their order. */
  postponeOfApplication(): () => void {
    this.isPostponing = true
    return () => {
      const { host, pending } = this
      this.isPostponing = false
      for (const { dueMs } of pending) if (dueMs <= host.world.nowMs) host.world.after(0, host, this.ringFirst)
    }
  }

  set(ms: number, ring: () => void, isOfApplication = false): Timer {
    const { host, pending } = this
    const timer = { number: this.count++, dueMs: host.world.nowMs + ms, ring, isAwaited: false, isOfApplication }
    pending.splice(pending.findLastIndex(({ dueMs }) => dueMs <= timer.dueMs) + 1, 0, timer)
    host.world.at(timer.dueMs, host, this.ringFirst)
    return timer
  }

  /** Cancels a timer. Its event stays scheduled in the world, because another timer may need that event. */
  clear(timer: Timer): void {
    const at = this.pending.indexOf(timer)
    if (at >= 0) this.pending.splice(at, 1)
  }

  private readonly ringFirst = (): void => {
    const first = this.pending.find(({ isOfApplication }) => !(isOfApplication && this.isPostponing))
    if (first === undefined || first.dueMs > this.host.world.nowMs) return
    this.clear(first)
    first.ring()
  }
}
