/**
 * A clock that moves only when a call waits for a timer. Background work starts by the clock, so on the real one its
 * amount in a slice would depend on how busy the machine is.
 */
import { syncBuiltinESMExports } from "node:module"
import timers from "node:timers"

/** Timers of this length or more are deadlines and periodic work. They never fire. */
const longTimerMs = 1000

/** Short intervals would otherwise keep a call that hangs alive forever. */
const passedMsMax = 3_600_000

interface Timer {
  refresh(): Timer
  ref(): Timer
  unref(): Timer
  hasRef(): boolean
}

export class StoppedClock {
  #passedMs = 0
  readonly #pending = new Map<Timer, { readonly dueMs: number; readonly fire: () => void }>()

  get passedMs(): number {
    return this.#passedMs
  }

  set(kind: "interval" | "timeout", task: () => void, delayMs: number): Timer {
    const ms = Math.max(1, delayMs || 0)
    const fire = () => {
      if (kind === "interval") timer.refresh()
      task()
    }
    const timer: Timer = {
      refresh: () => {
        if (ms < longTimerMs) this.#pending.set(timer, { dueMs: this.#passedMs + ms, fire })
        return timer
      },
      ref: () => timer,
      unref: () => timer,
      hasRef: () => false
    }
    return timer.refresh()
  }

  clear(timer: Timer): void {
    this.#pending.delete(timer)
  }

  /** Jumps to the earliest timer, and fires it. */
  advance(): void {
    const [next] = [...this.#pending].sort(([, a], [, b]) => a.dueMs - b.dueMs)
    if (next === undefined || this.#passedMs > passedMsMax)
      throw new Error("a call waits for something that does not happen while the clock is stopped")
    const [timer, { dueMs, fire }] = next
    this.#pending.delete(timer)
    this.#passedMs = dueMs
    fire()
  }
}

/** Replaces the clocks and timers of this Node process. Call it before the package is imported. */
export const stopClock = (): void => {
  const clock = new StoppedClock()
  const setter =
    (kind: "interval" | "timeout") =>
    (task: (...args: Array<unknown>) => void, ms: number, ...args: Array<unknown>) =>
      clock.set(kind, () => task(...args), ms)
  const clear = (timer: Timer) => clock.clear(timer)
  const functions = {
    setTimeout: setter("timeout"),
    setInterval: setter("interval"),
    clearTimeout: clear,
    clearInterval: clear
  }
  Object.assign(globalThis, functions)
  Object.assign(timers, functions)
  syncBuiltinESMExports()
  const [wallMs, startMs, startNanos] = [Date.now(), performance.now(), process.hrtime.bigint()]
  Date.now = () => wallMs + Math.floor(clock.passedMs)
  performance.now = () => startMs + clock.passedMs
  process.hrtime.bigint = () => startNanos + BigInt(Math.round(clock.passedMs * 1e6))
  // Node emits this event when it has nothing left to do.
  process.on("beforeExit", () => setImmediate(() => clock.advance()))
}
