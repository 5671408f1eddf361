/**
 * Limits how many calls may return within one event-loop tick. An embedded store answers a read synchronously, so a
 * loop of awaited reads would run in microtasks forever. It would starve timers and sockets, and no transaction could
 * commit.
 *
 * A call beyond the budget still takes effect at once. Only its promise waits for the next tick. The budget is a count
 * and not a time, so that a test does not depend on the machine's load.
 */
import { callingTransaction } from "../txn/attempt/runBody.ts"

/** The budget per tick while other calls are open. It is small, because a commit needs several ticks to complete. */
export const callsPerLoopTick = 256
/**
 * The budget per tick while no other call is open, so that only timers and sockets can be waiting. A smaller budget
 * would make a loop of reads measurably slower.
 */
export const callsPerQuietLoopTick = 4_096
/** This many rows of a result count as one more call. */
const rowsPerCall = 16

type Transaction = NonNullable<ReturnType<typeof callingTransaction>>

/** Delays the result of `call`. This is a separate function, so that calls within the budget allocate no closure. */
const notBefore = <A>(delay: Promise<void>, call: Promise<A>): Promise<A> => call.finally(() => delay)

export class CallBudget {
  private readonly setImmediate: (task: () => void) => unknown
  private readonly hasOpenCalls: () => boolean
  private calls = 0
  private delayedCalls = 0
  private nextTick: Promise<void> | undefined
  /** The transactions whose functions have made the delayed calls; undefined stands for any other caller. */
  private readonly delayed = new Set<Transaction | undefined>()

  constructor(setImmediate: (task: () => void) => unknown, hasOpenCalls: () => boolean) {
    this.setImmediate = setImmediate
    this.hasOpenCalls = hasOpenCalls
  }

  /** Counts a call. If the budget is used up, returns a promise that the call must await before it returns. */
  onCall(): Promise<void> | undefined {
    // Schedule the reset of the count only once half of the budget is used, so that most ticks need no callback.
    if (++this.calls < callsPerLoopTick / 2) return undefined
    this.nextTick ??= this.resetInNextTick()
    if (this.calls <= callsPerLoopTick) return undefined
    // Use the larger budget only while no call is delayed, so that no call overtakes a delayed call.
    if (this.calls <= callsPerQuietLoopTick && this.delayed.size === 0 && !this.hasOpenCalls()) return undefined
    this.delayedCalls++
    this.delayed.add(callingTransaction())
    return this.nextTick
  }

  /**
   * Counts a call that has already begun. Returns its promise, delayed until the next tick if the budget is used up.
   */
  limited<A>(call: Promise<A>): Promise<A> {
    const delay = this.onCall()
    return delay === undefined ? call : notBefore(delay, call)
  }

  onRows(count: number): void {
    this.calls += Math.floor(count / rowsPerCall)
    // Schedule the reset here too. Otherwise the count of a large result would delay a call in a much later tick.
    if (this.calls >= callsPerLoopTick / 2) this.nextTick ??= this.resetInNextTick()
  }

  /** Resolves when the delayed calls continue. Undefined if there are none. */
  get resumed(): Promise<void> | undefined {
    return this.delayed.size === 0 ? undefined : this.nextTick
  }

  /** The share of the next tick's budget that each of the delayed callers gets. */
  get callsPerCaller(): number {
    return Math.max(1, callsPerLoopTick / Math.max(1, this.delayedCalls))
  }

  /** Returns true if a delayed call comes from this transaction's function, or from a transaction nested in it. */
  delaysCallOf(transaction: Transaction | undefined): boolean {
    if (transaction === undefined) return false
    for (const caller of this.delayed) if (caller === transaction || caller?.nesting.isWithin(transaction)) return true
    return false
  }

  private resetInNextTick(): Promise<void> {
    return new Promise((resolve) => {
      this.setImmediate(() => {
        this.calls = 0
        this.delayedCalls = 0
        this.nextTick = undefined
        this.delayed.clear()
        resolve()
      })
    })
  }
}
