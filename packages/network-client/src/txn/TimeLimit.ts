/** The time of one call of `transaction`, for all runs of its function and its commit. */

/** A default limit grows by at most this much, so a function that writes without end is still stopped. */
const extraMsMax = 300_000

/** The time that a slow and busy machine may need to read, prewrite and commit this much. */
export const timeForWrites = (keys: number, bytes: number): number =>
  Math.min(extraMsMax, Math.floor(keys / 2 + bytes / 1_024))

/** The least time for the answer to a request that commits or locks. */
const answerMsMin = 2_000

export class TimeLimit {
  readonly startMs: number
  deadlineMs: number
  private readonly timeoutMs: number
  private readonly isDefault: boolean

  /** `isDefault`: the program has not chosen `timeoutMs`, neither for the call nor for the client. */
  constructor(startMs: number, timeoutMs: number, isDefault: boolean) {
    this.startMs = startMs
    this.timeoutMs = timeoutMs
    this.isDefault = isDefault
    this.deadlineMs = startMs + timeoutMs
  }

  /**
   * A request that is sent shortly before the deadline is awaited beyond it. Otherwise a healthy store would leave a commit
   * `undetermined`, or a lock without an owner. Without contention, a request gets no more time than the whole call had.
   */
  answerDeadlineMs(nowMs: number, { isContended }: { readonly isContended: boolean }): number {
    return Math.max(this.deadlineMs, nowMs + (isContended ? answerMsMin : Math.min(answerMsMin, this.timeoutMs)))
  }

  /** One run of the function writes this much in all. The largest run counts, so conflicts do not add time. */
  allowFor(keys: number, bytes: number): void {
    if (!this.isDefault) return
    this.deadlineMs = Math.max(this.deadlineMs, this.startMs + this.timeoutMs + timeForWrites(keys, bytes))
  }
}
