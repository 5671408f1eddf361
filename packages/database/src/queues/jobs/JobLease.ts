/**
 * The lease of a running job on its message, and on a concurrency slot if its group has a limit. The end of the lease
 * is the time in the message's key, so each renewal moves the message to a new key. The job can give up its message
 * early, by `done`, `postpone`, a timeout or a stop. It keeps the slot until the handler returns.
 *
 * A handler that blocks the event loop for longer than the lease may lose its message to another process. Its success
 * still counts, and deletes the message wherever it is by then. Otherwise the processes would keep taking the message
 * from each other until it is a dead letter. `Attempt` decides whether the handler's return is a success.
 *
 * Invariant: the slot is freed only by a transaction in which the job does not have its message, or gives it up. A
 * leased message holds its group back only through the slot, so `keepOrder` depends on this. If the outcome cannot be
 * stored, the slot expires, and never before the message's lease. The cost is one more read for a hung handler.
 */

import { aheadOfOthers, type Store } from "@reefkv/client"
import { hasTimeLeft, Renewals } from "../../background/Renewals.ts"
import { makeSequence } from "../../background/sequence.ts"
import { errorIn, type KvError } from "../../errors/errors.ts"
import { hasLane } from "../../format/lanes.ts"
import {
  type Message,
  type MessageLease,
  type QueueKey,
  queueKeys,
  type Serial,
  type Slot,
  serialOf
} from "../../format/messages.ts"
import { later } from "../../format/timestamps.ts"
import type { Clock } from "../../time/Clock.ts"
import { callsOf, type Messages, type QueueTables, type QueueTransaction, type Transact } from "../definitions/queue.ts"
import { alone, inLine } from "../sending/callOrder.ts"
import { delayFollower, dropIfReplaced } from "../sending/followers.ts"
import { clockOffsetOf } from "../stored/clockOffsetOf.ts"
import { DueRows } from "../stored/DueRows.ts"
import { type Due, noteDate, timeOfDate } from "../stored/givenDates.ts"
import { holderOf, QueueRows, type Stored, slotOf, without } from "../stored/QueueRows.ts"

/** How many of the message's most recent keys are remembered and searched. */
const keysMax = 8

export interface Taken {
  readonly key: QueueKey
  readonly message: Message & { readonly lease: MessageLease }
  /** When the lease ends, by the clock of this process. */
  readonly endMs: number
  /** When the message was due before it was taken. */
  readonly dueMs: number
}

export interface Holder {
  readonly store: Store
  readonly messages: Messages
  readonly leaseMs: number
  readonly clock: Clock
  readonly transaction: Transact
  readonly failed: (work: string, error: unknown) => void
}

/**
 * False if the message was not under its key, or if the take has failed. If the take is overdue, `late` resolves with
 * its result.
 */
export type Acknowledgement = boolean | { readonly late: Promise<Acknowledgement> }

/** Deletes the message and frees its slot as a part of the consumer's next take. */
export type Acknowledge = (stored: Stored) => Promise<Acknowledgement>

interface Renewal {
  readonly hasMessage: boolean
  readonly hasSlot: boolean
  /** True if the job has lost its message, rather than given it up with `done` or `postpone`. */
  readonly isLost: boolean
  /** Read only if the job has not begun. */
  readonly isPaused: boolean
}

/**
 * Returns the message without its slot number, so that `QueueRows` does not touch the slot when it writes or deletes
 * the message.
 */
const withoutSlot = (message: Message): Message => {
  if (message.lease?.slot === undefined) return message
  const { slot: _, ...lease } = message.lease
  return { ...message, lease }
}

export class JobLease {
  private readonly holder: Holder
  private readonly taken: Taken
  private readonly serial: Serial
  /**
   * Called when another consumer has taken the message, or may take it because the lease could not be renewed in time.
   */
  private readonly onLost: (reason: KvError) => void
  /**
   * Runs the lease's transactions one at a time, because each must see the key that the previous renewal has written.
   */
  private readonly inOrder = makeSequence()
  /** The message as the next renewal will write it. */
  private message: Taken["message"]
  /** The stored message, if `db.downgrade` has rewritten it since the take. */
  private downgraded: Message | undefined
  /** The key of the last renewal that is known to have committed. */
  private key: QueueKey
  /**
   * The message's recent keys, newest first. A transaction may find the message under any of them: its snapshot can
   * predate `key`, and a later renewal can have committed without being acknowledged.
   */
  private keys: ReadonlyArray<QueueKey>
  /** When the lease of `key` ends, by the clock of this process. */
  private endMs: number
  /** The end of the last lease that was committed in a queue without a pause. Only such a lease lets the job start. */
  private startByMs: number
  /** True once the program has called `done` or `postpone`, whether or not that transaction has committed. */
  private isDone = false
  private isPostponed = false
  private readonly slot: readonly [QueueKey, Slot] | undefined
  /** True if the attempt has ended, but its handler is still running. */
  private isHung = false

  constructor(holder: Holder, taken: Taken, onLost: (reason: KvError) => void) {
    this.holder = holder
    this.taken = taken
    this.serial = serialOf(taken.key)
    this.onLost = onLost
    this.message = taken.message
    this.key = taken.key
    this.keys = [taken.key]
    this.endMs = taken.endMs
    this.startByMs = taken.endMs
    this.slot = slotOf([taken.key, taken.message])[0]
  }

  async renewUntil(signal: AbortSignal): Promise<void> {
    const { clock, failed, leaseMs, messages } = this.holder
    const lose = () => this.onLost(errorIn(messages.name, "the lease of the message has ended", "deadline"))
    const lease = new Renewals(clock, leaseMs, this.endMs)
    // Continue to renew even after the lease has ended, because a handler that is still running should keep its message
    // if possible.
    for (;;) {
      await lease.untilDue(signal)
      if (signal.aborted) return
      if (lease.isOverAfterPause()) lose()
      try {
        const timeoutMs = lease.begin()
        const attempt = this.renew({ timeoutMs })
        if ((await lease.isOverdue(attempt, timeoutMs)) && !signal.aborted) lose()
        const { hasMessage, hasSlot, isLost } = await attempt
        if (isLost || (!hasSlot && this.slot !== undefined)) lose()
        if (!hasMessage && !hasSlot) return
        lease.renewed()
      } catch (error) {
        failed("renewing the lease of a message of", error)
        if (lease.isOverAfterFailure()) lose()
      }
    }
  }

  /**
   * Keeps renewing the slot for a handler that runs longer than its attempt. Must be called before the outcome is
   * stored.
   */
  async keepSlotUntil(returned: AbortSignal, closed: AbortSignal): Promise<void> {
    if (returned.aborted) return
    this.isHung = true
    await this.renewUntil(AbortSignal.any([returned, closed]))
    this.isHung = !returned.aborted
    if (returned.aborted) await this.freeSlotIfEnded()
  }

  /**
   * False if the job has to `confirm` its lease before it starts. The message may have been cancelled or taken by
   * another process, or a paused queue may have shown no running job.
   */
  get mayStart(): boolean {
    return hasTimeLeft(this.holder.clock, this.holder.leaseMs, this.startByMs)
  }

  /**
   * Renews the lease. Returns whether its job may begin. It may not in a paused queue, whose status may already have
   * shown the lease as ended.
   */
  async confirm(): Promise<boolean> {
    const { hasMessage, hasSlot, isPaused } = await this.renew({ isBeforeStart: true })
    return hasMessage && !isPaused && (hasSlot || this.slot === undefined) && this.mayStart
  }

  /**
   * Records in a suspect message that its job is running. With "alone", a lost lease is blamed on this message from now
   * on. Like `confirm`, returns whether the job may begin.
   */
  markRunning(company: "alone" | "with others"): Promise<boolean> {
    const { isAlone: _, ...lease } = this.message.lease
    this.message =
      company === "alone"
        ? { ...this.message, lease: { ...lease, isAlone: true } }
        : { ...without(this.message, "isSuspect"), lease }
    return this.confirm()
  }

  /**
   * Deletes the message in a transaction of the program. Only one transaction can delete the message, so the other
   * writes of that transaction happen only once.
   */
  async done(tx: Pick<QueueTables, "in">): Promise<void> {
    this.isDone = true
    const { messages } = this.holder
    if (await this.changeIn(tx, async (rows) => (await this.finishOwn(rows)) || this.finishAnywhere(rows))) return
    throw errorIn(messages.name, "another consumer has taken the message", "conflict")
  }

  /**
   * Returns the message to the queue without counting an attempt. Uses the program's transaction if `tx` is given, and
   * otherwise a separate transaction.
   */
  async postpone({ atMs, delayMs }: Due, tx: Pick<QueueTables, "in"> | undefined): Promise<void> {
    this.isDone = true
    this.isPostponed = true
    const { messages } = this.holder
    const putBack = async (rows: QueueRows): Promise<void> => {
      const own = await this.findOwn(rows)
      if (own === undefined) throw errorIn(messages.name, "the job no longer has its message", "conflict")
      const nowMs = await rows.nowMs()
      const date = atMs === undefined ? undefined : { atMs, leadMs: await clockOffsetOf(this.holder.store) }
      // Make the due time at least 1 ms in the future, because a message that is already due would be moved into its
      // lane, under another key.
      const key = queueKeys.waiting(Math.max(nowMs + 1, await rows.msAfter(delayMs), timeOfDate(date)), this.serial)
      const rest = without(this.asStored(this.taken.message), "isSuspect", "lease")
      const message: Message = { ...rest, hasPlace: true, ...(hasLane(rest) && { isPostponed: true }) }
      await rows.unlink([[own, withoutSlot(this.message)]])
      // Start the delete and the put together, so that a transaction that has not awaited this call cannot commit only
      // the delete.
      await Promise.all([rows.messages.delete(...own), rows.messages.put(key, message)])
      await rows.put([[key, message]])
      if (date !== undefined) await noteDate(rows, key, date)
      await dropIfReplaced(rows, [key, message])
    }
    return tx === undefined ? this.transact(putBack) : this.changeIn(tx, putBack)
  }

  /** Runs `change` in a transaction of the program, in order with the other queue calls of that transaction. */
  private changeIn<A>(
    tx: Pick<QueueTables, "in"> & Partial<QueueTables>,
    change: (rows: QueueRows) => Promise<A>
  ): Promise<A> {
    const { clock, leaseMs, messages } = this.holder
    const { endMs, message } = this.taken
    // Estimate the database's time as the timestamp of the take plus the time elapsed since, because the program's `tx`
    // need not have `timestamp`.
    const counted: bigint = later(message.lease.taken, clock.nowMs() - (endMs - leaseMs))
    const timestamp = async (): Promise<bigint> => {
      // Prefer the transaction's timestamp if it is later, because this process's clock stands still while its machine
      // is suspended.
      const begun: bigint = (await tx.timestamp?.()) ?? counted
      return begun > counted ? begun : counted
    }
    const rows = new QueueRows({ in: (definition) => tx.in(definition), timestamp }, messages)
    const calls = callsOf(rows.messages)
    if (calls === undefined) return change(rows)
    const changing = inLine(calls, () => alone(calls, () => change(rows)))
    return calls.awaited?.during(changing) ?? changing
  }

  async succeed(acknowledge: Acknowledge): Promise<void> {
    if (!this.isDone && (await this.deleteSoon(acknowledge))) return
    // Do not look for the message elsewhere after `done`, because it is then nearly always gone.
    await this.end(async (rows) => (await this.finishOwn(rows)) || this.isDone || this.finishAnywhere(rows))
  }

  /** Deletes the message with the next take, or in a separate transaction if that take is slow. */
  private async deleteSoon(acknowledge: Acknowledge): Promise<boolean> {
    const answer = await acknowledge([this.key, this.message])
    if (typeof answer === "boolean") return answer
    return (await this.end((rows) => this.finishOwn(rows))) || (await answer.late) === true
  }

  /** Frees the slot of a job that has given up its message. Returns false, and changes nothing, if it still has it. */
  freeSlotIfEnded(): Promise<boolean> {
    return this.transact(async (rows) => {
      if ((await this.findOwn(rows)) !== undefined) return false
      if (this.slot !== undefined) await rows.freeSlot(...this.slot)
      return true
    })
  }

  /** Ends the lease, and lets the message wait for `delayMs`. */
  release(message: Message, delayMs: number): Promise<boolean> {
    return this.move(async (rows) => {
      const key = queueKeys.waiting(await rows.msAfter(delayMs), this.serial)
      await rows.put([[key, { ...without(this.asStored(message), "lease"), hasPlace: true }]])
      await dropIfReplaced(rows, [key, message])
    })
  }

  /** Returns the message to its original position in the queue, as if it had not been taken. */
  handBack(): Promise<boolean> {
    const { dueMs, message } = this.taken
    return this.move(async (rows) => {
      await rows.put([
        [queueKeys.waiting(dueMs, this.serial), { ...without(this.asStored(message), "lease"), hasPlace: true }]
      ])
      // Make the other consumers read that key again, because they have already scanned past it.
      if (!hasLane(message)) await rows.rewind(queueKeys.waiting(dueMs, this.serial))
    })
  }

  /** Makes the message a dead letter. Returns false if another consumer has taken it. */
  kill(message: Message): Promise<boolean> {
    return this.move(async (rows) =>
      rows.putDead(
        [this.key, { ...withoutSlot(this.asStored(message)), hasPlace: true }],
        await clockOffsetOf(this.holder.store)
      )
    )
  }

  /** Renews the leases on the message and on the slot, as far as the job still holds them. */
  private renew({ isBeforeStart, ...options }: { isBeforeStart?: true; timeoutMs?: number }): Promise<Renewal> {
    const { clock, leaseMs, messages, transaction } = this.holder
    const body = async (tx: QueueTransaction): Promise<Renewal & { readonly key: QueueKey }> => {
      const rows = new QueueRows(tx, messages)
      const endMs = (await rows.nowMs()) + leaseMs
      const own = this.isHung ? undefined : await this.findOwn(rows)
      const hasMessage = await this.deleteAt(rows, own)
      const hasSlot = await this.renewSlot(rows, endMs)
      if (own === undefined) {
        return { hasMessage, hasSlot, isLost: await this.hasLostMessage(rows), isPaused: false, key: this.key }
      }
      const isPaused = isBeforeStart === true && (await rows.messages.get(...queueKeys.paused())) !== undefined
      if (isBeforeStart && !isPaused) new DueRows(tx.inner, messages).relyOnNoPause()
      const next = queueKeys.waiting(endMs, this.serial)
      // Keep the key that has the message among the newest, however many attempts fail to commit.
      this.keys = [...new Set([next, own, ...this.keys])].slice(0, keysMax)
      this.message = { ...this.message, hasPlace: true, lease: { ...this.message.lease, endMs } }
      await rows.put([[next, this.asStored(hasSlot ? this.message : withoutSlot(this.message))]])
      await delayFollower(rows, [next, this.message])
      return { hasMessage, hasSlot, isLost: false, isPaused, key: next }
    }
    return this.inOrder(async () => {
      const startMs = clock.nowMs()
      const { key, ...held } = await transaction(body, options)
      this.key = key
      this.endMs = startMs + leaseMs
      if (isBeforeStart && held.hasMessage && !held.isPaused) this.startByMs = this.endMs
      return held
    })
  }

  /**
   * Explains a message that is not under the job's keys. The program may have rolled back its `done` or `postpone`, so
   * the message counts as lost if it still exists in a state that neither call leaves.
   */
  private async hasLostMessage(rows: QueueRows): Promise<boolean> {
    if (!this.isDone) return true
    const found = (await rows.find(this.serial))?.[1] ?? (await rows.messages.get(...queueKeys.dead(this.serial)))
    if (found === undefined || !this.isPostponed) return found !== undefined
    const { interrupted = 0, lease } = this.message
    return found.lease?.taken === lease.taken || (found.interrupted ?? 0) > interrupted
  }

  /**
   * Renews the slot. Returns false if the job has no slot, or if another job has taken the slot after the lease had
   * ended.
   */
  private async renewSlot({ slots }: QueueRows, endMs: number): Promise<boolean> {
    if (this.slot === undefined) return false
    const [key, own] = this.slot
    if (holderOf((await slots.get(...key)) ?? own) !== holderOf(own)) return false
    await slots.put(key, { ...own, endMs, ...(this.isHung && { isHung: true }) })
    return true
  }

  /** Stores the outcome of the attempt. The same transaction frees the slot, unless the handler still runs. */
  private end(write: (rows: QueueRows) => Promise<boolean>): Promise<boolean> {
    return this.transact(async (rows) => {
      if (this.isHung) await this.renewSlot(rows, (await rows.nowMs()) + this.holder.leaseMs)
      else if (this.slot !== undefined) await rows.freeSlot(...this.slot)
      return write(rows)
    })
  }

  /** Runs a transaction that ends the lease. It skips admission like a renewal, because no renewal runs beside it. */
  private transact<A>(body: (rows: QueueRows) => Promise<A>): Promise<A> {
    const { messages, transaction } = this.holder
    return this.inOrder(() => aheadOfOthers(() => transaction((tx) => body(new QueueRows(tx, messages)))))
  }

  /** Deletes the message, and lets `write` replace it. Returns false if another consumer has taken it. */
  private move(write: (rows: QueueRows) => Promise<void>): Promise<boolean> {
    return this.end(async (rows) => {
      // Check the owner, and not only the key. Another consumer may have taken the message after this lease and handed
      // it back under the same key, with a newer count of attempts.
      if (!(await this.deleteAt(rows, await this.findOwn(rows)))) return false
      await write(rows)
      return true
    })
  }

  private async deleteOwn(rows: QueueRows): Promise<boolean> {
    // After `postpone`, do not delete by key alone, because the postponed message can be due exactly when its lease
    // would have ended, and so have the same key.
    return (!this.isPostponed && (await this.deleteAt(rows, this.key))) || this.deleteAt(rows, await this.findOwn(rows))
  }

  private async deleteAt(rows: QueueRows, key: QueueKey | undefined): Promise<boolean> {
    if (key === undefined || !(await rows.messages.delete(...key))) return false
    await rows.unlink([[key, withoutSlot(this.message)]])
    return true
  }

  private async findOwn({ messages }: QueueRows): Promise<QueueKey | undefined> {
    const { key: last, keys, message } = this
    for (const key of new Set([last, ...keys])) {
      // Compare the take's timestamp, because another consumer's lease can end at the same time as a renewal that this
      // consumer could not commit.
      const found = await messages.get(...key)
      if (found?.lease?.taken !== message.lease.taken) continue
      // The version only falls, so a transaction with an old snapshot cannot bring the newer form back.
      if ((found.version ?? 0) < ((this.downgraded ?? message).version ?? 0)) this.downgraded = found
      return key
    }
    return undefined
  }

  /** Gives a copy of the message the stored value, so that writing it back undoes no downgrade. Call `findOwn` first. */
  private asStored(message: Message): Message {
    if (this.downgraded === undefined) return message
    const { value, version } = this.downgraded
    return { ...without(message, "version"), value, ...(version !== undefined && { version }) }
  }

  private async finishOwn(rows: QueueRows): Promise<boolean> {
    if (!(await this.deleteOwn(rows))) return false
    await rows.forget([[this.key, withoutSlot(this.message)]], "done")
    return true
  }

  private async finishAnywhere(rows: QueueRows): Promise<boolean> {
    if (await rows.finishDead(this.serial)) return true
    const found = await rows.find(this.serial)
    if (found === undefined) return false
    await rows.messages.delete(...found[0])
    await rows.forget([[found[0], withoutSlot(found[1])]], "done")
    return true
  }
}
