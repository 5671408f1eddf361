/**
 * The pessimistic locks that one rerun lock holds in the stores (RerunLock.ts): the requests that take them, their
 * heartbeats, and their removal.
 *
 * In a small rerun lock, each store lock is its own primary key, and gets its own heartbeats. The store locks of a
 * large rerun lock share an artificial primary key that no transaction writes. An ordinary key would not work: the
 * function or the prewrite would lock it again under a different primary key, and other clients would then remove the
 * rerun's remaining locks as leftovers.
 */
import { type kvrpcpb, mapKey, TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect, type Fiber } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { KeyItem, Range } from "../../contract/keys.ts"
import { answerDeadlineMs, type Call } from "../call/Call.ts"
import type { GrantedLock, LockWait } from "../locks/LockWait.ts"
import { keepAlive, unlockLater } from "../locks/lockLife.ts"
import { pessimisticLockCommand, type Writing } from "../requests/commands.ts"
import type { RetryParts } from "./RetryParts.ts"

/**
 * After waiting this long in the store's queue, a rerun checks whether the blocking lock has expired. Plain writes use
 * the same interval.
 */
const waitMsMax = 200
/**
 * The longest prefix of a written key from which the shared primary key is built. The primary key is stored in each
 * lock, and must not exceed the key size limit.
 */
const primaryPrefixBytesMax = 256

export interface RerunStoreLock extends KeyItem {
  /**
   * The `forUpdateTs` of the lock in the store. If the lock is lost and taken again after another write, the new lock
   * has a higher value.
   */
  readonly forUpdateTs: bigint
  readonly exists: boolean
  readonly isOwnPrimary?: boolean
}

export class RerunStoreLocks {
  readonly lockTs: bigint
  readonly lockTsMs: number
  /**
   * The locks that are held, indexed by `mapKey`. The shared primary key is not included, because no other transaction
   * waits for it.
   */
  readonly held = new Map<string, RerunStoreLock>()
  private readonly parts: RetryParts
  private readonly call: Call
  private readonly ttlMs: number
  private readonly reserved: ReadonlyArray<Range>
  private primary: Uint8Array | undefined
  private heartBeats: Fiber.Fiber<void> | undefined
  private isReleased = false

  constructor(parts: RetryParts, call: Call, lockTs: bigint, ttlMs: number, reserved: ReadonlyArray<Range>) {
    this.parts = parts
    this.call = call
    this.lockTs = lockTs
    this.lockTsMs = parts.routing.runner.nowMs()
    this.ttlMs = ttlMs
    this.reserved = reserved
  }

  /**
   * Creates and locks the primary key that all later locks share. The key begins with one of the `written` keys, so
   * that the client has the right to lock it. It ends with `lockTs`, so that no other transaction uses it. Returns
   * false if the store refuses the lock.
   */
  sharePrimary(wait: LockWait, written: ReadonlyArray<Uint8Array>): Effect.Effect<boolean, KvError> {
    const shortest = written.reduce((least, key) => (key.length < least.length ? key : least))
    const prefix = shortest.subarray(0, primaryPrefixBytesMax)
    const key = new Uint8Array(prefix.length + 9)
    key.set(prefix)
    new DataView(key.buffer).setBigUint64(prefix.length + 1, this.lockTs)
    const onLocked = (): void => {
      this.primary = key
      this.afterLocks()
    }
    return Effect.map(this.askFor(wait, key, this.lockTs, true, onLocked), (error) => error === undefined)
  }

  /**
   * Requests the lock of one key, and waits up to `waitMsMax` in the store's queue. Returns the error if the key was
   * not locked.
   */
  ask(
    wait: LockWait,
    key: Uint8Array,
    forUpdateTs: bigint,
    isFirstLock: boolean
  ): Effect.Effect<kvrpcpb.KeyError | undefined, KvError> {
    return this.askFor(wait, key, forUpdateTs, isFirstLock, (locks) => {
      const isOwnPrimary = this.primary === undefined
      for (const { conflictTs, value } of locks) {
        const lockedAt = conflictTs === 0n ? forUpdateTs : conflictTs
        this.held.set(mapKey(key), { key, forUpdateTs: lockedAt, exists: value !== undefined, isOwnPrimary })
        // A version newer than `lockTs` means that another client writes the key, because no other rerun of this client
        // has committed it since then.
        if (isOwnPrimary) this.parts.reruns.setShared(key, lockedAt !== this.lockTs)
      }
      this.afterLocks()
    })
  }

  private askFor(
    wait: LockWait,
    key: Uint8Array,
    forUpdateTs: bigint,
    isFirstLock: boolean,
    onLocked: (locks: ReadonlyArray<GrantedLock>) => void
  ): Effect.Effect<kvrpcpb.KeyError | undefined, KvError> {
    const txn = { ...this.writing(key), forUpdateTs, takesNewer: true, isFirstLock, reserved: this.reserved }
    const asked = Effect.tapError(wait.ask([{ key }], txn, onLocked, waitMsMax), () =>
      Effect.sync(() => this.onUnanswered([{ key }]))
    )
    return Effect.map(asked, ({ errors }) => errors[0])
  }

  /**
   * Requests locks on the leading keys that are in the same region as the first key, without waiting for other locks.
   * `keys` must be sorted. Returns the number of requested keys, and the error if they were not locked. Call
   * `sharePrimary` first.
   */
  askForBatch(
    keys: ReadonlyArray<Uint8Array>,
    forUpdateTs: bigint
  ): Effect.Effect<{ readonly count: number; readonly error: kvrpcpb.KeyError | undefined }, KvError> {
    const { codec, runner } = this.parts.routing
    const items = keys.map((key) => ({ key }))
    const { command, taken } = pessimisticLockCommand(codec, items, {
      ...this.writing(keys[0] as Uint8Array),
      forUpdateTs,
      waitMs: -1,
      takesNewer: false,
      isFirstLock: false,
      omitsValues: true,
      reserved: this.reserved
    })
    // The callbacks also run after an interruption, and then remove the locks.
    return Effect.callback((resume) =>
      runner.send(command, answerDeadlineMs(this.call, runner.nowMs()), {
        onReply: ({ value: { errors, notFounds } }) => {
          const [error] = errors
          if (error === undefined) {
            for (const [i, { key }] of taken().entries()) {
              this.held.set(mapKey(key), { key, forUpdateTs, exists: notFounds[i] !== true })
            }
            this.afterLocks()
          }
          resume(Effect.succeed({ count: taken().length, error }))
        },
        onFail: (error) => {
          this.onUnanswered(items)
          resume(Effect.fail(error))
        }
      })
    )
  }

  /** Unlocks the keys of a request that got no response, because the store may have locked them. */
  private onUnanswered(items: ReadonlyArray<KeyItem>): void {
    unlockLater(this.parts, items, this.lockTs, TIMESTAMP_MAX)
  }

  private afterLocks(): void {
    if (this.isReleased) this.release()
    else
      this.heartBeats ??= keepAlive(
        this.parts,
        () => this.primaries().map((key) => this.writing(key)),
        () => this.ttlMs
      )
  }

  private primaries(): ReadonlyArray<Uint8Array> {
    if (this.primary !== undefined) return [this.primary]
    return [...this.held.values()].flatMap(({ isOwnPrimary, key }) => (isOwnPrimary === true ? [key] : []))
  }

  private writing(key: Uint8Array): Writing {
    const { lockTs, primary = key } = this
    const elapsedMs = Math.ceil(this.parts.routing.runner.nowMs() - this.lockTsMs)
    return { startTs: lockTs, primary, lockTtlMs: elapsedMs + this.ttlMs, forUpdateTs: lockTs }
  }

  /** Removes the locks of `keys` in the background. Without `keys`, it removes all held locks. */
  unlock(keys?: ReadonlyArray<Uint8Array>): void {
    const locks = keys?.flatMap((key) => this.held.get(mapKey(key)) ?? []) ?? [...this.held.values()]
    // Unlock with each lock's own `forUpdateTs`. If the function has locked the same key since, its lock has a higher
    // value and stays.
    for (const [forUpdateTs, items] of Map.groupBy(locks, (lock) => lock.forUpdateTs)) {
      unlockLater(this.parts, items, this.lockTs, forUpdateTs)
    }
    if (keys === undefined) this.held.clear()
    else for (const key of keys) this.held.delete(mapKey(key))
  }

  /** Removes all locks, including locks that are granted later. It is safe to call this more than once. */
  release(): void {
    this.isReleased = true
    this.heartBeats?.interruptUnsafe()
    this.heartBeats = undefined
    this.unlock()
    if (this.primary !== undefined) unlockLater(this.parts, [{ key: this.primary }], this.lockTs, TIMESTAMP_MAX)
    this.primary = undefined
  }
}
