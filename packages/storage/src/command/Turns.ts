/**
 * The queues in which the updates of one key take turns, so that they do not conflict. runner/TurnCalls.ts maps requests
 * to them.
 *
 *   waiting ─▶ begun: the read is prepared ─▶ started: the client has its timestamp ─▶ ended: the next waiter begins
 *      └▶ out of time, or over a bound: the read runs without a turn
 *
 * Invariant: a turn decides only when a read runs. No commit relies on it, so it is never written or replicated, and may
 * end at any moment.
 *
 * The only timer runs while reads wait. An overdue turn without waiters stays until its key or its memory is needed.
 */
import { mapKey, type RegionId, TURN_MS_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import type { Fork } from "../region/SlicedReads.ts"

/** The most keys that have a turn at once. Reads of further keys run without one. */
export const turnsMax = 16_384
/** While reads wait, their time limits and those of the turns before them are checked at this interval. */
export const checkEveryMs = 25

/** The stream or socket of a client. */
export interface Connection {
  readonly isClosed: boolean
}

/** A read that asks for a turn. Exactly one of its callbacks is called, once. */
export interface Waiter {
  readonly connection: Connection | undefined
  /** The end of its wait, on the monotonic clock. */
  readonly endsMs: number
  readonly sinceMs: number
  /** If the transaction with this start timestamp has the key's turn, the waiter takes it over. */
  readonly keptTurnTs: bigint
  /** Its wait ends earlier if the queue has not advanced for this long. */
  readonly stallMs: number
  /** The turn is the waiter's, and does not expire before `renew` or `start`. */
  onTurn(turn: Turn): void
  onNoTurn(): void
  /** The region has changed or the store is stopping, so the queue no longer exists. */
  onDissolved(): void
}

export interface Turn {
  readonly queue: Queue
  readonly connection: Connection | undefined
  /** 0n until the turn has started. */
  startTs: bigint
  endsMs: number
}

interface Queue {
  readonly key: Uint8Array
  /** The `mapKey` of the key. */
  readonly name: string
  readonly regionId: RegionId
  /** Undefined only while the turn is passed on, and after the queue was removed. */
  turn: Turn | undefined
  waiters: Array<Waiter>
  isPassing: boolean
  /** When the queue was created, or a holder has last ended its turn itself. */
  advancedMs: number
}

export class Turns {
  /** The number of reads that wait. */
  waiting = 0
  private readonly queues = new Map<string, Queue>()
  private readonly started = new Map<bigint, Turn>()
  /** The queues that have had waiters since the last check. */
  private readonly contended = new Set<Queue>()
  private isChecking = false
  private nextSweepMs = 0
  private readonly fork: Fork
  private readonly waitingMax: number
  private readonly monotonicMs: () => number

  constructor(fork: Fork, waitingMax: number, monotonicMs: () => number) {
    this.fork = fork
    this.waitingMax = waitingMax
    this.monotonicMs = monotonicMs
  }

  get isEmpty(): boolean {
    return this.queues.size === 0
  }

  /** Returns the turn of the transaction with this start timestamp, if it has one. */
  of(startTs: bigint): Turn | undefined {
    return this.started.get(startTs)
  }

  /** Returns true if the waiter has to wait. Otherwise one of its callbacks has been called. */
  take(key: Uint8Array, regionId: RegionId, waiter: Waiter): boolean {
    const name = mapKey(key)
    const earlier = this.queues.get(name)
    if (earlier !== undefined) this.endIfOverdue(earlier)
    const queue = this.queues.get(name)
    if (queue !== undefined && this.of(waiter.keptTurnTs)?.queue === queue) {
      this.started.delete(waiter.keptTurnTs)
      this.begin(queue, waiter)
    } else if (queue === undefined ? !this.makeRoom() : this.waiting >= this.waitingMax) waiter.onNoTurn()
    else if (queue === undefined) {
      // Copy the key, because it is a view into a request that the queue may outlive.
      const created: Queue = {
        key: new Uint8Array(key),
        name,
        regionId,
        turn: undefined,
        waiters: [],
        isPassing: false,
        advancedMs: this.monotonicMs()
      }
      this.queues.set(name, created)
      this.begin(created, waiter)
    } else {
      this.waiting++
      queue.waiters.push(waiter)
      this.contended.add(queue)
      this.checkLater()
      return true
    }
    return false
  }

  /** Names the turn's transaction. Returns false if the turn has ended meanwhile. */
  start(turn: Turn, startTs: bigint): boolean {
    if (turn.queue.turn !== turn) return false
    turn.startTs = startTs
    this.started.set(startTs, turn)
    this.renew(turn)
    return true
  }

  /** Keeps the turn from expiring until `renew`, because the store and not the client has the next step. */
  hold(turn: Turn): void {
    turn.endsMs = Number.POSITIVE_INFINITY
  }

  renew(turn: Turn): void {
    turn.endsMs = this.monotonicMs() + TURN_MS_MAX
  }

  /** Ends a turn that its holder no longer needs. Unlike an expiry, that shows the waiters that the queue advances. */
  finish(turn: Turn): void {
    turn.queue.advancedMs = this.monotonicMs()
    this.end(turn)
  }

  /** Passes the turn on, unless it has already ended. */
  end(turn: Turn): void {
    const { queue } = turn
    if (queue.turn !== turn) return
    queue.turn = undefined
    this.started.delete(turn.startTs)
    // A waiter can end its turn within `onTurn`. The loop below then continues, so that the stack does not grow.
    if (queue.isPassing) return
    queue.isPassing = true
    while (queue.turn === undefined) {
      const next = queue.waiters.shift()
      if (next === undefined) break
      this.waiting--
      if (isGone(next, this.monotonicMs())) next.onNoTurn()
      else this.begin(queue, next)
    }
    queue.isPassing = false
    if (queue.turn === undefined && this.queues.get(queue.name) === queue) this.queues.delete(queue.name)
  }

  /** Ends the turns and the waits of some regions, or of all. */
  dissolve(regionIds?: ReadonlySet<RegionId>): void {
    const waiters: Array<Waiter> = []
    for (const queue of this.queues.values()) {
      if (regionIds?.has(queue.regionId) === false) continue
      this.queues.delete(queue.name)
      this.started.delete(queue.turn?.startTs ?? 0n)
      queue.turn = undefined
      for (const waiter of queue.waiters.splice(0)) waiters.push(waiter)
    }
    this.waiting -= waiters.length
    for (const waiter of waiters) waiter.onDissolved()
  }

  private begin(queue: Queue, waiter: Waiter): void {
    queue.turn = { queue, connection: waiter.connection, startTs: 0n, endsMs: Number.POSITIVE_INFINITY }
    waiter.onTurn(queue.turn)
  }

  private makeRoom(): boolean {
    if (this.queues.size >= turnsMax && this.monotonicMs() >= this.nextSweepMs) {
      this.nextSweepMs = this.monotonicMs() + TURN_MS_MAX
      for (const queue of this.queues.values()) this.endIfOverdue(queue)
    }
    return this.queues.size < turnsMax
  }

  private endIfOverdue(queue: Queue): void {
    const { turn } = queue
    if (turn === undefined || turn.endsMs === Number.POSITIVE_INFINITY || !isGone(turn, this.monotonicMs())) return
    // A client that has let one turn expire is probably frozen, and each of its waiters would stall the key again.
    const { connection } = turn
    if (connection !== undefined) this.dismiss(queue, (waiter) => waiter.connection === connection)
    this.end(turn)
  }

  private dismiss(queue: Queue, isDismissed: (waiter: Waiter) => boolean): void {
    const dismissed = queue.waiters.filter(isDismissed)
    if (dismissed.length === 0) return
    queue.waiters = queue.waiters.filter((waiter) => !isDismissed(waiter))
    this.waiting -= dismissed.length
    for (const waiter of dismissed) waiter.onNoTurn()
  }

  private checkLater(): void {
    if (this.isChecking || this.contended.size === 0) return
    this.isChecking = true
    this.fork(Effect.map(Effect.sleep(checkEveryMs), () => this.check()))
  }

  private check(): void {
    const nowMs = this.monotonicMs()
    for (const queue of this.contended) {
      const isStalled = ({ sinceMs, stallMs }: Waiter) => nowMs >= Math.max(sinceMs, queue.advancedMs) + stallMs
      this.dismiss(queue, (waiter) => isGone(waiter, nowMs) || isStalled(waiter))
      if (queue.waiters.length > 0) this.endIfOverdue(queue)
      if (queue.waiters.length === 0) this.contended.delete(queue)
    }
    this.isChecking = false
    this.checkLater()
  }
}

const isGone = ({ connection, endsMs }: Waiter | Turn, nowMs: number): boolean =>
  nowMs >= endsMs || connection?.isClosed === true
