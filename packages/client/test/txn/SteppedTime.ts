/** Virtual time for code that mixes Effects, callbacks and promises. A call that would wait for ever fails at once. */
import { Clock, Duration, Effect, Fiber } from "effect"

const sleepsMax = 10_000

/** Lets all fibers and promises run that do not wait for the clock. */
export const idle = async (): Promise<void> => {
  for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate)
}

/** The result of a promise that needs no time to pass. */
export const promptly = <A>(promise: Promise<A>): Promise<A> =>
  Promise.race([promise, idle().then(() => Promise.reject(new Error("the call is still waiting")))])

export class SteppedTime {
  nowMs = 0
  readonly sleepers = new Set<{ readonly untilMs: number; readonly wake: () => void }>()
  private readonly nanos = () => BigInt(Math.round(this.nowMs * 1e6))

  readonly clock: Clock.Clock = {
    currentTimeMillisUnsafe: () => this.nowMs,
    currentTimeMillis: Effect.sync(() => this.nowMs),
    currentTimeNanosUnsafe: this.nanos,
    currentTimeNanos: Effect.sync(this.nanos),
    monotonicTimeNanosUnsafe: this.nanos,
    monotonicTimeNanos: Effect.sync(this.nanos),
    sleep: (duration) =>
      Effect.callback((resume) => {
        const sleeper = { untilMs: this.nowMs + Duration.toMillis(duration), wake: () => resume(Effect.void) }
        this.sleepers.add(sleeper)
        return Effect.sync(() => this.sleepers.delete(sleeper))
      })
  }

  readonly fork = <A, E>(effect: Effect.Effect<A, E>): Fiber.Fiber<A, E> =>
    Effect.runFork(Effect.provideService(effect, Clock.Clock, this.clock))

  /** Runs the effect to its end, and advances the time as far as that needs. */
  readonly run = <A, E>(effect: Effect.Effect<A, E>): Promise<A> => this.join(this.fork(effect))

  readonly join = async <A, E>(fiber: Fiber.Fiber<A, E>): Promise<A> => {
    for (let sleeps = 0; fiber.pollUnsafe() === undefined; sleeps++) {
      await idle()
      if (fiber.pollUnsafe() !== undefined) break
      if (sleeps === sleepsMax || !this.wakeNext(Number.POSITIVE_INFINITY)) throw new Error("the call never ends")
    }
    return Effect.runPromise(Fiber.join(fiber))
  }

  readonly advance = async (ms: number): Promise<void> => {
    const endMs = this.nowMs + ms
    do await idle()
    while (this.wakeNext(endMs))
    this.nowMs = endMs
  }

  private wakeNext(endMs: number): boolean {
    const [next] = [...this.sleepers].sort((a, b) => a.untilMs - b.untilMs)
    if (next === undefined || next.untilMs > endMs) return false
    this.nowMs = Math.max(this.nowMs, next.untilMs)
    this.sleepers.delete(next)
    next.wake()
    return true
  }
}
