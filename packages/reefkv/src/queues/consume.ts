/**
 * Takes messages of a queue and gives them to a function. Each message is taken for the time of a lease, which is renewed while the
 * function runs. If this process stops, the lease ends and another consumer takes the message.
 */
import { checkSignal, hold } from "@reefkv/client"
import type { ByteStore } from "@reefkv/client/facade"
import type { Background } from "../common/Background.ts"
import { changesUnder } from "../common/changes.ts"
import { type Duration, millisOf } from "../common/duration.ts"
import { KvError } from "../common/errors.ts"
import type { OnEvent } from "../common/events.ts"
import { checkOptions } from "../common/options.ts"
import { packKey } from "../format/key.ts"
import { decodeValue, encodeValue, join, rowsOf } from "../format/layout.ts"
import { msOf } from "../format/timestamps.ts"
import { idOf, type Message, type MessageKey, type Queue, type QueueTransaction } from "./queue.ts"

export interface ConsumeOptions {
  /** Messages that are processed at the same time. Default 1. */
  readonly concurrency?: number
  /** How often a message is tried before it becomes a dead letter. Default 5. */
  readonly attempts?: number
  /** The time until the second attempt; it doubles with each further one, up to an hour. Default `"1s"`. */
  readonly retry?: Duration
  /** When another consumer gets the message if this process stops. Default `"30s"`. */
  readonly lease?: Duration
  /** Stops the consumer when it is aborted, like `stop`. */
  readonly signal?: AbortSignal | undefined
}

export interface Job<Value> {
  readonly id: string
  readonly value: Value
  /** 1 for the first attempt. */
  readonly attempt: number
  /** Aborted when the lease could not be renewed, or the database is closed: another consumer will get the message. */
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
  readonly transaction: <A>(body: (tx: QueueTransaction) => Promise<A>, options?: { timeoutMs?: number }) => Promise<A>
}

const concurrencyMax = 1_000
const retryMsMax = 3_600_000
const errorLengthMax = 1_000
/** Renewals in the time of a lease. */
const renewals = 3
/** The keys of a message that `done` looks for. Each renewal gives the message a new one. */
const keysMax = 8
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

interface Taken {
  readonly key: MessageKey
  readonly message: Message
  /** When the lease ends, by the clock of the database. */
  readonly endMs: number
}

export const consume = <Input, Output>(
  host: ConsumerHost,
  queue: Queue<Input, Output>,
  handle: (job: Job<Output>) => unknown,
  options: ConsumeOptions = {}
): Consumer => {
  const { messages, name } = queue
  const { background, onEvent, store, transaction } = host
  const { clock } = background
  checkOptions(`${name}: consume`, options, ["attempts", "concurrency", "lease", "retry", "signal"])
  checkSignal(`${name}: consume`, options.signal)
  if (typeof handle !== "function") throw invalid(name, "consume needs a function")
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

  /** Replaces the message. Returns false if it was taken by another consumer. */
  const move = (
    from: MessageKey,
    to: (nowMs: number) => readonly [MessageKey, Message] | undefined,
    options: { timeoutMs?: number } = {}
  ) =>
    transaction(async (tx) => {
      const table = tx.in(messages)
      if (!(await table.delete(...from))) return undefined
      const next = to(msOf(await tx.timestamp()))
      if (next !== undefined) await table.put(...next)
      return next?.[0] ?? from
    }, options)
  const afterFailure = (
    [, , sent, number]: MessageKey,
    message: Message,
    nowMs: number
  ): readonly [MessageKey, Message] => {
    if (message.attempts >= attemptsMax) return [["dead", 0, sent, number], message]
    const waitMs = Math.min(retryMsMax, retryMs * 2 ** (message.attempts - 1))
    return [["waiting", nowMs + waitMs, sent, number], message]
  }

  let fromMs = 0
  let lookedAtAllMs = 0
  let backlog: { readonly from: MessageKey; readonly untilMs: number } | undefined
  /** Takes up to `count` messages that are due. `nextMs`: the time until another one is. */
  const take = (count: number) => {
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
      const limit = isCrowded ? count * 10 : count
      const known = backlog !== undefined && nowMs < backlog.untilMs ? backlog : undefined
      const rows = await table.list({ from: known?.from ?? ["waiting", fromMs], limit: limit + 1 }).toArray()
      if (known === undefined) fromMs = Math.max(0, Math.min(nowMs, rows[0]?.[0][1] ?? nowMs) - overlapMs)
      const due = rows.filter(([[, dueMs]]) => dueMs <= nowMs)
      const next = rows[due.length]
      const first = isCrowded ? Math.floor(Math.random() * Math.max(1, due.length - count)) : 0
      const taken: Array<Taken> = []
      for (const [key, before] of due.slice(first, first + count)) {
        const [, , sent, number] = key
        await table.delete(...key)
        if (before.attempts >= attemptsMax) {
          // All attempts have ended without a result, so the message may be what stops the consumers.
          await table.put(["dead", 0, sent, number], { error: "its consumers have stopped", ...before })
          continue
        }
        const message = { ...before, attempts: before.attempts + 1 }
        const leased: MessageKey = ["waiting", nowMs + leaseMs, sent, number]
        await table.put(leased, message)
        taken.push({ key: leased, message, endMs })
      }
      const isMoreDue = due.length > first + count || first > 0
      const from = isMoreDue ? due[0]?.[0] : undefined
      backlog = from && { from, untilMs: known?.untilMs ?? nowMs + backlogMs }
      // After a backlog, the overlap is read before the consumer waits.
      if (isMoreDue || known !== undefined) return { taken, nextMs: 0 }
      return { taken, nextMs: next === undefined ? Number.POSITIVE_INFINITY : next[0][1] - nowMs }
    })
  }

  const run = async ({ endMs: firstEndMs, key: taken, message }: Taken): Promise<void> => {
    let key = taken
    /** Newest first. A transaction sees the key of its start, which can be older than `key`, or be committed but not reported yet. */
    let keys = [taken]
    let isDone = false
    const finished = new AbortController()
    const lost = new AbortController()
    const renewed = AbortSignal.any([finished.signal, background.signal])
    const lose = (): void =>
      lost.abort(new KvError({ reason: "deadline", message: `${name}: the lease of the message has ended` }))
    const renew = async (): Promise<void> => {
      let endMs = firstEndMs
      for (;;) {
        await clock.pause(Math.min(leaseMs / renewals, Math.max(0, endMs - clock.nowMs())), renewed)
        if (renewed.aborted) return
        const startMs = clock.nowMs()
        if (startMs >= endMs) return lose()
        try {
          const [, , sent, number] = key
          const timeoutMs = endMs - startMs
          const extended = (nowMs: number): readonly [MessageKey, Message] => {
            const leased: MessageKey = ["waiting", nowMs + leaseMs, sent, number]
            keys = [leased, ...keys].slice(0, keysMax)
            return [leased, message]
          }
          const next = await move(key, extended, { timeoutMs })
          if (next === undefined) return isDone ? undefined : lose()
          key = next
          endMs = startMs + leaseMs
        } catch (error) {
          failed("renewing the lease of a message of", error)
        }
      }
    }
    const renewing = renew()
    const [, , sent, number] = key
    let failure: { readonly error: string } | undefined
    try {
      await handle({
        id: idOf(sent, number),
        // It was checked when it was sent. The function gets a copy, because `message` is written again for the next attempt.
        value: decodeValue(encodeValue(message.value)) as Output,
        attempt: message.attempts,
        signal: AbortSignal.any([lost.signal, background.signal]),
        done: async (tx) => {
          isDone = true
          if (await tx.in(messages).delete(...key)) return
          for (const other of keys) if (await tx.in(messages).delete(...other)) return
          throw new KvError({ reason: "conflict", message: `${name}: another consumer has taken the message` })
        }
      })
    } catch (error) {
      failure = { error: textOf(error).slice(0, errorLengthMax) }
    }
    finished.abort()
    await renewing
    const { error: _, ...rest } = message
    try {
      await move(key, (nowMs) =>
        failure === undefined ? undefined : afterFailure(key, { ...rest, ...failure }, nowMs)
      )
    } catch (error) {
      failed("ending a message of", error)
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
        const { nextMs, taken } = await take(free)
        for (const one of taken) {
          const processing = run(one).finally(() => {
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

/** `String` throws for an object without a prototype. */
const textOf = (error: unknown): string => {
  try {
    return String(error)
  } catch {
    return Object.prototype.toString.call(error)
  }
}

const invalid = (name: string, problem: string): KvError =>
  new KvError({ reason: "invalid-argument", message: `${name}: ${problem}` })

const countOf = (name: string, option: string, count: number, most: number): number => {
  if (Number.isSafeInteger(count) && count >= 1 && count <= most) return count
  throw invalid(name, `${option} must be a whole number from 1 to ${most}, this is ${String(count)}`)
}
