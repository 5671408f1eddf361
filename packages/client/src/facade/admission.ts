/**
 * Admission control: spreads the start of a burst of transactions, such as `Promise.all` over many rows, over several
 * event-loop ticks. If they all started at once, they would move through each step together, and all time out together
 * with nothing written.
 *
 * Yielding alone does not slow the client down if the cluster is the bottleneck, so the number of open transactions is
 * limited too. The limit doubles after each second in which few transactions have ended. That way, transactions that
 * wait for each other all start eventually, and none waits long for admission while the cluster is down.
 */
import { KvError } from "../contract/KvError.ts"

/** The most transactions that can wait for admission. Further transactions are refused. */
const waitingMax = 1_048_576
/** A transaction begins at once if the process has fewer open transactions than this. */
const openMax = 256
const startsPerLoopTick = 64
const firstLimit = 2_048
/**
 * Local transactions, the small writes to an embedded store, may use only this fraction of the limit. They do not wait
 * for a network, so more of them would not be faster. Each would only stay open so long that the garbage collector
 * moves it into the old generation.
 */
const localShare = 1 / 8
/**
 * The most local transactions that begin synchronously. Further local transactions begin a microtask later, unless they
 * turn out to be part of a burst.
 */
const localAtOnceMax = 16
/**
 * Slow start: in a new process, the open local writes of a burst are limited to this fraction of the writes that have
 * ended. V8 decides once for each object literal, from about its first hundred objects, whether its objects are
 * long-lived. If one garbage collection finds nearly all of them alive, the objects of all later writes are allocated
 * in the old generation, and peak memory doubles.
 */
const slowStartShare = 1 / 2
/** The interval at which free slots are checked for while the limit is reached. */
const checkMs = 10
const checksPerSecond = 1_000 / checkMs
/** The limit doubles if the transactions that have ended within a second are fewer than this fraction of the slots. */
const endedShareMin = 1 / 4

/**
 * Runs a transaction once it is admitted. `isLocal` is true for one of the library's own writes to an embedded store.
 */
export type Paced = <A>(transaction: () => Promise<A>, isLocal?: boolean) => Promise<A>

interface Timers {
  setTimeout(task: () => void, ms: number): unknown
  setImmediate(task: () => void): unknown
}

let isAhead = false

/**
 * Runs `start`, and lets a transaction that `start` begins synchronously skip admission. Use it for work that open
 * transactions wait for. Behind a burst, that work would begin only after all waiting transactions, which would time
 * out first.
 */
export const aheadOfOthers = <A>(start: () => A): A => {
  isAhead = true
  try {
    return start()
  } finally {
    isAhead = false
  }
}

/** Creates the admission control of a process. All clients of the process share it. */
export const makePaced = (timers: Timers): Paced => {
  let open = 0
  /**
   * The open local transactions. Only they count against the local limit, because the other open transactions may be
   * waiting for a local transaction.
   */
  let localOpen = 0
  let localEnded = 0
  let waiting: Array<(() => void) | undefined> = []
  let areLocal: Array<boolean> = []
  /** The index in `waiting` of the first transaction that has not begun. */
  let next = 0

  let limit = firstLimit
  /** `checks` and `ended` count from the last decision about the limit. */
  let checks = 0
  let ended = 0
  let isLoopTickDue = false
  let isCheckDue = false

  const startInNextLoopTick = (): void => {
    if (isLoopTickDue) return
    isLoopTickDue = true
    timers.setImmediate(() => {
      isLoopTickDue = false
      startSome()
    })
  }

  const checkLater = (): void => {
    if (isCheckDue) return
    isCheckDue = true
    if (checks === 0) ended = 0
    if (++checks === checksPerSecond) {
      // Compare with the local limit if that is what holds the queue back. A slow machine ends few local writes per
      // second only because few are open, which is not a stall.
      const slots = areLocal[next] === true && open < limit ? localLimit() : limit
      if (ended < slots * endedShareMin) limit *= 2
      checks = 0
    }
    timers.setTimeout(() => {
      isCheckDue = false
      if (!isLoopTickDue) startSome()
    }, checkMs)
  }

  const localLimit = (): number => {
    // Skip the slow start once the limit was raised, because the open writes may be waiting for a write that has not
    // begun.
    if (limit > firstLimit) return limit * localShare
    return Math.min(limit * localShare, Math.max(localAtOnceMax, localEnded * slowStartShare))
  }

  const startSome = (): void => {
    let starts = 0
    const localMax = localLimit()
    const hasFreeSlot = (): boolean =>
      open + starts < limit && (areLocal[next] !== true || localOpen + starts < localMax)
    for (; starts < startsPerLoopTick && next < waiting.length && hasFreeSlot(); starts++) {
      waiting[next]?.()
      // Drop the callback, which would otherwise retain its promise, and so the result of the transaction.
      waiting[next++] = undefined
    }
    if (next * 2 >= waiting.length) {
      waiting = waiting.slice(next)
      areLocal = areLocal.slice(next)
      next = 0
    }
    if (waiting.length === 0) return
    if (starts < startsPerLoopTick) checkLater()
    else startInNextLoopTick()
  }

  const run = async <A>(transaction: () => Promise<A>, isLocal: boolean): Promise<A> => {
    open++
    if (isLocal) localOpen++
    try {
      return await transaction()
    } finally {
      open--
      if (isLocal) {
        localOpen--
        localEnded++
      }
      ended++
      // Start the next local transaction without waiting for the periodic check, because the few open local
      // transactions end much sooner.
      if (areLocal[next] === true) startInNextLoopTick()
    }
  }

  /**
   * Starts the waiting transactions, unless they are a burst. It runs one microtask after the first transaction has
   * begun to wait, when the rest of a burst has arrived.
   */
  const startUnlessBurst = (): void => {
    if (open + waiting.length > openMax) {
      // Start a burst only in the next tick. Its first transactions would otherwise stay open until all others are
      // queued. V8 would conclude that the objects of a transaction are long-lived, and allocate those of all later
      // transactions in the old generation.
      startInNextLoopTick()
      return
    }
    for (const start of waiting) start?.()
    waiting = []
    areLocal = []
    next = 0
  }

  return <A>(transaction: () => Promise<A>, isLocal = false): Promise<A> => {
    if (isAhead) return run(transaction, isLocal)
    if (waiting.length - next >= waitingMax) {
      const message = `transaction: ${waitingMax} transactions are already waiting to start; wait for some of them`
      return Promise.reject(new KvError({ reason: "unavailable", code: "too-many-calls", message }))
    }
    const hasRoom = open < openMax && waiting.length === 0
    if (hasRoom) {
      limit = firstLimit
      checks = 0
      if (!isLocal || localOpen < localAtOnceMax) return run(transaction, isLocal)
    }
    areLocal.push(isLocal)
    // Start the transaction from `then`, so that it begins in the async context of its caller.
    return new Promise<void>((resolve) => {
      if (waiting.push(resolve) > 1) return
      if (hasRoom) void Promise.resolve().then(startUnlessBurst)
      else startInNextLoopTick()
    }).then(() => run(transaction, isLocal))
  }
}
