/**
 * Runs a take: the transaction in which one consumer deletes the messages of finished jobs and leases the next
 * messages. It also decides what happens to a message whose lease has ended. A lane holds the due messages of one
 * priority and group, and its head is the key from which the consumer reads it.
 *
 * TakeState.ts lists the steps of a take, and owns everything that orders one take after another.
 */

import type { StoreTransaction } from "@reefkv/client"
import { lookAgainMs } from "../../background/changes.ts"
import type { Shapes } from "../../collections/shapes/shapes.ts"
import { TableCalls } from "../../collections/tables/TableCalls.ts"
import { transactionAccess } from "../../collections/tables/transactionAccess.ts"
import { errorIn } from "../../errors/errors.ts"
import type { DatabaseEvent } from "../../events/events.ts"
import { dueMsOf, hasLane, lanesEnd, queueMsOf } from "../../format/lanes.ts"
import {
  attemptsOf,
  generatedId,
  isTaken,
  type Message,
  messageId,
  queueKeys,
  serialOf
} from "../../format/messages.ts"
import { PageSize } from "../../store/PageSize.ts"
import type { Taken } from "../jobs/JobLease.ts"
import { crashesOfSuspect } from "../jobs/PoisonMessages.ts"
import { mayStart } from "../sending/followers.ts"
import { clockOffsetOf } from "../stored/clockOffsetOf.ts"
import { DueRows, type Found } from "../stored/DueRows.ts"
import { keyAt, momentMs } from "../stored/keyOrder.ts"
import type { QueueHost } from "../stored/QueueHost.ts"
import { holderOf, QueueRows, type Stored, without } from "../stored/QueueRows.ts"
import { type Chosen, Dequeue } from "./dequeue.ts"
import { EndedLeases } from "./EndedLeases.ts"
import { plainLane } from "./Heads.ts"
import type { PromoterOptions } from "./Promoter.ts"
import { moveToLanes, Promotions, type TakeRows } from "./Promotions.ts"
import { type LeaseRows, Rivals } from "./Rivals.ts"
import type { TakeState } from "./TakeState.ts"

/**
 * The most messages that one take leases, and also the most that it deletes. With names of usual length, the
 * transaction is then small enough for a one-phase commit.
 */
export const messagesAtOnce = 32
const pageRowsMax = 320
/**
 * How soon a consumer checks a message again whose lease has ended while a job of this database is still processing it.
 */
const overdueMs = 1_000
/**
 * In a backlog without priorities and groups, promotions are read only at this interval. It equals the shortest allowed
 * lease, so the end of a lease is never noticed late.
 */
const promotionsMs = 100
/**
 * A consumer scans for the next due message only this many times as far into the future as it has been idle. The limit
 * exists because the leases of finished jobs leave tombstones at future times.
 */
const horizonFactor = 8

/**
 * How often a take of messages without a group runs again at once after a conflict. A rerun lock would cost two more
 * writes, and protect a message that the winner has already taken. Later reruns do lock, so that a take cannot starve.
 */
const retriesAtOnceMax = 4

const lostLease = "its lease has ended while it ran alone: its process has died, or was blocked"

export interface TakerOptions extends PromoterOptions, Pick<QueueHost, "snapshot"> {
  readonly shapes: Shapes
  readonly process: string
  readonly attemptsMax: number
  readonly groupConcurrency: number | undefined
  readonly keepOrder: boolean
  /** The number of migrations that this program has. */
  readonly version: number
  /**
   * The messages (by `generatedId`) and slots (by `holderOf`) that running jobs of this database hold. They are not
   * taken again, even after their leases have ended.
   */
  readonly processed: ReadonlySet<string>
}

interface Leased {
  readonly taken: Array<Taken>
  /** The events about lost leases that the transaction has found. */
  readonly events: Array<DatabaseEvent>
}

export interface Batch extends Leased {
  /** For each finished message, whether it was found under its key and deleted. */
  readonly deleted: ReadonlyArray<boolean>
  /** The time until another message is due. */
  readonly nextMs: number
  readonly isPaused: boolean
  /** True if the consumer has free capacity that it cannot use, because groups are at their concurrency limit. */
  readonly isBlocked?: boolean
  /** The version of a message that was left to a newer program. */
  readonly newerVersion: number | undefined
}

/** One attempt of the take's transaction. */
interface Run extends TakeRows {
  /** The result of the first read: the pause row, the finished messages, and the messages that are expected next. */
  readonly found: ReadonlyArray<Found | undefined>
  readonly timestamp: bigint
  /** When a new lease ends, by the clock of this process. */
  readonly endMs: number
}

export class Taker {
  private readonly options: TakerOptions
  private readonly state: TakeState
  private readonly size = new PageSize(pageRowsMax)
  private readonly endedLeases: EndedLeases
  private readonly promotions: Promotions
  private readonly rivals: Rivals
  private promotionsAtMs = 0

  constructor(options: TakerOptions, state: TakeState) {
    this.options = options
    this.state = state
    this.rivals = new Rivals(options.leaseMs)
    this.promotions = new Promotions(state, options.processed)
    this.endedLeases = new EndedLeases(options, (key) => options.processed.has(generatedId(serialOf(key))))
  }

  /** Deletes the `finished` messages, and takes up to `free` that are due. */
  async take(free: number, finished: ReadonlyArray<Stored>): Promise<Batch> {
    const { state } = this
    const { heads } = state
    await state.prepare(finished)
    const { messages, shapes, store } = this.options
    await shapes.check(messages)
    const cursor = free > 0 && heads.isBacklog ? (heads.cursors.get(plainLane) ?? heads.headOf(plainLane)) : undefined
    const frontMs = cursor && (await this.endedLeases.moveToFront(cursor))
    if (frontMs !== undefined) state.rewind(keyAt(frontMs))
    let runs = 0
    const { batch, nowMs, progress } = await store.transaction(async (txn) => {
      const run = await this.begin(txn, free, finished)
      const isRerun = runs++ > 0
      this.rivals.onAttempt(run.timestamp, isRerun)
      const skip = isRerun ? await this.rivals.jumpAfterConflict(this.rowsAtConflict(txn, run), free, run.nowMs) : 0
      const batch = await this.finishAndTake(run, free, finished, skip)
      const hasOnlyUngrouped = batch.taken.length > 0 && batch.taken.every(({ message }) => message.group === undefined)
      if (hasOnlyUngrouped && runs <= retriesAtOnceMax) txn.retryAtOnce()
      return { batch, nowMs: run.nowMs, progress: run.progress }
    })
    state.onCommit(progress, nowMs)
    return { ...batch, isBlocked: heads.blocked.size > 0 && !state.last.isFull }
  }

  /**
   * The rows just after and just before the commit that has won the conflict, because the lease of a short job is gone
   * by now. A rival's take has written that lease, and the end of its job has deleted it.
   */
  private rowsAtConflict(txn: StoreTransaction, run: Run): ReadonlyArray<LeaseRows> {
    const { messages, snapshot } = this.options
    const timestamp = txn.winnerCommitTs
    if (timestamp === undefined || timestamp > run.timestamp) return [run.rows]
    return [timestamp, timestamp - 1n].map((at) => ({ messages: snapshot({ timestamp: at }).in(messages) }))
  }

  private async begin(txn: StoreTransaction, free: number, finished: ReadonlyArray<Stored>): Promise<Run> {
    const { clock, leaseMs, messages, shapes } = this.options
    const endMs = clock.nowMs() + leaseMs
    const table = new TableCalls(transactionAccess(shapes, txn), messages)
    const { state } = this
    const { heads } = state
    const due = new DueRows(txn, messages)
    const expected = heads.ahead.length >= free ? heads.ahead.slice(0, free) : []
    const keys = [queueKeys.paused(), ...finished.map(([key]) => key), ...expected]
    const { found, sent } = await due.first(keys, heads.sentSince, leaseMs)
    const timestamp = await txn.timestamp()
    const nowMs = queueMsOf(timestamp)
    state.onSnapshot(timestamp, sent)
    const tx = { in: () => table, timestamp: async () => timestamp }
    const rows = new QueueRows(tx, messages, (key) => state.rewind(key))
    return { rows, due, found, progress: { lateLeasesMs: [] }, timestamp, nowMs, endMs }
  }

  private async finishAndTake(run: Run, free: number, finished: ReadonlyArray<Stored>, skip: number): Promise<Batch> {
    const { promotions, state } = this
    const { heads } = state
    const { groupConcurrency, keepOrder, processed, version } = this.options
    const { due, found, nowMs, progress, rows } = run
    const dueEnd = keyAt(nowMs + momentMs)
    const choice = new Dequeue(run, state, this.size, {
      count: free,
      skip,
      dueEnd,
      version,
      keepOrder,
      groupConcurrency,
      processed,
      freeSlotsOf: groupConcurrency === undefined ? undefined : (group) => this.freeSlots(run, group, groupConcurrency)
    })
    if (free > 0) await state.continueFullScan(due)
    const aheadMs = heads.hasLanes || !state.last.isFull ? momentMs : promotionsMs
    const looksForPromotions = free > 0 && (aheadMs === momentMs || nowMs >= this.promotionsAtMs)
    // After an idle take, read the time until the next message right away. An idle consumer seldom finds enough
    // messages for its capacity, so this saves one more take.
    const expectsWait = state.last.isIdle && free > 1
    const [next, knownWaitMs] = await Promise.all([
      looksForPromotions ? promotions.next(due, nowMs + aheadMs) : undefined,
      expectsWait ? this.waitMs(run) : undefined,
      free > 0 && choice.readAhead(found.slice(1 + finished.length))
    ])
    const [isPaused = false, ...deleted] = found.slice(0, 1 + finished.length).map((row) => row !== undefined)
    const done = finished.filter((_, i) => deleted[i])
    for (const [key] of done) due.delete(key)
    await rows.forget(done, "done")
    const idle = { deleted, isPaused, taken: [], events: [], newerVersion: undefined }
    if (isPaused || free === 0) return { ...idle, nextMs: Number.POSITIVE_INFINITY }

    // Handle the due promotions first, because no message may be taken from a lane before all due messages ahead of it
    // are known.
    if (looksForPromotions) {
      this.promotionsAtMs = next?.[1] ?? nowMs + Math.floor(aheadMs)
      const first = next !== undefined && next[1] < nowMs + momentMs ? next : undefined
      const { hasWritten, isComplete } = await promotions.handle(run, first)
      if (!isComplete) return { ...idle, nextMs: state.moves.isFull ? promotionsMs : 0 }
      if (state.yieldsToMoves()) return { ...idle, nextMs: 0 }
      if (hasWritten) await choice.readAhead()
    }
    await choice.choose()
    const { chosen, hasOverdue, isFull, newerVersion, strays } = choice
    await moveToLanes(run, strays)
    progress.choice = choice
    const batch = { ...idle, ...(await this.lease(run, chosen)), newerVersion }
    if (isFull || heads.unscanned < lanesEnd) return { ...batch, nextMs: 0 }
    // Take again at once if anything may be left unread.
    if (!looksForPromotions || strays.length > 0 || batch.taken.length < chosen.length) return { ...batch, nextMs: 0 }
    // Cap the wait, because `knownWaitMs` was read before the new leases were written.
    if (chosen.length > 0) return { ...batch, nextMs: Math.min(knownWaitMs ?? 0, promotionsMs) }
    const nextMs = knownWaitMs ?? (await this.waitMs(run))
    // Check an overdue message again soon. A late renewal of its lease also ends the wait.
    return { ...batch, nextMs: hasOverdue ? Math.min(nextMs, overdueMs) : nextMs }
  }

  private async waitMs({ due, nowMs }: Run): Promise<number> {
    const horizonMs = horizonFactor * (nowMs - this.state.last.takenMs)
    const endMs = nowMs + Math.min(lookAgainMs, Math.max(promotionsMs, horizonMs))
    const [next] = await due.keys(keyAt(nowMs + momentMs), keyAt(endMs), 1)
    return (next?.[1] ?? endMs) - nowMs
  }

  /**
   * Returns the numbers of a group's free slots, lowest first. Two consumers that want a group's last slot therefore
   * write the same row, and one of them is retried.
   */
  private async freeSlots({ due, nowMs, progress, rows }: Run, group: string, limit: number): Promise<Array<number>> {
    const used = new Set<number>()
    for (const [number, slot] of await due.slots(group)) {
      // A lease can commit after it has already ended. Its slot then counts as used until the message has returned to
      // the start of its group.
      const isLate = slot.endMs <= nowMs && (await rows.promotions.get(...queueKeys.promote(slot.endMs, slot.serial)))
      if (isLate) progress.lateLeasesMs.push(slot.endMs)
      if (slot.endMs > nowMs || isLate || this.options.processed.has(holderOf(slot))) used.add(number)
    }
    const count = Math.min(messagesAtOnce, limit - used.size)
    const free: Array<number> = []
    for (let number = 0; free.length < count; number++) if (!used.has(number)) free.push(number)
    return free
  }

  private async lease({ due, endMs, nowMs, rows, timestamp }: Run, chosen: ReadonlyArray<Chosen>): Promise<Leased> {
    const { attemptsMax, keepOrder, leaseMs, messages, process } = this.options
    const { events, taken }: Leased = { taken: [], events: [] }
    // Check the followers first, because the check must find the other chosen messages under their keys.
    const startable: Array<Chosen> = []
    for (const one of chosen) {
      if (one.stored[1].followsAtMs === undefined || (await mayStart(rows, one.stored))) startable.push(one)
    }
    for (const { slot, stored } of startable) {
      const [key, before] = stored
      due.delete(key)
      const counted = withLostAttempt(stored, attemptsMax)
      const after = counted.followsAtMs === undefined ? counted : without(counted, "followsAtMs")
      const job = { queue: messages.name, id: messageId(key, after) }
      if (after.attempts > before.attempts) {
        const failure = { ...job, attempt: attemptsOf(after), error: errorIn(messages.name, lostLease, "deadline") }
        events.push({ type: "job-failed", ...failure })
        if (after.attempts >= attemptsMax) {
          events.push({ type: "job-dead", ...failure })
          await rows.putDead([key, after], await clockOffsetOf(this.options.store))
          continue
        }
      }
      if (after.isSuspect) events.push({ type: "job-suspected", ...job, attempt: attemptsOf(after) + 1 })
      const lease = { endMs: nowMs + leaseMs, taken: timestamp, process, ...(slot !== undefined && { slot }) }
      const rest = hasLane(after) ? without(after, "dueMs", "holdsGroup", "isPostponed") : after
      const message = { ...rest, ...(keepOrder && after.group !== undefined && { holdsGroup: keepOrder }), lease }
      taken.push({ key: queueKeys.waiting(lease.endMs, serialOf(key)), message, endMs, dueMs: dueMsOf(key, before) })
    }
    if (taken.length > 0) due.relyOnNoPause()
    const leased = taken.map(({ key, message }): Stored => [key, message])
    if (taken.some(({ message }) => message.hasPlace || hasLane(message))) await rows.put(leased)
    else for (const one of leased) due.put(one)
    return { events, taken }
  }
}

/**
 * Returns a due message with updated attempt counts, if its last attempt has ended without a result because its lease
 * was lost.
 */
const withLostAttempt = ([key, message]: Stored, attemptsMax: number): Message => {
  const { attempts, error, interrupted = 0, isSuspect, lease } = message
  const lost = (counted: number, uncounted: number): Message => ({
    ...message,
    attempts: counted,
    interrupted: uncounted,
    hasPlace: true,
    ...(uncounted >= crashesOfSuspect && { isSuspect: true })
  })
  if (lease?.endMs === key[1]) {
    if (lease.isAlone) return { ...lost(attempts + 1, interrupted), isSuspect: true, error: lostLease }
    // Do not count the interruption for a suspect without `isAlone`, which was still waiting to run alone.
    if (attempts < attemptsMax) return lost(attempts, isSuspect ? interrupted : interrupted + 1)
  }
  if (!isTaken(key, message) && attempts < attemptsMax) return message
  // A consumer of an older release has taken the message. Such a consumer counts attempts that end without a result,
  // and never runs a job alone, so those attempts are converted to interruptions.
  const counted = error === undefined ? 0 : attemptsMax - 1
  return lost(counted, interrupted + attempts - counted)
}
