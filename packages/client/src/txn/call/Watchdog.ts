/**
 * Watches the deadlines of work that no request times out: a transaction's running function, a wait in a queue of the
 * client, and a rerun lock. The client cannot stop a function, so it abandons the transaction at its deadline, or when
 * the client is closed: see `OpenTransaction.abandon`.
 */
import { KvError, nothingWritten } from "../../contract/KvError.ts"
import { Deadlines, type Timed } from "../../routing/Deadlines.ts"
import type { Routing } from "../../routing/makeRouting.ts"

export interface Watched extends Timed {
  abandon(error: KvError): void
}

export class Watchdog {
  private readonly running: Deadlines<Watched>
  private isClosed = false

  constructor({ fork, runner }: Routing) {
    this.running = new Deadlines(runner.clock, fork)
  }

  add(watched: Watched): void {
    if (this.isClosed) {
      watched.abandon(closedError())
      return
    }
    this.running.add(watched)
    this.running.moved(watched)
  }

  delete(watched: Watched): void {
    this.running.delete(watched)
  }

  close(): void {
    this.isClosed = true
    for (const watched of this.running.all()) watched.abandon(closedError())
  }
}

const closedError = (): KvError =>
  new KvError({
    reason: "closed",
    message: `transaction: the client was closed before the function ended${nothingWritten}`
  })
