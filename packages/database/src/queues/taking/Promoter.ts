/**
 * Moves the delayed and postponed messages of groups to the end of their lanes when they are due. A lane is the key
 * range with the due messages of one group and priority. A move writes the lane's tail row, so it can be blocked by the
 * group's senders. Each lane is therefore moved in a separate transaction, for which the take, the consumer's fetch of
 * messages, does not wait. Only if many lanes are due at once is a shared transaction tried first, because that is much
 * cheaper.
 *
 * The take reports each due message that it finds. Until that message is moved, the take reads its lane only up to the
 * position that the message will get. For example, with a message that is due at 200:
 *
 *    lane before the move:  sent at 100 │ sent at 300                  only the first one can be taken
 *    lane after the move:   sent at 100, due at 200, sent at 300
 */

import { deferredMs } from "../../background/Background.ts"
import { KvError } from "../../errors/errors.ts"
import { queueMsOf } from "../../format/lanes.ts"
import type { QueueTransaction } from "../definitions/queue.ts"
import type { Holder } from "../jobs/JobLease.ts"
import type { QueueHost } from "../stored/QueueHost.ts"
import { QueueRows, type Stored } from "../stored/QueueRows.ts"
import { PromotionScanner } from "./PromotionScanner.ts"

/** The most move transactions that run at the same time. */
const movesMax = 256
/** If more lanes than this are waiting for their first move, they are moved in batches. */
const singleLanesMax = 8
const batchLanesMax = 256
const batchesMax = 2
/** A batch that has failed is split into this many parts. */
const batchParts = 16
const batchTimeoutMs = 3_000
/** Once this many lanes are waiting for a move, the consumer reads no further promotions. */
const lanesMax = 65_536
/** The timeout of a move. It exceeds the default timeout of the senders whose locks the move may wait for. */
const moveTimeoutMs = 60_000
/** How long a stopping consumer waits for its running moves. If a move is abandoned, another consumer repeats it. */
const stopWaitMs = 2_000
/** The pause before a move is retried after an error of the store. */
const pauseMs = 1_000

export interface PromoterOptions extends Holder, Pick<QueueHost, "background"> {
  readonly stopped: AbortSignal
  /** Called when a lane may have more messages to take. */
  readonly onMoved: () => void
}

/** The range of due times of the messages that still have to be moved into one lane. */
interface Pending {
  /** The earliest due time that is not moved yet. Infinite once all messages are moved. */
  fromMs: number
  lastMs: number
  /**
   * The value of `fromMs` that takes use. It rises only between two takes, because the snapshot of a running take does
   * not include the move.
   */
  limitMs: number
  /** True while the lane is queued for a move, or its move is running. */
  isActive: boolean
  readonly moved: PromiseWithResolvers<void>
}

export class Promoter {
  readonly scanner: PromotionScanner
  private readonly options: PromoterOptions
  private readonly lanes = new Map<number, Pending>()
  /** The lanes that wait for their first move, in the order in which the moves will start. */
  private readonly queued = new Set<number>()
  /** The lanes of each transaction that must be repeated or continued. */
  private readonly unfinished: Array<ReadonlyArray<number>> = []
  /** The lanes that have had a move since the last `settle`. */
  private readonly changed = new Set<number>()
  private readonly added = new Map<number, Promise<void>>()
  private readonly givenUp = new AbortController()
  private onIdle: (() => void) | undefined
  private moves = 0
  private batches = 0

  constructor(options: PromoterOptions) {
    this.options = options
    this.scanner = new PromotionScanner(options.store, options.messages)
  }

  get isFull(): boolean {
    return this.lanes.size >= lanesMax
  }

  /**
   * The lanes that have started to wait for a move since the last `settle`. Each promise resolves when all due messages
   * of its lane are moved.
   */
  get newLanes(): ReadonlyMap<number, Promise<void>> {
    return this.added
  }

  /** Returns the due time of the first message that still has to be moved into the lane. */
  limitMsOf(lane: number): number | undefined {
    return this.lanes.get(lane)?.limitMs
  }

  /** Records that a message of this lane is due, but was not yet in the lane in the caller's snapshot. */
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
  }

  /** Applies the finished moves to the limits, and returns their lanes. */
  settle(): ReadonlyArray<number> {
    this.added.clear()
    const changed = [...this.changed]
    this.changed.clear()
    for (const lane of changed) {
      const pending = this.lanes.get(lane)
      if (pending?.isActive === false) this.lanes.delete(lane)
      else if (pending !== undefined) pending.limitMs = pending.fromMs
    }
    if (changed.length > 0 && this.lanes.size === 0) this.scanner.forget()
    return changed
  }

  /** Starts the moves of the waiting lanes. */
  startMoves(): void {
    const { background, onMoved, stopped } = this.options
    while (this.moves < movesMax && !stopped.aborted) {
      const lanes = this.unfinished.shift() ?? this.nextNewLanes()
      if (lanes.length === 0) return
      const batches = lanes.length > 1 ? 1 : 0
      this.moves += 1
      this.batches += batches
      background.run(async () => {
        const outcome = await this.tryMove(lanes)
        this.moves -= 1
        this.batches -= batches
        const left = lanes.filter((lane) => !this.endIfDone(lane))
        // One lane can make a batch fail, or fill it. So the batch is split until that lane is alone.
        const size = outcome === "all" ? left.length : Math.ceil(lanes.length / batchParts)
        for (let at = 0; at < left.length; at += size) this.unfinished.push(left.slice(at, at + size))
        this.startMoves()
        if (this.moves === 0) this.onIdle?.()
        if (outcome !== "none") onMoved()
      })
    }
  }

  /**
   * Waits briefly for the running moves, unless the database is closing, and then aborts them.
   */
  async end(closing: AbortSignal): Promise<void> {
    const idle = new AbortController()
    this.onIdle = () => idle.abort(null)
    if (this.moves > 0) await this.options.clock.pause(stopWaitMs, AbortSignal.any([idle.signal, closing]))
    this.givenUp.abort()
  }

  private nextNewLanes(): Array<number> {
    const isBurst = this.queued.size > singleLanesMax
    const count = !isBurst ? 1 : this.batches < batchesMax ? batchLanesMax : 0
    const lanes: Array<number> = []
    for (const lane of this.queued) {
      if (lanes.length === count) break
      lanes.push(lane)
      this.queued.delete(lane)
    }
    return lanes
  }

  private endIfDone(lane: number): boolean {
    const pending = this.pendingOf(lane)
    pending.isActive = pending.fromMs !== Number.POSITIVE_INFINITY
    if (!pending.isActive) pending.moved.resolve()
    this.changed.add(lane)
    return !pending.isActive
  }

  private pendingOf(lane: number): Pending {
    const pending = this.lanes.get(lane)
    if (pending === undefined) throw new Error(`the lane ${lane} has a move, but no due message`)
    return pending
  }

  /**
   * Runs one move, and returns whether all, some or none of the due messages were moved. A batch gets only one short
   * attempt, so that the senders of one lane cannot delay the other lanes.
   */
  private async tryMove(lanes: ReadonlyArray<number>): Promise<"all" | "some" | "none"> {
    const { background, clock, failed, stopped, transaction } = this.options
    while (background.isDeferred() && !stopped.aborted) await clock.pause(deferredMs, stopped)
    const isBatch = lanes.length > 1
    const all = lanes.map((lane) => this.pendingOf(lane))
    const knownMs = (): number => Math.min(...all.map(({ fromMs }) => fromMs))
    try {
      const limits = isBatch ? { attempts: 1, timeoutMs: batchTimeoutMs } : { timeoutMs: moveTimeoutMs }
      const moved = await transaction((tx) => this.move(tx, lanes, knownMs()), {
        ...limits,
        signal: this.givenUp.signal
      })
      const { fromMs, keys, nowMs, restMs } = moved
      this.scanner.forget(keys)
      // Do not advance a lane for which a take has found an earlier message meanwhile.
      for (const pending of all.filter((one) => one.fromMs >= fromMs)) {
        const leftMs = restMs ?? (pending.lastMs > nowMs ? nowMs : Number.POSITIVE_INFINITY)
        pending.fromMs = Math.max(pending.fromMs, leftMs)
      }
      return restMs === undefined ? "all" : "some"
    } catch (error) {
      const hasLost =
        isBatch && error instanceof KvError && ["conflict", "deadline", "undetermined"].includes(error.reason)
      if (hasLost || stopped.aborted) return "none"
      failed("moving the due messages of a group of", error)
      await clock.pause(pauseMs, stopped)
      return "none"
    }
  }

  /**
   * Moves the lanes' messages that were due between `fromMs` and `nowMs`. If there are too many, stops at the due time
   * that it returns as `restMs`.
   */
  private async move(tx: QueueTransaction, lanes: ReadonlyArray<number>, knownMs: number) {
    // No wake-up row is written for the move, because other consumers watch the lanes themselves.
    const rows = new QueueRows(tx, this.options.messages, () => {})
    const nowMs = queueMsOf(await tx.timestamp())
    const fromMs = Math.min(knownMs, ...(await rows.groups.delayedMs(lanes)).map((dueMs) => dueMs ?? knownMs))
    const { keys, restMs } = await this.scanner.find(lanes, fromMs, nowMs)
    const values = await rows.messages.getMany(keys)
    const due = keys.flatMap((key, i): Array<Stored> => (values[i] ? [[key, values[i]]] : []))
    await rows.messages.deleteMany(due.map(([key]) => key))
    await rows.unlink(due)
    await rows.put(due)
    await rows.groups.passDelayed(lanes, fromMs, restMs ?? nowMs, restMs)
    return { fromMs, keys, nowMs, restMs }
  }
}
