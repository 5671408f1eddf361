/**
 * Runs the background work of an open database: filling indexes, deleting expired rows and consuming queues. No call
 * waits for this work, and the work does not keep the process alive.
 */
import { outsideTransaction } from "@reefkv/client"
import { KvError } from "../errors/errors.ts"
import type { Clock } from "../time/Clock.ts"

/** How long `close` waits for the background tasks that are still running. */
const closeMsMax = 1_000

/** The interval at which deferred work checks whether it may start. */
export const deferredMs = 100

/** The clock with which a background task sleeps, and the signal that stops the task. */
export interface Lifetime {
  readonly clock: Clock
  readonly signal: AbortSignal
}

export class Background implements Lifetime {
  readonly clock: Clock
  /** Returns true while background work must not start yet. Call this function only if there is work to do. */
  readonly isDeferred: () => boolean
  /** True while periodic cleanup is left to another database. */
  readonly skipsCleanup: () => boolean
  private readonly closing = new AbortController()
  private readonly tasks = new Set<Promise<unknown>>()

  constructor(clock: Clock, isDeferred = () => false, skipsCleanup = () => false) {
    this.isDeferred = isDeferred
    this.skipsCleanup = skipsCleanup
    this.clock = clock
  }

  /** Aborted when the database is closed. */
  get signal(): AbortSignal {
    return this.closing.signal
  }

  /** Starts a background task. The task must handle its own errors, and must end soon after `signal` is aborted. */
  run(task: () => Promise<void>): void {
    const running = outsideTransaction(task).finally(() => this.tasks.delete(running))
    this.tasks.add(running)
  }

  async close(): Promise<void> {
    this.closing.abort(new KvError({ reason: "closed", message: "the database is closed" }))
    if (this.tasks.size > 0) await Promise.race([Promise.allSettled(this.tasks), this.clock.pause(closeMsMax)])
  }
}
