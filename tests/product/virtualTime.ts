/**
 * Virtual time for databases from `open`, with real files. As in virtualStore.ts, the time stands still while the
 * process has work, and jumps to the next timer when it has none. Files and workers do their work on other threads, and
 * only Linux shows whether those sleep. On other systems the time stays real.
 */
import { afterAll, beforeAll } from "bun:test"
import { readdirSync, readFileSync } from "node:fs"
import { enterProcess, localProcess, realTimers } from "@reefkv/client"
import { Clock, Context, Duration, Effect } from "effect"

/** The compiler, the collector and the allocator run none of the program's work. */
const ofRuntime = /^Name:\s(JIT|JSC|Heap|mi-)/

const statusOf = (thread: string): string => {
  try {
    return readFileSync(`/proc/self/task/${thread}/status`, "latin1")
  } catch (error) {
    // The thread has just ended.
    if (error.code === "ENOENT" || error.code === "ESRCH") return "State:\tR"
    throw error
  }
}

/** The result is undefined while another thread works. Two equal results mean that none has run in between. */
const watchThreads = (): (() => string | undefined) => {
  const ignored = new Set([String(process.pid)])
  return () => {
    let switches = ""
    for (const thread of readdirSync("/proc/self/task")) {
      if (ignored.has(thread)) continue
      const status = statusOf(thread)
      if (ofRuntime.test(status)) ignored.add(thread)
      else if (status.includes("State:\tS")) switches += status.slice(status.indexOf("voluntary_ctxt_switches"))
      else return undefined
    }
    return switches
  }
}

export const canSeeThreads = (): boolean =>
  process.platform === "linux" && /ctxt_switches:\s[1-9]/.test(statusOf(String(process.pid)))

class Timer {
  constructor(
    readonly atMs: number,
    readonly ring: () => void
  ) {}
  ref = () => this
  unref = () => this
}

const sleep = (ms: number, timers = realTimers): Effect.Effect<void> =>
  Effect.callback((resume) => {
    const timer = timers.setTimeout(() => resume(Effect.void), ms)
    return Effect.sync(() => timers.clearTimeout(timer))
  })

const ownClient = { enterProcess, localProcess, realTimers }

/** Returns the function that restores the real time. The argument can come from another checkout. */
export const startVirtualTime = ({ enterProcess, localProcess, realTimers } = ownClient): (() => void) => {
  const real = { timers: { ...realTimers }, dateNow: Date.now, performanceNow: performance.now }
  const first = { wallMs: Date.now(), performanceMs: performance.now(), nanos: realTimers.monotonicNanos() }
  const timers = new Set<Timer>()
  let nowMs = 0
  let isBusy = true
  let isRunning = true

  const nanos = (ms: number) => BigInt(Math.round(ms * 1_000)) * 1_000n
  Date.now = () => first.wallMs + nowMs
  performance.now = () => first.performanceMs + nowMs
  Object.assign(realTimers, {
    monotonicNanos: () => first.nanos + nanos(nowMs),
    setTimeout: (ring: () => void, ms: number) => {
      const timer = new Timer(nowMs + Math.max(1, Math.ceil(ms)), ring)
      timers.add(timer)
      return timer
    },
    clearTimeout: (timer) => (timer instanceof Timer ? timers.delete(timer) : real.timers.clearTimeout(timer)),
    setImmediate: (task: () => void) => {
      isBusy = true
      return real.timers.setImmediate(task)
    }
  })
  const clock: Clock.Clock = {
    currentTimeMillisUnsafe: () => Date.now(),
    currentTimeMillis: Effect.sync(() => Date.now()),
    currentTimeNanosUnsafe: () => nanos(Date.now()),
    currentTimeNanos: Effect.sync(() => nanos(Date.now())),
    monotonicTimeNanosUnsafe: realTimers.monotonicNanos,
    monotonicTimeNanos: Effect.sync(realTimers.monotonicNanos),
    sleep: (duration) =>
      Duration.toMillis(duration) > 0 ? sleep(Duration.toMillis(duration), realTimers) : Effect.yieldNow
  }
  enterProcess({ ...localProcess, context: Context.add(localProcess.context, Clock.Clock, clock) })

  // A thread posts its result before it sleeps. So the process is idle if all threads sleep through a whole turn of the
  // event loop.
  const sleepingThreads = watchThreads()
  let before: string | undefined
  const turn = (): void => {
    if (!isRunning) return
    const wasBusy = isBusy
    isBusy = false
    const threads = wasBusy ? undefined : sleepingThreads()
    const isIdle = threads !== undefined && threads === before
    before = threads
    if (isIdle && timers.size > 0) {
      const next = [...timers].reduce((a, b) => (b.atMs < a.atMs ? b : a))
      timers.delete(next)
      nowMs = next.atMs
      isBusy = true
      real.timers.setImmediate(turn)
      next.ring()
    } else if (wasBusy || (threads !== undefined && !isIdle)) real.timers.setImmediate(turn)
    // The core is left to the threads.
    else real.timers.setTimeout(turn, 1)
  }
  real.timers.setImmediate(turn)

  return () => {
    isRunning = false
    enterProcess()
    Object.assign(realTimers, real.timers)
    Date.now = real.dateNow
    performance.now = real.performanceNow
    // State that outlives a database, such as the admission of transactions, waits for its timer in the next test file.
    for (const { atMs, ring } of timers) real.timers.setTimeout(ring, atMs - nowMs).unref()
  }
}

/**
 * Runs all tests of the file, or of the `describe`, on one virtual time. They must close their databases, and wait with
 * `pause`.
 */
export const useVirtualTime = (): void => {
  let stop: (() => void) | undefined
  beforeAll(() => {
    if (canSeeThreads()) stop = startVirtualTime()
  })
  afterAll(() => stop?.())
}

export const pause = (ms: number): Promise<void> => Effect.runPromise(sleep(ms))
