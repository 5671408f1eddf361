/**
 * What one call of `transaction` does between a conflict and its next attempt: it acquires a rerun lock on the keys where it has
 * lost. If that is not enough, the rerun lock also covers all keys that the function writes on each run.
 */
import { compareBytes, mapKey } from "@reefkv/wire"
import { Deferred, Effect } from "effect"
import { own } from "../contract/Bytes.ts"
import type { KvError } from "../contract/KvError.ts"
import { Backoff } from "../time/backoff.ts"
import type { Call } from "./Call.ts"
import type { ClearLocks } from "./clearLocks.ts"
import type { OpenTransaction } from "./OpenTransaction.ts"
import { type RerunKeys, RerunLock, smallRerunKeysMax } from "./RerunLock.ts"
import { timeForWrites } from "./TimeLimit.ts"
import type { TxnParts } from "./TxnParts.ts"

/** Each lock at a lost key costs a request. Beyond this number, the oldest losses are forgotten. */
const lostKeysMax = smallRerunKeysMax
/** If the runs have more keys in common, the rerun lock covers only the lost keys. Other writers would wait too long for so many locks. */
export const repeatedKeysMax = 65_536
/**
 * A function holds its rerun lock for twice the time of its longest run, and at least for this long. It may be waiting for a write
 * that is behind it, and the client cannot tell that from slow work.
 */
export const holdMsMin = 200
/** Each lock that the last run has left would refuse a batch of a large rerun lock. The rerun waits this long for their removal. */
const rollbackWaitMsMax = 1_000

export class Reruns {
  rerunLock: RerunLock | undefined
  private readonly parts: TxnParts
  private readonly clearLocks: ClearLocks
  private readonly call: Call
  /** By `mapKey`, or by the range in which the key was found. The oldest loss is the first. */
  private readonly lost = new Map<string, Uint8Array>()
  private readonly backoff = new Backoff()
  /** What the last run has written, by `mapKey`. */
  private written: ReadonlyArray<string> | undefined
  /** See `RerunKeys`. */
  private repeated: ReadonlyArray<Uint8Array> = []
  private needsLocks = false
  private longestRunMs = 0

  constructor(parts: TxnParts, clearLocks: ClearLocks, call: Call) {
    this.parts = parts
    this.clearLocks = clearLocks
    this.call = call
  }

  /** Call it for each attempt that has a conflict. */
  onLost(open: OpenTransaction, { key }: KvError): void {
    const { contended, runMs, winnerTs } = open
    const { call, parts, rerunLock } = this
    this.longestRunMs = Math.max(this.longestRunMs, runMs)
    call.contention.readKey = key !== undefined && open.writes.find(key) === undefined ? key : undefined
    if (key === undefined) return
    call.nesting.releaseRerunLocksAt(key)
    call.contention.key = key
    this.countWait()
    this.rememberRepeated(open, key)
    // No lock keeps new keys out of a range. Its readers queue at its start key, whichever key each of them has met.
    this.remember(contended ?? key)
    if (contended !== undefined && rerunLock !== undefined) this.remember(key, `range ${mapKey(contended)}`)
    const isOtherClient = winnerTs !== undefined && !parts.reruns.isOwn(winnerTs)
    this.needsLocks ||= isOtherClient || rerunLock !== undefined || call.nesting.isInner || this.repeated.length > 0
  }

  /** Waits until the function can run again. Fails with `conflict` if the call times out first. */
  next(open: OpenTransaction, conflict: KvError): Effect.Effect<void, KvError> {
    return Effect.gen({ self: this }, function* () {
      const { call, parts } = this
      const { runner } = parts.routing
      const givenUp = (): KvError => {
        this.countWait()
        return call.contention.named(conflict)
      }
      const isHelpless = conflict.keyHex === undefined || this.rerunLock?.lockTs !== undefined
      const keys = this.rerunKeys()
      if (isHelpless || open.hasInner || !this.holdsExactly(keys.all)) this.end()
      // A rerun lock has not prevented this conflict, so it may not prevent the next one.
      // The pause also lets an inner transaction that the function has not awaited receive its answer.
      if (isHelpless || open.hasInner) yield* parts.pause(this.backoff, call.time.deadlineMs, givenUp)
      const repeated = call.nesting.checkRerun(open)
      if (repeated !== undefined) return yield* repeated
      if (keys.all.length === 0) return
      if (keys.all.length > smallRerunKeysMax) yield* this.prepareLargeLock(open, keys)
      if (!this.holdsExactly(keys.all)) this.end()
      const rerunLock = this.rerunLock ?? new RerunLock(parts, this.clearLocks, call, keys)
      this.rerunLock = rerunLock
      yield* rerunLock.awaitPosition()
      if (runner.nowMs() >= call.time.deadlineMs) return yield* givenUp()
      const holdMs = Math.max(holdMsMin, 2 * this.longestRunMs)
      const isLast = call.contention.attempts + 1 >= call.attemptsMax
      if (rerunLock.isHeld && (this.needsLocks || isLast || keys.all.some((key) => parts.reruns.isShared(key)))) {
        this.countWait()
        yield* parts.until(call.time.deadlineMs, rerunLock.lock(holdMs), () => Effect.fail(givenUp()))
      }
      this.countWait()
      // A rerun lock that is released too early wastes all its store locks, so one with many keys gets more time.
      rerunLock.limitTo(runner.nowMs() + holdMs + timeForWrites(keys.repeated.length, 0))
    })
  }

  end(): void {
    this.rerunLock?.release()
    this.rerunLock = undefined
  }

  /** A rerun that has lost to another client adds store locks to its rerun lock, instead of queueing again. */
  private holdsExactly(keys: ReadonlyArray<Uint8Array>): boolean {
    const { rerunLock } = this
    if (rerunLock?.isHeld !== true || rerunLock.keys.all.length !== keys.length) return false
    return rerunLock.keys.all.every((key, i) => compareBytes(key, keys[i] as Uint8Array) === 0)
  }

  /**
   * A conflict names only one key. If that differs from run to run, locking it is of no use: the transaction writes many busy keys,
   * or the index entries of a hot row. The next run can lose at any of its keys, also at one that no other writer has changed so
   * far. So the rerun lock covers all keys that the last two runs have both written.
   */
  private rememberRepeated({ conflict, writes }: OpenTransaction, lostKey: Uint8Array): void {
    const { attemptsMax, contention } = this.call
    const hasEndedEarly = conflict !== undefined
    if (hasEndedEarly && this.repeated.length > 0) return
    const { written } = this
    this.written = writes.ids()
    if (written === undefined) return
    // Locks on the writes do not prevent the conflict of a key that was only read.
    const isNewLoss = !this.lost.has(`key ${mapKey(lostKey)}`) && (hasEndedEarly || writes.find(lostKey) !== undefined)
    if (!isNewLoss && this.repeated.length === 0 && contention.attempts + 1 < attemptsMax) return
    const before = new Set(written)
    const again = writes.mutations().filter(({ key }) => before.has(mapKey(key)))
    const isTooMany = again.length > repeatedKeysMax
    // A key of a mutation is a view, which would keep the values of the lost run in memory.
    this.repeated = isTooMany ? [] : again.map(({ key }) => own(key))
    contention.advice = isTooMany
      ? `Each run writes the same ${again.length} keys, but a transaction can lock at most ${repeatedKeysMax} keys before it runs again. Split it into smaller transactions`
      : undefined
  }

  /** Extends a default timeout by the time for the lost runs and the locks, and waits until the locks of the last run are removed. */
  private prepareLargeLock({ lockTs }: OpenTransaction, keys: RerunKeys): Effect.Effect<unknown> {
    const { call, parts } = this
    call.time.allowFor(3 * (this.written?.length ?? 0) + keys.all.length, 0)
    const rollback = lockTs === undefined ? undefined : parts.finishing.get(lockTs)
    if (rollback === undefined) return Effect.void
    // The rollback may wait for a region that the next run does not need.
    const untilMs = Math.min(call.time.deadlineMs, parts.routing.runner.nowMs() + rollbackWaitMsMax)
    return parts.until(untilMs, Deferred.await(rollback), () => Effect.succeed(false))
  }

  private remember(key: Uint8Array, name = `key ${mapKey(key)}`): void {
    this.lost.delete(name)
    this.lost.set(name, key)
    const [oldest] = this.lost.keys()
    if (oldest !== undefined && this.lost.size > lostKeysMax) this.lost.delete(oldest)
  }

  private rerunKeys(): RerunKeys {
    const { repeated } = this
    const lost = sortedSet([...this.lost.values()])
    return { lost, repeated, all: repeated.length === 0 ? lost : sortedSet([...repeated, ...lost]) }
  }

  private countWait(): void {
    const { contention, time } = this.call
    contention.waitedMs = this.parts.routing.runner.nowMs() - time.startMs
  }
}

const sortedSet = (keys: ReadonlyArray<Uint8Array>): ReadonlyArray<Uint8Array> =>
  [...new Map(keys.map((key) => [mapKey(key), key])).values()].sort(compareBytes)
