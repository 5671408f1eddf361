/** What one call of `transaction` does between a conflict and its next attempt: it gets a turn at the keys where it has lost. */
import { compareBytes, mapKey } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import { Backoff } from "../time/backoff.ts"
import type { Call } from "./Call.ts"
import { changedKeys, writtenKeys } from "./changedKeys.ts"
import type { ClearLocks } from "./clearLocks.ts"
import type { OpenTransaction } from "./OpenTransaction.ts"
import { Turn } from "./Turn.ts"
import type { TxnParts } from "./TxnParts.ts"

/** Each lock costs a request. Beyond this number, the oldest losses are forgotten. */
export const lostKeysMax = 16
/**
 * A function keeps its turn for twice the time of its longest run, and at least for this long. It may be waiting for a write that is
 * behind it, and the client cannot tell that from slow work.
 */
export const turnMsMin = 200

export class Reruns {
  turn: Turn | undefined
  private readonly parts: TxnParts
  private readonly clearLocks: ClearLocks
  private readonly call: Call
  /** By `mapKey`, or by the range in which the key was found. The oldest loss is the first. */
  private readonly lost = new Map<string, Uint8Array>()
  private readonly backoff = new Backoff()
  /** What the last run has written. */
  private written: ReadonlyArray<Uint8Array> | undefined
  private needsLocks = false
  private longestRunMs = 0

  constructor(parts: TxnParts, clearLocks: ClearLocks, call: Call) {
    this.parts = parts
    this.clearLocks = clearLocks
    this.call = call
  }

  /** Call it for each attempt that has a conflict. */
  onLost({ contended, runMs, winnerTs }: OpenTransaction, { key }: KvError): void {
    const { call, parts, turn } = this
    this.longestRunMs = Math.max(this.longestRunMs, runMs)
    if (key === undefined) return
    call.nesting.endTurnsAt(key)
    call.contention.key = key
    this.countWait()
    if (contended === undefined) this.remember(`key ${mapKey(key)}`, key)
    else {
      // No lock keeps new keys out of a range. Its readers take turns at its start, whichever key each of them has met.
      this.remember(`key ${mapKey(contended)}`, contended)
      if (turn !== undefined) this.remember(`range ${mapKey(contended)}`, key)
    }
    const isOtherClient = winnerTs !== undefined && !parts.reruns.isOwn(winnerTs)
    this.needsLocks ||= isOtherClient || turn !== undefined || call.nesting.isInner
  }

  /** Waits until the function can run again. Fails with `conflict` if the time is over before. */
  next(open: OpenTransaction, conflict: KvError): Effect.Effect<void, KvError> {
    return Effect.gen({ self: this }, function* () {
      const { call, parts } = this
      const { runner } = parts.routing
      const givenUp = (): KvError => {
        this.countWait()
        return call.contention.named(conflict)
      }
      const isHelpless = conflict.keyHex === undefined || this.turn?.lockTs !== undefined
      if (isHelpless || open.hasInner || (this.turn !== undefined && !this.hasTurnAt(this.lostKeys()))) this.end()
      // A turn has not prevented this conflict, so it may not prevent the next one.
      // The pause also lets an inner transaction that the function has not awaited receive its answer.
      if (isHelpless || open.hasInner) yield* parts.pause(this.backoff, call.time.deadlineMs, givenUp)
      const repeated = call.nesting.checkRerun(open)
      if (repeated !== undefined) return yield* repeated
      const again = conflict.keyHex === undefined ? [] : this.writtenAgain(open)
      if (again.length > 0) for (const key of yield* changedKeys(open, again)) this.remember(`key ${mapKey(key)}`, key)
      const keys = this.lostKeys()
      if (keys.length === 0) return
      if (!this.hasTurnAt(keys)) this.end()
      const turn = this.turn ?? new Turn(parts, this.clearLocks, call, keys)
      this.turn = turn
      yield* turn.awaitPlace()
      if (runner.nowMs() >= call.time.deadlineMs) return yield* givenUp()
      const turnMs = Math.max(turnMsMin, 2 * this.longestRunMs)
      const isLast = call.contention.attempts + 1 >= call.attemptsMax
      if (turn.isHeld && (this.needsLocks || isLast || keys.some((key) => parts.reruns.isShared(key)))) {
        this.countWait()
        yield* parts.until(call.time.deadlineMs, turn.lock(turnMs), () => Effect.fail(givenUp()))
      }
      this.countWait()
      turn.limitTo(runner.nowMs() + turnMs)
    })
  }

  end(): void {
    this.turn?.release()
    this.turn = undefined
  }

  /** A rerun that has lost to another client adds the locks to its turn, instead of queueing again. */
  private hasTurnAt(keys: ReadonlyArray<Uint8Array>): boolean {
    const { turn } = this
    if (turn?.isHeld !== true || turn.keys.length !== keys.length) return false
    return turn.keys.every((key, i) => compareBytes(key, keys[i] as Uint8Array) === 0)
  }

  /** The keys that this run and the one before have written, apart from those that are known as lost. */
  private writtenAgain(open: OpenTransaction): ReadonlyArray<Uint8Array> {
    const before = this.written
    this.written = writtenKeys(open)
    if (before === undefined) return []
    const ids = new Set(before.map((key) => mapKey(key)))
    return this.written.filter((key) => ids.has(mapKey(key)) && !this.lost.has(`key ${mapKey(key)}`))
  }

  private remember(name: string, key: Uint8Array): void {
    this.lost.delete(name)
    this.lost.set(name, key)
    const [oldest] = this.lost.keys()
    if (oldest !== undefined && this.lost.size > lostKeysMax) this.lost.delete(oldest)
  }

  private lostKeys(): ReadonlyArray<Uint8Array> {
    return [...new Map([...this.lost.values()].map((key) => [mapKey(key), key])).values()].sort(compareBytes)
  }

  private countWait(): void {
    const { contention, time } = this.call
    contention.waitedMs = this.parts.routing.runner.nowMs() - time.startMs
  }
}
