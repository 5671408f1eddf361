/**
 * Takes messages of a queue and gives them to a function. Each message is taken for the time of a lease, which is renewed while the
 * function runs. If this process stops, the lease ends and another consumer takes the message.
 */
import { checkSignal, hold } from "@reefkv/client"
import type { ByteStore } from "@reefkv/client/facade"
import { encodeValue, join, msOf, packKey, rowsOf, shown, textOf } from "@reefkv/format"
import type { Background } from "../common/Background.ts"
import { changesUnder } from "../common/changes.ts"
import { type Duration, millisOf } from "../common/duration.ts"
import { errorIn } from "../common/errors.ts"
import type { OnEvent } from "../common/events.ts"
import { checkOptions } from "../common/options.ts"
import { PageSize } from "../common/PageSize.ts"
import { Acknowledger, messagesAtOnce } from "./Acknowledger.ts"
import { Held, type Holder, retryMsMax, type Taken } from "./Held.ts"
import { idOf, type Message, type MessageKey, messageValue, type Queue, type QueueTransaction } from "./queue.ts"

export interface ConsumeOptions {
  /** Messages that are processed at the same time. Default 1. */
  readonly concurrency?: number
  /** How often a message is tried before it becomes a dead letter. Default 5. */
  readonly attempts?: number
  /** The time until the second attempt; it doubles with each further one, up to an hour. Default `"1s"`. */
  readonly retry?: Duration
  /** When another consumer gets the message if this process stops, or computes so long without a pause. Default `"30s"`. */
  readonly lease?: Duration
  /** Stops the consumer when it is aborted, like `stop`. */
  readonly signal?: AbortSignal | undefined
}

export interface Job<Value> {
  readonly id: string
  readonly value: Value
  /** 1 for the first attempt. */
  readonly attempt: number
  /** Aborted when the lease could not be renewed, or the database is closed: another consumer may get the message. */
  readonly signal: AbortSignal
  /**
   * Removes the message in a transaction. So the other writes of this transaction happen exactly once, also if the process stops
   * before the function has returned. The transaction runs again if the lease was renewed meanwhile, so it must take less than a
   * third of the lease.
   */
  done(tx: Pick<QueueTransaction, "in">): Promise<void>
}

export interface Consumer extends AsyncDisposable {
  /**
   * Takes no more messages, and waits for those that are being processed, until the database is closed. The function of the consumer
   * may call it, but must not wait for it.
   */
  stop(): Promise<void>
}

/** What a consumer needs of its database. */
export interface ConsumerHost {
  readonly store: ByteStore
  readonly background: Background
  readonly onEvent: OnEvent
  readonly transaction: Holder["transaction"]
  /** The ids of the messages that functions of this database have now. None is taken again, even if its lease has ended. */
  readonly processed: Set<string>
}

const concurrencyMax = 1_000
const errorLengthMax = 1_000
/** After a conflict, a consumer chooses among this many times as many messages as it wants. */
const crowding = 10
/** After an error of the store. */
const pauseMs = 1_000
/**
 * Messages are looked for from the first one that was found before, because a scan passes the remains of deleted ones. A message can
 * be older, since a transaction takes time to commit. Those that took longer than this are found by a look at all, at intervals.
 */
const overlapMs = 60_000
/**
 * While more messages are due, a consumer goes on from the last ones for this time, without the overlap. Otherwise each message of a
 * backlog would cost a scan across all that were deleted before it.
 */
const backlogMs = 5_000

export const consume = <Input, Output>(
  host: ConsumerHost,
  queue: Queue<Input, Output>,
  handle: (job: Job<Output>) => unknown,
  options: ConsumeOptions = {}
): Consumer => {
  const { messages, name } = queue
  const { background, onEvent, processed, store, transaction } = host
  const { clock } = background
  checkOptions(`${name}: consume`, options, ["attempts", "concurrency", "lease", "retry", "signal"])
  checkSignal(`${name}: consume`, options.signal)
  if (typeof handle !== "function") throw errorIn(name, "consume needs a function")
  const concurrency = countOf(name, "concurrency", options.concurrency ?? 1, concurrencyMax)
  const attemptsMax = countOf(name, "attempts", options.attempts ?? 5, Number.MAX_SAFE_INTEGER)
  const retryMs = millisOf(`${name}: retry`, options.retry ?? "1s")
  const leaseMs = millisOf(`${name}: lease`, options.lease ?? "30s", 100)

  const stopping = new AbortController()
  const ended = AbortSignal.any([
    stopping.signal,
    background.signal,
    ...(options.signal === undefined ? [] : [options.signal])
  ])
  const changes = changesUnder(store, join(rowsOf(name), packKey(["waiting"])), { clock, signal: ended })
  const running = new Set<Promise<void>>()
  const failed = (work: string, error: unknown): void => {
    if (!background.signal.aborted) onEvent({ type: "failed", work: `${work} ${name}`, error })
  }

  const holder = { messages, leaseMs, clock, transaction, failed }
  const acknowledger = new Acknowledger(holder)
  const afterFailure = (
    [, , sent, number]: MessageKey,
    message: Message,
    nowMs: number
  ): readonly [MessageKey, Message] => {
    if (message.attempts >= attemptsMax) return [["dead", 0, sent, number], message]
    const waitMs = Math.min(retryMsMax, retryMs * 2 ** (message.attempts - 1))
    return [["waiting", nowMs + waitMs, sent, number], message]
  }

  const size = new PageSize(messagesAtOnce * crowding)
  let fromMs = 0
  let lookedAtAllMs = 0
  let backlog: { readonly from: MessageKey; readonly untilMs: number } | undefined
  /** Takes up to `free` messages that are due. `nextMs`: the time until another one is. */
  const take = (free: number) => {
    let attempt = 0
    return transaction(async (tx) => {
      const endMs = clock.nowMs() + leaseMs
      const table = tx.in(messages)
      const nowMs = msOf(await tx.timestamp())
      if (nowMs - lookedAtAllMs > overlapMs) {
        fromMs = 0
        lookedAtAllMs = nowMs
        backlog = undefined
      }
      // Consumers that have tried to take the same messages try different ones.
      const isCrowded = attempt++ > 0
      const limit = Math.min(size.rows, isCrowded ? free * crowding : free)
      const known = backlog !== undefined && nowMs < backlog.untilMs ? backlog : undefined
      const rows = await table.list({ from: known?.from ?? ["waiting", fromMs], limit: limit + 1 }).toArray()
      if (known === undefined) fromMs = Math.max(0, Math.min(nowMs, rows[0]?.[0][1] ?? nowMs) - overlapMs)
      const due = rows.filter(([[, dueMs]]) => dueMs <= nowMs)
      const next = rows[due.length]
      const available = due.filter(([[, , sent, number]]) => !processed.has(idOf(sent, number)))
      const wanted = Math.min(free, limit)
      const first = isCrowded ? Math.floor(Math.random() * Math.max(1, available.length - wanted)) : 0
      const page = size.cut(available.slice(first, first + wanted), ([, message]) => encodeValue(message).length)
      const taken: Array<Taken> = []
      const moved: Array<readonly [MessageKey, Message]> = []
      for (const [[, , sent, number], before] of page) {
        if (before.attempts >= attemptsMax) {
          // All attempts have ended without a result, so the message may be what stops the consumers.
          moved.push([["dead", 0, sent, number], { error: "its consumers have stopped", ...before }])
          continue
        }
        const message = { ...before, attempts: before.attempts + 1 }
        const leased: MessageKey = ["waiting", nowMs + leaseMs, sent, number]
        moved.push([leased, message])
        taken.push({ key: leased, message, endMs })
      }
      if (page.length > 0) {
        await table.deleteMany(page.map(([key]) => key))
        await table.putMany(moved)
      }
      const isMoreDue = available.length > first + page.length || first > 0
      const from = isMoreDue ? due[0]?.[0] : undefined
      backlog = from && { from, untilMs: known?.untilMs ?? nowMs + backlogMs }
      // After a backlog, the overlap is read before the consumer waits.
      if (isMoreDue || known !== undefined) return { taken, nextMs: 0 }
      // The late renewal of such a message ends the wait.
      if (available.length < due.length) return { taken, nextMs: pauseMs }
      return { taken, nextMs: next === undefined ? Number.POSITIVE_INFINITY : next[0][1] - nowMs }
    })
  }

  const run = async (taken: Taken): Promise<void> => {
    const { key, message } = taken
    const id = idOf(key[2], key[3])
    const held = new Held(holder, taken)
    const finished = new AbortController()
    const renewing = held.renewUntil(AbortSignal.any([finished.signal, background.signal]))
    let error: string | undefined
    try {
      await handle({
        id,
        value: await messageValue(queue, message),
        attempt: message.attempts,
        signal: AbortSignal.any([held.lost, background.signal]),
        done: (tx) => held.done(tx)
      })
    } catch (thrown) {
      // Half of a surrogate pair could not be stored.
      error = textOf(thrown).slice(0, errorLengthMax).toWellFormed()
    }
    finished.abort()
    await renewing
    const failure = error === undefined ? undefined : { ...message, error }
    try {
      await (failure === undefined
        ? held.succeed((last) => acknowledger.delete(last))
        : held.move((nowMs) => afterFailure(key, failure, nowMs)))
    } catch (reason) {
      failed("ending a message of", reason)
    }
  }

  let wake = (): void => {}
  /** Ends when a function has ended, or the database is closed. `Promise.race` would keep memory for each call while one function runs. */
  const oneEnded = async (): Promise<void> => {
    await new Promise<void>((resolve) => {
      wake = resolve
      background.signal.addEventListener("abort", wake)
    })
    background.signal.removeEventListener("abort", wake)
  }

  const loop = async (): Promise<void> => {
    while (!ended.aborted) {
      const free = concurrency - running.size
      if (free === 0) {
        await oneEnded()
        continue
      }
      try {
        const { nextMs, taken } = await take(Math.min(free, messagesAtOnce))
        for (const one of taken) {
          const id = idOf(one.key[2], one.key[3])
          processed.add(id)
          const processing = run(one).finally(() => {
            processed.delete(id)
            running.delete(processing)
            wake()
          })
          running.add(processing)
        }
        if (nextMs > 0) await changes.next(nextMs)
      } catch (error) {
        failed("taking messages of", error)
        await clock.pause(pauseMs, ended)
      }
    }
    // After the database is closed, a function that never returns must not keep the process alive.
    while (running.size > 0 && !background.signal.aborted) await oneEnded()
  }

  const looping = hold(loop())
  background.run(async () => {
    await looping
    // Closing waits a moment for them, so that their messages are not processed again.
    await Promise.all(running)
  })
  const stop = (): Promise<void> => {
    stopping.abort()
    return looping
  }
  return { stop, [Symbol.asyncDispose]: stop }
}

const countOf = (name: string, option: string, count: number, most: number): number => {
  if (Number.isSafeInteger(count) && count >= 1 && count <= most) return count
  throw errorIn(name, `${option} must be a whole number from 1 to ${most}, this is ${shown(count)}`)
}
