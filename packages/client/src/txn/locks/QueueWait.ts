/**
 * Makes a request wait in a KeyQueue of its client behind earlier requests for the same keys. The wait ends before the
 * request's deadline.
 */

import type { Watchdog, Watched } from "../call/Watchdog.ts"
import type { TxnRequests } from "../requests/TxnRequests.ts"
import type { Claim, KeyQueue, QueuePosition } from "./KeyQueue.ts"

/**
 * A waiting request is sent anyway this long before its deadline, so that its error can distinguish a locked key from a
 * store that is down.
 */
const ownRequestMs = 2_000

/** The client's state that a wait uses. */
export interface QueueParts extends TxnRequests {
  readonly bodies: Watchdog
}

export class QueueWait implements Watched {
  readonly position: QueuePosition
  dueMs = 0
  private readonly parts: QueueParts
  private readonly queue: KeyQueue
  private send: (() => void) | undefined

  constructor(parts: QueueParts, queue: KeyQueue, claim: Claim) {
    this.parts = parts
    this.queue = queue
    this.position = queue.enter(claim)
  }

  /**
   * Calls `send` exactly once: when the earlier requests have left, when the deadline is near, or when `leave` is
   * called.
   */
  whenReady(deadlineMs: number, send: () => void): void {
    if (!this.position.isWaiting || this.position.hasLeft) return void send()
    this.dueMs = deadlineMs - Math.min(ownRequestMs, (deadlineMs - this.parts.routing.runner.nowMs()) / 2)
    this.send = send
    // Use `bind` instead of an arrow function. V8 allocates a function literal that is assigned to a property in the
    // old generation, where it would keep the request alive.
    this.position.onReady = this.onDue.bind(this)
    this.parts.bodies.add(this)
  }

  /** Leaves the queue. Call this when the request has ended, or must not wait any longer. */
  leave(): void {
    this.queue.leave(this.position)
    this.onDue()
  }
  abandon(): void {
    this.leave()
  }
  onDue(): void {
    const { send } = this
    if (send === undefined) return
    this.send = undefined
    this.parts.bodies.delete(this)
    send()
  }
}
