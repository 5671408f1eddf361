/**
 * Work of an open database that no call waits for: filling indexes, deleting expired rows, consuming queues. It does not keep
 * the process alive.
 */
import { outsideTransaction } from "@reefkv/client/internal"
import type { Clock } from "./Clock.ts"
import { KvError } from "./errors.ts"

/** How long closing waits for a step that is under way. */
const closeMsMax = 1_000

/** How soon deferred work looks again. */
export const deferredMs = 100

/** How work waits, and when it has to end. */
export interface Lifetime {
  readonly clock: Clock
  readonly signal: AbortSignal
}

export class Background implements Lifetime {
  readonly clock: Clock
  /** True while work must wait before it begins. Call it only if there is work to do. */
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

  /** `task` ends soon after the signal, and handles its errors. */
  run(task: () => Promise<void>): void {
    const running = outsideTransaction(task).finally(() => this.tasks.delete(running))
    this.tasks.add(running)
  }

  async close(): Promise<void> {
    this.closing.abort(new KvError({ reason: "closed", message: "the database is closed" }))
    if (this.tasks.size > 0) await Promise.race([Promise.allSettled(this.tasks), this.clock.pause(closeMsMax)])
  }
}
