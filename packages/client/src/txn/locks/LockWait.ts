/**
 * One wait of a transaction for locks of others:
 *
 *   ask ── the request waits in the store's queue ──▶ locked
 *    ▲                 └─▶ its wait has ended ─▶ pass: remove the locks if their transaction has ended or expired ──┐
 *    └──────────────────────────────────────────────────────────────────────────────────────────────────────────────┘
 *
 * The store serves the oldest start timestamp first, so a request that is sent again has its old queue position.
 */
import type { kvrpcpb } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { KeyItem } from "../../contract/keys.ts"
import { Backoff } from "../../time/backoff.ts"
import { answerDeadlineMs, type Call } from "../call/Call.ts"
import { conflictAt, reservedAt, reservedKeyOf } from "../contract/txnErrors.ts"
import { type Locking, pessimisticLockCommand } from "../requests/commands.ts"
import type { TxnRequests } from "../requests/TxnRequests.ts"
import type { ClearLocks } from "./clearLocks.ts"

/**
 * A wait fails when less time than this is left before the deadline, because the transaction could no longer use the
 * lock.
 */
const leftMsMin = 10
/** A lock request that took this long has waited in the store's queue, so it is retried without a backoff. */
const queuedMsMin = 100

/** The keys that were not locked, and why. */
export interface Refused {
  readonly items: Array<KeyItem>
  readonly errors: Array<kvrpcpb.KeyError>
}

export interface GrantedLock {
  readonly key: Uint8Array
  /**
   * The key's newest value, or undefined if the key does not exist. The bytes are a view into the reply, not a copy.
   */
  readonly value: Uint8Array | undefined
  /** The commit timestamp of a version after the request's `forUpdateTs`; 0n if there is none. */
  readonly conflictTs: bigint
}

export const grantedLocks = (
  items: ReadonlyArray<KeyItem>,
  { notFounds, results, values }: kvrpcpb.PessimisticLockResponse
): ReadonlyArray<GrantedLock> =>
  items.map(({ key }, i) => {
    // The reply to a single-key request uses `results`, unless the store is older than TiKV 6.5. Other replies use
    // `values`.
    const result = results[i]
    if (result === undefined) return { key, value: notFounds[i] ? undefined : values[i], conflictTs: 0n }
    return { key, value: result.existence ? result.value : undefined, conflictTs: result.lockedWithConflictTs }
  })

export class LockWait {
  private readonly parts: TxnRequests
  private readonly clearLocks: ClearLocks
  private readonly call: Call
  private readonly backoff = new Backoff()
  /** The time up to which the wait is counted in `call.contention`. */
  private countedMs: number
  /** False if the store has answered the last request at once, for example because its queue is full. */
  private hasQueued = false

  constructor(parts: TxnRequests, clearLocks: ClearLocks, call: Call) {
    this.parts = parts
    this.clearLocks = clearLocks
    this.call = call
    this.countedMs = parts.routing.runner.nowMs()
  }

  get pausedMs(): number {
    return this.backoff.totalMs
  }

  /**
   * Sends lock requests for the keys, and returns the keys that were refused.
   *
   * `onLocked` is called even after the caller was interrupted or has timed out, and must then remove the locks. The
   * store cannot know that a request was abandoned, so it still grants the lock, and all other writers would wait until
   * the lock expires.
   */
  ask(
    items: ReadonlyArray<KeyItem>,
    txn: Omit<Locking, "waitMs">,
    onLocked: (locks: ReadonlyArray<GrantedLock>) => void,
    waitMsMax = Number.POSITIVE_INFINITY
  ): Effect.Effect<Refused, KvError> {
    const { call, parts } = this
    const { codec, runner, settings } = parts.routing
    const sentMs = runner.nowMs()
    // Make the store end its wait before the request or the call times out. The client needs the response, because it
    // names the blocking lock, which may have expired.
    const availableMs = Math.min(settings.attemptTimeoutMs, call.time.deadlineMs - sentMs)
    const waitMs = Math.max(1, Math.floor(Math.min(waitMsMax, availableMs / 2)))
    const make = (group: ReadonlyArray<KeyItem>) => pessimisticLockCommand(codec, group, { ...txn, waitMs })
    const refused: Refused = { items: [], errors: [] }
    const onReply = (reply: kvrpcpb.PessimisticLockResponse, taken: ReadonlyArray<KeyItem>): undefined => {
      this.hasQueued = runner.nowMs() - sentMs >= Math.min(waitMs / 2, queuedMsMin)
      if (reply.errors.length > 0) {
        refused.items.push(...taken)
        refused.errors.push(...reply.errors)
        return
      }
      const locks = grantedLocks(taken, reply)
      const changed = locks.find(({ conflictTs }) => conflictTs !== 0n)
      if (changed !== undefined) this.count(changed.key)
      onLocked(locks)
    }
    const deadlineMs = answerDeadlineMs(call, sentMs)
    if (items.length > 1) {
      // The values of all keys may not fit into one reply.
      const options = { shrink: true, takesLateReplies: true }
      const all = parts.each(items, deadlineMs, make, ({ value }, taken) => onReply(value, taken), options)
      return Effect.as(all, refused)
    }
    return Effect.callback((resume) =>
      runner.send(make(items).command, deadlineMs, {
        onReply: ({ value }) => {
          onReply(value, items)
          resume(Effect.succeed(refused))
        },
        onFail: (error) => resume(Effect.fail(error))
      })
    )
  }

  /**
   * Resolves the locks whose transactions have ended. Returns one of the locks that are still held, if there is any.
   */
  heldOf(locks: ReadonlyArray<kvrpcpb.LockInfo>): Effect.Effect<kvrpcpb.LockInfo | undefined, KvError> {
    const [first] = locks
    if (first === undefined) return Effect.undefined
    const { codec } = this.parts.routing
    this.count(reservedKeyOf(codec, first) ?? codec.decodeKey(first.key))
    return Effect.map(this.clearLocks(locks, undefined, this.call.time.deadlineMs), ({ held }) => held)
  }

  /** Prepares the next request for a key that a running transaction has locked. Fails if waiting is of no use. */
  pass(lock: kvrpcpb.LockInfo): Effect.Effect<void, KvError> {
    const { contention, nesting, time } = this.call
    const { codec, runner } = this.parts.routing
    const key = codec.decodeKey(lock.key)
    const reservedKey = reservedKeyOf(codec, lock)
    nesting.releaseRerunLocksAt(key)
    const mistake = nesting.checkWait(reservedKey ?? key, lock.lockVersion, time.startMs, runner.nowMs())
    if (mistake !== undefined) return Effect.fail(mistake)
    const stayed = (): KvError => {
      this.count(reservedKey ?? key)
      return contention.named(
        reservedKey === undefined ? conflictAt(key, "stayed locked by another transaction") : reservedAt(reservedKey)
      )
    }
    if (runner.nowMs() + leftMsMin >= time.deadlineMs) return Effect.fail(stayed())
    // Skip the backoff if the store queued the request, because the transaction would be out of that queue while it
    // sleeps.
    return this.hasQueued ? Effect.void : this.parts.pause(this.backoff, time.deadlineMs, stayed)
  }

  private count(key: Uint8Array): void {
    const nowMs = this.parts.routing.runner.nowMs()
    this.call.contention.onWaited(key, nowMs - this.countedMs)
    this.countedMs = nowMs
  }
}
