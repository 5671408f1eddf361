/**
 * The transactions whose function is running. The client cannot stop a function, so it abandons the transaction at its deadline, or
 * when the client is closed: see `OpenTransaction.abandon`.
 */
import { KvError, nothingWritten } from "../../contract/KvError.ts"
import { Deadlines, type Timed } from "../../routing/Deadlines.ts"
import type { Routing } from "../../routing/makeRouting.ts"

export interface RunningBody extends Timed {
  abandon(error: KvError): void
}

export class RunningBodies {
  private readonly running: Deadlines<RunningBody>
  private isClosed = false

  constructor({ fork, runner }: Routing) {
    this.running = new Deadlines(runner.clock, fork)
  }

  add(body: RunningBody): void {
    if (this.isClosed) {
      body.abandon(closedError())
      return
    }
    this.running.add(body)
    this.running.moved(body)
  }

  delete(body: RunningBody): void {
    this.running.delete(body)
  }

  close(): void {
    this.isClosed = true
    for (const body of this.running.all()) body.abandon(closedError())
  }
}

const closedError = (): KvError =>
  new KvError({
    reason: "closed",
    message: `transaction: the client was closed before the function ended${nothingWritten}`
  })
