/**
 * Passes requests to the embedded store, with backpressure: writes queue in order while the store has many bytes in
 * flight, as they would behind a full socket. Otherwise all writes of a large burst would advance together, and time
 * out before any of them is answered.
 */

import type { BatchedRequest, Lane, Ticket } from "@reefkv/client"
import type { BatchReply, Done, Storage } from "@reefkv/storage"
import type { Reservation } from "@reefkv/wire"
import { requestBytes, STORE_FEATURES } from "@reefkv/wire"

/**
 * Passes no deadline to the store, which then uses its own request timeout. The dispatcher enforces the caller's
 * timeout.
 */
export const noDeadline = 0

/** Writes wait while the store has this many bytes of unanswered writes. */
const writingBytesMax = 4 * 1024 * 1024

/** The raw writes of BatchCommands. */
export const rawWrites = ["rawPut", "rawBatchPut", "rawDelete", "rawBatchDelete", "rawDeleteRange"] as const
/**
 * The requests that are queued: those that carry values, and deletes, which must stay in order with them. Reads,
 * commits and heartbeats bypass the queue.
 */
const writes: ReadonlySet<BatchedRequest["case"]> = new Set([...rawWrites, "prewrite"])

/** A request from another process (a guest). Its reply counts against the memory budget for replies. */
export interface GuestTicket extends Ticket {
  readonly reservation?: Reservation
}

export class InProcessLane implements Lane {
  private readonly storage: Pick<Storage, "runBatched">
  /** The queued writes, in the order of `send`. The dispatcher's `openCallsMax` bounds their number. */
  private readonly waiting = new Set<Ticket>()
  /** The requests that the store has begun, and whose callers still wait for them. */
  private readonly running = new Set<Ticket>()
  private writingBytes = 0
  private isDraining = false
  heard = 0
  readonly features = STORE_FEATURES

  constructor(storage: Pick<Storage, "runBatched">) {
    this.storage = storage
  }

  get isIdle(): boolean {
    return this.running.size === 0 && this.waiting.size === 0
  }

  send(ticket: Ticket): void {
    if (!writes.has(ticket.request.case)) this.run(ticket, 0)
    else if (this.waiting.size === 0 && this.writingBytes < writingBytesMax) this.write(ticket)
    else this.waiting.add(ticket)
  }

  withdraw(ticket: Ticket): boolean {
    ticket.waiter = undefined
    this.running.delete(ticket)
    return !this.waiting.delete(ticket)
  }

  private write(ticket: Ticket): void {
    this.run(ticket, requestBytes(ticket.request.value))
  }

  private run(ticket: GuestTicket, bytes: number): void {
    const { request } = ticket
    this.writingBytes += bytes
    this.running.add(ticket)
    const done: Done<BatchReply> = (reply) => {
      this.heard++
      this.running.delete(ticket)
      this.writingBytes -= bytes
      ticket.waiter?.onReply(reply)
      if (this.waiting.size > 0) this.drain()
    }
    const isServed = this.storage.runBatched(request, noDeadline, done, undefined, ticket.reservation)
    if (!isServed) throw new Error(`no storage command serves ${request.case}`)
  }

  private drain(): void {
    // Prevent recursion: the store can answer synchronously, and one nested call per queued write would overflow the
    // stack.
    if (this.isDraining) return
    this.isDraining = true
    for (const ticket of this.waiting) {
      if (this.writingBytes >= writingBytesMax) break
      this.waiting.delete(ticket)
      this.write(ticket)
    }
    this.isDraining = false
  }
}
