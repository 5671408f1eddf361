/** The timeout of one call of `transaction`, which covers all runs of its function and the commit. */

/** A default limit grows by at most this much, so a function that writes without end is still stopped. */
const extraMsMax = 300_000

/** Estimates the milliseconds that a slow, busy machine needs to read, prewrite and commit this many keys and bytes. */
export const timeForWrites = (keys: number, bytes: number): number =>
  Math.min(extraMsMax, Math.floor(keys / 2 + bytes / 1_024))

/** The minimum time to wait for the response to a commit or lock request. */
const answerMsMin = 2_000

export class TimeLimit {
  readonly startMs: number
  deadlineMs: number
  private readonly timeoutMs: number
  private readonly isDefault: boolean

  /**
   * `isDefault` is true if the program has set `timeoutMs` neither for the call nor for the client. Only a default
   * timeout can grow.
   */
  constructor(startMs: number, timeoutMs: number, isDefault: boolean) {
    this.startMs = startMs
    this.timeoutMs = timeoutMs
    this.isDefault = isDefault
    this.deadlineMs = startMs + timeoutMs
  }

  /**
   * Returns the deadline for the response to a commit or lock request that is sent at `nowMs`. It can be later than the
   * call's deadline. Otherwise a request sent just before that deadline would leave a commit `undetermined`, or a lock
   * without an owner, even with a healthy store. Without contention, a request never gets more time than the whole call
   * had.
   */
  answerDeadlineMs(nowMs: number, { isContended }: { readonly isContended: boolean }): number {
    return Math.max(this.deadlineMs, nowMs + (isContended ? answerMsMin : Math.min(answerMsMin, this.timeoutMs)))
  }

  /**
   * Extends a default timeout for a run that writes this many keys and bytes in total. Only the largest run counts, so
   * retries do not add time.
   */
  allowFor(keys: number, bytes: number): void {
    if (!this.isDefault) return
    this.deadlineMs = Math.max(this.deadlineMs, this.startMs + this.timeoutMs + timeForWrites(keys, bytes))
  }
}
