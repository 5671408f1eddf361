/**
 * Limits the calls that return within one event-loop tick. An embedded store answers a read within the call, so a loop of awaited
 * reads would never run out of microtasks. No timer or socket would get its turn, and no transaction could commit.
 *
 * A call beyond the budget takes effect at once, like any other. Only its promise waits for the next tick. The budget is a count and
 * not a time, so that a test does not depend on the machine's load.
 */
import { callingTransaction } from "@reefkv/network-client/internal"

/** The budget while other calls are open. A commit needs a few ticks. */
export const callsPerLoopTick = 256
/** The budget while only timers and sockets can be waiting. More frequent ticks would make a loop of reads measurably slower. */
export const callsPerQuietLoopTick = 4_096
/** This many rows of a result count as one more call. */
const rowsPerCall = 16

type Transaction = NonNullable<ReturnType<typeof callingTransaction>>

/** A function of its own, so that the calls within the budget allocate no closure. */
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

  /** Counts a call. If it returns a promise, the call must not end before that. */
  onCall(): Promise<void> | undefined {
    // The count is reset only once half of the budget is used, so most ticks need no callback.
    if (++this.calls < callsPerLoopTick / 2) return undefined
    this.nextTick ??= this.resetInNextTick()
    if (this.calls <= callsPerLoopTick) return undefined
    // No call overtakes a delayed one.
    if (this.calls <= callsPerQuietLoopTick && this.delayed.size === 0 && !this.hasOpenCalls()) return undefined
    this.delayedCalls++
    this.delayed.add(callingTransaction())
    return this.nextTick
  }

  /** Counts a call that has begun, and returns the promise for its caller. */
  limited<A>(call: Promise<A>): Promise<A> {
    const delay = this.onCall()
    return delay === undefined ? call : notBefore(delay, call)
  }

  onRows(count: number): void {
    this.calls += Math.floor(count / rowsPerCall)
    // Otherwise a large result would delay a call that comes in a much later tick.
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

  /** True if a delayed call comes from the function of this transaction, or from a transaction that it has started. */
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
