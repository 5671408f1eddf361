/**
 * Decides which waiting request gets memory next. Clients are served in round-robin order. The overflow (the allowance
 * beyond the budget) is granted in the same order, so a large reply cannot be starved by smaller replies that overtake
 * it.
 */
import { type Budget, SMALL_REPLY_BYTES } from "./Budget.ts"
import type { Account, Claim, Client, Later } from "./contract.ts"

/** The maximum numbers of waiting requests, per client and in total. Further requests are refused. */
export const CLIENT_WAITERS_MAX = 4_096
const WAITERS_MAX = 65_536
const REST_MS = 1

export const waitersText = "too many requests wait for memory for their replies"
export const noMemoryText = "the server has no memory for the reply, because other clients have yet to read theirs"

/** `late`: the deadline has passed. `full`: too many requests wait. `closed`: the call has ended. */
export type WaitEnd = "ready" | "late" | "full" | "closed"

export interface Waiter {
  readonly account: Account
  /** Undefined for a request that only waits until its client is within its share. */
  readonly claim: Claim | undefined
  readonly isLate: () => boolean
  readonly resume: (end: WaitEnd) => void
}

/** The waiters of one client. */
interface Line {
  readonly client: Client
  readonly waiters: Set<Waiter>
  /** The number of waiters that have a reservation. */
  reserving: number
  /** The arrival number of this client's newest waiter. Arrivals are numbered across all clients. */
  lastArrival: number
}

export class WaitQueue {
  private readonly budget: Budget
  private readonly later: Later
  private readonly onWaiting: () => void
  private readonly lines = new WeakMap<Client, Line>()
  /** The lines with waiters, in round-robin order. */
  private readonly roundRobin = new Set<Line>()
  /** The number of waiters of each account that has any. */
  private readonly waitingOf = new Map<Account, number>()
  private waiting = 0
  private arrivals = 0
  private isServeDue = false
  /**
   * True for a short time after a large, partly built reply has been discarded. The next attempt waits for a later
   * event-loop tick, so that the store can do other work and the garbage can be collected.
   */
  private isResting = false

  constructor(budget: Budget, later: Later, onWaiting: () => void) {
    this.budget = budget
    this.later = later
    this.onWaiting = onWaiting
  }

  get size(): number {
    return this.waiting
  }

  *waiters(): Iterable<Waiter> {
    for (const line of this.roundRobin) yield* line.waiters
  }

  // ---- without waiting

  isOverShare(client: Client, exceptBytes = 0): boolean {
    if (client.tally.bytes <= SMALL_REPLY_BYTES) return false
    const bytes = this.budget.bytesOf(client) - exceptBytes
    return bytes > SMALL_REPLY_BYTES && ((this.lines.get(client)?.reserving ?? 0) > 0 || bytes > this.budget.freeBytes)
  }

  /** Grows a reservation to `bytes`. Returns false if the request would have to wait for the memory. */
  grow(claim: Claim, bytes: number): boolean {
    const { budget } = this
    if (bytes <= claim.tally.bytes) return true
    if (this.isResting && !budget.hasOverflow(claim)) return false
    budget.endOverflow()
    if (!budget.hasOverflow(claim) && !budget.fits(claim, bytes)) {
      // While a run of `serve` is scheduled, the overflow is kept for the requests that are already waiting.
      if (bytes <= budget.largestBytes || this.isServeDue || !budget.beginOverflow(claim)) return false
    }
    budget.resize(claim, bytes)
    return true
  }

  /**
   * Pauses the queue briefly if the discarded reply was large. Call it before releasing a reservation whose reply will
   * be built again.
   */
  onDiscard(claim: Claim): void {
    if (this.isResting || !this.budget.isCostlyToDiscard(claim)) return
    this.isResting = true
    this.later(REST_MS, () => {
      this.isResting = false
      this.serveSoon()
    })
  }

  // ---- waiting

  enqueue(waiter: Waiter): void {
    const { account, claim, resume } = waiter
    const line = this.lineOf(account.client)
    if (account.isClosed) resume("closed")
    else if (line.waiters.size >= CLIENT_WAITERS_MAX || this.waiting >= WAITERS_MAX) resume("full")
    else {
      line.waiters.add(waiter)
      line.lastArrival = this.arrivals++
      if (claim !== undefined) line.reserving++
      this.count(account, 1)
      this.roundRobin.add(line)
      this.serveSoon()
      this.onWaiting()
    }
  }

  /**
   * Schedules `serve` for a later event-loop tick. Bytes are released inside socket and store callbacks, and no other
   * request may start inside such a callback.
   */
  serveSoon(): void {
    if (this.waiting === 0 || this.isServeDue) return
    this.isServeDue = true
    this.later(0, () => {
      this.isServeDue = false
      this.serve()
    })
  }

  endLateWaits(): void {
    for (const waiter of this.waiters()) if (waiter.isLate()) this.end(waiter, "late")
  }

  endWaitsOf(account: Account): void {
    if (!this.waitingOf.has(account)) return
    for (const waiter of this.lineOf(account.client).waiters) if (waiter.account === account) this.end(waiter, "closed")
  }

  /**
   * Marks all waiting requests as suspect and reorders their clients. Call it after a call has been cut off.
   *
   * The waiting requests may come from the same frozen program, and each of its connections that gets memory would hold
   * it for `STALLED_MS`. Three rules limit that delay:
   * - A suspect request must leave twice as much memory free.
   * - The client with the newest request is served first, because a frozen program sends no new requests.
   * - Clients that have been cut off are served last, so each of them delays other clients only once.
   */
  suspectWaiters(): void {
    // The sort looks at cut-offs first. A request that waits a second time counts as a new arrival, so a frozen client
    // can have the newest arrival.
    const ordered = [...this.roundRobin].sort(
      (a, b) => a.client.lastCutOff - b.client.lastCutOff || b.lastArrival - a.lastArrival
    )
    this.roundRobin.clear()
    for (const line of ordered) {
      for (const { claim } of line.waiters) claim?.markSuspect()
      this.roundRobin.add(line)
    }
  }

  /** Resumes one waiter of each client. A client that has been served goes last. */
  private serve(): void {
    this.budget.endOverflow()
    for (const line of [...this.roundRobin]) {
      if (this.isResting) return
      const waiter = this.admitOne(line)
      if (waiter === undefined) continue
      this.roundRobin.delete(line)
      this.roundRobin.add(line)
      this.serveSoon()
      this.end(waiter, waiter.isLate() ? "late" : "ready")
    }
  }

  private admitOne({ client, waiters }: Line): Waiter | undefined {
    const { budget } = this
    const isOverShare = this.isOverShare(client)
    /**
     * True if an earlier reply of this client is waiting for room in the client's share. Later replies must not
     * overtake it.
     */
    let isBehind = false
    for (const waiter of waiters) {
      const { claim } = waiter
      if (claim === undefined) {
        if (!isOverShare) return waiter
        continue
      }
      if (isBehind) continue
      const mayOverflow = budget.mayOverflow(claim)
      if (budget.fits(claim, claim.wantedBytes) || (mayOverflow && budget.beginOverflow(claim))) {
        budget.resize(claim, claim.wantedBytes)
        return waiter
      }
      isBehind = !mayOverflow
    }
    return undefined
  }

  private end(waiter: Waiter, end: WaitEnd): void {
    const line = this.lineOf(waiter.account.client)
    line.waiters.delete(waiter)
    if (line.waiters.size === 0) this.roundRobin.delete(line)
    if (waiter.claim !== undefined) line.reserving--
    this.count(waiter.account, -1)
    this.serveSoon()
    waiter.resume(end)
  }

  private count(account: Account, change: 1 | -1): void {
    const waiting = (this.waitingOf.get(account) ?? 0) + change
    if (waiting === 0) this.waitingOf.delete(account)
    else this.waitingOf.set(account, waiting)
    this.waiting += change
  }

  private lineOf(client: Client): Line {
    return this.lines.getOrInsertComputed(client, () => ({ client, waiters: new Set(), reserving: 0, lastArrival: 0 }))
  }
}
