/**
 * The objects through which a server uses the reply memory: a `ReplyClient` for each connection, and a `ReplyAccount`
 * for each call.
 */
import type { Budget } from "./Budget.ts"
import type { Account, Client, ReplyReader } from "./contract.ts"
import { neverLate, type ReplyLimit, Reservation } from "./Reservation.ts"
import type { StallDetector } from "./StallDetector.ts"
import { Tally } from "./Tally.ts"
import type { WaitEnd, WaitQueue } from "./WaitQueue.ts"

export interface MemoryParts {
  readonly budget: Budget
  readonly queue: WaitQueue
  readonly stalls: StallDetector
}

/**
 * Represents one connection. Waiting requests are served fairly across clients, and each client has a share of the
 * budget.
 */
export class ReplyClient implements Client {
  readonly name: string
  readonly onCutOff: (line: string) => void
  readonly tally: Tally
  lastCutOff = 0
  private readonly parts: MemoryParts

  constructor(parts: MemoryParts, name: string, onCutOff: (line: string) => void) {
    this.parts = parts
    this.name = name
    this.onCutOff = onCutOff
    this.tally = new Tally(parts.budget.used)
  }

  account(reader: ReplyReader): ReplyAccount {
    // A client that starts a new call is not frozen, so its earlier cut-offs no longer count against it.
    this.lastCutOff = 0
    return new ReplyAccount(this.parts, this, reader)
  }

  recordCutOff(sequence: number): void {
    this.lastCutOff = sequence
  }
}

/**
 * Counts the reply bytes of one call or stream. After `close` it ignores all changes, so a late release cannot free the
 * same bytes twice.
 */
export class ReplyAccount implements Account {
  readonly client: Client
  readonly reader: ReplyReader
  readonly tally: Tally
  isClosed = false
  private readonly parts: MemoryParts

  constructor(parts: MemoryParts, client: Client, reader: ReplyReader) {
    this.parts = parts
    this.client = client
    this.reader = reader
    this.tally = new Tally(client.tally)
  }

  /**
   * True if the client holds more than its share of the budget. The server should then start no further requests of
   * this client.
   */
  get isOverShare(): boolean {
    return this.parts.queue.isOverShare(this.client)
  }

  /**
   * Waits until `isOverShare` is false, and then calls `resume` with `ready`. If the wait ends in another way, `resume`
   * gets the reason instead.
   */
  awaitShare(resume: (end: WaitEnd) => void, isLate = neverLate): void {
    this.parts.queue.enqueue({ account: this, claim: undefined, isLate, resume })
  }

  /** Counts the bytes of a finished reply that the client has not read yet. A negative number releases bytes. */
  hold(bytes: number): void {
    if (bytes !== 0 && !this.isClosed) this.parts.budget.hold(this, bytes)
  }

  reserve(limit?: ReplyLimit): Reservation {
    return new Reservation(this, "local", this.parts.budget, this.parts.queue, limit)
  }

  /**
   * Creates a reservation for a reply that another server builds. Such a reservation may never use the overflow (the
   * allowance beyond the budget), and it counts as no more than the largest reply that fits in the budget. Without this
   * rule, two servers that forward to each other could deadlock, each holding the overflow that the other server needs.
   */
  reserveForwarded(): Reservation {
    return new Reservation(this, "forwarded", this.parts.budget, this.parts.queue)
  }

  /** Releases all bytes and reservations, and ends all waits. */
  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    const { budget, queue, stalls } = this.parts
    stalls.forget(this)
    budget.releaseAll(this)
    queue.endWaitsOf(this)
  }
}
