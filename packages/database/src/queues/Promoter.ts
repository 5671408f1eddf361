/**
 * Moves the delayed and postponed messages of groups to the end of their lanes when they are due. A move writes the lane's tail, so it
 * can wait for the group's senders. Therefore each lane has a transaction of its own, and the take does not wait for it. Only when many
 * lanes are due at once do they first try a shared transaction, which costs much less.
 *
 * The take reports each due message that it finds. Until that message is moved, the take reads its lane only up to the position that
 * the message will get. For example, with a message that is due at 200:
 *
 *    lane before the move:  sent at 100 │ sent at 300                  only the first one can be taken
 *    lane after the move:   sent at 100, due at 200, sent at 300
 */
import { queueMsOf } from "@reefkv/format/internal"
import { deferredMs } from "../common/Background.ts"
import { KvError } from "../common/errors.ts"
import type { Heads } from "./Heads.ts"
import type { Holder } from "./JobLease.ts"
import { PromotionScanner } from "./PromotionScanner.ts"
import type { QueueHost } from "./QueueHost.ts"
import { QueueRows, type Stored } from "./QueueRows.ts"
import type { QueueTransaction } from "./queue.ts"

/** The most transactions at a time. */
const movesMax = 256
/** With more new lanes than this, they are moved in batches. */
const singleLanesMax = 8
const batchLanesMax = 256
const batchesMax = 2
/** A batch that has failed is split into so many. */
const batchParts = 16
const batchTimeoutMs = 3_000
/** With so many lanes that wait for a move, the consumer reads no further promotions. */
const lanesMax = 65_536
/** Longer than the default timeout of the senders that a move queues behind. */
const moveTimeoutMs = 60_000
/** How long a consumer that stops waits for its moves. Another consumer repeats one that is given up. */
const stopWaitMs = 2_000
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
  /** The lanes that wait for their first transaction, in the order in which they get one. */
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
  }

  /** Call it before each take. */
  settle(heads: Heads): void {
    this.added.clear()
    if (this.changed.size === 0) return
    for (const lane of this.changed) {
      const pending = this.lanes.get(lane)
      if (pending?.isActive === false) this.lanes.delete(lane)
      else if (pending !== undefined) pending.limitMs = pending.fromMs
      // The lane's front leads to the messages that were put before the head.
      heads.add(heads.headOf(lane))
    }
    this.changed.clear()
    if (this.lanes.size === 0) this.scanner.forget()
  }

  /** Call it after each take. */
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

  /** Call it after the last take. It lets the running moves end, unless the database is closing. */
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

  /** Returns how many of the due messages it has moved. A batch has one short attempt, so that it waits for no lane's senders. */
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
      // A take may have found an earlier message meanwhile.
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

  /** Moves the lanes' messages that were due from `fromMs` to `nowMs`, or only up to `restMs` if they are too many. */
  private async move(tx: QueueTransaction, lanes: ReadonlyArray<number>, knownMs: number) {
    // Other consumers watch the lanes, so no row has to tell them of the move.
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
