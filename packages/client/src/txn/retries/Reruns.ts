/**
 * Prepares the next attempt of a `transaction` call after a conflict, by acquiring a rerun lock (RerunLock.ts) on the
 * keys that conflicted, which are called lost keys. If that is not enough, the rerun lock also covers all keys that the
 * function writes on each run, or reserves all that it reads (reservedRanges.ts).
 *
 * Transactions that read a range and write into it take turns, also across clients. A rerun that loses in its range
 * keeps its position in the client's queue, and runs next with the range reserved. Without the reservation, the first
 * attempts of other clients would overtake it for as long as they keep coming, because they write other keys.
 */
import { compareBytes, keyInRange, mapKey } from "@reefkv/wire"
import { Deferred, Effect } from "effect"
import { own } from "../../contract/Bytes.ts"
import type { KvError } from "../../contract/KvError.ts"
import type { Range } from "../../contract/keys.ts"
import { isKnownToHave } from "../../servers/abilities.ts"
import { Backoff } from "../../time/backoff.ts"
import type { WriteBuffer } from "../buffer/WriteBuffer.ts"
import type { Call } from "../call/Call.ts"
import type { Run } from "../call/Nesting.ts"
import { timeForWrites } from "../call/TimeLimit.ts"
import { ExpiredRead } from "../contract/txnErrors.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import type { ReadSet } from "../reads/ReadSet.ts"
import type { RecordedReads } from "../reads/RecordedReads.ts"
import { type RerunKeys, RerunLock, smallRerunKeysMax } from "./RerunLock.ts"
import type { RetryParts } from "./RetryParts.ts"
import { keysPerRegion, rangesAround } from "./reservedRanges.ts"

/**
 * The number of conflicting keys that are remembered. It is limited because locking each key costs a request. The
 * oldest keys are dropped first.
 */
const lostKeysMax = smallRerunKeysMax
/**
 * If the runs have more written keys in common than this, the rerun lock covers only the keys that conflicted. Other
 * writers would wait too long for so many locks.
 */
export const repeatedKeysMax = 65_536
/**
 * A function may hold its rerun lock for twice the duration of its longest run, and at least for this long. The time is
 * limited because the function may be waiting for a write that is queued behind the lock, and the client cannot
 * distinguish that from slow work.
 */
const holdMsMin = 200
/**
 * How long a large rerun waits for the rollback of the previous run. Each lock that remains from that run would make a
 * whole batch of lock requests fail.
 */
const rollbackWaitMsMax = 1_000
/**
 * The longest time for which a function may keep writers out of ranges. A function that has taken longer reserves none.
 * It could not run three times within the default timeout either.
 */
const reservedMsMax = 5_000
/** A rerun reserves its reads after this many conflicts on them. A single conflict is common, and rarely repeats. */
const lostReadsMin = 2

/** An attempt that has ended in a conflict. OpenTransaction.ts describes the members. */
export interface LostAttempt extends Run {
  readonly writes: WriteBuffer
  readonly conflict: KvError | undefined
  readonly contended: Uint8Array | undefined
  readonly reservationLock: Uint8Array | undefined
  readonly winnerTs: bigint | undefined
  readonly lockTs: bigint | undefined
  readonly runMs: number
  readonly recorded: RecordedReads | undefined
}

export class Reruns {
  rerunLock: RerunLock | undefined
  private readonly parts: RetryParts
  private readonly clearLocks: ClearLocks
  private readonly call: Call
  /**
   * The keys that conflicted, oldest first. They are indexed by `mapKey`, or by the scanned range in which the conflict
   * was found.
   */
  private readonly lost = new Map<string, Uint8Array>()
  private readonly backoff = new Backoff()
  /** The `mapKey` of each key that the last run wrote. */
  private written: ReadonlyArray<string> | undefined
  /** The keys that both of the last two runs wrote. See `RerunKeys`. */
  private repeated: ReadonlyArray<Uint8Array> = []
  /** The number of conflicts on reads that a lock on the key of an earlier conflict would not have prevented. */
  private lostReads = 0
  private reserved: ReadonlyArray<Range> = []
  private needsLocks = false
  private longestRunMs = 0

  constructor(parts: RetryParts, clearLocks: ClearLocks, call: Call) {
    this.parts = parts
    this.clearLocks = clearLocks
    this.call = call
  }

  /** Records a conflict. Call this for each attempt that ends in a conflict. */
  onLost(txn: LostAttempt, conflict: KvError): void {
    const { key } = conflict
    const { contended, reservationLock, runMs, winnerTs } = txn
    const { call, parts, rerunLock } = this
    this.longestRunMs = Math.max(this.longestRunMs, runMs)
    call.contention.readKey = key !== undefined && txn.writes.find(key) === undefined ? key : undefined
    call.contention.readAdvice = undefined
    const afterMs = parts.routing.runner.nowMs() - call.time.startMs
    call.contention.expiry = conflict instanceof ExpiredRead ? { key: conflict.expiredKey, afterMs } : undefined
    if (key === undefined) return
    call.nesting.releaseRerunLocksAt(reservationLock ?? key)
    call.contention.key = key
    this.countWait()
    if (reservationLock === undefined) this.rememberRepeated(txn, key)
    this.rememberReads(txn, key)
    // A lock cannot prevent inserts into a range. So after a conflict in a range, all readers of the range queue for
    // its start key, whichever key each of them conflicted on.
    // The writers of a reserved range queue for the lock that reserves it.
    this.remember(reservationLock ?? contended ?? key)
    // A rerun that is about to take its first locks, with a reservation, needs no further key. Another key would cost it
    // its position in the queue.
    const triesReservation = this.reserved.length > 0 && rerunLock?.lockTs === undefined
    if (contended !== undefined && rerunLock !== undefined && !triesReservation) {
      this.remember(key, `range ${mapKey(contended)}`)
    }
    const isOtherClient = winnerTs !== undefined && !parts.reruns.isOwn(winnerTs)
    this.needsLocks ||= isOtherClient || rerunLock !== undefined || call.nesting.isInner || this.repeated.length > 0
  }

  /** Waits until the function can run again. Fails with `conflict` if the call times out first. */
  next(txn: LostAttempt, conflict: KvError): Effect.Effect<void, KvError> {
    return Effect.gen({ self: this }, function* () {
      const { call, parts } = this
      const { runner } = parts.routing
      const givenUp = (): KvError => {
        this.countWait()
        return call.contention.named(conflict)
      }
      const isHelpless = conflict.keyHex === undefined || this.rerunLock?.lockTs !== undefined
      const keys = this.rerunKeys()
      if (isHelpless || txn.hasInner || !this.holdsExactly(keys.all)) this.end()
      // Back off if the conflict has no key, or happened despite locks in the stores, because a rerun lock may not
      // prevent the next conflict. Also back off after an inner transaction, so that it can receive its response if the
      // function did not await it.
      // A reserved range needs no backoff, because its readers queue for one lock, and the winner has left that queue.
      const takesTurns = txn.contended !== undefined && this.reserved.length > 0
      if ((isHelpless && !takesTurns) || txn.hasInner) yield* parts.pause(this.backoff, call.time.deadlineMs, givenUp)
      const repeated = call.nesting.checkRerun(txn)
      if (repeated !== undefined) return yield* repeated
      if (keys.all.length === 0) return
      if (keys.all.length > smallRerunKeysMax) yield* this.prepareLargeLock(txn, keys)
      const rerunLock = this.rerunLock ?? new RerunLock(parts, this.clearLocks, call, keys)
      this.rerunLock = rerunLock
      yield* rerunLock.awaitPosition()
      if (runner.nowMs() >= call.time.deadlineMs) return yield* givenUp()
      const wantedMs = Math.max(holdMsMin, 2 * this.longestRunMs)
      const holdMs = this.reserved.length === 0 ? wantedMs : Math.min(wantedMs, reservedMsMax)
      const isLast = call.contention.attempts + 1 >= call.attemptsMax
      if (rerunLock.isHeld && (this.needsLocks || isLast || keys.all.some((key) => parts.reruns.isShared(key)))) {
        this.countWait()
        const locking = rerunLock.lock(holdMs, this.reserved)
        const isOtherKey = txn.reservationLock !== undefined || txn.contended !== undefined
        const named = isOtherKey ? this.asWaitFor(conflict, locking) : locking
        yield* parts.until(call.time.deadlineMs, named, () => Effect.fail(givenUp()))
      }
      this.countWait()
      // A rerun lock with many keys gets more time, because releasing it too early wastes all of its lock requests.
      rerunLock.limitTo(runner.nowMs() + holdMs + timeForWrites(keys.repeated.length, 0))
    })
  }

  end(): void {
    this.rerunLock?.release()
    this.rerunLock = undefined
  }

  /**
   * Reports a wait for the lock of a range as a wait for the key of `conflict`. The program may never have used the
   * locked key, so an error must not name it.
   */
  private asWaitFor(conflict: KvError, locking: Effect.Effect<void, KvError>): Effect.Effect<void, KvError> {
    const { contention } = this.call
    const setKey = (): void => {
      contention.key = conflict.key
    }
    return Effect.mapError(Effect.ensuring(locking, Effect.sync(setKey)), (error) =>
      error.code === "contention" ? contention.named(conflict) : error
    )
  }

  /**
   * Returns true if the current rerun lock covers exactly these keys. The next rerun then keeps its queue position, and
   * only adds locks in the stores.
   */
  private holdsExactly(keys: ReadonlyArray<Uint8Array>): boolean {
    const { rerunLock } = this
    if (rerunLock?.isHeld !== true || rerunLock.keys.all.length !== keys.length) return false
    return rerunLock.keys.all.every((key, i) => compareBytes(key, keys[i] as Uint8Array) === 0)
  }

  /**
   * Decides whether the rerun lock should cover all keys that both of the last two runs wrote. A conflict names only
   * one key. If that key differs from run to run, locking it does not help: the transaction writes many busy keys, or
   * the index entries of a hot row. The next run can then conflict on any of its keys, even on a key that no other
   * writer has changed so far.
   */
  private rememberRepeated({ conflict, writes }: LostAttempt, lostKey: Uint8Array): void {
    const { attemptsMax, contention } = this.call
    const hasEndedEarly = conflict !== undefined
    if (hasEndedEarly && this.repeated.length > 0) return
    const { written } = this
    this.written = writes.ids()
    if (written === undefined) return
    // Ignore a conflict on a key that was only read, because locking the written keys would not prevent it.
    const isNewLoss = !this.lost.has(`key ${mapKey(lostKey)}`) && (hasEndedEarly || writes.find(lostKey) !== undefined)
    if (!isNewLoss && this.repeated.length === 0 && contention.attempts + 1 < attemptsMax) return
    const before = new Set(written)
    const again = writes.mutations().filter(({ key }) => before.has(mapKey(key)))
    const isTooMany = again.length > repeatedKeysMax
    // Copy the keys. A mutation's key is a view into a block, and would keep the values of the failed run in memory.
    this.repeated = isTooMany ? [] : again.map(({ key }) => own(key))
    contention.advice = isTooMany
      ? `Each run writes the same ${again.length} keys, but a transaction can lock at most ${repeatedKeysMax} keys before it runs again. Split it into smaller transactions`
      : undefined
  }

  /** Decides whether the rerun lock should also cover all that the last run has read (reservedRanges.ts). */
  private rememberReads(txn: LostAttempt, lostKey: Uint8Array): void {
    const { contention, isolation } = this.call
    const { routing } = this.parts
    const readSet = txn.recorded?.readSet
    if (isolation !== "serializable" || readSet === undefined) return
    const obstacle = !isKnownToHave(routing, "reservedRanges")
      ? "TiKV cannot reserve what a transaction reads"
      : this.longestRunMs > reservedMsMax
        ? `Its reads were not reserved, because a run took more than ${reservedMsMax / 1_000} s`
        : undefined
    if (obstacle !== undefined) this.reserved = []
    const { contended, reservationLock } = txn
    // The holder of the reservation has read the range that this transaction reads and extends, so they take turns.
    if (obstacle === undefined && reservationLock !== undefined && hasScanned(readSet, lostKey)) {
      this.reserved = rangesAround(readSet)
    }
    const isRange = contended !== undefined
    if (contention.readKey === undefined || !(isRange || readSet.has(lostKey))) return
    contention.readAdvice = adviceOnRead(
      !readSet.keys.has(mapKey(lostKey)),
      obstacle ?? (this.reserved.length > 0 ? notKeptOut : undefined)
    )
    const isNewLoss = isRange || !this.lost.has(`key ${mapKey(lostKey)}`)
    // A call that has given way to the reruns of a range has lost there once already.
    const hasQueued = isRange && this.lost.has(`key ${mapKey(contended)}`)
    if (obstacle !== undefined || !isNewLoss || (++this.lostReads < lostReadsMin && !hasQueued)) return
    this.reserved = rangesAround(readSet)
    for (const key of keysPerRegion(routing.cache, this.reserved, lostKey)) this.remember(key)
  }

  /**
   * Extends a default timeout by the time needed for the failed runs and for locking. Then waits for the rollback of
   * the last run.
   */
  private prepareLargeLock({ lockTs }: LostAttempt, keys: RerunKeys): Effect.Effect<unknown> {
    const { call, parts } = this
    call.time.allowFor(3 * (this.written?.length ?? 0) + keys.all.length, 0)
    const rollback = lockTs === undefined ? undefined : parts.finishing.get(lockTs)
    if (rollback === undefined) return Effect.void
    // Limit the wait, because the rollback may be stuck on a region that the next run does not need.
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

const hasScanned = ({ counts, ranges }: ReadSet, key: Uint8Array): boolean =>
  [...ranges, ...counts.values()].some(({ range }) => keyInRange(key, range.start, range.end))

const notKeptOut =
  "Reserving its reads did not keep the writers out. That needs the right to write those keys, and a function that does not wait for such a write"

/** Explains a conflict on a key that was only read. `whyLost` says why no reservation has prevented it. */
const adviceOnRead = (isRange: boolean, whyLost: string | undefined): string =>
  [
    isRange
      ? "Other transactions write there, in a range that this transaction lists, searches or counts"
      : "Other transactions write that key, which this transaction only reads",
    ...(whyLost === undefined ? [] : [whyLost]),
    'Read less or shorten the function. If a result may be outdated at the commit, read it outside the transaction, or pass isolation: "snapshot"'
  ].join(". ")

const sortedSet = (keys: ReadonlyArray<Uint8Array>): ReadonlyArray<Uint8Array> =>
  [...new Map(keys.map((key) => [mapKey(key), key])).values()].sort(compareBytes)
