/**
 * The transaction of one consumer that deletes the messages of finished jobs and takes the next ones. It also decides what becomes of a
 * message whose lease has ended.
 */

import type { KvTransaction } from "@reefkv/client/facade"
import {
  attemptsOf,
  dueMsOf,
  generatedId,
  hasLane,
  isTaken,
  lanesEnd,
  type Message,
  messageId,
  msOf,
  type QueueKey,
  queueKeys,
  serialOf
} from "@reefkv/format/internal"
import type { Shapes } from "../collections/shapes/shapes.ts"
import { makeTable } from "../collections/tables/makeTable.ts"
import { transactionAccess } from "../collections/tables/transactionAccess.ts"
import { errorIn } from "../common/errors.ts"
import type { DatabaseEvent } from "../common/events.ts"
import { leadOf } from "../common/leadOf.ts"
import { PageSize, pageBytesMax } from "../common/PageSize.ts"
import { Bookmarks } from "./Bookmarks.ts"
import { Choice, type Chosen } from "./Choice.ts"
import { DueRows, keyAfter, keyAt } from "./DueRows.ts"
import { EndedLeases } from "./EndedLeases.ts"
import type { Holder, Taken } from "./JobLease.ts"
import { crashesOfSuspect } from "./PoisonMessages.ts"
import { holderOf, QueueRows, type Stored, without } from "./QueueRows.ts"

/** So many messages are taken, and so many deleted, in one transaction. With usual names its keys are few enough to commit in one round. */
export const messagesAtOnce = 32
/** The most messages that a consumer jumps over after a conflict. */
const jumpMax = 320
/** Conflicts that are further apart count as the first one. */
const crowdedMs = 5_000
/** How soon a consumer looks again at a message that a job of this database still has after its lease. */
const overdueMs = 1_000
/** In a backlog, promotions are looked for only this often. It is the shortest lease, so the end of a lease is never seen late. */
const promotionsMs = 100
/** The most messages that one take moves into their lanes. */
const promotionsMax = 512
/** A time can have a fraction. This is less than any that matters, and more than the precision of a time. */
const momentMs = 2 ** -8

const promotionAt = (timeMs: number): QueueKey => queueKeys.promote(timeMs, [0n, 0])

const lostLease = "its lease has ended while it ran alone: its process has died, or was blocked"

export interface TakerOptions extends Holder {
  readonly shapes: Shapes
  readonly process: string
  readonly attemptsMax: number
  readonly groupConcurrency: number | undefined
  /** The number of migrations that this program has. */
  readonly version: number
  /** The messages (`generatedId`) and slots (`holderOf`) that jobs of this database have. None is taken again, even after its lease. */
  readonly processed: ReadonlySet<string>
}

interface Leased {
  readonly taken: Array<Taken>
  /** What the transaction has found out about lost leases. */
  readonly events: Array<DatabaseEvent>
}

export interface Batch extends Leased {
  /** For each finished message, whether it was under its key and is deleted. */
  readonly deleted: ReadonlyArray<boolean>
  /** The time until another message is due. */
  readonly nextMs: number
  readonly isPaused: boolean
  /** The consumer has places left, because groups are at their limit. */
  readonly isBlocked?: boolean
  /** The version of a message that was left to a newer program. */
  readonly newerVersion: number | undefined
}

/** One run of the transaction. */
interface Run {
  readonly rows: QueueRows
  readonly due: DueRows
  readonly marks: Bookmarks
  readonly timestamp: bigint
  readonly nowMs: number
  /** When a new lease ends, by the clock of this process. */
  readonly endMs: number
}

export class Taker {
  private readonly options: TakerOptions
  private readonly size = new PageSize(jumpMax)
  private readonly endedLeases: EndedLeases
  private marks = new Bookmarks()
  private promotionsAtMs = 0
  private conflicts = 0
  private conflictMs = 0

  constructor(options: TakerOptions) {
    this.options = options
    this.endedLeases = new EndedLeases(options, (key) => options.processed.has(generatedId(serialOf(key))))
  }

  /** Deletes the `finished` messages, and takes up to `free` that are due. */
  async take(free: number, finished: ReadonlyArray<Stored>): Promise<Batch> {
    const { messages, shapes, store } = this.options
    await shapes.check(messages)
    const cursor = free > 0 ? this.marks.cursors.get(lanesEnd) : undefined
    const frontMs = cursor && (await this.endedLeases.moveToFront(cursor))
    if (frontMs !== undefined) this.marks.rewind(frontMs)
    let runs = 0
    const { batch, marks, promotionsAtMs } = await store.transaction(async (txn) => {
      const run = await this.begin(txn)
      return { ...(await this.finishAndTake(run, free, finished, runs++ > 0)), marks: run.marks }
    })
    this.marks = marks
    this.promotionsAtMs = promotionsAtMs
    return batch
  }

  private async begin(txn: KvTransaction): Promise<Run> {
    const { clock, leaseMs, messages, shapes } = this.options
    const endMs = clock.nowMs() + leaseMs
    const table = makeTable(transactionAccess(shapes, txn, false), messages)
    const timestamp = await txn.timestamp()
    const nowMs = msOf(timestamp)
    const rows = new QueueRows({ in: () => table, timestamp: async () => timestamp }, messages)
    return { rows, due: new DueRows(txn, messages), marks: this.marks.copyAt(nowMs), timestamp, nowMs, endMs }
  }

  private async finishAndTake(run: Run, free: number, finished: ReadonlyArray<Stored>, isRerun: boolean) {
    const { groupConcurrency, processed, version } = this.options
    const { due, marks, nowMs, rows } = run
    const dueEnd = keyAt(nowMs + momentMs)
    const choice = new Choice(due, marks, this.size, {
      count: free,
      jump: isRerun ? this.jumpAfterConflict(free, nowMs) : 0,
      dueEnd,
      version,
      processed,
      freeSlotsOf: groupConcurrency === undefined ? undefined : (group) => this.freeSlots(run, group, groupConcurrency)
    })
    const looksForPromotions = free > 0 && nowMs >= this.promotionsAtMs
    const checked = [queueKeys.paused(), ...finished.map(([key]) => key)]
    const reading = due.getMany([...checked, ...choice.expected])
    const [found, [promotion]] = await Promise.all([
      reading,
      looksForPromotions ? due.keys(promotionAt(lanesEnd), promotionAt(nowMs + promotionsMs), 1) : [],
      free > 0 && choice.readAhead(async () => (await reading).slice(checked.length))
    ])
    const [isPaused = false, ...deleted] = checked.map((_, i) => found[i] !== undefined)
    const done = finished.filter((_, i) => deleted[i])
    for (const [key] of done) due.delete(key)
    await rows.forget(done, "done")
    const idle = { deleted, isPaused, taken: [], events: [], newerVersion: undefined }
    if (isPaused || free === 0) return { batch: { ...idle, nextMs: Number.POSITIVE_INFINITY }, promotionsAtMs: 0 }

    const hasPromoted = promotion !== undefined && promotion[1] <= nowMs && (await this.promote(run, promotion))
    if (hasPromoted) await choice.readAhead()
    await choice.choose()
    await this.moveToLanes(run, choice.strays)
    const leased = await this.lease(run, choice.chosen)
    const batch = { ...idle, ...leased, newerVersion: choice.newerVersion }
    if (choice.isFull) {
      const promotionsAtMs = looksForPromotions ? (promotion?.[1] ?? nowMs + promotionsMs) : this.promotionsAtMs
      return { batch: { ...batch, nextMs: 0 }, promotionsAtMs }
    }
    // Nothing is left unread before a wait.
    const looksAgain = hasPromoted || !looksForPromotions || choice.chosen.length + choice.strays.length > 0
    const [next] = looksAgain ? [] : await due.keys(dueEnd, keyAt(Number.POSITIVE_INFINITY), 1)
    const dueInMs = looksAgain ? 0 : (next?.[1] ?? Number.POSITIVE_INFINITY) - nowMs
    // The late renewal of an overdue message ends the wait.
    const nextMs = choice.hasOverdue ? Math.min(dueInMs, overdueMs) : dueInMs
    return { batch: { ...batch, nextMs, isBlocked: choice.hasBlocked && !hasPromoted }, promotionsAtMs: 0 }
  }

  /**
   * Consumers that try to take the same messages move apart, further with each conflict. The winner stays, so no message is left behind.
   * One conflict changes nothing: it can come from a `cancel`, and a single consumer keeps the order.
   */
  private jumpAfterConflict(free: number, nowMs: number): number {
    this.conflicts = nowMs - this.conflictMs > crowdedMs ? 1 : this.conflicts + 1
    this.conflictMs = nowMs
    if (this.conflicts === 1) return 0
    return Math.ceil((Math.min(jumpMax, free * 2 ** (this.conflicts + 1)) * (1 + 3 * Math.random())) / 4)
  }

  /** Two consumers that want the last slot of a group choose the same row, so one of them runs again. */
  private async freeSlots({ nowMs, rows }: Run, group: string, limit: number): Promise<Array<number>> {
    const [kind] = queueKeys.slot(group, 0)
    const used = new Set<number>()
    for await (const [[, number], slot] of rows.slots.list({ prefix: [kind] })) {
      if (slot.endMs > nowMs || this.options.processed.has(holderOf(slot))) used.add(number)
    }
    const count = Math.min(messagesAtOnce, limit - used.size)
    const free: Array<number> = []
    for (let number = 0; free.length < count; number++) if (!used.has(number)) free.push(number)
    return free
  }

  /** Handles the promotions that are due, from `first` on. Returns whether there was one to handle. */
  private async promote(run: Run, first: QueueKey): Promise<boolean> {
    const { due, marks, nowMs } = run
    const size = new PageSize(promotionsMax / 4)
    let [count, bytes] = [0, 0]
    for (let from = first; count < promotionsMax && bytes < pageBytesMax; ) {
      const keys = await due.keys(from, promotionAt(nowMs + momentMs), size.rows)
      const last = keys.at(-1)
      if (last === undefined) break
      from = keyAfter(last)
      const ended = keys.filter((key) => !this.options.processed.has(generatedId(serialOf(key))))
      // An older package leaves the promotion behind when it moves a message.
      const all = await due.getMany(ended.map((key) => queueKeys.waiting(key[1], serialOf(key))))
      const found = all.filter((one) => one !== undefined)
      size.cut(all, (one) => one?.bytes ?? 1)
      count += ended.length
      for (const one of found) bytes += one.bytes
      for (const key of ended) due.delete(key)
      const messages = found.map(({ stored }) => stored)
      for (const [key, message] of messages) if (!hasLane(message)) marks.rewind(key[1])
      await this.moveToLanes(
        run,
        messages.filter(([, message]) => hasLane(message))
      )
    }
    return count > 0
  }

  private async moveToLanes({ due, rows }: Run, messages: ReadonlyArray<Stored>): Promise<void> {
    if (messages.length === 0) return
    for (const [key] of messages) due.delete(key)
    await rows.unlink(messages)
    await rows.put(messages)
  }

  private async lease({ due, endMs, nowMs, rows, timestamp }: Run, chosen: ReadonlyArray<Chosen>): Promise<Leased> {
    const { attemptsMax, leaseMs, messages, process } = this.options
    const { events, taken }: Leased = { taken: [], events: [] }
    for (const { slot, stored } of chosen) {
      const [key, before] = stored
      due.delete(key)
      const after = withLostAttempt(stored, attemptsMax)
      const job = { queue: messages.name, id: messageId(key, after) }
      if (after.attempts > before.attempts) {
        const failure = { ...job, attempt: attemptsOf(after), error: errorIn(messages.name, lostLease, "deadline") }
        events.push({ type: "job-failed", ...failure })
        if (after.attempts >= attemptsMax) {
          events.push({ type: "job-dead", ...failure })
          await rows.putDead([key, after], await leadOf(this.options.store))
          continue
        }
      }
      if (after.isSuspect) events.push({ type: "job-suspected", ...job, attempt: attemptsOf(after) + 1 })
      const lease = { endMs: nowMs + leaseMs, taken: timestamp, process, ...(slot !== undefined && { slot }) }
      const message = { ...(hasLane(after) ? without(after, "dueMs", "isPostponed") : after), lease }
      taken.push({ key: queueKeys.waiting(lease.endMs, serialOf(key)), message, endMs, dueMs: dueMsOf(key, before) })
    }
    await rows.put(taken.map(({ key, message }) => [key, message]))
    return { events, taken }
  }
}

/** Returns a due message with its last attempt accounted for, if that has ended without a result. */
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
    // A suspect without `isAlone` was still waiting for its turn.
    if (attempts < attemptsMax) return lost(attempts, isSuspect ? interrupted : interrupted + 1)
  }
  if (!isTaken(key, message) && attempts < attemptsMax) return message
  // An older package has counted attempts that ended without a result, and it runs no job alone.
  const counted = error === undefined ? 0 : attemptsMax - 1
  return lost(counted, interrupted + attempts - counted)
}
