/**
 * A rerun lock covers the keys at which earlier attempts had conflicts, or all keys that they have in common (decision 43):
 *
 *   waits in this client (RerunQueue.ts) ─▶ locks the keys, if other clients write them ─▶ the function runs ─▶ commit ─▶ released
 *                                                                                              └─▶ it takes too long ─▶ released
 *
 * A rerun with locks has two timestamps. `lockTs` names the transaction in the stores, and is its position in their queues. Its
 * snapshot gets a later one, after the locks. The locks only keep other writers away: the commit does not rely on them without
 * proof (`guardsOf`), so a rerun lock can be released or lost at any moment.
 */
import { type kvrpcpb, mapKey } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import type { KeyItem } from "../contract/keys.ts"
import type { Call } from "./Call.ts"
import type { ClearLocks } from "./clearLocks.ts"
import { type Held, type Holder, holdEveryMs } from "./Holds.ts"
import type { QueuePosition } from "./KeyQueue.ts"
import { LockWait } from "./LockWait.ts"
import { type BatchedLocking, lockInBatches } from "./lockInBatches.ts"
import { lockTtlMs, lockTtlMsMax } from "./lockLife.ts"
import type { Mutation } from "./Mutation.ts"
import { RerunStoreLocks } from "./RerunStoreLocks.ts"
import type { RunningBody } from "./RunningBodies.ts"
import type { TxnParts } from "./TxnParts.ts"
import type { WriteBuffer } from "./WriteBuffer.ts"

/** A rerun lock with more keys is large: it takes its store locks in batches. */
export const smallRerunKeysMax = 16
/** If one transaction holds a key for this long, its function may be waiting for a write that is queued behind this rerun. */
const stalledMsMin = 1_000
/**
 * All writers of a hot row wait for the store locks of a killed client until they expire. A rerun lock that expires too early costs only
 * another run, so its locks live shorter than others: this long, plus the time that the function may hold it.
 */
const spareMs = 700

/** Each list is in key order. */
export interface RerunKeys {
  /** The keys on which earlier attempts conflicted. There are at most `smallRerunKeysMax`. */
  readonly lost: ReadonlyArray<Uint8Array>
  /** What the last two runs have both written. It is empty while a lock on the lost keys may be enough. */
  readonly repeated: ReadonlyArray<Uint8Array>
  readonly all: ReadonlyArray<Uint8Array>
}

export class RerunLock implements Holder, RunningBody {
  readonly keys: RerunKeys
  dueMs = Number.POSITIVE_INFINITY
  private readonly parts: TxnParts
  private readonly clearLocks: ClearLocks
  private readonly call: Call
  private position: QueuePosition | undefined
  private locks: RerunStoreLocks | undefined
  private onWaitEnded: (() => void) | undefined
  private isReleased = false
  private stalledMs = stalledMsMin
  /** Which of its locks a rerun with repeated keys has released for other transactions, and must take again. */
  private givenUp: "none" | "some" | "all" = "none"

  constructor(parts: TxnParts, clearLocks: ClearLocks, call: Call, keys: RerunKeys) {
    this.parts = parts
    this.clearLocks = clearLocks
    this.call = call
    this.keys = keys
    // The outer function may hold a lock for which the earlier positions wait.
    this.position = call.nesting.isInner ? undefined : parts.reruns.enter(keys.all)
  }

  /** Undefined if the rerun has not asked a store for a lock. */
  get lockTs(): bigint | undefined {
    return this.locks?.lockTs
  }
  get lockTsMs(): number {
    return this.locks?.lockTsMs ?? 0
  }
  get isHeld(): boolean {
    return !this.isReleased
  }
  get isLarge(): boolean {
    return this.keys.all.length > smallRerunKeysMax
  }
  hasLockAt(key: Uint8Array): boolean {
    return this.locks?.held.has(mapKey(key)) === true
  }

  /** A store refuses the prewrite of a transaction that has begun before the safe point. */
  held(nowMs: number): Held | undefined {
    const [ts, key] = [this.lockTs, this.keys.all.at(-1)]
    return ts === undefined || key === undefined || nowMs - this.lockTsMs < holdEveryMs / 2 ? undefined : { ts, key }
  }

  /** Waits for the earlier reruns of this client. The deadline, the call's signal and a close end the wait and release the rerun lock. */
  awaitPosition(): Effect.Effect<void> {
    const { position } = this
    const { signal, time } = this.call
    if (position?.isWaiting !== true || signal?.aborted === true) return Effect.void
    return Effect.callback((resume) => {
      const giveUp = (): void => this.release()
      const end = (): void => {
        this.onWaitEnded = undefined
        this.parts.bodies.delete(this)
        signal?.removeEventListener("abort", giveUp)
        // The transaction that has released its rerun lock continues first.
        resume(Effect.yieldNow)
      }
      this.onWaitEnded = end
      position.onReady = end
      signal?.addEventListener("abort", giveUp)
      this.limitTo(time.deadlineMs)
    })
  }

  /** All reruns lock their keys in the same order, so they do not deadlock with each other. */
  lock(holdMs: number): Effect.Effect<void, KvError> {
    return Effect.gen({ self: this }, function* () {
      const { call, isLarge, keys, parts } = this
      const timestamp = Effect.suspend(() => parts.timestamp(call.time.deadlineMs))
      // The function of a rerun with many keys can keep the event loop, and so the heartbeats, waiting for a whole run.
      const ttlMs = isLarge
        ? Math.min(lockTtlMsMax, Math.max(lockTtlMs, holdMs))
        : Math.min(lockTtlMs, spareMs + holdMs)
      const locks = new RerunStoreLocks(parts, call, yield* timestamp, Math.ceil(ttlMs))
      this.locks = locks
      if (this.isHeld) parts.holds.add(this)
      else locks.release()
      const batched = isLarge ? yield* this.forBatches(locks, timestamp) : undefined
      const wanted = isLarge && batched === undefined ? keys.lost : keys.all
      // The removal of a lock may still be on its way. It does not affect a lock with a newer `forUpdateTs`.
      for (let forUpdateTs = locks.lockTs; ; forUpdateTs = yield* timestamp) {
        // A range can begin with the empty key.
        const missing = wanted.filter((key) => key.length > 0 && !this.hasLockAt(key))
        if (batched !== undefined) yield* lockInBatches(batched, missing, keys.lost)
        else for (const key of missing) if (!this.isStopped) yield* this.lockKey(locks, key, forUpdateTs)
        if (this.givenUp === "none") return
        if (this.givenUp === "all") {
          // The key that the rerun has waited for comes after those that it needs next.
          locks.unlock()
          // Otherwise a series of slow holders would send the rerun back to its first key forever.
          this.stalledMs *= 2
        }
        this.givenUp = "none"
      }
    })
  }

  private get isStopped(): boolean {
    return this.givenUp === "all" || this.isReleased || this.call.signal?.aborted === true
  }

  /** Undefined if the locks cannot share a primary key. */
  private forBatches(
    locks: RerunStoreLocks,
    timestamp: BatchedLocking["timestamp"]
  ): Effect.Effect<BatchedLocking | undefined, KvError> {
    const wait = new LockWait(this.parts, this.clearLocks, this.call)
    const batched: BatchedLocking = {
      locks,
      wait,
      timestamp,
      decodeKey: (stored) => this.parts.routing.codec.decodeKey(stored),
      lockKey: (key, forUpdateTs) => this.lockKey(locks, key, forUpdateTs),
      isStopped: () => this.isStopped
    }
    return Effect.map(locks.sharePrimary(wait, this.keys.repeated), (isShared) => (isShared ? batched : undefined))
  }

  private lockKey(locks: RerunStoreLocks, key: Uint8Array, firstTs: bigint): Effect.Effect<void, KvError> {
    return Effect.gen({ self: this }, function* () {
      const { call, parts } = this
      const wait = new LockWait(parts, this.clearLocks, call)
      let forUpdateTs = firstTs
      let holder = { ts: 0n, sinceMs: 0 }
      while (call.signal?.aborted !== true) {
        const error = yield* locks.ask(wait, key, forUpdateTs, locks.held.size === 0)
        if (error === undefined) return
        if (error.conflict !== undefined) forUpdateTs = yield* parts.timestamp(call.time.deadlineMs)
        // Locks that the rerun has just released can still be part of a deadlock.
        else if (error.deadlock !== undefined && (locks.held.size > 0 || this.givenUp !== "none"))
          this.endDeadlock(locks, error.deadlock)
        // The rerun goes on without this lock. For example, the client may only read the key.
        else if (error.locked === undefined) return
        const held: kvrpcpb.LockInfo | undefined = yield* wait.heldOf(error.locked === undefined ? [] : [error.locked])
        if (held === undefined) continue
        const nowMs = parts.routing.runner.nowMs()
        if (held.lockVersion !== holder.ts) holder = { ts: held.lockVersion, sinceMs: nowMs }
        else if (nowMs - holder.sinceMs >= this.stalledMs) this.stepAside()
        yield* wait.pass(held)
      }
    })
  }

  /**
   * Functions lock keys in any order. If a rerun with many keys began again for each of them, it might never get all its keys. So it
   * gives a newer transaction only the key that is awaited, and takes that key again after its others.
   */
  private endDeadlock(locks: RerunStoreLocks, { lockTs: holderTs, waitChain }: kvrpcpb.Deadlock): void {
    const awaited = waitChain.find(({ key, waitForTxn }) => waitForTxn === locks.lockTs && key.length > 0)
    if (awaited === undefined || holderTs < locks.lockTs || this.keys.repeated.length === 0) {
      this.stepAside()
      return
    }
    locks.unlock([this.parts.routing.codec.decodeKey(awaited.key)])
    if (this.givenUp === "none") this.givenUp = "some"
  }

  /** Releases the rerun lock at that time, unless `keep` comes first. */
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
    const { locks } = this
    if (locks === undefined) return undefined
    const guards = new Map<string, bigint>()
    for (const { key, op } of mutations) {
      const lock = locks.held.get(mapKey(key))
      // The function's own lock has replaced the store lock of the rerun. And a store does not check the insert of a locked key.
      if (lock === undefined || writes.isLocked(key) || (op === "insert" && lock.exists)) continue
      guards.set(mapKey(key), lock.forUpdateTs)
    }
    return guards
  }

  /** The commit is about to lock these keys. They are released with the rerun lock. */
  adopt(items: ReadonlyArray<KeyItem>, forUpdateTs: bigint): void {
    for (const { key } of items) this.locks?.held.set(mapKey(key), { key, forUpdateTs, exists: true })
  }

  /** The commit has replaced the locks of these keys. */
  onCommitted(writes: WriteBuffer): void {
    const held = this.locks?.held
    if (held === undefined) return
    for (const [id, { key }] of held) if (writes.find(key) !== undefined) held.delete(id)
  }

  /** It can be called again. */
  release(): void {
    this.isReleased = true
    this.parts.holds.delete(this)
    this.parts.bodies.delete(this)
    this.locks?.release()
    this.leavePosition()
    this.onWaitEnded?.()
  }

  private stepAside(): void {
    if (this.keys.repeated.length > 0 && this.locks?.held.size !== 0) this.givenUp = "all"
    this.locks?.unlock()
    this.leavePosition()
  }

  private leavePosition(): void {
    const { position } = this
    this.position = undefined
    if (position !== undefined) this.parts.reruns.leave(position, this.keys.all)
  }
}
