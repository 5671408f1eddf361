/** The time of this process, for leases and waiting. Times that are stored are those of the cluster (`timestamps.ts` of @reefkv/format). */
import { realTimers } from "@reefkv/client/parts"

export interface Clock {
  /** Milliseconds since some moment. It does not follow changes of the machine's date. */
  nowMs(): number
  /** Ends early if the signal is aborted. It does not keep the process alive. */
  pause(ms: number, signal?: AbortSignal): Promise<void>
}

/** `setTimer` returns the function that cancels the timer. */
export const makeClock = (nowMs: () => number, setTimer: (ms: number, ring: () => void) => () => void): Clock => ({
  nowMs,
  pause: (ms, signal) =>
    new Promise((resolve) => {
      if (signal?.aborted === true) return resolve()
      const end = (): void => {
        cancel()
        signal?.removeEventListener("abort", end)
        resolve()
      }
      const cancel = setTimer(ms, end)
      signal?.addEventListener("abort", end)
    })
})

/** The longest timeout of a JavaScript timer. */
export const timerMsMax = 2 ** 31 - 1

/** While a test has faked the timers, a pause looks this often whether the test has let its time pass. */
const fakeTimeCheckMs = 10
const setTimeoutAtLoad = globalThis.setTimeout
export const areTimersFaked = (): boolean =>
  globalThis.setTimeout !== setTimeoutAtLoad || "clock" in globalThis.setTimeout

export interface MovableClock extends Clock {
  /** Lets the time pass at once. */
  advance(ms: number): void
}

/** `node:timers/promises` has such a pause too, but Bun takes 8 ms to load it. */
export const makeRealClock = (): MovableClock => {
  let aheadMs = 0
  const nowMs = (): number => Number(realTimers.monotonicNanos()) / 1e6 + aheadMs
  const checks = new Set<() => void>()
  const setTimer = (ms: number, ring: () => void): (() => void) => {
    const endMs = nowMs() + ms
    const fakeEndMs = areTimersFaked() ? Date.now() + ms : undefined
    const stepMs = fakeEndMs === undefined ? timerMsMax : fakeTimeCheckMs
    const wait = (leftMs: number) => realTimers.setTimeout(check, Math.min(Math.ceil(leftMs), stepMs)).unref()
    const check = (): void => {
      realTimers.clearTimeout(timer)
      const leftMs = endMs - nowMs()
      if (leftMs < 1 || (fakeEndMs !== undefined && Date.now() >= fakeEndMs)) ring()
      else timer = wait(leftMs)
    }
    let timer = wait(ms)
    checks.add(check)
    return () => {
      checks.delete(check)
      realTimers.clearTimeout(timer)
    }
  }
  const advance = (ms: number): void => {
    aheadMs += ms
    for (const check of [...checks]) check()
  }
  return { ...makeClock(nowMs, setTimer), advance }
}

export const realClock: Clock = makeRealClock()

/** The time of an embedded store, and a timestamp that sees all commits and costs no write to the disk. */
export type PeekTime = () => { readonly timestamp: bigint; readonly nowMs: number } | undefined
