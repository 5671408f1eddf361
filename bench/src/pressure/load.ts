/**
 * The load of a phase: each caller begins its next call when the one before has ended, also when that one failed. Unlike
 * the other benchmarks' loops, it keeps the errors and the longest wait, because they are the results here.
 */
import { KvError } from "@reefkv/client"
import { messageOf } from "@reefkv/wire"

export interface LoadShape {
  readonly callers: number
  readonly seconds: number
}

export interface Waits {
  /** Successful calls that ended within the time, per second. */
  readonly keysPerSecond: number
  readonly p50Ms: number
  readonly p99Ms: number
  /** The longest call, also if it failed or ended after the time. */
  readonly longestMs: number
  readonly failed: number
  /** The first error of each reason. */
  readonly errors: ReadonlyArray<string>
}

export const loadWith = async (
  call: () => Promise<unknown>,
  { callers, seconds }: LoadShape,
  nowMs: () => number = () => performance.now()
): Promise<Waits> => {
  const startMs = nowMs()
  const endMs = startMs + seconds * 1_000
  const waits: Array<number> = []
  const errors = new Map<string, string>()
  let inTime = 0
  let longestMs = 0
  let failed = 0
  const caller = async (): Promise<void> => {
    for (let sentMs = nowMs(); sentMs < endMs; sentMs = nowMs()) {
      const error = await call().then(
        () => undefined,
        (thrown: unknown) => thrown ?? new Error("a call failed without an error")
      )
      const ms = nowMs()
      longestMs = Math.max(longestMs, ms - sentMs)
      if (error === undefined) {
        waits.push(ms - sentMs)
        if (ms <= endMs) inTime++
        continue
      }
      failed++
      const reason = error instanceof KvError ? error.reason : "other"
      if (!errors.has(reason)) errors.set(reason, messageOf(error))
    }
  }
  await Promise.all(Array.from({ length: callers }, caller))
  waits.sort((a, b) => a - b)
  const at = (share: number): number =>
    waits[Math.min(waits.length - 1, Math.floor(waits.length * share))] ?? Number.NaN
  return {
    keysPerSecond: inTime / seconds,
    p50Ms: at(0.5),
    p99Ms: at(0.99),
    longestMs,
    failed,
    errors: [...errors].map(([reason, message]) => `${reason}: ${message}`)
  }
}
