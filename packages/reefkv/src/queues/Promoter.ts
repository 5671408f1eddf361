/**
 * Moves the delayed and postponed messages of groups to the end of their lanes when they are due. A move writes the lane's tail, so it
 * can wait for the group's senders. Therefore each lane has a transaction of its own, and the take never waits for one.
 *
 * The take reports each due message that it finds. Until that message is moved, the take reads its lane only up to the position that
 * the message will get. For example, with a message that is due at 200:
 *
 *    lane before the move:  sent at 100 │ sent at 300                  only the first one can be taken
 *    lane after the move:   sent at 100, due at 200, sent at 300
 */
import { msOf } from "@reefkv/format/internal"
import { deferredMs } from "../common/Background.ts"
import type { Heads } from "./Heads.ts"
import type { Holder } from "./JobLease.ts"
import { PromotionScanner } from "./PromotionScanner.ts"
import type { QueueHost } from "./QueueHost.ts"
import { QueueRows, type Stored } from "./QueueRows.ts"
import type { QueueTransaction } from "./queue.ts"

/** The most transactions at a time. */
const movesMax = 256
/** With so many lanes that wait for a move, the consumer reads no further promotions. */
const lanesMax = 65_536
/** Longer than the default timeout of the senders that a move queues behind. */
const moveTimeoutMs = 60_000
/** After an error of the store. */
const pauseMs = 1_000

export interface PromoterOptions extends Holder, Pick<QueueHost, "background"> {
  readonly stopped: AbortSignal
  /** Called when a lane may have more messages to take. */
  readonly onMoved: () => void
}

/** The due times of the messages that one lane waits for. */
interface Pending {
  /** Infinite when all are moved. */
  fromMs: number
  lastMs: number
  /** What takes see of `fromMs`. It rises only between two takes, because the snapshot of a running take lacks the move. */
  limitMs: number
  /** The lane is queued, or its transaction is running. */
  isActive: boolean
  readonly moved: PromiseWithResolvers<void>
}

export class Promoter {
  readonly scanner: PromotionScanner
  private readonly options: PromoterOptions
  private readonly lanes = new Map<number, Pending>()
  /** The lanes that wait for a transaction, in the order in which they get one. */
  private readonly queued = new Set<number>()
  /** The lanes that have had a move since the last `settle`. */
  private readonly changed = new Set<number>()
  private readonly added = new Map<number, Promise<void>>()
  private moves = 0

  constructor(options: PromoterOptions) {
    this.options = options
    this.scanner = new PromotionScanner(options.store, options.messages)
  }

  get isFull(): boolean {
    return this.lanes.size >= lanesMax
  }

  /** The lanes that have begun to wait since the last `settle`. Each promise resolves when its lane waits for nothing. */
  get newLanes(): ReadonlyMap<number, Promise<void>> {
    return this.added
  }

  /** The time at which the first message became due that the lane waits for. */
  limitMsOf(lane: number): number | undefined {
    return this.lanes.get(lane)?.limitMs
  }

  /** A message of this lane is due, and was not in the lane at the caller's snapshot. */
  add(lane: number, dueMs: number): void {
    let pending = this.lanes.get(lane)
    if (pending === undefined) {
      pending = { fromMs: dueMs, lastMs: dueMs, limitMs: dueMs, isActive: false, moved: Promise.withResolvers() }
      this.lanes.set(lane, pending)
      this.added.set(lane, pending.moved.promise)
    }
    if (!pending.isActive) this.queued.add(lane)
    pending.isActive = true
    pending.fromMs = Math.min(pending.fromMs, dueMs)
    pending.limitMs = Math.min(pending.limitMs, dueMs)
    pending.lastMs = Math.max(pending.lastMs, dueMs)
    this.startMoves()
  }

  /** Call it before each take. */
  settle(heads: Heads): void {
    this.added.clear()
    if (this.changed.size === 0) return
    for (const lane of this.changed) {
      const pending = this.lanes.get(lane)
      if (pending?.fromMs === Number.POSITIVE_INFINITY) this.lanes.delete(lane)
      else if (pending !== undefined) pending.limitMs = pending.fromMs
      // The lane's front leads to the messages that were put before the head.
      heads.add(heads.headOf(lane))
    }
    this.changed.clear()
    if (this.lanes.size === 0) this.scanner.forget()
  }

  private startMoves(): void {
    const { background, stopped } = this.options
    for (const lane of this.queued) {
      const pending = this.lanes.get(lane)
      if (this.moves >= movesMax || stopped.aborted || pending === undefined) return
      this.queued.delete(lane)
      this.moves += 1
      background.run(async () => {
        await this.tryMove(lane, pending)
        this.moves -= 1
        pending.isActive = pending.fromMs !== Number.POSITIVE_INFINITY
        if (pending.isActive) this.queued.add(lane)
        else pending.moved.resolve()
        this.startMoves()
      })
    }
  }

  private async tryMove(lane: number, pending: Pending): Promise<void> {
    const { background, clock, failed, onMoved, stopped, transaction } = this.options
    if (background.isDeferred()) return clock.pause(deferredMs, stopped)
    try {
      const options = { signal: stopped, timeoutMs: moveTimeoutMs }
      const { fromMs, keys, nowMs, restMs } = await transaction((tx) => this.move(tx, lane, pending.fromMs), options)
      this.scanner.forget(keys)
      // A take may have found an earlier message meanwhile.
      if (pending.fromMs >= fromMs) {
        pending.fromMs = restMs ?? (pending.lastMs > nowMs ? nowMs : Number.POSITIVE_INFINITY)
      }
      this.changed.add(lane)
      onMoved()
    } catch (error) {
      if (!stopped.aborted) failed("moving the due messages of a group of", error)
      await clock.pause(pauseMs, stopped)
    }
  }

  /** Moves the lane's messages that were due from `fromMs` to `nowMs`, or only up to `restMs` if they are too many. */
  private async move(tx: QueueTransaction, lane: number, knownMs: number) {
    // Other consumers watch the lanes, so no row has to tell them of the move.
    const rows = new QueueRows(tx, this.options.messages, () => {})
    const nowMs = msOf(await tx.timestamp())
    const fromMs = Math.min(knownMs, (await rows.groups.delayedMs(lane)) ?? knownMs)
    const { keys, restMs } = await this.scanner.find(lane, fromMs, nowMs)
    const values = await rows.messages.getMany(keys)
    const due = keys.flatMap((key, i): Array<Stored> => (values[i] ? [[key, values[i]]] : []))
    await rows.messages.deleteMany(due.map(([key]) => key))
    await rows.unlink(due)
    await rows.put(due)
    await rows.groups.passDelayed(lane, fromMs, restMs ?? nowMs, restMs)
    return { fromMs, keys, nowMs, restMs }
  }
}
