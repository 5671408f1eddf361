/**
 * A consumer whose job handler behaves as the ledger prescribes for each message. The handler also checks that the
 * message is allowed to run.
 */
import { type Consumer, type Database, type Job, UnrecoverableError } from "reefkv"
import type { ApplicationRun } from "../Application.ts"
import { between, chance, nowOf, sleep } from "../calls.ts"
import { attemptsMax, commits, type Entry, groupConcurrency, type Ledger, nameOf, work } from "./Ledger.ts"

export const leaseMs = 1_500
export const timeoutMs = 2_500

export class Worker {
  private readonly run: ApplicationRun
  private readonly ledger: Ledger
  private readonly db: Database
  private readonly consumer: Consumer
  private readonly running = new Set<Job<number>>()

  constructor(run: ApplicationRun, ledger: Ledger, db: Database) {
    this.run = run
    this.ledger = ledger
    this.db = db
    this.consumer = db.in(work).consume((job) => this.handle(job), {
      attempts: attemptsMax,
      concurrency: between(1, 4),
      groupConcurrency,
      lease: `${leaseMs}ms`,
      ...(chance(0.5) ? { retry: "50ms" } : { backoff: (attempt) => `${attempt * 40}ms`, jitter: 0.5 }),
      stopTimeout: "100ms",
      // Half of the consumers have no timeout, because only a job without a timeout can still commit after a long
      // pause.
      ...(chance(0.5) ? { timeout: `${timeoutMs}ms` as const } : {})
    })
  }

  stop(): Promise<void> {
    // An attempt that a stop interrupts does not count, so its number is used again.
    for (const { attempt, value } of this.running) {
      const entry = this.ledger.get(value)
      entry.nextAttempt = Math.min(entry.nextAttempt, attempt)
    }
    return this.consumer.stop()
  }

  private async handle(job: Job<number>): Promise<void> {
    const entry = this.ledger.get(job.value)
    this.checkStart(job, entry)
    this.running.add(job)
    job.signal.addEventListener("abort", () => {
      entry.hasFailed = true
    })
    try {
      if (entry.dueMs > 0) {
        const { dueMs } = entry
        this.run.assert((await nowOf(this.db)) >= dueMs, `${nameOf(entry)} runs before its time`)
      }
      if (entry.behaviour === "postpones" && entry.postponements < 2) return await this.postpone(job, entry)
      await this.behave(job, entry)
      entry.hasReturned = true
    } catch (error) {
      entry.hasFailed = true
      throw error
    } finally {
      this.running.delete(job)
    }
  }

  private checkStart({ attempt, id }: Job<number>, entry: Entry): void {
    const name = nameOf(entry)
    this.run.assert(id === (entry.id ?? id), `${name} runs with the id ${id}`)
    this.run.assert(entry.cancelled !== "yes", `${name} begins to run after its cancel`)
    this.run.assert(entry.discarded !== "yes", `${name} begins to run after its dead letter was discarded`)
    this.run.assert(
      attempt >= entry.nextAttempt,
      `${name} runs as attempt ${attempt}, not ${entry.nextAttempt} or later`
    )
    entry.id = id
    entry.nextAttempt = attempt + 1
    entry.runs += 1
    this.run.count(entry.runs === 1 ? "firstRuns" : "furtherRuns")
  }

  private async postpone(job: Job<number>, entry: Entry): Promise<void> {
    const delayMs = between(0, 300)
    const dueMs = (await nowOf(this.db)) + delayMs
    entry.nextAttempt = Math.min(entry.nextAttempt, job.attempt)
    if (chance(0.5)) await job.postpone(`${delayMs}ms`)
    else await this.db.transaction((tx) => job.postpone(new Date(dueMs), tx))
    entry.dueMs = Math.max(entry.dueMs, dueMs)
    entry.postponements += 1
    this.run.count("postponed")
  }

  private async behave(job: Job<number>, entry: Entry): Promise<void> {
    const { db } = this
    const { behaviour, runs } = entry
    if (behaviour === "gives up") throw new UnrecoverableError("the job gives up", { cause: "a reason" })
    if (behaviour === "returns") return
    if (behaviour === "always fails" || (behaviour === "fails once" && runs === 1)) throw new Error("the job fails")
    // Both kinds of job outlast the lease. A job that hangs also outlasts its timeout, and then tries to commit.
    if (behaviour === "works long" && runs === 1) await sleep(leaseMs + between(0, 500))
    if (behaviour === "hangs once" && runs === 1) await sleep(timeoutMs + between(0, 200))
    await db.transaction(async (tx) => {
      const before = (await tx.in(commits).get(entry.number)) ?? 0
      await tx.in(commits).put([entry.number], before + 1)
      await job.done(tx)
    })
    entry.isCommitted = true
  }
}
