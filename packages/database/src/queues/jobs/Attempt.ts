/**
 * One attempt to process a message that a consumer has taken. The attempt ends in one of three ways:
 *
 *    done          The handler has returned. The message is deleted, unless the handler has asked to postpone it.
 *    failed        The handler has thrown or timed out, or may have stopped early because its lease has ended. The
 *                  attempt is counted and reported.
 *    handed back   The consumer is stopping. The message is due again, as if it had not been taken.
 *
 * After `job.done` or `job.postpone` has committed, the message is no longer leased, so no outcome changes it.
 */

import { checkOptions, checkSucceeded, checkSurplus } from "@reefkv/client"
import { timeoutText } from "@reefkv/wire"
import type { Background } from "../../background/Background.ts"
import { errorIn, type KvError } from "../../errors/errors.ts"
import type { OnEvent } from "../../events/events.ts"
import { attemptsOf, type Message, messageId, serialOf } from "../../format/messages.ts"
import type { Duration } from "../../time/duration.ts"
import { errorText, withDetails } from "../definitions/failureDetails.ts"
import { type Queue, type QueueTables, readMessage } from "../definitions/queue.ts"
import type { RetryDelay } from "../definitions/retries.ts"
import { handling } from "../definitions/sentValue.ts"
import { isUnrecoverable, UnrecoverableError } from "../definitions/UnrecoverableError.ts"
import { type CallingJob, runAsJob } from "../sending/jobContext.ts"
import {
  dueTimeOf,
  type QueueSender,
  type Replacement,
  type ReplaceOptions,
  type SendOptions,
  sentBy
} from "../sending/send.ts"
import { holderOf, without } from "../stored/QueueRows.ts"
import { damagedText } from "./DamagedMessages.ts"
import { type Acknowledge, type Holder, JobLease, type Taken } from "./JobLease.ts"
import { crashesOfSuspect, type PoisonMessages } from "./PoisonMessages.ts"
import type { StartOrder } from "./StartOrder.ts"
import { windDownMs } from "./stopTimes.ts"

/** The `tx` of `db.transaction`, as the methods of a job take it. */
export interface JobTransaction {
  in<Input, Output>(queue: Queue<Input, Output>): QueueSender<Input>
}

export interface Job<Value, Input = unknown> {
  readonly id: string
  readonly value: Value
  /** The `group` with which the message was sent, if any. */
  readonly group?: string
  readonly priority: number
  /**
   * The number of this attempt, starting at 1. It includes attempts during which a process died, so it can exceed the
   * option `attempts`.
   */
  readonly attempt: number
  /** If `repeat` sent the message, this holds the name of the schedule and the scheduled time. */
  readonly occurrence?: { readonly name: string; readonly at: Date }
  /**
   * This signal is aborted after `timeout` or `stopTimeout`, or if the lease could not be renewed. Another consumer may
   * then get the message. If a handler has read this property and returns after the abort, the attempt does not count
   * as a success.
   */
  readonly signal: AbortSignal
  /**
   * Deletes the message as part of a transaction. The other writes of that transaction then happen exactly once, even
   * if the process dies before the handler returns.
   *
   * The transaction must take less than a third of the lease, because it runs again if the lease is renewed meanwhile.
   * `done` rejects after `timeout`, and after `stop` has returned the message to the queue.
   */
  done(tx: JobTransaction): Promise<void>
  /**
   * Returns the message to the queue for a delay or until a time, without counting an attempt. Return from the handler
   * afterwards. With `tx`, this happens only if the transaction commits, under the rules of `done`. If `postpone`
   * rejects or is rolled back, and no `done` commits, the attempt fails even if the handler returns.
   */
  postpone(until: Duration | Date, tx?: JobTransaction): Promise<void>
  /** Like `send` with `replace` and the job's id. */
  again(value: Input, options: Omit<ReplaceOptions, "id">, tx?: JobTransaction): Promise<Replacement>
  /**
   * Sends the successor of this job: a new message with the same `id`, and by default the same `group`, `priority` and
   * `keepId`. It works from any callback, and resolves with the id. With `tx`, the message is sent only if the
   * transaction commits. A job has one successor at a time, so a further call only returns the id while the first
   * successor waits. The successor replaces a message that was sent with the job's id and without `replace` while the job ran. It rejects
   * after `timeout`, and after `stop` has returned the message to the queue.
   */
  again(value: Input, options?: Omit<SendOptions, "id">, tx?: JobTransaction): Promise<string>
}

/**
 * What the attempts of one consumer share.
 * @internal
 */
export interface Worker<Output> extends Holder {
  readonly queue: Queue<unknown, Output>
  readonly handle: (job: Job<Output>) => unknown
  readonly sender: QueueSender<unknown>
  readonly attemptsMax: number
  readonly retryDelay: RetryDelay
  readonly timeoutMs: number | undefined
  readonly acknowledge: Acknowledge
  readonly starts: StartOrder
  /** `suspects`, `blamed` and `processed` are shared by all consumers of the database; see `ConsumerHost`. */
  readonly suspects: PoisonMessages
  readonly blamed: PoisonMessages
  readonly processed: Set<string>
  readonly onEvent: OnEvent
  readonly background: Background
  /** Aborted when the consumer stops starting new jobs. */
  readonly stopped: AbortSignal
}

type Outcome = { readonly type: "done" | "handed back" } | { readonly type: "failed"; readonly error: unknown }

/**
 * How long other jobs are held back so that a suspect, a message that may crash its process, can run alone. The limit
 * applies once to the wait before the suspect runs, and once to its run. A limit is needed because jobs can wait for
 * each other. It doubles with each lost lease that could not be attributed to one message, so that a message which
 * crashes its process only after a long time is found too.
 */
const patienceMs = 300_000
const patienceDoublingsMax = 10
const returnedAfterLease = "the handler has returned after its lease had ended, so it may not have finished"
const notPostponed = "the handler has returned, but its postpone has not committed"

/** The cast is safe, because a program's transaction also gives access to the rows of a queue. */
const withRows = (tx: JobTransaction): Pick<QueueTables, "in"> => tx as JobTransaction & QueueTables

/**
 * Returns whether `tx` is undefined or a transaction. A `Database` is refused: it has `in` too, but runs each call in a
 * separate transaction.
 */
const isTransaction = (tx: JobTransaction | undefined): boolean =>
  tx === undefined || (typeof tx?.in === "function" && !("transaction" in tx))

/** @internal The published declarations would otherwise include the leases and rows of a queue. */
export class Attempt<Output> {
  private readonly worker: Worker<Output>
  private readonly taken: Taken
  private readonly lease: JobLease
  private readonly caller: CallingJob
  private readonly aborting = new AbortController()
  /**
   * Aborted only by the job's timeout, and not by a lost lease. A handler whose lease was lost may still commit, if no
   * other consumer has taken the message.
   */
  private readonly timedOut = new AbortController()
  /** Aborted when the attempt has its outcome, or the database is closed. */
  private readonly ended = new AbortController()
  private isFinished = false
  /** The outcome of the attempt. Only the first outcome counts, although the handler may continue to run after it. */
  private readonly outcome = Promise.withResolvers<Outcome>()
  /** Aborted when the handler has returned. Set only for a job that holds one of its group's concurrency slots. */
  private returned: AbortController | undefined
  /** The `PoisonMessages` locks that this job holds exclusively, in order to run alone. */
  private readonly enteredLines: Array<PoisonMessages> = []
  private hasCalledPostpone = false
  private isInterrupted = false
  /** Increased to cancel the running time limit, because the wait in `StartOrder` does not count towards it. */
  private timeLimit = 0
  /** Set once the handler no longer owns the message. `done`, `postpone` and `again` then reject with this error. */
  private refusal: KvError | undefined
  /** The last call of `postpone`, unless `done` came after it. */
  private postponing: Promise<void> | undefined

  constructor(worker: Worker<Output>, taken: Taken) {
    this.worker = worker
    this.taken = taken
    this.lease = new JobLease(worker, taken, (reason) => this.aborting.abort(reason))
    const timedOut = worker.timeoutMs === undefined ? undefined : this.timedOut.signal
    this.caller = { serial: serialOf(taken.key), queue: worker.queue.name, id: taken.message.id, timedOut }
  }

  /** Runs the attempt. Resolves when the outcome is stored, and never rejects. */
  async run(): Promise<void> {
    const { attemptsMax, background, blamed, failed, processed, stopped, suspects } = this.worker
    const { attempts, isSuspect, lease } = this.taken.message
    const report = (error: unknown): void => failed("ending a message of", error)
    const holder = holderOf({ serial: serialOf(this.taken.key), taken: lease.taken })
    if (lease.slot !== undefined) {
      processed.add(holder)
      this.returned = new AbortController()
    }
    const ended = this.ended.signal
    if (background.signal.aborted) this.onClosed()
    const renewing = this.lease.renewUntil(ended)
    const lines = isSuspect && (attempts > 0 || attemptsMax === 1) ? [blamed, suspects] : [suspects]
    let mayBegin = true
    if (isSuspect) mayBegin = await this.enterLines(lines)
    else suspects.enter()
    const sharing = this.enteredLines.length > 0 ? this.shareLater(ended) : undefined
    if (mayBegin && !stopped.aborted) void this.call(ended)
    else this.onReturn({ type: "handed back" })
    const outcome = await this.outcome.promise
    this.isFinished = true
    // Pass a reason, because `abort()` would otherwise create an error with a stack trace for each job.
    this.ended.abort(null)
    await renewing
    await sharing
    const keeping = this.returned && this.lease.keepSlotUntil(this.returned.signal, background.signal).catch(report)
    await this.store(outcome).catch(report)
    // Keep the slot in the background, so that neither the consumer nor its `stop` waits for a hung handler.
    if (keeping) background.run(() => keeping.finally(() => processed.delete(holder)))
    // Let other jobs run only after the outcome is stored. Until then, a crash of the process would be blamed on the
    // job that has run alone.
    for (const line of this.enteredLines) line.endAlone()
    for (const line of lines) line.leave()
  }

  /**
   * Aborts the job's signal, and returns the message to the queue. The handler's result is ignored from now on, because
   * it may return only because of the signal, with its work undone.
   */
  async interrupt(reason: KvError): Promise<void> {
    if (this.isFinished) return
    this.isInterrupted = true
    this.aborting.abort(reason)
    await this.worker.clock.pause(windDownMs, this.ended.signal)
    this.refusal ??= reason
    this.outcome.resolve({ type: "handed back" })
  }

  /** Must be called when the database is closed. The consumer does that, because a signal for each job is expensive. */
  onClosed(): void {
    if (this.isFinished) return
    const { reason } = this.worker.background.signal
    this.ended.abort(reason)
    this.aborting.abort(reason)
  }

  private get patienceMs(): number {
    const { interrupted = 0 } = this.taken.message
    return patienceMs * 2 ** Math.min(patienceDoublingsMax, Math.max(0, interrupted - crashesOfSuspect))
  }

  /** Waits until a suspect can run alone, or until `patienceMs` is over. Returns whether its job may begin. */
  private async enterLines(lines: ReadonlyArray<PoisonMessages>): Promise<boolean> {
    const { stopped } = this.worker
    for (const line of lines) if (await line.enterAlone(this.patienceMs, stopped)) this.enteredLines.push(line)
    const company = this.enteredLines.length === lines.length ? "alone" : "with others"
    return !stopped.aborted && this.isRenewed(this.lease.markRunning(company))
  }

  private async shareLater(ended: AbortSignal): Promise<void> {
    await this.worker.clock.pause(this.patienceMs, ended)
    if (ended.aborted) return
    await this.isRenewed(this.lease.markRunning("with others"))
    for (const line of this.enteredLines.splice(0)) line.endAlone()
  }

  private isRenewed(renewal: Promise<boolean>): Promise<boolean> {
    return renewal.catch((error: unknown) => {
      this.worker.failed("renewing the lease of a message of", error)
      return false
    })
  }

  private async call(ended: AbortSignal): Promise<void> {
    const { handle, queue, starts, stopped, timeoutMs } = this.worker
    const { key, message } = this.taken
    const { group, occurrence, priority = 0 } = message
    if (timeoutMs !== undefined) void this.limitTime(timeoutMs, ended)
    const { signal } = this.aborting
    let hasReadSignal = false
    let outcome: Outcome = { type: "done" }
    try {
      if (message.isDamaged) throw new UnrecoverableError(damagedText)
      const reading = readMessage(queue, message)
      const earlier = group === undefined ? undefined : starts.addRead(group, reading, this.outcome.promise)
      const { origin, value } = await reading
      // Check the lease with no `await` before the handler, because an earlier handler can block the event loop.
      if (earlier !== undefined || !starts.isEmpty || !this.lease.mayStart) {
        this.timeLimit += 1
        if (earlier !== undefined) await earlier
        const leave = await starts.enter()
        const isWanted = (): boolean => !stopped.aborted && !ended.aborted
        const hasLease = isWanted() && (this.lease.mayStart || (await this.isRenewed(this.lease.confirm())))
        leave()
        if (!hasLease || !isWanted() || !this.lease.mayStart) return this.onReturn({ type: "handed back" })
        if (timeoutMs !== undefined) void this.limitTime(timeoutMs, ended)
      }
      const job: Job<Output> = {
        id: messageId(key, message),
        value,
        ...(group !== undefined && { group }),
        priority,
        attempt: attemptsOf(message) + 1,
        ...(occurrence && { occurrence: { name: occurrence.name, at: new Date(occurrence.atMs) } }),
        get signal() {
          hasReadSignal = true
          return signal
        },
        done: (tx) => {
          this.postponing = undefined
          this.caller.hasCalledDone = true
          return this.refusal === undefined ? this.lease.done(withRows(tx)) : Promise.reject(this.refusal)
        },
        postpone: (until, tx, ...surplus: ReadonlyArray<unknown>) => {
          this.hasCalledPostpone = true
          this.postponing = this.postpone(until, tx, surplus)
          // Mark the rejection as handled. The attempt reports it anyway, so it need not end the process if the handler
          // does not await the call.
          this.postponing.catch(() => {})
          return this.postponing
        },
        // The cast is safe, because `again` passes the options on to `send`, and returns its result.
        again: ((next, options?: SendOptions, tx?: JobTransaction, ...surplus: ReadonlyArray<unknown>) =>
          handling(origin, () => this.again(next, options, tx, surplus))) as Job<Output>["again"]
      }
      const needsContext = timeoutMs !== undefined || message.id !== undefined
      const result = await handling(origin, () =>
        needsContext ? runAsJob(this.caller, () => handle(job)) : handle(job)
      )
      checkSucceeded(`${queue.name}: the handler`, result)
      // Wait for `postpone`, so that the message is not deleted just because the handler has returned first.
      if (this.postponing !== undefined) await this.postponing
      // Fail the attempt if the lease was lost and the handler has read the signal, because only then can it have
      // stopped early. After a timeout or a stop, the outcome is decided elsewhere.
      else if (hasReadSignal && signal.aborted) throw errorIn(queue.name, returnedAfterLease, "deadline")
    } catch (error) {
      outcome = { type: "failed", error }
    }
    this.onReturn(this.isInterrupted ? { type: "handed back" } : outcome)
  }

  private onReturn(outcome: Outcome): void {
    this.returned?.abort(null)
    this.outcome.resolve(outcome)
  }

  private async postpone(
    until: Duration | Date,
    tx: JobTransaction | undefined,
    surplus: ReadonlyArray<unknown>
  ): Promise<void> {
    const { name } = this.worker.queue
    checkSurplus("job.postpone", 2, surplus)
    const due = dueTimeOf(`${name}: the time of postpone`, until)
    if (!isTransaction(tx)) throw errorIn(name, "the second argument of postpone must be the tx of db.transaction")
    if (this.refusal !== undefined) throw this.refusal
    await this.lease.postpone(due, tx && withRows(tx))
  }

  private async again(
    value: unknown,
    options: Omit<SendOptions, "id"> = {},
    tx: JobTransaction | undefined,
    surplus: ReadonlyArray<unknown>
  ): Promise<string> {
    const { queue, sender } = this.worker
    const { key, message } = this.taken
    checkSurplus("job.again", 3, surplus)
    if (typeof options === "object" && options !== null && "in" in options) {
      throw errorIn(queue.name, "the transaction must be the third argument, as in job.again(value, {}, tx)")
    }
    checkOptions(`${queue.name}: job.again`, options, ["at", "delay", "group", "keepId", "priority", "replace"])
    if (!isTransaction(tx)) throw errorIn(queue.name, "the third argument of again must be the tx of db.transaction")
    if (this.refusal !== undefined) throw this.refusal
    const { group = message.group, priority = message.priority ?? 0 } = options
    const id = messageId(key, message)
    const all = { ...options, ...(group !== undefined && { group }), priority, id, [sentBy]: this.caller }
    return (tx === undefined ? sender : tx.in(queue)).send(value, all)
  }

  private async limitTime(timeoutMs: number, ended: AbortSignal): Promise<void> {
    const { timeLimit } = this
    await this.worker.clock.pause(timeoutMs, ended)
    if (ended.aborted || this.isInterrupted || timeLimit !== this.timeLimit) return
    const error = errorIn(this.worker.queue.name, `the job timed out after ${timeoutText(timeoutMs)}`, "deadline")
    this.refusal = error
    this.outcome.resolve({ type: "failed", error })
    this.timedOut.abort(error)
    this.aborting.abort(error)
  }

  private async store(outcome: Outcome): Promise<void> {
    const { lease, worker } = this
    if (outcome.type === "failed") return this.fail(outcome.error)
    if (outcome.type === "handed back") await lease.handBack()
    else if (!this.hasCalledPostpone) await lease.succeed(worker.acknowledge)
    else if (!(await lease.freeSlotIfEnded())) await this.fail(errorIn(worker.queue.name, notPostponed, "conflict"))
  }

  private async fail(error: unknown): Promise<void> {
    const { attemptsMax, failed, onEvent, queue, retryDelay } = this.worker
    const { key, message: before } = this.taken
    const message: Message = {
      // Remove the details of an earlier failure. They can be present because an older release resends a dead letter
      // together with its details.
      ...without(before, "causes", "failedMs", "isSuspect", "stack"),
      attempts: before.attempts + 1,
      error: errorText(error)
    }
    const failure = { queue: queue.name, id: messageId(key, message), attempt: attemptsOf(message), error }
    let isDead = false
    try {
      if (message.attempts >= attemptsMax || isUnrecoverable(error)) {
        isDead = await this.lease.kill(withDetails(message, error))
      } else {
        const report = (problem: unknown) => failed("computing the backoff of", problem)
        const waitMs = retryDelay({ ...failure, countedBefore: before.attempts }, report)
        await this.lease.release(message, waitMs)
      }
    } finally {
      // Send the event after the outcome is stored, so that a listener sees that outcome. Send it even if storing has
      // failed.
      onEvent({ type: "job-failed", ...failure })
    }
    if (isDead) onEvent({ type: "job-dead", ...failure })
  }
}
