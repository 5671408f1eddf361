/**
 * A message that a consumer has taken, while its function runs. The lease is the time in the message's key, so each renewal moves it.
 *
 * A function that computes without a pause for longer than the lease may lose its message to another process. Its success counts
 * all the same, wherever the message is by then. Otherwise the processes would take it from each other until it is a dead letter.
 */

import { msOf } from "@reefkv/format"
import type { Clock } from "../common/Clock.ts"
import { errorIn } from "../common/errors.ts"
import { Renewals } from "../common/Renewals.ts"
import type { Message, MessageKey, Messages, MessageTable, QueueTransaction } from "./queue.ts"

export const retryMsMax = 3_600_000
/** How many of its latest keys a message is looked for under. */
const keysMax = 8

export interface Taken {
  readonly key: MessageKey
  readonly message: Message
  /** When the lease ends, by the clock of the database. */
  readonly endMs: number
}

export interface Holder {
  readonly messages: Messages
  readonly leaseMs: number
  readonly clock: Clock
  readonly transaction: <A>(body: (tx: QueueTransaction) => Promise<A>, options?: { timeoutMs?: number }) => Promise<A>
  readonly failed: (work: string, error: unknown) => void
}

type Next = (nowMs: number) => readonly [MessageKey, Message]

export class Held {
  private readonly holder: Holder
  private readonly taken: Taken
  private readonly losing = new AbortController()
  /** The key of the last renewal that is known to have committed. */
  private key: MessageKey
  /** Newest first. A transaction sees the key of its start, which can be older than `key`, or be committed but not reported. */
  private keys: ReadonlyArray<MessageKey>
  private isDone = false

  constructor(holder: Holder, taken: Taken) {
    this.holder = holder
    this.taken = taken
    this.key = taken.key
    this.keys = [taken.key]
  }

  /** Aborted when another consumer has the message, or may get it because the store does not answer. */
  get lost(): AbortSignal {
    return this.losing.signal
  }

  async renewUntil(signal: AbortSignal): Promise<void> {
    const { clock, failed, leaseMs, messages } = this.holder
    const [, , sent, number] = this.key
    const lose = () => this.losing.abort(errorIn(messages.name, "the lease of the message has ended", "deadline"))
    const extended: Next = (nowMs) => {
      const leased: MessageKey = ["waiting", nowMs + leaseMs, sent, number]
      this.keys = [leased, ...this.keys].slice(0, keysMax)
      return [leased, this.taken.message]
    }
    const lease = new Renewals(clock, leaseMs, this.taken.endMs)
    // Also after the lease is over: a function that goes on should keep its message if it can.
    for (;;) {
      await lease.untilDue(signal)
      if (signal.aborted) return
      try {
        const next = await this.move(extended, { timeoutMs: lease.begin() })
        if (next === undefined) return this.isDone ? undefined : lose()
        this.key = next
        lease.renewed()
      } catch (error) {
        failed("renewing the lease of a message of", error)
        if (lease.isOverAfterFailure()) lose()
      }
    }
  }

  /** Deletes the message in a transaction of the program. Only one transaction can, so only one has its other writes. */
  async done(tx: Pick<QueueTransaction, "in">): Promise<void> {
    this.isDone = true
    const { messages } = this.holder
    const table = tx.in(messages)
    if ((await this.deleteOwn(table)) || (await this.deleteAnywhere(table))) return
    throw errorIn(messages.name, "another consumer has taken the message", "conflict")
  }

  /** `deleteWithOthers`: see `Acknowledger.delete`. */
  async succeed(deleteWithOthers: (key: MessageKey) => Promise<boolean>): Promise<void> {
    if (!this.isDone && (await deleteWithOthers(this.key))) return
    const { messages, transaction } = this.holder
    await transaction(async (tx) => {
      const table = tx.in(messages)
      // After `done` the message is nearly always gone, and each search would read all that wait.
      return (await this.deleteOwn(table)) || this.isDone || this.deleteAnywhere(table)
    })
  }

  /** Replaces the message, and returns its new key. Undefined: another consumer has taken it. */
  move(to: Next, options: { timeoutMs?: number } = {}): Promise<MessageKey | undefined> {
    const { messages, transaction } = this.holder
    return transaction(async (tx) => {
      const table = tx.in(messages)
      if (!(await this.deleteOwn(table))) return undefined
      const next = to(msOf(await tx.timestamp()))
      await table.put(...next)
      return next[0]
    }, options)
  }

  private async deleteOwn(table: MessageTable): Promise<boolean> {
    const { key: last, keys } = this
    if (await table.delete(...last)) return true
    for (const key of keys) {
      // The lease of another consumer can end at the same time as one that this consumer could not commit.
      if (key !== last && (await table.get(...key))?.attempts === this.taken.message.attempts)
        return table.delete(...key)
    }
    return false
  }

  private async deleteAnywhere(table: MessageTable): Promise<boolean> {
    const { clock, leaseMs } = this.holder
    const [, firstDueMs, sent, number] = this.taken.key
    if (await table.delete("dead", 0, sent, number)) return true
    // Other consumers take it after the lease, and move it by a lease or by the time until the next attempt.
    const toMs = firstDueMs + (clock.nowMs() - this.taken.endMs) + leaseMs + retryMsMax
    for await (const [key] of table.list({ from: ["waiting", firstDueMs], to: ["waiting", toMs] })) {
      if (key[2] === sent && key[3] === number) return table.delete(...key)
    }
    return false
  }
}
