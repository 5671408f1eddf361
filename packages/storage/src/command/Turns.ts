/**
 * Lets the updates of one key take turns, so that they do not conflict. A read that announces a write waits here until
 * the key's previous transaction has ended. Only then does it take its timestamp, so it sees that transaction's commit.
 *
 * Invariant: a turn decides only when a read runs. No commit relies on it, so it is never written or replicated, and may
 * end at any moment. The next reader sees only applied data.
 */
import { Effect } from "effect"
import type { Fork } from "../region/SlicedReads.ts"

/** A turn ends after this time, because its client may be slow or dead. */
const turnMsMax = 200
/** A read runs without a turn after about this time. */
const waitMsMax = 1_000

/** Runs a read. If it is offered the turn, it returns the start timestamp of its transaction, or 0n to decline. */
type Read = (isOffered: boolean) => bigint

interface Turn {
  readonly key: string
  startTs: bigint
  endsMs: number
  readonly waiting: Array<{ readonly read: Read; readonly endsMs: number }>
}

export class Turns {
  private readonly byKey = new Map<string, Turn>()
  /** In the order in which the turns began, and so also in the order of their `endsMs`. */
  private readonly byStart = new Map<bigint, Turn>()
  private waiting = 0
  private isWatching = false
  private readonly fork: Fork
  private readonly waitingMax: number
  private readonly monotonicMs: () => number

  constructor(fork: Fork, waitingMax: number, monotonicMs: () => number) {
    this.fork = fork
    this.waitingMax = waitingMax
    this.monotonicMs = monotonicMs
  }

  get isEmpty(): boolean {
    return this.byStart.size === 0
  }

  /** Calls `read` exactly once, now or later. */
  take(key: string, read: Read): void {
    const turn = this.byKey.get(key)
    if (turn === undefined) this.offer({ key, startTs: 0n, endsMs: 0, waiting: [] }, read)
    else if (this.waiting >= this.waitingMax) read(false)
    else {
      this.waiting++
      turn.waiting.push({ read, endsMs: this.monotonicMs() + waitMsMax })
    }
  }

  /** Passes the turn of this transaction on, if it has one. */
  end(startTs: bigint): void {
    const turn = this.byStart.get(startTs)
    if (turn === undefined) return
    this.byStart.delete(startTs)
    for (let next = turn.waiting.shift(); next !== undefined; next = turn.waiting.shift()) {
      this.waiting--
      if (next.endsMs <= this.monotonicMs()) next.read(false)
      else if (this.offer(turn, next.read)) return
    }
    this.byKey.delete(turn.key)
  }

  private offer(turn: Turn, read: Read): boolean {
    turn.startTs = read(true)
    if (turn.startTs === 0n) return false
    turn.endsMs = this.monotonicMs() + turnMsMax
    this.byKey.set(turn.key, turn)
    this.byStart.set(turn.startTs, turn)
    this.watch()
    return true
  }

  /** One timer ends all overdue turns. It runs only while there are turns. */
  private watch(): void {
    if (this.isWatching || this.isEmpty) return
    this.isWatching = true
    const endOverdue = Effect.sync(() => {
      const nowMs = this.monotonicMs()
      for (const [startTs, { endsMs }] of this.byStart) {
        if (endsMs > nowMs) break
        this.end(startTs)
      }
      this.isWatching = false
      this.watch()
    })
    this.fork(Effect.andThen(Effect.sleep(turnMsMax / 2), endOverdue))
  }
}
