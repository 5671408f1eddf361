/**
 * Takes messages of a queue and gives them to a function. Each message is taken for the time of a lease, which is renewed while the
 * function runs. If this process dies, the lease ends and another consumer takes the message.
 */
import { checkSignal, hold } from "@reefkv/client"
import { checkingSurplus, checkOptions } from "@reefkv/client/internal"
import { generatedId, serialOf, shown } from "@reefkv/format/internal"
import { deferredMs } from "../background/Background.ts"
import { errorIn } from "../errors/errors.ts"
import { type Duration, millisOf, msMax } from "../time/duration.ts"
import { Attempt, type Job, type Worker, windDownMs } from "./Attempt.ts"
import { DamagedMessages } from "./DamagedMessages.ts"
import { FinishedJobs } from "./FinishedJobs.ts"
import type { Acknowledge, Taken } from "./JobLease.ts"
import { PoisonMessages } from "./PoisonMessages.ts"
import { type QueueHost, reportFailure } from "./QueueHost.ts"
import type { Stored } from "./QueueRows.ts"
import { QueueWatch, type TakeResult } from "./QueueWatch.ts"
import { messagesOf, type Queue } from "./queue.ts"
import { type RetryOptions, retryDelayOf } from "./retries.ts"
import { StartOrder } from "./StartOrder.ts"
import type { QueueSender } from "./send.ts"
import { type Batch, messagesAtOnce, Taker } from "./Taker.ts"
import { TakeState } from "./TakeState.ts"

export interface ConsumeOptions extends RetryOptions {
  /** How many messages are processed at the same time. Default 1. */
  readonly concurrency?: number
  /**
   * How many jobs of one `group` run at the same time, in all processes together. Give each consumer of the queue the
   * same number. Messages without a group have no such limit. By default groups have no limit.
   */
  readonly groupConcurrency?: number
  /**
   * Keeps the order of each `group` across retries. While a message waits for its retry or is postponed, the other
   * messages of its group wait too, until it is done, cancelled or a dead letter. With this option, `groupConcurrency`
   * is 1 by default. Set the option on each consumer of the queue.
   */
  readonly keepOrder?: boolean
  /**
   * After this many failed attempts, a message becomes a dead letter. A lost lease counts only if the job ran alone in
   * its queue and process. Default 5.
   */
  readonly attempts?: number
  /**
   * The time limit of an attempt. After it, the attempt fails, `job.signal` is aborted, and the consumer takes the next
   * message. The handler counts towards `groupConcurrency` until it returns. By default there is no limit.
   */
  readonly timeout?: Duration
  /**
   * How long a message stays reserved for this consumer without a renewal. If this process dies or its event loop is
   * blocked for this long, another consumer gets the message. Default `"30s"`.
   */
  readonly lease?: Duration
  /**
   * How long running jobs may continue after `stop`. By default they continue until they end or the database is closed.
   */
  readonly stopTimeout?: Duration
  /** Stops the consumer when it is aborted, like `stop`. */
  readonly signal?: AbortSignal | undefined
}

export interface Consumer extends AsyncDisposable {
  /**
   * Stops taking messages, and waits for the running jobs. After `stopTimeout`, their signals are aborted and their
   * messages return to the queue, which does not count as an attempt. A handler may call `stop`, but must not await it.
   */
  stop(): Promise<void>
}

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

export const defaultLease: Duration = "30s"
const concurrencyMax = 1_000
/** The pause before a take is retried after an error of the store. */
const pauseMs = 1_000
/**
 * How long `stop` waits for the messages of interrupted jobs to be returned to the queue. After that, their leases are
 * left to expire.
 */
export const handBackMsMax = 3_000

/**
 * Starts a consumer. In the result, `stopped` is aborted when the consumer takes no more messages, and `ended` resolves
 * when its jobs have ended too.
 */
export const consume = <Input, Output>(
  host: ConsumerHost,
  queue: Queue<Input, Output>,
  sender: QueueSender<Input>,
  handle: (job: Job<Output, Input>) => unknown,
  options: ConsumeOptions = {}
): { readonly consumer: Consumer; readonly stopped: AbortSignal; readonly ended: Promise<void> } => {
  const { migrations, name } = queue
  const messages = messagesOf(queue)
  const { background, closing, interrupting, onEvent, processed, shapes, store, transaction } = host
  const { clock } = background
  const { concurrency, stopTimeoutMs, ...limits } = checked(name, options)
  if (typeof handle !== "function") throw errorIn(name, "consume needs a function")
  if (limits.keepOrder && messages.isUnordered) throw errorIn(name, 'keepOrder needs a queue with groupOrder: "commit"')

  const stopping = new AbortController()
  const stopped = AbortSignal.any([stopping.signal, closing, ...(options.signal === undefined ? [] : [options.signal])])
  const failed = (work: string, error: unknown): void => reportFailure(host, `${work} ${name}`, error)
  const holder = { ...limits, messages, clock, store, transaction, failed }
  const processName = host.processName ?? `${process.getBuiltinModule("node:os").hostname()}:${process.pid}`
  const takerOptions = {
    ...holder,
    background,
    onMoved: () => wake(),
    process: processName,
    processed,
    shapes,
    snapshot: host.snapshot,
    stopped,
    version: migrations.length
  }
  const state = new TakeState(takerOptions)
  const taker = new Taker(takerOptions, state)
  const changes = new QueueWatch(store, name, clock, state.heads)
  /** The generated ids of the jobs that count towards `concurrency`. */
  const working = new Set<string>()
  const allEnded = new AbortController()
  const finishedJobs = new FinishedJobs(clock, limits.leaseMs, allEnded.signal)
  const acknowledge: Acknowledge = (stored) => {
    const answer = finishedJobs.add(stored)
    working.delete(generatedId(serialOf(stored[0])))
    wake()
    return answer
  }
  const starts = new StartOrder()
  const suspects = host.suspects.get(name) ?? new PoisonMessages(clock)
  host.suspects.set(name, suspects)
  const worker: Worker<Output> = { ...host, ...holder, acknowledge, handle, queue, sender, starts, stopped, suspects }
  const damaged = new DamagedMessages(host, messages)
  const running = new Set<Attempt<Output>>()

  /**
   * Wakes the loop. A plain callback is used, because repeated `Promise.race` calls would accumulate memory while a
   * long handler runs.
   */
  let endWait = (): void => {}
  const wake = (): void => {
    endWait()
    changes.ring()
  }

  const start = (taken: Taken): void => {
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

  let reportedVersion = 0
  let hasStartedRepair = false
  const finishAndTake = async (free: number, finished: ReadonlyArray<Stored>): Promise<TakeResult> => {
    // Keep suspects from starting to run alone during the take, because the jobs that it takes start at once.
    suspects.enter()
    let batch: Batch | undefined
    try {
      state.onChanges(await changes.collect())
      if (!(await host.stored.mayHaveWork(name)))
        return { isPaused: false, nextMs: Number.POSITIVE_INFINITY, taken: [] }
      if (!hasStartedRepair) background.run(() => host.repairs.ensure(messages, stopped, failed))
      hasStartedRepair = true
      batch = await taker.take(free, finished)
      const { events, newerVersion = 0, taken } = batch
      for (const event of events) onEvent(event)
      for (const one of taken) start(one)
      if (newerVersion > reportedVersion) {
        reportedVersion = newerVersion
        const problem = `a message needs ${newerVersion} migrations, and this program has ${migrations.length}. It waits for a newer consumer`
        failed("taking messages of", errorIn(name, problem, "refused"))
      }
      return batch
    } finally {
      finishedJobs.endTake(batch?.deleted)
      suspects.leave()
    }
  }

  /**
   * The consumer's main loop. After a stop it takes no new messages, but continues to delete the messages of the
   * running jobs.
   */
  const takeUntilEnded = async (): Promise<void> => {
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
          endWait = resolve
        })
        continue
      }
      try {
        const startMs = clock.nowMs()
        const result = await finishAndTake(free, finished)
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

  const givenUp = Promise.withResolvers<void>()
  /**
   * Interrupts the running jobs after `stopTimeout`. It runs independently of the loop, because the loop can be waiting
   * for the store.
   */
  const interruptLater = async (): Promise<void> => {
    changes.end()
    wake()
    await clock.pause(stopTimeoutMs, AbortSignal.any([allEnded.signal, interrupting]))
    const reason = errorIn(name, closing.aborted ? "the database is closed" : "the consumer has stopped", "closed")
    for (const attempt of running) void attempt.interrupt(reason)
    await clock.pause(windDownMs + handBackMsMax, allEnded.signal)
    givenUp.resolve()
  }

  const loop = async (): Promise<void> => {
    stopped.addEventListener("abort", interruptLater, { once: true })
    // Listen to a derived signal, because Node warns about many listeners on one signal.
    const closed = AbortSignal.any([background.signal])
    const onClosed = (): void => {
      for (const attempt of running) attempt.onClosed()
    }
    closed.addEventListener("abort", onClosed)
    suspects.onOpen.add(wake)
    await takeUntilEnded()
    await state.end(closing)
    suspects.onOpen.delete(wake)
    closed.removeEventListener("abort", onClosed)
    allEnded.abort()
  }

  const ended = hold(loop())
  const stop = (): Promise<void> => {
    stopping.abort()
    return Promise.race([ended, givenUp.promise])
  }
  return { consumer: checkingSurplus({ stop, [Symbol.asyncDispose]: stop }, { stop: 0 }), stopped, ended }
}

const checked = (name: string, options: ConsumeOptions) => {
  const known = [
    "attempts",
    "backoff",
    "concurrency",
    "groupConcurrency",
    "jitter",
    "keepOrder",
    "lease",
    "retry",
    "signal",
    "stopTimeout",
    "timeout"
  ]
  checkOptions(`${name}: consume`, options, known)
  checkSignal(`${name}: consume`, options.signal)
  const { keepOrder = false, groupConcurrency = keepOrder ? 1 : undefined } = options
  if (typeof keepOrder !== "boolean") throw errorIn(name, `keepOrder must be true or false, got ${shown(keepOrder)}`)
  return {
    keepOrder,
    concurrency: countOf(name, "concurrency", options.concurrency ?? 1, concurrencyMax),
    groupConcurrency:
      groupConcurrency === undefined ? undefined : countOf(name, "groupConcurrency", groupConcurrency, concurrencyMax),
    attemptsMax: countOf(name, "attempts", options.attempts ?? 5, Number.MAX_SAFE_INTEGER),
    retryDelay: retryDelayOf(name, options),
    leaseMs: millisOf(`${name}: lease`, options.lease ?? defaultLease, 100),
    timeoutMs: options.timeout === undefined ? undefined : millisOf(`${name}: timeout`, options.timeout),
    stopTimeoutMs: options.stopTimeout === undefined ? msMax : millisOf(`${name}: stopTimeout`, options.stopTimeout, 0)
  }
}

const countOf = (name: string, option: string, count: number, most: number): number => {
  if (Number.isSafeInteger(count) && count >= 1 && count <= most) return count
  throw errorIn(name, `${option} must be an integer between 1 and ${most}, got ${shown(count)}`)
}
