/**
 * The pessimistic locks that a transaction's function (its body) takes in one attempt, with `getForUpdate` and `lock`.
 * The first locked key becomes the primary key.
 *
 * The body can start several calls at once. They run concurrently, except that only one requests each key
 * (KeyClaims.ts). A lock expires without heartbeats to the primary key that
 * it names. So a request that starts before any key is locked names its own key, which gets heartbeats too.
 */
import { equalBytes, type kvrpcpb, mapKey, TIMESTAMP_MAX } from "@reefkv/wire"
import { Deferred, Effect } from "effect"
import { own } from "../../contract/Bytes.ts"
import type { KvError } from "../../contract/KvError.ts"
import type { KeyItem } from "../../contract/keys.ts"
import type { Isolation } from "../../contract/options.ts"
import type { WriteBuffer } from "../buffer/WriteBuffer.ts"
import type { Call } from "../call/Call.ts"
import { conflictAt, isAboutRequest, refusalOf } from "../contract/txnErrors.ts"
import type { Writing } from "../requests/commands.ts"
import { withoutRepeats } from "../requests/commands.ts"
import type { ClearLocks } from "./clearLocks.ts"
import { KeyClaims } from "./KeyClaims.ts"
import type { KeyQueue } from "./KeyQueue.ts"
import { type GrantedLock, LockWait } from "./LockWait.ts"
import { unlockLater } from "./lockLife.ts"
import type { QueueParts } from "./QueueWait.ts"
import { QueueWait } from "./QueueWait.ts"

/** Each of these calls can add a primary key, which needs heartbeats. Further calls wait until one has ended. */
export const firstCallsMax = 64

/** The attempt whose body takes the locks. OpenTransaction.ts describes the members. */
export interface LockingAttempt {
  readonly parts: QueueParts & { readonly firstLocks: KeyQueue }
  readonly call: Call
  readonly writes: WriteBuffer
  readonly isolation: Isolation
  readonly timestamp: Effect.Effect<bigint, KvError>
  readonly lockTs: bigint | undefined
  readonly deadlineMs: number
  readonly isOpen: boolean
  readonly holdsLocks: boolean
  readonly blocksOthers: boolean
  readonly rerunLock: { forUpdateTsOf(key: Uint8Array): bigint | undefined } | undefined
  conflict: KvError | undefined
  writing(snapshotTs: bigint, primary: Uint8Array): Writing
  startHeartBeats(startTs: bigint, primary: Uint8Array): void
  lostTo(winnerTs: bigint, key: Uint8Array, why: string): KvError
  endedError(): KvError
}

const isSameValue = (a: Uint8Array | undefined, b: Uint8Array | undefined): boolean =>
  a === undefined || b === undefined ? a === b : equalBytes(a, b)

export class BodyLocks {
  /** The primary key of the locks. It is undefined until a key is locked. */
  primary: Uint8Array | undefined
  /** The keys that some locks name instead, because their requests began before `primary` was locked. */
  readonly otherPrimaries: Array<Uint8Array> = []
  /** The newest timestamp at which the body has locked keys, from its first lock request on. */
  forUpdateTs: bigint | undefined
  /** The `forUpdateTs` of each lock, by `mapKey`. See `CommitPlan.lockedAt`. */
  lockedAt: Map<string, bigint> | undefined
  private readonly txn: LockingAttempt
  private readonly clearLocks: ClearLocks
  /**
   * The `forUpdateTs` of the next lock request. A store counts it as a read, so the scheduler must have reached it. The
   * calculated timestamp of a locked version can be one higher.
   */
  private issuedTs: bigint | undefined
  /** The highest `forUpdateTs` of a lock that an interrupted call may have got. Only a newer request replaces it. */
  private unwantedTs = 0n
  private first: QueueWait | undefined
  private readonly claims = new KeyClaims()
  /** What the body has read from the snapshot while a call was still locking the key, by `mapKey`. */
  private readEarly: Map<string, Uint8Array | undefined> | undefined
  /** The number of running calls that began before any key was locked. */
  private firstCalls = 0
  /** Wakes the calls that wait because of `firstCallsMax`. */
  private firstCallEnded: Deferred.Deferred<void> | undefined

  constructor(txn: LockingAttempt, clearLocks: ClearLocks) {
    this.txn = txn
    this.clearLocks = clearLocks
  }

  /** Locks the keys, and puts their values into the buffer. */
  take(items: ReadonlyArray<KeyItem>): Effect.Effect<void, KvError> {
    const call = items.map(({ key }) => mapKey(key))
    return this.claims.during(call, this.takeMissing(call, items))
  }

  /** True if a call is still locking the key. */
  isLocking(key: Uint8Array): boolean {
    return this.claims.isWanted(mapKey(key))
  }

  /**
   * Returns the result of a read that began while `isLocking`, and has found `value` in the snapshot. The read does not
   * wait, because the body may have given up on the lock. If the lock then finds another value, the attempt conflicts.
   */
  afterEarlyRead(key: Uint8Array, value: Uint8Array | undefined): Uint8Array | undefined {
    const locked = this.txn.writes.findLocked(key)
    if (locked !== undefined) return locked.value && own(locked.value)
    this.readEarly ??= new Map()
    if (this.isLocking(key)) this.readEarly.set(mapKey(key), value && own(value))
    return value
  }

  private takeMissing(call: ReadonlyArray<string>, items: ReadonlyArray<KeyItem>): Effect.Effect<void, KvError> {
    return Effect.suspend(() => {
      const missing = items.filter(({ key }) => !this.txn.writes.isLocked(key))
      if (missing.length === 0) return Effect.void
      const goOn = () => this.takeMissing(call, missing)
      const isFirst = this.primary === undefined
      if (isFirst && this.firstCalls === firstCallsMax) {
        this.firstCallEnded ??= Deferred.makeUnsafe()
        return Effect.flatMap(Deferred.await(this.firstCallEnded), goOn)
      }
      // Lock one key first, because the others must name a key that is locked.
      const asked = isFirst ? missing.slice(0, 1) : missing
      const ids = asked.map(({ key }) => mapKey(key))
      const wait = this.claims.claim(call, ids)
      if (wait !== undefined) return Effect.flatMap(wait, goOn)
      if (!isFirst) return this.request(asked)
      this.firstCalls++
      const first = Effect.onExit(this.request(asked), () => {
        const ended = this.firstCallEnded
        this.firstCalls--
        this.firstCallEnded = undefined
        return ended === undefined ? Effect.void : Deferred.succeed(ended, undefined)
      })
      return missing.length === 1 ? first : Effect.flatMap(first, goOn)
    })
  }

  private request(items: ReadonlyArray<KeyItem>): Effect.Effect<void, KvError> {
    const { txn } = this
    return Effect.flatMap(txn.timestamp, (startTs) => {
      this.forUpdateTs ??= startTs
      const asked = this.ask(items, startTs, new LockWait(txn.parts, this.clearLocks, txn.call))
      const [item] = items
      // The first lock request of a transaction queues in this client behind earlier requests for the same key. A
      // nested transaction skips the queue, because the earlier requests may be waiting for a lock of its outer
      // transaction.
      if (item === undefined || this.first !== undefined || txn.blocksOthers || txn.call.nesting.isInner) return asked
      const first = new QueueWait(txn.parts, txn.parts.firstLocks, item.key)
      this.first = first
      const ready = Effect.callback<void>((resume) => first.whenReady(txn.deadlineMs, () => resume(Effect.yieldNow)))
      return Effect.ensuring(
        first.position.isWaiting ? Effect.andThen(ready, asked) : asked,
        Effect.sync(() => first.leave())
      )
    })
  }

  /**
   * Leaves the client's queue of first lock requests. A transaction that has a lock or has ended must not stay in it.
   */
  stopWaiting(): void {
    this.first?.leave()
  }

  remove(items: ReadonlyArray<KeyItem>, forUpdateTs = TIMESTAMP_MAX): void {
    const { lockTs, parts } = this.txn
    if (lockTs !== undefined) unlockLater(parts, items, lockTs, forUpdateTs)
  }

  private ask(items: ReadonlyArray<KeyItem>, startTs: bigint, wait: LockWait): Effect.Effect<void, KvError> {
    return Effect.gen({ self: this }, function* () {
      const { txn } = this
      let isInterrupted = false
      const onInterrupt = () =>
        Effect.sync(() => {
          isInterrupted = true
          const askedTs = this.issuedTs ?? startTs
          if (askedTs > this.unwantedTs) this.unwantedTs = askedTs
        })
      for (let left = withoutRepeats(items); left.length > 0;) {
        if (this.needsNewTimestamp(left, startTs)) yield* this.renewTimestamp()
        // An unwanted lock can be at a calculated timestamp, which is the one that the scheduler has just issued.
        if (this.issuedTs === this.unwantedTs) yield* this.renewTimestamp()
        if (!txn.isOpen) return yield* txn.endedError()
        const forUpdateTs = this.issuedTs ?? startTs
        const locking = {
          ...txn.writing(startTs, (left[0] as KeyItem).key),
          forUpdateTs,
          minCommitTs:
            txn.isolation === "serializable" || txn.call.contention.wasOvertaken ? undefined : forUpdateTs + 1n,
          takesNewer: true,
          // The body can get another lock while this request waits, so any wait can become part of a deadlock.
          isFirstLock: false
        }
        const asked = wait.ask(left, locking, (locks) =>
          isInterrupted || !txn.isOpen
            ? this.removeUnwanted(locks)
            : this.onLocked(locks, locking.primary, startTs, forUpdateTs)
        )
        const refused = yield* Effect.onInterrupt(asked, onInterrupt)
        if (!txn.isOpen) return yield* txn.endedError()
        if (this.readEarly !== undefined && txn.conflict !== undefined) return yield* txn.conflict
        left = refused.items
        if (refused.errors.length > 0) yield* this.afterErrors(refused.errors, wait)
      }
    })
  }

  /**
   * Removes locks that were granted after their call was interrupted, or after the end of the body. The body has not seen
   * their values, so they must not spare its writes the check for conflicts.
   */
  private removeUnwanted(locks: ReadonlyArray<GrantedLock>): void {
    const { isOpen, writes } = this.txn
    const isWanted = (key: Uint8Array): boolean => writes.isLocked(key) || (isOpen && this.isLocking(key))
    for (const { conflictTs } of locks) if (conflictTs > this.unwantedTs) this.unwantedTs = conflictTs
    const unwanted = locks.flatMap(({ key }) => (isWanted(key) ? [] : { key }))
    this.remove(unwanted, isOpen ? this.unwantedTs : TIMESTAMP_MAX)
  }

  private onLocked(locks: ReadonlyArray<GrantedLock>, primary: Uint8Array, startTs: bigint, askedTs: bigint): void {
    const { readEarly, txn } = this
    this.primary ??= primary
    if (primary !== this.primary) this.otherPrimaries.push(primary)
    for (const { conflictTs, key, value } of locks) {
      if (readEarly?.has(mapKey(key)) === true && !isSameValue(readEarly.get(mapKey(key)), value))
        txn.conflict ??= conflictAt(key, "was changed by another transaction")
      txn.writes.setLocked(key, value && own(value))
      // If the key was locked at a newer version than requested, the transaction must commit after that version.
      if (conflictTs > (this.forUpdateTs ?? startTs)) this.forUpdateTs = conflictTs
      if (conflictTs - 1n > (this.issuedTs ?? startTs)) this.issuedTs = conflictTs - 1n
      this.lockedAt ??= new Map()
      const ts = conflictTs > askedTs ? conflictTs : askedTs
      if (ts > (this.lockedAt.get(mapKey(key)) ?? 0n)) this.lockedAt.set(mapKey(key), ts)
      this.claims.release(mapKey(key))
    }
    txn.startHeartBeats(startTs, this.primary)
    this.stopWaiting()
  }

  private needsNewTimestamp(items: ReadonlyArray<KeyItem>, startTs: bigint): boolean {
    const { issuedTs = startTs, forUpdateTs = startTs, txn } = this
    if (issuedTs <= this.unwantedTs) return true
    // A request for several keys fails if one is newer, and the writer of the last locked version often has them all.
    if (items.length > 1 && issuedTs < forUpdateTs) return true
    // Only a newer request replaces a rerun lock. Otherwise the release of that lock would remove the body's.
    const { rerunLock } = txn
    return rerunLock !== undefined && items.some(({ key }) => (rerunLock.forUpdateTsOf(key) ?? 0n) >= issuedTs)
  }

  private renewTimestamp(): Effect.Effect<void, KvError> {
    return Effect.map(this.txn.parts.timestamp(this.txn.deadlineMs), (ts) => {
      if (ts > (this.forUpdateTs ?? 0n)) this.forUpdateTs = ts
      if (ts > (this.issuedTs ?? 0n)) this.issuedTs = ts
    })
  }

  /**
   * Handles the errors of a lock request. Fails on an error that cannot be retried, and otherwise prepares the retry.
   */
  private afterErrors(errors: ReadonlyArray<kvrpcpb.KeyError>, wait: LockWait): Effect.Effect<void, KvError> {
    return Effect.gen({ self: this }, function* () {
      const { txn } = this
      for (const error of errors) {
        if (error.locked !== undefined || error.conflict !== undefined) continue
        if (error.deadlock !== undefined) {
          const key = txn.parts.routing.codec.decodeKey(error.deadlock.lockKey)
          txn.conflict = txn.lostTo(error.deadlock.lockTs, key, "is in a deadlock with other transactions")
        } else if (txn.holdsLocks && !isAboutRequest(error)) {
          txn.conflict = conflictAt(undefined, `has lost its locks: ${error.abort}`)
        }
        return yield* txn.conflict ?? refusalOf(error)
      }
      // A write conflict means that the key was written after the request's `forUpdateTs`. Retry with a newer
      // timestamp.
      if (errors.some(({ conflict }) => conflict !== undefined)) yield* this.renewTimestamp()
      const held = yield* wait.heldOf(errors.flatMap(({ locked }) => locked ?? []))
      if (held !== undefined) yield* wait.pass(held)
    })
  }
}
