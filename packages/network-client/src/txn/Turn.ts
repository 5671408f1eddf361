/**
 * The turn of one rerun at the keys where earlier attempts have lost (decision 43):
 *
 *   waits in this client (RerunQueue.ts) ─▶ locks the keys, if other clients write them ─▶ the function runs ─▶ commit ─▶ released
 *                                                                                              └─▶ it takes too long ─▶ released
 *
 * A rerun with locks has two timestamps. `lockTs` names the transaction in the stores, and is its place in their queues. Its
 * snapshot gets a later one, after the locks. The locks only keep other writers away: the commit does not rely on them without
 * proof (`guardsOf`), so a turn can be released or lost at any moment. Each lock is its own primary key for that reason.
 */
import { type kvrpcpb, mapKey, TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect, type Fiber } from "effect"
import type { KvError } from "../contract/KvError.ts"
import type { KeyItem } from "../contract/keys.ts"
import type { Call } from "./Call.ts"
import type { ClearLocks } from "./clearLocks.ts"
import type { Writing } from "./commands.ts"
import { type Held, type Holder, holdEveryMs } from "./Holds.ts"
import type { Place } from "./KeyQueue.ts"
import { type GrantedLock, LockWait } from "./LockWait.ts"
import { keepAlive, lockTtlMs, unlockLater } from "./lockLife.ts"
import type { Mutation } from "./Mutation.ts"
import type { RunningBody } from "./RunningBodies.ts"
import type { TxnParts } from "./TxnParts.ts"
import type { WriteBuffer } from "./WriteBuffer.ts"

/** After this time in the store's queue, a rerun checks whether the lock has expired. A plain write does so as often. */
const waitMsMax = 200
/** If one transaction holds a key for this long, its function may be waiting for a write that is behind this turn. */
const stalledMsMin = 1_000
/**
 * All writers of a hot row wait for the turn of a killed client until its locks expire. A turn that expires too early costs only another
 * run, so its locks live shorter than others: this long, plus the time that the function may keep the turn.
 */
const spareMs = 700

interface TurnLock extends KeyItem {
  /** As in the store's lock. A lock that was lost and taken again after another write has a higher one. */
  readonly forUpdateTs: bigint
  readonly exists: boolean
}

export class Turn implements Holder, RunningBody {
  /** In key order. */
  readonly keys: ReadonlyArray<Uint8Array>
  /** Undefined if the turn has not asked a store for a lock. */
  lockTs: bigint | undefined
  lockTsMs = 0
  dueMs = Number.POSITIVE_INFINITY
  private readonly parts: TxnParts
  private readonly clearLocks: ClearLocks
  private readonly call: Call
  private place: Place | undefined
  private readonly locks = new Map<string, TurnLock>()
  private heartBeats: Fiber.Fiber<void> | undefined
  private onWaitEnded: (() => void) | undefined
  private isReleased = false
  private ttlMs = lockTtlMs

  constructor(parts: TxnParts, clearLocks: ClearLocks, call: Call, keys: ReadonlyArray<Uint8Array>) {
    this.parts = parts
    this.clearLocks = clearLocks
    this.call = call
    this.keys = keys
    // The outer function may hold a lock for which the earlier places wait.
    this.place = call.nesting.isInner ? undefined : parts.reruns.enter(keys)
  }

  get isHeld(): boolean {
    return !this.isReleased
  }
  get holdsLocks(): boolean {
    return this.locks.size > 0
  }
  hasLockAt(key: Uint8Array): boolean {
    return this.locks.has(mapKey(key))
  }

  /** A store refuses the prewrite of a transaction that has begun before the safe point. */
  held(nowMs: number): Held | undefined {
    const [ts, key] = [this.lockTs, this.keys.at(-1)]
    return ts === undefined || key === undefined || nowMs - this.lockTsMs < holdEveryMs / 2 ? undefined : { ts, key }
  }

  /** Waits for the earlier reruns of this client. The deadline, the call's signal and a close end the wait and release the turn. */
  awaitPlace(): Effect.Effect<void> {
    const { place } = this
    const { signal, time } = this.call
    if (place?.isWaiting !== true || signal?.aborted === true) return Effect.void
    return Effect.callback((resume) => {
      const giveUp = (): void => this.release()
      const end = (): void => {
        this.onWaitEnded = undefined
        this.parts.bodies.delete(this)
        signal?.removeEventListener("abort", giveUp)
        // The transaction that has ended its turn continues first.
        resume(Effect.yieldNow)
      }
      this.onWaitEnded = end
      place.onTurn = end
      signal?.addEventListener("abort", giveUp)
      this.limitTo(time.deadlineMs)
    })
  }

  /** Locks the keys one by one. All turns use the same order, so they do not deadlock with each other. */
  lock(turnMs: number): Effect.Effect<void, KvError> {
    return Effect.gen({ self: this }, function* () {
      this.ttlMs = Math.min(lockTtlMs, Math.ceil(spareMs + turnMs))
      const lockTs = yield* this.parts.timestamp(this.call.time.deadlineMs)
      this.lockTs = lockTs
      this.lockTsMs = this.parts.routing.runner.nowMs()
      if (this.isHeld) this.parts.holds.add(this)
      // A range can begin with the empty key.
      for (const key of this.keys) if (key.length > 0) yield* this.lockKey(key, lockTs)
    })
  }

  private lockKey(key: Uint8Array, lockTs: bigint): Effect.Effect<void, KvError> {
    return Effect.gen({ self: this }, function* () {
      const { call, parts } = this
      const wait = new LockWait(parts, this.clearLocks, call)
      let forUpdateTs = lockTs
      let holder = { ts: 0n, sinceMs: 0 }
      while (call.signal?.aborted !== true) {
        const txn = {
          ...this.writing(lockTs, key),
          forUpdateTs,
          minCommitTs: 0n,
          takesNewer: true,
          isFirstLock: !this.holdsLocks
        }
        const asked = wait.ask([{ key }], txn, (locks) => this.onLocked(locks, txn), waitMsMax)
        // A request without an answer may have locked the key.
        const { errors } = yield* Effect.tapError(asked, () =>
          Effect.sync(() => unlockLater(parts, [{ key }], lockTs, TIMESTAMP_MAX))
        )
        const [error] = errors
        if (error === undefined) return
        if (error.conflict !== undefined) forUpdateTs = yield* parts.timestamp(call.time.deadlineMs)
        else if (error.deadlock !== undefined && this.holdsLocks) this.stepAside()
        // The rerun goes on without this lock. For example, the client may only read the key.
        else if (error.locked === undefined) return
        const held: kvrpcpb.LockInfo | undefined = yield* wait.heldOf(error.locked === undefined ? [] : [error.locked])
        if (held === undefined) continue
        const nowMs = parts.routing.runner.nowMs()
        if (held.lockVersion !== holder.ts) holder = { ts: held.lockVersion, sinceMs: nowMs }
        else if (nowMs - holder.sinceMs >= stalledMsMin) this.stepAside()
        yield* wait.pass(held)
      }
    })
  }

  private onLocked(locks: ReadonlyArray<GrantedLock>, { forUpdateTs, startTs }: Writing): void {
    for (const { conflictTs, key, value } of locks) {
      const lock = { key, forUpdateTs: conflictTs === 0n ? forUpdateTs : conflictTs, exists: value !== undefined }
      this.locks.set(mapKey(key), lock)
      // No other rerun of this client has committed since `lockTs`.
      this.parts.reruns.setShared(key, conflictTs !== 0n || forUpdateTs !== startTs)
    }
    if (this.isReleased) this.unlock()
    else
      this.heartBeats ??= keepAlive(
        this.parts,
        () => [...this.locks.values()].map(({ key }) => this.writing(startTs, key)),
        () => this.ttlMs
      )
  }

  private writing(startTs: bigint, primary: Uint8Array): Writing {
    const elapsedMs = Math.ceil(this.parts.routing.runner.nowMs() - this.lockTsMs)
    return { startTs, primary, lockTtlMs: elapsedMs + this.ttlMs, forUpdateTs: startTs }
  }

  /** Releases the turn at that time, unless `keep` comes first. */
  limitTo(dueMs: number): void {
    if (this.isReleased) return
    this.dueMs = dueMs
    this.parts.bodies.add(this)
  }
  keep(): void {
    this.parts.bodies.delete(this)
  }
  onDue(): void {
    this.release()
  }
  abandon(): void {
    this.release()
  }

  /** See `Prewriting.guards`. Undefined if the transaction has only one timestamp. */
  guardsOf(mutations: ReadonlyArray<Mutation>, writes: WriteBuffer): Map<string, bigint> | undefined {
    if (this.lockTs === undefined) return undefined
    const guards = new Map<string, bigint>()
    for (const { key, op } of mutations) {
      const lock = this.locks.get(mapKey(key))
      // The function's own lock has replaced that of the turn. And a store does not check the insert of a locked key.
      if (lock === undefined || writes.isLocked(key) || (op === "insert" && lock.exists)) continue
      guards.set(mapKey(key), lock.forUpdateTs)
    }
    return guards
  }

  /** The commit is about to lock these keys. They are released with the turn. */
  adopt(items: ReadonlyArray<KeyItem>, forUpdateTs: bigint): void {
    for (const { key } of items) this.locks.set(mapKey(key), { key, forUpdateTs, exists: true })
  }

  /** The commit has replaced the locks of these keys. */
  onCommitted(writes: WriteBuffer): void {
    for (const [id, { key }] of this.locks) if (writes.find(key) !== undefined) this.locks.delete(id)
  }

  /** It can be called again. */
  release(): void {
    this.isReleased = true
    this.parts.holds.delete(this)
    this.parts.bodies.delete(this)
    this.stepAside()
    this.onWaitEnded?.()
  }

  private stepAside(): void {
    this.unlock()
    const { place } = this
    this.place = undefined
    if (place !== undefined) this.parts.reruns.leave(place, this.keys)
  }

  private unlock(): void {
    this.heartBeats?.interruptUnsafe()
    this.heartBeats = undefined
    const { lockTs } = this
    if (lockTs === undefined) return
    // A lock that the function has taken for the same key has a higher `forUpdateTs`, and stays.
    for (const [forUpdateTs, items] of Map.groupBy(this.locks.values(), (lock) => lock.forUpdateTs)) {
      unlockLater(this.parts, items, lockTs, forUpdateTs)
    }
    this.locks.clear()
  }
}
