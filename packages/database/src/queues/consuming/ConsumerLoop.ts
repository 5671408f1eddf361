/** One running consumer: it takes messages while it has room, starts their jobs, and winds down after a stop. */

import { deferredMs } from "../../background/Background.ts"
import { errorIn } from "../../errors/errors.ts"
import { generatedId, serialOf } from "../../format/messages.ts"
import { messagesOf } from "../definitions/queue.ts"
import { Attempt, type Worker } from "../jobs/Attempt.ts"
import { DamagedMessages } from "../jobs/DamagedMessages.ts"
import { FinishedJobs } from "../jobs/FinishedJobs.ts"
import type { Acknowledge, Taken } from "../jobs/JobLease.ts"
import { PoisonMessages } from "../jobs/PoisonMessages.ts"
import { StartOrder } from "../jobs/StartOrder.ts"
import { handBackMsMax, windDownMs } from "../jobs/stopTimes.ts"
import { type QueueHost, reportFailure } from "../stored/QueueHost.ts"
import type { Stored } from "../stored/QueueRows.ts"
import { type Batch, messagesAtOnce, Taker, type TakerOptions } from "../taking/Taker.ts"
import { TakeState } from "../taking/TakeState.ts"
import { QueueWatch, type TakeResult } from "./QueueWatch.ts"

/** What the consumers of one database share. */
export interface ConsumerHost extends QueueHost {
  /** The messages and slots that running jobs of this database hold; see `TakerOptions`. */
  readonly processed: Set<string>
  /** For each queue name, the lock by which a message that may crash the process runs alone. */
  readonly suspects: Map<string, PoisonMessages>
  /**
   * A lock across all queues, under which a suspect message runs if it has already lost an attempt, or has only one
   * attempt. Without it, a healthy suspect could start together with another queue's poison message after each crash,
   * until both are dead letters.
   */
  readonly blamed: PoisonMessages
  /** Aborted when the database begins to close. */
  readonly closing: AbortSignal
  /** Aborted when the closing database stops waiting for running jobs. */
  readonly interrupting: AbortSignal
}

type ConsumerLimits = Pick<TakerOptions, "attemptsMax" | "groupConcurrency" | "keepOrder" | "leaseMs"> &
  Pick<Worker<unknown>, "retryDelay" | "timeoutMs">

/** The checked options of `consume`. */
export interface ConsumerSettings<Output> {
  readonly concurrency: number
  readonly stopTimeoutMs: number
  readonly limits: ConsumerLimits
  readonly handle: Worker<Output>["handle"]
  readonly sender: Worker<Output>["sender"]
  /** Aborted when the consumer must take no more messages. */
  readonly stopped: AbortSignal
  /** Called when a stopped consumer stops waiting for its jobs. */
  readonly giveUp: () => void
}

/** The pause before a take is retried after an error of the store. */
const pauseMs = 1_000

export class ConsumerLoop<Output> {
  private readonly host: ConsumerHost
  private readonly settings: ConsumerSettings<Output>
  private readonly worker: Worker<Output>
  private readonly state: TakeState
  private readonly taker: Taker
  private readonly changes: QueueWatch
  private readonly finishedJobs: FinishedJobs
  private readonly damaged: DamagedMessages
  private readonly running = new Set<Attempt<Output>>()
  /** The generated ids of the jobs that count towards `concurrency`. */
  private readonly working = new Set<string>()
  private readonly allEnded = new AbortController()
  private reportedVersion = 0
  private hasStartedRepair = false
  /** A plain callback, because repeated `Promise.race` calls would accumulate memory while a long handler runs. */
  private endWait = (): void => {}

  constructor(host: ConsumerHost, queue: Worker<Output>["queue"], settings: ConsumerSettings<Output>) {
    this.host = host
    this.settings = settings
    const { background, processed, shapes, snapshot, store, transaction } = host
    const { handle, limits, sender, stopped } = settings
    const { clock } = background
    const { migrations, name } = queue
    const messages = messagesOf(queue)
    const failed = (work: string, error: unknown): void => reportFailure(host, `${work} ${name}`, error)
    const holder = { ...limits, messages, clock, store, transaction, failed }
    const processName = host.processName ?? `${process.getBuiltinModule("node:os").hostname()}:${process.pid}`
    const takerOptions = {
      ...holder,
      background,
      onMoved: this.wake,
      process: processName,
      processed,
      shapes,
      snapshot,
      stopped,
      version: migrations.length
    }
    this.state = new TakeState(takerOptions)
    this.taker = new Taker(takerOptions, this.state)
    this.changes = new QueueWatch(store, name, clock, this.state.heads)
    this.finishedJobs = new FinishedJobs(clock, limits.leaseMs, this.allEnded.signal)
    this.damaged = new DamagedMessages(host, messages)
    const starts = new StartOrder()
    const suspects = host.suspects.get(name) ?? new PoisonMessages(clock)
    host.suspects.set(name, suspects)
    this.worker = {
      ...host,
      ...holder,
      acknowledge: this.acknowledge,
      handle,
      queue,
      sender,
      starts,
      stopped,
      suspects
    }
  }

  /** Runs until the consumer is stopped and its jobs have ended. */
  async run(): Promise<void> {
    const { background, closing } = this.host
    const { stopped, suspects } = this.worker
    stopped.addEventListener("abort", () => this.interruptLater(), { once: true })
    // Listen to a derived signal, because Node warns about many listeners on one signal.
    const closed = AbortSignal.any([background.signal])
    const onClosed = (): void => {
      for (const attempt of this.running) attempt.onClosed()
    }
    closed.addEventListener("abort", onClosed)
    suspects.onOpen.add(this.wake)
    await this.takeUntilEnded()
    await this.state.end(closing)
    suspects.onOpen.delete(this.wake)
    closed.removeEventListener("abort", onClosed)
    this.allEnded.abort()
  }

  /** After a stop this loop takes no new messages, but continues to delete the messages of the running jobs. */
  private async takeUntilEnded(): Promise<void> {
    const { changes, damaged, finishedJobs, running, state, working } = this
    const { background } = this.host
    const { clock, failed, stopped, suspects } = this.worker
    const { concurrency } = this.settings
    while (!stopped.aborted || running.size > 0) {
      const finished = finishedJobs.beginTake(messagesAtOnce)
      const isDeferred = !stopped.aborted && background.isDeferred()
      if (isDeferred && finished.length === 0) {
        await clock.pause(deferredMs, stopped)
        continue
      }
      const mayTake = !stopped.aborted && !isDeferred && suspects.isOpen
      const free = mayTake ? Math.min(messagesAtOnce, concurrency - working.size - finishedJobs.waiting) : 0
      if (free === 0 && finished.length === 0) {
        await new Promise<void>((resolve) => {
          this.endWait = resolve
        })
        continue
      }
      try {
        const startMs = clock.nowMs()
        const result = await this.finishAndTake(free, finished)
        const next = finishedJobs.waiting > 0 ? { ...result, isBlocked: false, nextMs: 0 } : result
        if (free > 0 && !stopped.aborted) await changes.next(next, clock.nowMs() - startMs)
      } catch (error) {
        failed(free > 0 ? "taking messages of" : "ending a message of", error)
        // Scan all lanes after removing a damaged message, because it may have blocked its group, and its group cannot
        // be read.
        if (await damaged.removeAfter(error, stopped)) state.rescan()
        else await clock.pause(pauseMs, stopped)
      }
    }
  }

  private async finishAndTake(free: number, finished: ReadonlyArray<Stored>): Promise<TakeResult> {
    const { changes, finishedJobs, host, state, taker } = this
    const { background, onEvent } = host
    const { failed, messages, queue, stopped, suspects } = this.worker
    const { migrations, name } = queue
    // Keep suspects from starting to run alone during the take, because the jobs that it takes start at once.
    suspects.enter()
    let batch: Batch | undefined
    try {
      state.onChanges(await changes.collect())
      if (!(await host.stored.mayHaveWork(name)))
        return { isPaused: false, nextMs: Number.POSITIVE_INFINITY, taken: [] }
      if (!this.hasStartedRepair) background.run(() => host.repairs.ensure(messages, stopped, failed))
      this.hasStartedRepair = true
      batch = await taker.take(free, finished)
      const { events, newerVersion = 0, taken } = batch
      for (const event of events) onEvent(event)
      for (const one of taken) this.start(one)
      if (newerVersion > this.reportedVersion) {
        this.reportedVersion = newerVersion
        const problem = `a message needs ${newerVersion} migrations, and this program has ${migrations.length}. It waits for a newer consumer`
        failed("taking messages of", errorIn(name, problem, "refused"))
      }
      return batch
    } finally {
      finishedJobs.endTake(batch?.deleted)
      suspects.leave()
    }
  }

  private start(taken: Taken): void {
    const { changes, running, wake, worker, working } = this
    const { processed } = this.host
    const { stopped } = worker
    const id = generatedId(serialOf(taken.key))
    const attempt = new Attempt(worker, taken)
    processed.add(id)
    working.add(id)
    void attempt.run().finally(() => {
      processed.delete(id)
      running.delete(attempt)
      if (working.has(id) && taken.message.lease.slot !== undefined) changes.noteFreeSlot(taken.message.group)
      if (working.delete(id) || stopped.aborted) wake()
    })
    running.add(attempt)
  }

  private readonly acknowledge: Acknowledge = (stored) => {
    const answer = this.finishedJobs.add(stored)
    this.working.delete(generatedId(serialOf(stored[0])))
    this.wake()
    return answer
  }

  private readonly wake = (): void => {
    this.endWait()
    this.changes.ring()
  }

  /**
   * Interrupts the running jobs after `stopTimeout`. It runs independently of the loop, because the loop can be waiting
   * for the store.
   */
  private async interruptLater(): Promise<void> {
    const { allEnded, running } = this
    const { closing, interrupting } = this.host
    const { clock, queue } = this.worker
    const { stopTimeoutMs } = this.settings
    this.changes.end()
    this.wake()
    await clock.pause(stopTimeoutMs, AbortSignal.any([allEnded.signal, interrupting]))
    const reason = errorIn(
      queue.name,
      closing.aborted ? "the database is closed" : "the consumer has stopped",
      "closed"
    )
    for (const attempt of running) void attempt.interrupt(reason)
    await clock.pause(windDownMs + handBackMsMax, allEnded.signal)
    this.settings.giveUp()
  }
}
