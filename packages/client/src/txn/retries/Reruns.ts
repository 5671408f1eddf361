/**
 * Prepares the next attempt of a `transaction` call after a conflict, by acquiring a rerun lock (RerunLock.ts) on the
 * keys that conflicted, which are called lost keys. If that is not enough, the rerun lock also covers all keys that the
 * function writes on each run, or reserves all that it reads (reservedRanges.ts).
 *
 * Transactions that read a range and write into it take turns, also across clients (RerunTurn.ts). A rerun that still
 * loses in its range keeps its position in the client's queue, and runs next with the range reserved. Without the
 * reservation, the first attempts of other clients could overtake it for as long as they keep coming.
 *
 * Transactions that only read the lost key or range do not take turns. They run again at once, and after a second such
 * conflict they share a lock (SharedRerunLock.ts).
 */
import { compareBytes, mapKey, TURN_MS_MAX } from "@reefkv/wire"
import { Deferred, Effect } from "effect"
import { own } from "../../contract/Bytes.ts"
import type { KvError } from "../../contract/KvError.ts"
import type { Range } from "../../contract/keys.ts"
import { isKnownToHave } from "../../servers/abilities.ts"
import { Backoff } from "../../time/backoff.ts"
import type { Call } from "../call/Call.ts"
import type { Run } from "../call/Nesting.ts"
import { timeForWrites } from "../call/TimeLimit.ts"
import { ExpiredRead } from "../contract/txnErrors.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import { type RerunKeys, RerunLock, smallRerunKeysMax, stalledMsMin } from "./RerunLock.ts"
import { RerunTurn } from "./RerunTurn.ts"
import { hasScanned, keysPerRegion, rangesAround } from "./reservedRanges.ts"
import { type SharedNeeds, SharedRerunLock, type SharingParts } from "./SharedRerunLock.ts"
import { isSharedLoss, type Loser, precede, rangesToShare } from "./sharing.ts"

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
 * The longest time for which a function may keep writers out of ranges. After a run that has taken longer, the next
 * run reserves none, because it would lose them before its commit.
 */
const reservedMsMax = 5_000
/** A rerun locks or reserves its reads after this many conflicts on them. A single conflict is common, and rarely repeats. */
const lostReadsMin = 2
/**
 * A rerun with less time left asks for no turn. It could not wait for one slow holder, so it would leave the queue for a
 * lock, and make that holder lose. Then each rerun would pay for both the queue and the lock.
 */
const turnLeftMsMin = 4 * TURN_MS_MAX

/** An attempt that has ended in a conflict. OpenTransaction.ts describes the members. */
export interface LostAttempt extends Run, Loser {
  readonly crowded: Uint8Array | undefined
  readonly winnerTs: bigint | undefined
  readonly lockTs: bigint | undefined
  readonly runMs: number
  readonly rerunLock: RerunLock | undefined
}

interface LostKey {
  readonly key: Uint8Array
  /** True if the rerun may share its lock on the key. See `isSharedLoss`. */
  readonly isShared: boolean
}

export class Reruns {
  rerunLock: RerunLock | undefined
  sharedLock: SharedRerunLock | undefined
  private readonly parts: SharingParts
  private readonly clearLocks: ClearLocks
  private readonly call: Call
  /**
   * The keys that conflicted, oldest first. They are indexed by `mapKey`, or by the scanned range in which the conflict
   * was found.
   */
  private readonly lost = new Map<string, LostKey>()
  private readonly backoff = new Backoff()
  /** The `mapKey` of each key that the last run wrote. */
  private written: ReadonlyArray<string> | undefined
  /** The keys that both of the last two runs wrote. See `RerunKeys`. */
  private repeated: ReadonlyArray<Uint8Array> = []
  /** The number of conflicts on reads that a lock on the key of an earlier conflict would not have prevented. */
  private lostReads = 0
  private reserved: ReadonlyArray<Range> = []
  /** The number of conflicts for which `isSharedLoss` was true. */
  private sharedLosses = 0
  private hasMetReservation = false
  /** True if the function writes into a range in which it has lost, so that its own lock must have the reservation. */
  private changesLostRange = false
  private needsLocks = false
  private hasRunEarly = false
  private longestRunMs = 0

  constructor(parts: SharingParts, clearLocks: ClearLocks, call: Call) {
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
    rerunLock?.turn?.onLost()
    call.contention.readKey = key !== undefined && txn.writes.find(key) === undefined ? key : undefined
    call.contention.readAdvice = undefined
    const afterMs = parts.routing.runner.nowMs() - call.time.startMs
    call.contention.expiry = conflict instanceof ExpiredRead ? { key: conflict.expiredKey, afterMs } : undefined
    if (key === undefined) return
    call.nesting.releaseRerunLocksAt(reservationLock ?? key)
    call.contention.key = key
    this.countWait()
    const isShared = isSharedLoss(call, txn, key)
    if (reservationLock === undefined) this.rememberRepeated(txn, key)
    this.rememberReads(txn, key, isShared)
    // A lock cannot prevent inserts into a range. So after a conflict in a range, all readers of the range lock its
    // start key, whichever key each of them conflicted on.
    // The writers of a reserved range wait for the lock that reserves it.
    this.remember(reservationLock ?? contended ?? key, isShared)
    // Queue for a crowded range also after a loss elsewhere, or each commit behind this one would have to lose in turn.
    if (txn.crowded !== undefined) this.remember(txn.crowded, false)
    // A rerun that is about to take its first locks, with a reservation, needs no further key. Another key would cost it
    // its position in the queue.
    const triesReservation = this.reserved.length > 0 && !this.hasStoreLocks
    if (contended !== undefined && (isShared ? this.sharedLosses > 0 : rerunLock !== undefined) && !triesReservation) {
      this.remember(key, isShared, `range ${mapKey(contended)}`)
    }
    if (isShared) {
      this.sharedLosses++
      this.hasMetReservation ||= reservationLock !== undefined
    }
    const isOtherClient = winnerTs !== undefined && !parts.reruns.isOwn(winnerTs)
    this.needsLocks ||= !isShared && (isOtherClient || rerunLock !== undefined)
    this.needsLocks ||= call.nesting.isInner || this.repeated.length > 0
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
      const isHelpless = conflict.keyHex === undefined || this.hasStoreLocks
      const isLast = call.contention.attempts + 1 >= call.attemptsMax
      const wantedMs = Math.max(holdMsMin, 2 * this.longestRunMs)
      const holdMs = this.reserved.length === 0 ? wantedMs : Math.min(wantedMs, reservedMsMax)
      const { keys, shared } = this.planLocks(txn, holdMs, isLast)
      this.releaseShare()
      if (isHelpless || txn.hasInner || !this.holdsExactly(keys.all)) this.end()
      // Back off if the conflict has no key, or happened despite locks in the stores, because a rerun lock may not
      // prevent the next conflict. Also back off after an inner transaction, so that it can receive its response if the
      // function did not await it.
      // A reserved range needs no backoff, because its readers queue for one lock, and the winner has left that queue.
      const takesTurns = txn.contended !== undefined && this.reserved.length > 0
      if ((isHelpless && !takesTurns) || txn.hasInner) yield* parts.pause(this.backoff, call.time.deadlineMs, givenUp)
      const repeated = call.nesting.checkRerun(txn)
      if (repeated !== undefined) return yield* repeated
      if (keys.all.length > smallRerunKeysMax) yield* this.prepareLargeLock(txn, keys)
      if (keys.all.length > 0) yield* this.awaitPosition(keys, isLast)
      if (keys.all.length === 0 && shared === undefined) return
      // A rerun that will lock takes its turn too. Otherwise it would make the holder of the turn lose, which would then
      // lock as well, and the range would never return to turns.
      if (shared === undefined) yield* this.awaitTurn(txn)
      if (runner.nowMs() >= call.time.deadlineMs) return yield* givenUp()
      const locking = !isLast && this.reliesOnTurn(txn) ? undefined : this.lockInStores(holdMs, shared, isLast)
      if (locking !== undefined) {
        this.countWait()
        const isOtherKey = txn.reservationLock !== undefined || txn.contended !== undefined
        const named = isOtherKey ? this.asWaitFor(conflict, locking) : locking
        yield* parts.until(call.time.deadlineMs, named, () => Effect.fail(givenUp()))
      }
      this.countWait()
      // A rerun lock with many keys gets more time, because releasing it too early wastes all of its lock requests.
      const dueMs = runner.nowMs() + holdMs + timeForWrites(keys.repeated.length, 0)
      this.rerunLock?.limitTo(dueMs)
      this.sharedLock?.limitTo(dueMs)
    })
  }

  onCallEnded(outcome: { readonly hasWritten: boolean }): void {
    const { rerunLock } = this
    if (rerunLock?.isHeld === true && !rerunLock.isLarge) this.parts.reruns.onTurnEnded(rerunLock.keys.all, outcome)
    this.end()
  }

  end(): void {
    this.releaseShare()
    this.rerunLock?.release()
    this.rerunLock = undefined
  }

  private releaseShare(): void {
    this.sharedLock?.release()
    this.sharedLock = undefined
  }

  private get hasStoreLocks(): boolean {
    return this.rerunLock?.lockTs !== undefined || this.sharedLock !== undefined
  }

  /** Divides the keys between the rerun's own lock and one that it shares. */
  private planLocks(
    txn: LostAttempt,
    holdMs: number,
    isLast: boolean
  ): { readonly keys: RerunKeys; readonly shared?: SharedNeeds } {
    const all = [...this.lost.values()]
    const keys = this.rerunKeys(all.filter(({ isShared }) => !isShared))
    const sharedKeys = sortedSet(all.flatMap(({ isShared, key }) => (isShared ? [key] : [])))
    const needsShare = this.sharedLosses >= lostReadsMin || this.hasMetReservation || isLast
    if (sharedKeys.length === 0 || !needsShare) return { keys }
    const ranges = rangesToShare(txn.writes, this.reserved.length > 0 ? txn.recorded?.readSet : undefined, sharedKeys)
    if (ranges === undefined || !(precede(sharedKeys, keys.all) || precede(keys.all, sharedKeys))) {
      this.needsLocks = true
      return { keys: this.rerunKeys(all) }
    }
    // A reader that has lost although it had requested the lock waits until it has it.
    const isPatient = this.sharedLosses > lostReadsMin || this.hasMetReservation || isLast
    return { keys, shared: { ...ranges, keys: sharedKeys, holdMs, isPatient } }
  }

  private awaitPosition(keys: RerunKeys, isLast: boolean): Effect.Effect<void> {
    const rerunLock = this.rerunLock ?? new RerunLock(this.parts, this.clearLocks, this.call, keys)
    this.rerunLock = rerunLock
    // A call runs early only once. Otherwise each caller that writes nothing could cost all others a run.
    const mayRunEarly = !this.hasRunEarly && !isLast && !rerunLock.isLarge
    return Effect.map(rerunLock.awaitPosition({ mayRunEarly }), () => {
      if (rerunLock.isHeld) return
      this.hasRunEarly = true
      this.rerunLock = undefined
    })
  }

  /** Waits for the turn in a range for which the rerun has queued, if the function writes into that range. */
  private awaitTurn({ hasInner, recorded, writes }: LostAttempt): Effect.Effect<void> {
    const { call, parts, rerunLock } = this
    if (rerunLock?.isHeld !== true || rerunLock.isLarge || rerunLock.turn !== undefined) return Effect.void
    // The holder of the turn may be waiting for the outer transaction. And a snapshot from the beginning of the turn
    // would lack the writes of inner transactions.
    if (call.nesting.isInner || hasInner) return Effect.void
    if (call.time.deadlineMs - parts.routing.runner.nowMs() < turnLeftMsMin) return Effect.void
    const key = recorded?.readSet.scansWith(writes.mutations()).find((start) => this.lost.has(`key ${mapKey(start)}`))
    return key !== undefined && RerunTurn.isOffered(parts, key) ? rerunLock.awaitTurn(key) : Effect.void
  }

  /** True if the next run needs no store locks: it is the first rerun in its only lost range, and fits into its turn. */
  private reliesOnTurn(txn: LostAttempt): boolean {
    const { rerunLock } = this
    if (rerunLock?.turn?.start === undefined || txn.rerunLock !== undefined) return false
    return rerunLock.keys.all.length === 1 && this.longestRunMs < TURN_MS_MAX
  }

  /** Takes the locks that the next run needs in the stores. Returns undefined if it needs none. */
  private lockInStores(
    holdMs: number,
    shared: SharedNeeds | undefined,
    isLast: boolean
  ): Effect.Effect<void, KvError> | undefined {
    const { call, parts, rerunLock } = this
    const needsOwn =
      rerunLock?.isHeld === true &&
      (this.needsLocks || isLast || rerunLock.keys.all.some((key) => parts.reruns.isShared(key)))
    const reserved = shared === undefined || this.changesLostRange ? this.reserved : []
    const lockOwn = needsOwn ? rerunLock.lock(holdMs, reserved) : undefined
    if (shared === undefined) return lockOwn
    // The stores' deadlock detector does not see that the two locks belong together. So they are taken in key order,
    // and each is kept only for a limited time while the rerun waits for the other.
    const stalledAtMs = (): number => parts.routing.runner.nowMs() + stalledMsMin
    const share: Effect.Effect<void, KvError> = Effect.suspend(() => {
      rerunLock?.limitTo(stalledAtMs())
      const sharedLock = new SharedRerunLock(parts, this.clearLocks, call, shared)
      this.sharedLock = sharedLock
      return Effect.flatMap(sharedLock.take(), () => {
        // A run without the lock can lose again, and after a last attempt that would fail the call.
        if (isLast && sharedLock.isLeftWithoutLock) {
          sharedLock.release()
          return share
        }
        rerunLock?.keep()
        sharedLock.limitTo(stalledAtMs())
        return Effect.void
      })
    })
    if (lockOwn === undefined) return share
    return precede(shared.keys, rerunLock?.keys.all ?? [])
      ? Effect.andThen(share, lockOwn)
      : Effect.andThen(lockOwn, share)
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
  private rememberReads(txn: LostAttempt, lostKey: Uint8Array, isShared: boolean): void {
    const { contention, isolation } = this.call
    const { routing } = this.parts
    const readSet = txn.recorded?.readSet
    if (isolation !== "serializable" || readSet === undefined) return
    const obstacle = !isKnownToHave(routing, "reservedRanges")
      ? "TiKV cannot reserve what a transaction reads"
      : txn.runMs > reservedMsMax
        ? `Its reads were not reserved, because a run took more than ${reservedMsMax / 1_000} s`
        : undefined
    if (obstacle !== undefined) this.reserved = []
    const { contended, reservationLock } = txn
    // The holder of the reservation has read the range that this transaction reads and extends, so they take turns.
    if (obstacle === undefined && reservationLock !== undefined && hasScanned(readSet, lostKey)) {
      this.reserved = rangesAround(readSet)
      this.changesLostRange = true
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
    if (isNewLoss) this.lostReads++
    this.changesLostRange ||= !isShared
    if (obstacle !== undefined || (this.lostReads < lostReadsMin && !hasQueued)) return
    this.reserved = rangesAround(readSet)
    for (const key of keysPerRegion(routing.cache, this.reserved, lostKey)) this.remember(key, isShared)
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

  private remember(key: Uint8Array, isShared: boolean, name = `key ${mapKey(key)}`): void {
    this.lost.delete(name)
    this.lost.set(name, { key, isShared })
    const [oldest] = this.lost.keys()
    if (oldest !== undefined && this.lost.size > lostKeysMax) this.lost.delete(oldest)
  }

  private rerunKeys(lostKeys: ReadonlyArray<LostKey>): RerunKeys {
    const { repeated } = this
    const lost = sortedSet(lostKeys.map(({ key }) => key))
    return { lost, repeated, all: repeated.length === 0 ? lost : sortedSet([...repeated, ...lost]) }
  }

  private countWait(): void {
    const { contention, time } = this.call
    contention.waitedMs = this.parts.routing.runner.nowMs() - time.startMs
  }
}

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
