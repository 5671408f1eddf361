/** What a server holds of the memory for replies: a client for each connection, and an account for each call. */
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

/** One connection. Waiting is fair between clients, and each has a share of the budget. */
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
    // A client that begins a call is not frozen.
    this.lastCutOff = 0
    return new ReplyAccount(this.parts, this, reader)
  }

  recordCutOff(sequence: number): void {
    this.lastCutOff = sequence
  }
}

/** The replies of one call or stream. After `close` it counts nothing, so a late release cannot release bytes twice. */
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

  /** While this is true, the server should start no further request of the client. */
  get isOverShare(): boolean {
    return this.parts.queue.isOverShare(this.client)
  }

  /** Calls `resume` once: with `ready` when `isOverShare` is false. */
  awaitShare(resume: (end: WaitEnd) => void, isLate = neverLate): void {
    this.parts.queue.enqueue({ account: this, claim: undefined, isLate, resume })
  }

  /** Counts bytes that exist and wait for the client. A negative number releases them. */
  hold(bytes: number): void {
    if (bytes !== 0 && !this.isClosed) this.parts.budget.hold(this, bytes)
  }

  reserve(limit?: ReplyLimit): Reservation {
    return new Reservation(this, "local", this.parts.budget, this.parts.queue, limit)
  }

  /**
   * For a reply that another server builds. It never gets the overflow, and counts at most as the largest reply in the
   * budget. Otherwise two servers that forward to each other could each hold the overflow that the other one needs.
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
