/**
 * The finished jobs of a consumer, whose messages wait to be deleted by a take. Their leases are no longer renewed, and
 * a take can wait for admission behind a burst of transactions. So a job is notified if its take is overdue.
 *
 * Cost: one timer for all jobs, which is set about once per waiting time.
 */
import type { Clock } from "../../time/Clock.ts"
import type { Stored } from "../stored/QueueRows.ts"
import type { Acknowledgement } from "./JobLease.ts"

/** The fraction of a lease after which a take is overdue. */
const waitShare = 1 / 3

interface Finished {
  readonly stored: Stored
  /** Undefined once the job has been notified. */
  overdueAtMs: number | undefined
  resolve: (answer: Acknowledgement) => void
}

export class FinishedJobs {
  private readonly clock: Clock
  private readonly waitMs: number
  private readonly ended: AbortSignal
  /** In the order in which the jobs have finished. The running take has the first `inTake` of them. */
  private readonly jobs: Array<Finished> = []
  private inTake = 0
  private isWatching = false

  constructor(clock: Clock, leaseMs: number, ended: AbortSignal) {
    this.clock = clock
    this.waitMs = leaseMs * waitShare
    this.ended = ended
  }

  /** How many messages wait for the next take. There are at most as many as the consumer's `concurrency`. */
  get waiting(): number {
    return this.jobs.length - this.inTake
  }

  add(stored: Stored): Promise<Acknowledgement> {
    return new Promise((resolve) => {
      this.jobs.push({ stored, overdueAtMs: this.clock.nowMs() + this.waitMs, resolve })
      if (!this.isWatching) void this.watch()
    })
  }

  /** Returns the messages that the next take must delete. If there are any, `endTake` must follow. */
  beginTake(limit: number): Array<Stored> {
    this.inTake = Math.min(limit, this.jobs.length)
    return this.jobs.slice(0, this.inTake).map(({ stored }) => stored)
  }

  /** `deleted` is undefined if the take has failed. */
  endTake(deleted: ReadonlyArray<boolean> | undefined): void {
    for (const [i, { resolve }] of this.jobs.splice(0, this.inTake).entries()) resolve(deleted?.[i] ?? false)
    this.inTake = 0
  }

  private async watch(): Promise<void> {
    const { clock, ended, jobs } = this
    this.isWatching = true
    while (!ended.aborted) {
      const job = jobs.find(({ overdueAtMs }) => overdueAtMs !== undefined)
      if (job?.overdueAtMs === undefined) break
      const leftMs = job.overdueAtMs - clock.nowMs()
      if (leftMs >= 1) {
        await clock.pause(leftMs, ended)
        continue
      }
      const late = Promise.withResolvers<Acknowledgement>()
      job.resolve({ late: late.promise })
      job.resolve = late.resolve
      job.overdueAtMs = undefined
    }
    this.isWatching = false
  }
}
