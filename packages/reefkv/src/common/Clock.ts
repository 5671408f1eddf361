/** The time of this process, for leases and waiting. Times that are stored are those of the cluster (format/timestamps.ts). */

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
const timerMsMax = 2 ** 31 - 1

/** `node:timers/promises` has such a pause too, but Bun takes 8 ms to load it. */
export const realClock: Clock = makeClock(
  () => performance.now(),
  (ms, ring) => {
    const timer = setTimeout(ring, Math.min(ms, timerMsMax)).unref()
    return () => clearTimeout(timer)
  }
)
