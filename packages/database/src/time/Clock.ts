/**
 * The local clock of this process, used for leases and waits. Stored times come from the cluster's clock instead
 * (`format/timestamps.ts`).
 */
import { realTimers } from "@reefkv/client"

export interface Clock {
  /**
   * Returns monotonic milliseconds since an arbitrary moment. Changes of the machine's date do not affect the result.
   */
  nowMs(): number
  /** Sleeps for `ms`, or until the signal is aborted. The sleep does not keep the process alive. */
  pause(ms: number, signal?: AbortSignal): Promise<void>
}

/** Builds a clock from a time source and a timer. `setTimer` returns the function that cancels the timer. */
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

/**
 * While a test uses fake timers, `pause` checks at this interval whether the fake time has reached the end of the
 * pause.
 */
const fakeTimeCheckMs = 10
const setTimeoutAtLoad = globalThis.setTimeout
export const areTimersFaked = (): boolean =>
  globalThis.setTimeout !== setTimeoutAtLoad || "clock" in globalThis.setTimeout

export interface MovableClock extends Clock {
  /** Moves the clock forward by `ms`, and ends the pauses that are then due. */
  advance(ms: number): void
}

/**
 * Creates a clock on the real timers. It does not use `node:timers/promises`, because Bun takes 8 ms to load that
 * module.
 */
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

/**
 * Returns the current time of an embedded store, and a timestamp that sees all commits. Getting this timestamp needs no
 * disk write.
 */
export type PeekTime = () => { readonly timestamp: bigint; readonly nowMs: number } | undefined
