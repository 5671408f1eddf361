/**
 * Queueing: which request gets memory next. Clients are served in round-robin order. They also get the overflow in
 * that order, so smaller replies that pass a waiting one cannot starve it.
 */
import { type Budget, SMALL_REPLY_BYTES } from "./Budget.ts"
import type { Account, Claim, Client, Later } from "./contract.ts"

/** The maximum number of waiting requests, of one client and of all clients. Further ones are refused. */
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
  /** The sequence number of its newest waiter, among those of all clients. */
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
   * A large attempt was discarded in this event-loop tick. The next one waits for another tick, so that the store runs
   * and the garbage is freed.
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

  /** Raises a reservation to `bytes`, if it need not wait for them. */
  grow(claim: Claim, bytes: number): boolean {
    const { budget } = this
    if (bytes <= claim.tally.bytes) return true
    if (this.isResting && !budget.hasOverflow(claim)) return false
    budget.endOverflow()
    if (!budget.hasOverflow(claim) && !budget.fits(claim, bytes)) {
      // While `serve` is due, the overflow is kept for the waiters.
      if (bytes <= budget.largestBytes || this.isServeDue || !budget.beginOverflow(claim)) return false
    }
    budget.resize(claim, bytes)
    return true
  }

  /** Call it before the release, if the reply is going to be built again. */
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

  /** Bytes are released inside callbacks of sockets and of the store, where no other request may start. */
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
   * Call it when a call has been cut off. The waiters may come from the same frozen program, and each of its
   * connections that gets memory holds it for `STALLED_MS`. So the waiters must leave twice as much free, and the
   * newest goes first, because a frozen program sends no new requests. Clients that have been cut off go last, so each
   * of them delays another client only once.
   */
  suspectWaiters(): void {
    // A request that waits again also counts as an arrival, so a frozen client can have the newest one.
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
    /** An earlier reply waits for this client's share. Later ones must not pass it. */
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
    let line = this.lines.get(client)
    if (line === undefined) {
      line = { client, waiters: new Set(), reserving: 0, lastArrival: 0 }
      this.lines.set(client, line)
    }
    return line
  }
}
