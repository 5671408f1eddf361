/** What one call of `transaction` does between a conflict and its next attempt: it gets a turn at the keys where it has lost. */
import { compareBytes, mapKey } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import { Backoff } from "../time/backoff.ts"
import type { Call } from "./Call.ts"
import { isSameValue } from "./checkReads.ts"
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
/** `rememberChanged` reads each key twice. */
const comparedKeysMax = 1_024

export class Reruns {
  turn: Turn | undefined
  private readonly parts: TxnParts
  private readonly clearLocks: ClearLocks
  private readonly call: Call
  /** By `mapKey`, or by the range in which the key was found. The oldest loss is the first. */
  private readonly lost = new Map<string, Uint8Array>()
  private readonly backoff = new Backoff()
  /** What the last run has written, by `mapKey`. */
  private written: ReadonlySet<string> | undefined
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
    // No lock keeps new keys out of a range. Its readers take turns at its start, whichever key each of them has met.
    this.remember(contended ?? key)
    if (contended !== undefined && turn !== undefined) this.remember(key, `range ${mapKey(contended)}`)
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
      if (conflict.keyHex !== undefined) yield* this.rememberChanged(open)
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

  /**
   * A conflict names only one key. If that differs from run to run, as the index entries of a hot row do, a turn at it is of no use.
   * So after a further loss the client looks for the keys that both runs have written, and that others have changed.
   */
  private rememberChanged(open: OpenTransaction): Effect.Effect<void, KvError> {
    return Effect.gen({ self: this }, function* () {
      const written = open.writes.mutations().slice(0, comparedKeysMax)
      const again = written.filter(({ key }) => this.written?.has(mapKey(key)) && !this.lost.has(`key ${mapKey(key)}`))
      this.written = new Set(written.map(({ key }) => mapKey(key)))
      if (again.length === 0 || open.startTs === undefined) return
      const items = again.map(({ key }) => ({ key }))
      const before = yield* open.readsAt(open.startTs).batchGet(items)
      const now = yield* open.readsAt(yield* open.parts.timestamp(open.deadlineMs)).batchGet(items)
      for (const { key } of items) if (!isSameValue(before.get(mapKey(key)), now.get(mapKey(key)))) this.remember(key)
      // A refusal means that the versions of the snapshot are deleted. The next run does not need them.
    }).pipe(Effect.catch((error) => (error.reason === "refused" ? Effect.void : Effect.fail(error))))
  }

  private remember(key: Uint8Array, name = `key ${mapKey(key)}`): void {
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
