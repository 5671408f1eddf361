/**
 * A rerun is the retry of a transaction after a conflict. A rerun lock protects it from another conflict. It covers the
 * keys on which earlier attempts conflicted, or all keys that those attempts have in common (decision 43):
 *
 *   waits in this client ─▶ locks the keys, if other ─▶ the function runs ─▶ commit ─▶ released
 *   (RerunQueue.ts)         clients write them            └─▶ it takes too long ─▶ released
 *
 * In a range, it waits for its turn (RerunTurn.ts) before it locks, and usually needs no locks then.
 *
 * A rerun that takes locks in the stores has two timestamps. `lockTs` identifies the transaction in the stores, and
 * determines its position in their wait queues. The snapshot gets a later timestamp, after the locks are taken. The
 * locks only keep other writers away. The commit relies on a lock only if the store confirms that it still exists
 * (`guardsOf`), so a rerun lock can be released or lost at any moment.
 */
import { type kvrpcpb, mapKey } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { KeyItem, Range } from "../../contract/keys.ts"
import type { Mutation } from "../buffer/Mutation.ts"
import type { WriteBuffer } from "../buffer/WriteBuffer.ts"
import type { Call } from "../call/Call.ts"
import type { Watched } from "../call/Watchdog.ts"
import { type Held, type Holder, holdEveryMs } from "../history/Holds.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import type { QueuePosition } from "../locks/KeyQueue.ts"
import { LockWait } from "../locks/LockWait.ts"
import { lockTtlMs, lockTtlMsMax } from "../locks/lockLife.ts"
import { type BatchedLocking, lockInBatches } from "./lockInBatches.ts"
import { RerunStoreLocks } from "./RerunStoreLocks.ts"
import { RerunTurn } from "./RerunTurn.ts"
import type { RetryParts } from "./RetryParts.ts"

/** A rerun lock with more keys than this is called large, and takes its locks in the stores in batches. */
export const smallRerunKeysMax = 16
/**
 * A rerun releases its locks and its queue position after waiting this long for the same transaction. That
 * transaction's function may be waiting for a write that is queued behind this rerun.
 */
export const stalledMsMin = 1_000
/**
 * The TTL of a small rerun lock is this time plus the time for which the function may hold it. That is shorter than the
 * TTL of other locks. If a client is killed, all writers of a hot row wait until its locks expire, whereas a rerun lock
 * that expires too early only costs another run.
 */
const spareMs = 700

/** The keys of a rerun lock. Each list is sorted. */
export interface RerunKeys {
  /** The keys on which earlier attempts conflicted. There are at most `smallRerunKeysMax`. */
  readonly lost: ReadonlyArray<Uint8Array>
  /**
   * The keys that both of the last two runs wrote. The list is empty as long as locking the keys in `lost` may be
   * enough.
   */
  readonly repeated: ReadonlyArray<Uint8Array>
  readonly all: ReadonlyArray<Uint8Array>
}

export class RerunLock implements Holder, Watched {
  readonly keys: RerunKeys
  dueMs = Number.POSITIVE_INFINITY
  /** Set by `awaitTurn`, also if the store grants no turn. */
  turn: RerunTurn | undefined
  private readonly parts: RetryParts
  private readonly clearLocks: ClearLocks
  private readonly call: Call
  private position: QueuePosition | undefined
  private locks: RerunStoreLocks | undefined
  private onWaitEnded: (() => void) | undefined
  private isReleased = false
  private stalledMs = stalledMsMin
  /** Which of its locks a rerun with repeated keys has released for other transactions, and must take again. */
  private givenUp: "none" | "some" | "all" = "none"

  constructor(parts: RetryParts, clearLocks: ClearLocks, call: Call, keys: RerunKeys, { isQueued = true } = {}) {
    this.parts = parts
    this.clearLocks = clearLocks
    this.call = call
    this.keys = keys
    // A nested transaction skips the client's queue, because the earlier reruns may be waiting for a lock of its outer
    // transaction.
    this.position = call.nesting.isInner || !isQueued ? undefined : parts.reruns.enter(keys.all)
  }

  /** The start timestamp of the locks in the stores, or undefined if the rerun has not requested any. */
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
  forUpdateTsOf(key: Uint8Array): bigint | undefined {
    return this.locks?.held.get(mapKey(key))?.forUpdateTs
  }

  /**
   * Protects `lockTs` from garbage collection, because a store refuses the prewrite of a transaction that began before
   * the GC safe point.
   */
  held(nowMs: number): Held | undefined {
    const [ts, key] = [this.lockTs, this.keys.all.at(-1)]
    return ts === undefined || key === undefined || nowMs - this.lockTsMs < holdEveryMs / 2 ? undefined : { ts, key }
  }

  /**
   * Waits for this client's earlier reruns on the same keys. A timeout, an abort or the closing of the client ends the
   * wait, and releases the rerun lock. With `mayRunEarly`, so does `RerunQueue.onTurnEnded`.
   */
  awaitPosition({ mayRunEarly = false } = {}): Effect.Effect<void> {
    const { position } = this
    if (position?.isWaiting !== true) return Effect.void
    return this.wait(mayRunEarly, (end) => {
      position.onReady = end
    })
  }

  /** Waits for the reruns of other clients at `key`. The wait ends like that of `awaitPosition`. */
  awaitTurn(key: Uint8Array): Effect.Effect<void> {
    return this.wait(false, (end) => {
      this.turn = new RerunTurn(this.parts, key)
      this.turn.take(this.call.time.deadlineMs, end)
    })
  }

  private wait(mayRunEarly: boolean, begin: (end: () => void) => void): Effect.Effect<void> {
    const { signal, time } = this.call
    if (signal?.aborted === true) return Effect.void
    return Effect.callback((resume) => {
      const giveUp = (): void => this.release()
      const stopListening = mayRunEarly ? this.parts.reruns.whenWritesStop(this.keys.all, giveUp) : undefined
      const end = (): void => {
        if (this.onWaitEnded !== end) return
        this.onWaitEnded = undefined
        this.parts.bodies.delete(this)
        stopListening?.()
        signal?.removeEventListener("abort", giveUp)
        // Yield, so that the transaction that just released its rerun lock continues first.
        resume(Effect.yieldNow)
      }
      this.onWaitEnded = end
      signal?.addEventListener("abort", giveUp)
      this.limitTo(time.deadlineMs)
      begin(end)
    })
  }

  /**
   * Takes the locks in the stores. All reruns lock their keys in the same order, so they do not deadlock with each
   * other. Each lock also keeps writers out of the `reserved` ranges in its region.
   */
  lock(holdMs: number, reserved: ReadonlyArray<Range>): Effect.Effect<void, KvError> {
    return Effect.gen({ self: this }, function* () {
      const { call, isLarge, keys, parts } = this
      const timestamp = Effect.suspend(() => parts.timestamp(call.time.deadlineMs))
      // A large rerun needs a longer TTL, because its function can block the event loop, and thus the heartbeats, for a
      // whole run.
      const ttlMs = isLarge
        ? Math.min(lockTtlMsMax, Math.max(lockTtlMs, holdMs))
        : Math.min(lockTtlMs, spareMs + holdMs)
      const locks = new RerunStoreLocks(parts, call, yield* timestamp, Math.ceil(ttlMs), reserved)
      this.locks = locks
      if (this.isHeld) parts.holds.add(this)
      else locks.release()
      const batched = isLarge ? yield* this.forBatches(locks, timestamp) : undefined
      const wanted = isLarge && batched === undefined ? keys.lost : keys.all
      // Each round uses a newer `forUpdateTs`, so that an unlock request that is still in flight cannot remove the new
      // locks.
      for (let forUpdateTs = locks.lockTs; ; forUpdateTs = yield* timestamp) {
        // Skip the empty key, which cannot be locked. It appears here as the start of a scanned range.
        const missing = wanted.filter((key) => key.length > 0 && !this.hasLockAt(key))
        if (batched !== undefined) yield* lockInBatches(batched, missing, keys.lost)
        else for (const key of missing) if (!this.isStopped) yield* this.lockKey(locks, key, forUpdateTs)
        if (this.givenUp === "none") return
        if (this.givenUp === "all") {
          // Release the key that was just locked too. The keys to be locked again sort before it, and must be locked
          // first.
          locks.unlock()
          // Wait longer next time. Otherwise a series of slow lock holders could make the rerun start over forever.
          this.stalledMs *= 2
        }
        this.givenUp = "none"
      }
    })
  }

  private get isStopped(): boolean {
    return this.givenUp === "all" || this.isReleased || this.call.signal?.aborted === true
  }

  /** Prepares locking in batches. Returns undefined if the shared primary key of the locks could not be locked. */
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
        // A deadlock can also involve locks that the rerun has just released, so handle it even if no lock is held.
        else if (error.deadlock !== undefined && (locks.held.size > 0 || this.givenUp !== "none"))
          this.endDeadlock(locks, error.deadlock)
        // After any other error, the rerun continues without this lock. For example, the client may have only read
        // access to the key.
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
   * Breaks a deadlock by releasing locks. Transaction functions lock keys in any order, so a rerun with many keys might
   * never get them all if it started over after each deadlock. If the other transaction is newer, such a rerun
   * therefore releases only the key that is awaited, and locks that key again after its other keys.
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

  /** Releases the rerun lock at `dueMs`, unless `keep` is called before then. */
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

  /**
   * Returns the `forUpdateTs` of each rerun lock that protects a mutation (see `CommitPlan.guards`). Returns undefined
   * if the rerun has not requested locks from the stores.
   */
  guardsOf(mutations: ReadonlyArray<Mutation>, writes: WriteBuffer, readTs: bigint): Map<string, bigint> | undefined {
    const { locks } = this
    if (locks === undefined) return undefined
    const guards = new Map<string, bigint>()
    for (const { key, op } of mutations) {
      const lock = locks.held.get(mapKey(key))
      // Skip a key that the function locked itself, because that lock replaced the rerun's lock. Also skip the insert
      // of an existing key, because a store does not check for existence when the key is locked.
      if (lock === undefined || writes.isLocked(key) || (op === "insert" && lock.exists)) continue
      // A read from the future puts commit timestamps ahead of the scheduler, so the locked version can be newer than
      // the snapshot. The function has not seen that version, so the prewrite must check the key for conflicts.
      if (lock.forUpdateTs <= readTs) guards.set(mapKey(key), lock.forUpdateTs)
    }
    return guards
  }

  /** Registers keys that the commit is about to lock, so that they are released with the rerun lock. */
  adopt(items: ReadonlyArray<KeyItem>, forUpdateTs: bigint): void {
    // A lock with a higher `forUpdateTs` keeps it, and only a request with that value removes the lock.
    const raised = items.filter(({ key }) => (this.forUpdateTsOf(key) ?? 0n) <= forUpdateTs)
    for (const { key } of raised) this.locks?.held.set(mapKey(key), { key, forUpdateTs, exists: true })
  }

  /** Forgets the locks of the committed keys, because the commit has already removed them. */
  onCommitted(writes: WriteBuffer): void {
    const held = this.locks?.held
    if (held === undefined) return
    for (const [id, { key }] of held) if (writes.find(key) !== undefined) held.delete(id)
  }

  /** Releases the locks and leaves the client's queue. It is safe to call this more than once. */
  release(): void {
    this.isReleased = true
    this.parts.holds.delete(this)
    this.parts.bodies.delete(this)
    this.locks?.release()
    this.turn?.end()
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
