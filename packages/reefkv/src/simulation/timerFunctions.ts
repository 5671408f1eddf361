/** The timers of Node, Bun and Deno on virtual time: those with callbacks, and those of `node:timers/promises`. */
import { AsyncLocalStorage } from "node:async_hooks"
import { promisify } from "node:util"
import { realTimers } from "@reefkv/client"
import type { Running } from "./Driver.ts"
import { loopTickMs, type Timer } from "./Timers.ts"

type Callback = (...args: Array<unknown>) => unknown

interface WaitOptions {
  readonly signal?: AbortSignal | undefined
  readonly ref?: boolean | undefined
}

const timerMsMax = 2 ** 31 - 1

/** As in Node, a delay that is out of range is one millisecond. */
const delayOf = (ms: unknown): number => (Number(ms) >= 1 && Number(ms) <= timerMsMax ? Math.trunc(Number(ms)) : 1)

/** What `setTimeout` returns. */
export class Timeout {
  private readonly running: Running
  private readonly ms: number
  private readonly repeats: boolean
  private readonly callback: () => void
  private readonly register: (timeout: Timeout) => number
  private timer: Timer | undefined
  private isReferenced = true
  private isClosed = false
  private id: number | undefined

  constructor(running: Running, ms: number, repeats: boolean, callback: () => void, register: Timeout["register"]) {
    const inContext = AsyncLocalStorage.snapshot()
    this.running = running
    this.ms = ms
    this.repeats = repeats
    this.callback = () => inContext(callback)
    this.register = register
    this.refresh()
    running.onTimer()
  }

  refresh(): this {
    if (this.isClosed) return this
    const { timers } = this.running
    if (this.timer !== undefined) timers.clear(this.timer)
    this.timer = timers.set(this.ms, () => this.ring(), true)
    return this.setReferenced(this.isReferenced)
  }
  ref(): this {
    return this.setReferenced(true)
  }
  unref(): this {
    return this.setReferenced(false)
  }
  hasRef(): boolean {
    return this.isReferenced
  }
  close(): this {
    this.isClosed = true
    if (this.timer !== undefined) this.running.timers.clear(this.timer)
    return this
  }
  [Symbol.dispose](): void {
    this.close()
  }
  [Symbol.toPrimitive](): number {
    this.id ??= this.register(this)
    return this.id
  }

  private setReferenced(isReferenced: boolean): this {
    this.isReferenced = isReferenced
    if (this.timer !== undefined) this.timer.isAwaited = isReferenced && !this.repeats
    return this
  }

  private ring(): void {
    this.timer = undefined
    if (this.repeats) this.refresh()
    try {
      this.callback()
    } catch (error) {
      this.running.onUncaught(error)
    }
  }
}

const abortError = ({ reason }: AbortSignal): Error =>
  Object.assign(new Error("The operation was aborted", { cause: reason }), { name: "AbortError", code: "ABORT_ERR" })

/** The first id of a simulated timer. It is far above the ids of real timers, so that they cannot collide. */
const firstId = 2 ** 30

export type TimerFunctions = ReturnType<typeof makeTimerFunctions>

/** `running` returns the process that is calling. */
export const makeTimerFunctions = (running: () => Running, afterRun: (action: () => void) => void) => {
  const byId = new Map<number, Timeout>()
  const register = (timeout: Timeout): number => {
    const id = firstId + byId.size
    byId.set(id, timeout)
    return id
  }
  const start = (ms: number, repeats: boolean, callback: Callback, args: Array<unknown> = []): Timeout => {
    if (typeof callback !== "function") throw new TypeError("the callback of a timer must be a function")
    const timeout: Timeout = new Timeout(running(), ms, repeats, () => callback.apply(timeout, args), register)
    return timeout
  }
  const clear = (timer: unknown): void => {
    const timeout = typeof timer === "object" ? timer : byId.get(Number(timer))
    if (timeout instanceof Timeout) timeout.close()
    // Clear a real timer from before the run only after the run. During the run, Deno would pass the call back to this
    // function.
    else if (timer !== undefined && timer !== null) afterRun(() => realTimers.clearTimeout(timer as NodeJS.Timeout))
  }

  const wait = <A>(ms: number, value: A, { ref = true, signal }: WaitOptions = {}): Promise<A> =>
    new Promise((resolve, reject) => {
      if (signal?.aborted === true) return reject(abortError(signal))
      const onAbort = (): void => {
        timeout.close()
        if (signal !== undefined) reject(abortError(signal))
      }
      const timeout = start(ms, false, () => {
        signal?.removeEventListener("abort", onAbort)
        resolve(value)
      })
      if (!ref) timeout.unref()
      signal?.addEventListener("abort", onAbort, { once: true })
    })

  const promises = {
    setTimeout: <A>(ms?: number, value?: A, options?: WaitOptions) => wait(delayOf(ms), value, options),
    setImmediate: <A>(value?: A, options?: WaitOptions) => wait(loopTickMs, value, options),
    async *setInterval<A>(ms?: number, value?: A, { signal }: WaitOptions = {}) {
      if (signal?.aborted) throw abortError(signal)
      // Ticks that pass while the reader is busy are delivered at once, as in Node.
      let ticks = 0
      let wake = (): void => {}
      const onAbort = (): void => wake()
      const interval = start(delayOf(ms), true, () => {
        ticks++
        wake()
      })
      signal?.addEventListener("abort", onAbort)
      try {
        for (; ; ticks--) {
          if (ticks === 0 && !signal?.aborted) {
            await new Promise<void>((resolve) => {
              wake = resolve
            })
          }
          if (signal?.aborted) throw abortError(signal)
          yield value
        }
      } finally {
        interval.close()
        signal?.removeEventListener("abort", onAbort)
      }
    }
  }

  const callbacks = {
    setTimeout: Object.assign(
      (callback: Callback, ms?: number, ...args: Array<unknown>) => start(delayOf(ms), false, callback, args),
      { [promisify.custom]: promises.setTimeout }
    ),
    setImmediate: Object.assign(
      (callback: Callback, ...args: Array<unknown>) => start(loopTickMs, false, callback, args),
      {
        [promisify.custom]: promises.setImmediate
      }
    ),
    setInterval: (callback: Callback, ms?: number, ...args: Array<unknown>) => start(delayOf(ms), true, callback, args),
    clearTimeout: clear,
    clearInterval: clear,
    clearImmediate: (timer: unknown): void => {
      if (timer instanceof Timeout) timer.close()
    }
  }

  const timeoutSignal = (ms: number): AbortSignal => {
    const controller = new AbortController()
    const abort = () => controller.abort(new DOMException("The operation timed out.", "TimeoutError"))
    start(delayOf(Math.min(ms, timerMsMax)), false, abort).unref()
    return controller.signal
  }

  return { callbacks, promises, timeoutSignal }
}
