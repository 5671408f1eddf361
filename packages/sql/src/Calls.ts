/**
 * Tracks the calls that wait for a result: limits their number, and applies their timeouts and abort signals. A call
 * can end before the work that it has started.
 */
import { checkOptions, hold } from "@reefkv/client"
import { type Clock, errorIn, shown, timerMsMax } from "@reefkv/database"
import type { SqlCallOptions } from "./types.ts"

export const waitingCallsMax = 4_096

export interface Call {
  /** Aborted when the call ends, with its error if it has failed. */
  readonly signal: AbortSignal
  /** Completes the message "timed out while …". A function describes progress at the moment of the timeout. */
  activity: string | (() => string)
  /** Set once the call has waited for builds: how long that took, and the tables with their numbers of rows. */
  builds?: { readonly ms: number; readonly tables: string } | undefined
}

export const checkTimeout = (where: string, ms: unknown, name = "timeoutMs"): void => {
  if (ms === undefined || (typeof ms === "number" && ms > 0 && ms <= timerMsMax)) return
  throw errorIn(where, `${name} must be between 1 and ${timerMsMax}, got ${shown(ms)}`)
}

const abortedError = ({ reason }: AbortSignal): Error =>
  Object.assign(errorIn("sql", "the call was aborted by its signal", "closed"), { cause: reason })

const causeOf = ({ activity, builds }: Call): string => {
  const doing = typeof activity === "string" ? activity : activity()
  if (builds === undefined) return ` while ${doing}`
  const built = `the copy of ${builds.tables} was being built. That build is complete, and sql.ready() can run it in advance`
  return `. For ${Math.round(builds.ms)} ms of that time, ${built}. The rest passed while ${doing}`
}

export class Calls {
  private readonly clock: Clock
  private readonly waiting = new Set<(error: unknown) => void>()

  constructor(clock: Clock) {
    this.clock = clock
  }

  /** Runs `work` as a call, and keeps the process alive until the call ends. */
  async run<A>(work: (call: Call) => Promise<A>, options: SqlCallOptions = {}, defaultMs?: number): Promise<A> {
    this.admit(options)
    const { signal, timeoutMs = defaultMs } = options
    const ended = new AbortController()
    const call: Call = { signal: ended.signal, activity: "starting" }
    const { promise, reject, resolve } = Promise.withResolvers<A>()
    const fail = (error: unknown): void => {
      reject(error)
      ended.abort(error)
    }
    const onAbort = (): void => signal && fail(abortedError(signal))
    const onTimeout = (): void => {
      if (!call.signal.aborted) fail(errorIn("sql", `timed out after ${timeoutMs} ms${causeOf(call)}`, "deadline"))
    }
    this.waiting.add(fail)
    signal?.addEventListener("abort", onAbort)
    if (timeoutMs !== undefined) void this.clock.pause(timeoutMs, call.signal).then(onTimeout)
    try {
      work(call).then(resolve, fail)
      return await hold(promise)
    } finally {
      this.waiting.delete(fail)
      signal?.removeEventListener("abort", onAbort)
      ended.abort(null)
    }
  }

  readonly failAll = (error: unknown): void => {
    for (const fail of this.waiting) fail(error)
  }

  private admit(options: SqlCallOptions): void {
    checkOptions("sql", options, ["signal", "timeoutMs"])
    const { signal, timeoutMs } = options
    checkTimeout("sql", timeoutMs)
    if (signal !== undefined && typeof signal?.addEventListener !== "function")
      throw errorIn("sql", `signal must be an AbortSignal, got ${shown(signal)}`)
    if (signal?.aborted) throw abortedError(signal)
    if (this.waiting.size >= waitingCallsMax)
      throw errorIn("sql", `${waitingCallsMax} queries are already waiting, which is the limit`, "unavailable")
  }
}
