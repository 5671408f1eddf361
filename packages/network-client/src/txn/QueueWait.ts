/** A request waits in a KeyQueue of its client for earlier requests with the same keys, but not until its deadline. */
import type { Claim, KeyQueue, QueuePosition } from "./KeyQueue.ts"
import type { RunningBody } from "./RunningBodies.ts"
import type { TxnParts } from "./TxnParts.ts"

/** This long before its deadline the request is sent anyway. Its error then tells a locked key from a store that is down. */
const ownRequestMs = 2_000

export class QueueWait implements RunningBody {
  readonly position: QueuePosition
  dueMs = 0
  private readonly parts: TxnParts
  private readonly queue: KeyQueue
  private send: (() => void) | undefined

  constructor(parts: TxnParts, queue: KeyQueue, claim: Claim) {
    this.parts = parts
    this.queue = queue
    this.position = queue.enter(claim)
  }

  /** Calls `send` once, at the latest in `leave`. */
  whenReady(deadlineMs: number, send: () => void): void {
    if (!this.position.isWaiting || this.position.hasLeft) return void send()
    this.dueMs = deadlineMs - Math.min(ownRequestMs, (deadlineMs - this.parts.routing.runner.nowMs()) / 2)
    this.send = send
    // V8 puts a function literal that is assigned to a property into the old generation, where it would keep the request alive.
    this.position.onReady = this.onDue.bind(this)
    this.parts.bodies.add(this)
  }

  /** Call it when the request has ended, or must not wait any longer. */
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
