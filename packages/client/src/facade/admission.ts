/**
 * Admission control: a burst of transactions, such as `Promise.all` over many rows, begins over several event-loop ticks.
 * Started at once, they would all take each step together, and reach their deadline together, with nothing written.
 *
 * Yielding alone does not slow a client whose cluster is the slower part, so the number of open transactions has a limit too. The limit
 * doubles after each second in which few have ended. So transactions that wait for each other all begin, and none waits long for a
 * dead cluster.
 */
import { KvError } from "@reefkv/network-client/internal"

/** More transactions are refused. */
const waitingMax = 1_048_576
/** Transactions begin at once while the process has fewer open ones. */
const openMax = 256
const startsPerLoopTick = 64
const firstLimit = 2_048
/**
 * Small writes to an embedded store get only this share of the limit. They wait for no network, so more of them would
 * not be faster. Each would only stay open for so long that the garbage collector moves it into the old generation.
 */
const localShare = 1 / 8
/** Further local transactions begin a microtask later, unless they turn out to be part of a burst. */
const localAtOnceMax = 16
/**
 * In a new process, the open writes of a burst are at most this share of those that have ended. V8 decides once for each
 * object literal, from about its first hundred objects, whether they live long. If one collection finds nearly all of them
 * alive, then the objects of all later writes are allocated in the old generation, and the peak of memory doubles.
 */
const slowStartShare = 1 / 2
/** At the limit, the interval of the checks for free slots. */
const checkMs = 10
const checksPerSecond = 1_000 / checkMs
/** The limit doubles if the transactions of less than this share of the slots have ended in a second. */
const endedShareMin = 1 / 4

/** `isLocal`: the transaction is a write of the library to an embedded store. */
export type Paced = <A>(transaction: () => Promise<A>, isLocal?: boolean) => Promise<A>

interface Timers {
  setTimeout(task: () => void, ms: number): unknown
  setImmediate(task: () => void): unknown
}

let isAhead = false

/**
 * The transaction that `start` begins before it returns does not wait for admission. Use it for work that open transactions wait for:
 * behind a burst it would begin only after all of them, and they would time out first.
 */
export const aheadOfOthers = <A>(start: () => A): A => {
  isAhead = true
  try {
    return start()
  } finally {
    isAhead = false
  }
}

/** Each process has one. */
export const makePaced = (timers: Timers): Paced => {
  let open = 0
  /** Only these count for the local share, because the other open transactions may be waiting for a local one. */
  let localOpen = 0
  let localEnded = 0
  let waiting: Array<(() => void) | undefined> = []
  let areLocal: Array<boolean> = []
  /** The position of the first one in `waiting` that has not begun. */
  let next = 0

  let limit = firstLimit
  /** Both are counted since the last decision about the limit. */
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
      // A slow machine ends few local writes in a second, because few of them are open. That is no stall.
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
    // The limit was raised, so the open writes may be waiting for one that has not begun.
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
      // It would keep its promise, and so the result of the transaction.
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
      // The few local transactions end long before the next check.
      if (areLocal[next] === true) startInNextLoopTick()
    }
  }

  /** It runs one microtask after the first has begun to wait. By then the rest of a burst has arrived. */
  const startUnlessBurst = (): void => {
    if (open + waiting.length > openMax) {
      // The first of a burst would stay open until all others are queued. V8 would conclude that the objects of a
      // transaction live long, and allocate those of all later ones in the old generation.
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
    // With `then` the transaction begins in the asynchronous context of its caller.
    return new Promise<void>((resolve) => {
      if (waiting.push(resolve) > 1) return
      if (hasRoom) void Promise.resolve().then(startUnlessBurst)
      else startInNextLoopTick()
    }).then(() => run(transaction, isLocal))
  }
}
