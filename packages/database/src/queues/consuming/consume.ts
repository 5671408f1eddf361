/**
 * Takes messages of a queue and gives them to a function. Each message is taken for the time of a lease, which is renewed while the
 * function runs. If this process dies, the lease ends and another consumer takes the message.
 */
import { checkingSurplus, checkOptions, checkSignal, hold } from "@reefkv/client"
import { onDemand } from "../../calls/onDemand.ts"
import { errorIn } from "../../errors/errors.ts"
import { shown } from "../../format/shown.ts"
import { type Duration, millisOf, msMax } from "../../time/duration.ts"
import { messagesOf, type Queue } from "../definitions/queue.ts"
import { type RetryOptions, retryDelayOf } from "../definitions/retries.ts"
import type { Job } from "../jobs/Attempt.ts"
import type { QueueSender } from "../sending/send.ts"
import type { ConsumerHost } from "./ConsumerLoop.ts"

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

export const defaultLease: Duration = "30s"
const concurrencyMax = 1_000

/**
 * Imported on demand, so that a program without consumers starts sooner.
 * @internal The published declarations would otherwise include the whole consumer.
 */
export const consumerLoopModule = onDemand(() => import("./ConsumerLoop.ts"))

/**
 * Starts a consumer. In the result, `stopped` is aborted when the consumer takes no more messages, and `ended` resolves
 * when its jobs have ended too.
 * @internal
 */
export const consume = <Input, Output>(
  host: ConsumerHost,
  queue: Queue<Input, Output>,
  sender: QueueSender<Input>,
  handle: (job: Job<Output, Input>) => unknown,
  options: ConsumeOptions = {}
): { readonly consumer: Consumer; readonly stopped: AbortSignal; readonly ended: Promise<void> } => {
  const { name } = queue
  const { concurrency, stopTimeoutMs, ...limits } = checked(name, options)
  if (typeof handle !== "function") throw errorIn(name, "consume needs a function")
  if (limits.keepOrder && messagesOf(queue).isUnordered)
    throw errorIn(name, 'keepOrder needs a queue with groupOrder: "commit"')

  const stopping = new AbortController()
  const stopped = AbortSignal.any([
    stopping.signal,
    host.closing,
    ...(options.signal === undefined ? [] : [options.signal])
  ])
  const { promise: givenUp, resolve: giveUp } = Promise.withResolvers<void>()
  const run = async (): Promise<void> => {
    const { ConsumerLoop } = consumerLoopModule.loaded ?? (await consumerLoopModule.load())
    await new ConsumerLoop(host, queue, { concurrency, stopTimeoutMs, limits, handle, sender, stopped, giveUp }).run()
  }
  const ended = hold(run())
  const stop = (): Promise<void> => {
    stopping.abort()
    return Promise.race([ended, givenUp])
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
