/**
 * The memory for the replies of one process. It counts bytes from before a reply is built until a socket has taken
 * them. A server uses it through these objects:
 *
 *   ReplyMemory ─▶ ReplyClient (a connection) ─▶ ReplyAccount (a call or stream) ─▶ Reservation (a reply being built)
 *
 * This file connects three parts, each of which uses only the ones before it:
 *
 * 1. `Budget` counts the bytes, and says whether more fit.
 * 2. `WaitQueue` holds the requests that do not fit, and resumes them fairly.
 * 3. `StallDetector` cuts off clients that have stopped reading, if a waiting request needs their memory.
 */
import { Budget } from "./Budget.ts"
import type { Later } from "./contract.ts"
import { type MemoryParts, ReplyClient } from "./ReplyAccount.ts"
import { CHECK_MS, StallDetector } from "./StallDetector.ts"
import { WaitQueue } from "./WaitQueue.ts"

export interface ReplyMemoryStats {
  readonly limitBytes: number
  /** Includes `overflowBytes`. */
  readonly usedBytes: number
  readonly overflowBytes: number
  readonly waiting: number
  /** The number of calls that have been cut off since the process started. */
  readonly cutOff: number
}

export class ReplyMemory {
  limitBytes: number
  /**
   * Lets the owner request a garbage collection. It is called before a reply is built, each time that large replies
   * have added up to half of the budget. The memory of those replies is free only after a collection, and a runtime may
   * postpone the collection until the heap has doubled.
   */
  onGarbage: (() => void) | undefined
  private readonly later: Later
  private readonly parts: MemoryParts
  private isCheckDue = false

  constructor(limitBytes: number, later: Later) {
    this.limitBytes = limitBytes
    this.later = later
    const budget = new Budget({
      limitBytes: () => this.limitBytes,
      onFreed: () => this.parts.queue.serveSoon(),
      onHeld: (account) => {
        if (this.parts.stalls.watch(account)) this.checkSoon()
      },
      onGarbage: () => this.onGarbage?.()
    })
    const queue = new WaitQueue(budget, later, () => this.checkSoon())
    this.parts = { budget, queue, stalls: new StallDetector(budget, queue) }
  }

  stats(): ReplyMemoryStats {
    const { budget, queue, stalls } = this.parts
    return {
      limitBytes: this.limitBytes,
      usedBytes: budget.used.bytes,
      overflowBytes: budget.overflowBytes,
      waiting: queue.size,
      cutOff: stalls.cutOffCount
    }
  }

  /**
   * Creates the client object for one connection. `onCutOff` receives a log message when calls of this client are cut
   * off.
   */
  client(name: string, onCutOff: (line: string) => void): ReplyClient {
    return new ReplyClient(this.parts, name, onCutOff)
  }

  /** One timer checks deadlines and stalls. It runs only while a request waits or an account is watched. */
  private checkSoon(): void {
    if (this.isCheckDue) return
    this.isCheckDue = true
    this.later(CHECK_MS, () => {
      const { queue, stalls } = this.parts
      this.isCheckDue = false
      queue.endLateWaits()
      stalls.check()
      if (stalls.isWatching || queue.size > 0) this.checkSoon()
    })
  }
}
