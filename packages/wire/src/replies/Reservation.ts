/**
 * The memory of one reply while it is built. The size of a reply is unknown at first, so its reservation grows. If it
 * cannot grow, the builder discards its work, waits, and starts again. A waiting request holds no memory and no
 * snapshot, so reservations cannot deadlock.
 */
import { type Budget, SMALL_REPLY_BYTES } from "./Budget.ts"
import type { Account, Claim } from "./contract.ts"
import { Tally } from "./Tally.ts"
import type { WaitEnd, WaitQueue } from "./WaitQueue.ts"

export const neverLate = (): boolean => false

/** Replaces the store's usual limit for the size of one reply. */
export interface ReplyLimit {
  readonly bytes: number
  /** The text that is appended to the error message when a reply exceeds the limit. */
  readonly advice: string
}

/**
 * When the reply is complete, the owner calls `release`. In the same event-loop tick it must call the account's `hold`
 * for the bytes that remain in memory.
 */
export class Reservation implements Claim {
  readonly account: Account
  readonly isForwarded: boolean
  readonly limit: ReplyLimit | undefined
  /** The bytes that the budget counts. */
  readonly tally: Tally
  wantedBytes = 0
  /** True after `take` has failed. The builder must then discard the reply and call `wait`. */
  isShort = false
  isSuspect = false
  private readonly budget: Budget
  private readonly queue: WaitQueue
  private takenBytes = 0
  private allowedBytes = 0

  constructor(account: Account, origin: "local" | "forwarded", budget: Budget, queue: WaitQueue, limit?: ReplyLimit) {
    this.limit = limit
    this.account = account
    this.isForwarded = origin === "forwarded"
    this.tally = new Tally(account.tally)
    this.budget = budget
    this.queue = queue
  }

  /** Reserves `bytes` more. Call it before adding them to the reply. Returns false if there is no memory for them. */
  take(bytes: number): boolean {
    this.takenBytes += bytes
    return this.takenBytes <= this.allowedBytes || this.grow()
  }

  /**
   * Releases the reserved memory and queues the request. `resume` is called once, with `ready` if the reply can now be
   * built again.
   */
  wait(resume: (end: WaitEnd) => void, isLate = neverLate): void {
    // Doubling bounds the number of attempts for a reply whose size is still unknown.
    this.wantedBytes = this.counted(Math.max(this.takenBytes, 2 * this.wantedBytes))
    this.queue.onDiscard(this)
    this.release()
    this.queue.enqueue({
      account: this.account,
      claim: this,
      isLate,
      resume: (end) => {
        this.allowedBytes = this.tally.bytes
        resume(end)
      }
    })
  }

  /** Returns all reserved bytes to the budget. It is safe to call more than once. */
  release(): void {
    this.takenBytes = 0
    this.allowedBytes = 0
    this.isShort = false
    if (this.tally.bytes > 0 && !this.account.isClosed) this.budget.release(this)
  }

  markSuspect(): void {
    this.isSuspect = true
  }

  private grow(): boolean {
    const { client, isClosed } = this.account
    const bytes = this.counted(this.takenBytes)
    const hasWaited = this.wantedBytes > 0
    this.isShort ||=
      isClosed ||
      (!hasWaited && this.queue.isOverShare(client, this.tally.bytes)) ||
      (bytes > SMALL_REPLY_BYTES && !this.queue.grow(this, bytes))
    if (!this.isShort) this.allowedBytes = bytes
    return !this.isShort
  }

  private counted(bytes: number): number {
    const inSteps = Math.ceil(bytes / SMALL_REPLY_BYTES) * SMALL_REPLY_BYTES
    return this.isForwarded ? Math.min(inSteps, this.budget.largestBytes) : inSteps
  }
}
