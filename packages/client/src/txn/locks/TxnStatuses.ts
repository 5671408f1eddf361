/** Finds out the status of another transaction, by asking at the primary key that one of its locks names. */
import { kvrpcpb, nextKey, physicalMsOf, TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import { type KvError, reasonOfText } from "../../contract/KvError.ts"
import { refusalOf } from "../contract/txnErrors.ts"
import { checkSecondaryLocksCommand, checkTxnStatusCommand, scanLockCommand } from "../requests/commands.ts"
import type { TxnRequests } from "../requests/TxnRequests.ts"
import { lockTtlMsMax } from "./lockLife.ts"
import { endOf, removeIfAllowed, type TxnEnd } from "./removeLocks.ts"

/**
 * The number of ended transactions whose outcome is cached. The oldest are evicted first. The cache saves requests,
 * because a crashed transaction can leave many locks.
 */
const endsMax = 2_048

export type TxnStatus =
  | TxnEnd
  /** The transaction is running, and its lock must be waited for. */
  | { readonly type: "Running" }
  /** The transaction is running, but the store has pushed its commit timestamp above the reader's timestamp. */
  | { readonly type: "Pushed" }
  /** The transaction no longer needs this pessimistic lock, although it may still need its other locks. */
  | { readonly type: "Leftover" }

const running: TxnStatus = { type: "Running" }

/** The client that has met locks. `ClearLocks` describes the members. */
export interface Asker {
  readonly readerTs: bigint | undefined
  readonly deadlineMs: number
  readonly isForced: boolean
  /** How long the store may wait for the end of a running transaction before it answers. */
  readonly waitMs: number
}

export class TxnStatuses {
  private readonly parts: TxnRequests
  /** The ends of transactions, indexed by start timestamp. */
  private readonly ends = new Map<bigint, TxnEnd>()

  constructor(parts: TxnRequests) {
    this.parts = parts
  }

  /** Returns the status of the lock's transaction. The store rolls an expired transaction back when it is asked. */
  of(lock: kvrpcpb.LockInfo, asker: Asker): Effect.Effect<TxnStatus, KvError> {
    const known = this.ends.get(lock.lockVersion)
    if (known !== undefined) return Effect.succeed(known)
    // To force a rollback, pass the highest timestamp as the current time, so that the store considers every lock
    // expired.
    if (asker.isForced) return this.ask(lock, asker, TIMESTAMP_MAX)
    return Effect.flatMap(this.parts.timestamp(asker.deadlineMs), (currentTs) => this.ask(lock, asker, currentTs))
  }

  private ask(lock: kvrpcpb.LockInfo, { deadlineMs, isForced, readerTs = 0n, waitMs }: Asker, currentTs: bigint) {
    return Effect.gen({ self: this }, function* (): Effect.fn.Return<TxnStatus, KvError> {
      const { parts } = this
      const { codec, runner } = parts.routing
      const options = {
        // If the reader's timestamp is in the future, do not push the transaction's commit timestamp that far.
        callerStartTs: readerTs > currentTs && readerTs !== TIMESTAMP_MAX ? currentTs : readerTs,
        currentTs,
        // Roll back a missing primary lock only if this lock has expired. Until then, the request that locks the
        // primary key may still be in flight.
        rollbackIfNotExist: isForced || (lock.lockTtl !== 0 && isExpired(lock.lockVersion, lock.lockTtl, currentTs)),
        forceSyncCommit: false,
        resolvingPessimisticLock: !isPrewritten(lock),
        waitMs
      }
      // The question is repeated at most twice: once with each of the two flags.
      for (;;) {
        const command = checkTxnStatusCommand(codec, lock, { ...options })
        const { value: reply } = (yield* runner.runUntil(command, deadlineMs)).reply
        const { error, lockInfo: primary } = reply
        if (error?.txnNotFound !== undefined) {
          if (options.rollbackIfNotExist || lock.lockTtl !== 0) return running
          if (!(yield* isStoredLockExpired(parts, lock, currentTs, deadlineMs))) return running
          options.rollbackIfNotExist = true
          continue
        }
        if (error !== undefined) return yield* statusInError(error, lock, options)
        const isAsync = primary?.useAsyncCommit === true && !options.forceSyncCommit
        if (!isAsync || reply.lockTtl === 0 || !isExpired(lock.lockVersion, reply.lockTtl, currentTs)) {
          return this.statusIn(reply, lock)
        }
        const end = yield* endOfAsyncCommit(parts, primary, deadlineMs)
        if (end !== undefined) {
          // Remember the end only once the primary key has it. Until then the transaction's own client can roll it back
          // there, and the other keys must follow.
          if (yield* removeIfAllowed(parts, [primary], end, deadlineMs)) setBounded(this.ends, lock.lockVersion, end)
          return end
        }
        options.forceSyncCommit = true
      }
    })
  }

  private statusIn(reply: kvrpcpb.CheckTxnStatusResponse, lock: kvrpcpb.LockInfo): TxnStatus {
    if (reply.lockTtl !== 0) return reply.action === kvrpcpb.Action.MinCommitTSPushed ? { type: "Pushed" } : running
    const end = endOf(reply.commitVersion)
    // Do not cache the end for a pessimistic lock. Its transaction may still be running although the lock has expired.
    if (isPrewritten(lock)) setBounded(this.ends, lock.lockVersion, end)
    return end
  }
}

const statusInError = (
  error: kvrpcpb.KeyError,
  lock: kvrpcpb.LockInfo,
  { forceSyncCommit }: { readonly forceSyncCommit: boolean }
): Effect.Effect<TxnStatus, KvError> => {
  // The transaction has chosen another primary key since it took this pessimistic lock.
  if (error.primaryMismatch !== undefined && !isPrewritten(lock)) return Effect.succeed({ type: "Leftover" })
  // Forcing the transaction out of async commit requires write access to its primary key. A client without that access
  // waits instead.
  if (forceSyncCommit && reasonOfText(error.abort) === "denied") return Effect.succeed(running)
  return Effect.fail(refusalOf(error))
}

/**
 * Reads a lock's real TTL from the store, and returns true if the lock has expired. This is only needed while the
 * transaction's primary key has no record. A store reports every lock to a pessimistic prewrite with the TTL 0 (tikv
 * `actions/prewrite.rs`, `lock_info`). client-go then rolls the other transaction back, even if it is still running.
 */
const isStoredLockExpired = Effect.fnUntraced(function* (
  { routing: { codec, runner } }: TxnRequests,
  lock: kvrpcpb.LockInfo,
  currentTs: bigint,
  deadlineMs: number
): Effect.fn.Return<boolean, KvError> {
  const start = codec.decodeKey(lock.key)
  const scan = scanLockCommand(codec, { start, end: nextKey(start) }, lock.lockVersion, 1)
  const { error, locks } = (yield* runner.runUntil(scan, deadlineMs)).reply.value
  if (error !== undefined) return error.locked === undefined ? yield* refusalOf(error) : false
  const stored = locks.find(({ lockVersion }) => lockVersion === lock.lockVersion)
  if (stored !== undefined) return isExpired(stored.lockVersion, stored.lockTtl, currentTs)
  // Either the lock is gone, or it is an in-memory lock of TiKV 7.5, which scans omit. Assume the longest TTL. A
  // wrong guess is safe, because a commit notices that its lock was removed.
  return !isPrewritten(lock) && isExpired(lock.lockForUpdateTs, lockTtlMsMax, currentTs)
})

/**
 * Determines the end of an async commit from its secondary keys. Returns undefined if the transaction fell back to
 * two-phase commit, in which case the primary key decides.
 */
const endOfAsyncCommit = Effect.fnUntraced(function* (
  parts: TxnRequests,
  primary: kvrpcpb.LockInfo,
  deadlineMs: number
): Effect.fn.Return<TxnEnd | undefined, KvError> {
  const { codec } = parts.routing
  let commitTs = primary.minCommitTs
  let decided: TxnEnd | undefined
  let isInTwoPhases = false
  yield* parts.each(
    primary.secondaries.map((key) => ({ key: codec.decodeKey(key) })),
    deadlineMs,
    (group) => checkSecondaryLocksCommand(codec, group, primary.lockVersion),
    ({ value }) => {
      if (value.error !== undefined) return refusalOf(value.error)
      // A reply without locks contains the transaction's outcome.
      if (value.locks.length === 0) decided = endOf(value.commitTs)
      for (const { minCommitTs, useAsyncCommit } of value.locks) {
        if (!useAsyncCommit) isInTwoPhases = true
        if (minCommitTs > commitTs) commitTs = minCommitTs
      }
      return undefined
    }
  )
  return decided ?? (isInTwoPhases ? undefined : endOf(commitTs))
})

export const isPrewritten = ({ lockType }: kvrpcpb.LockInfo): boolean => lockType !== kvrpcpb.Op.PessimisticLock

export const setBounded = <Value>(byStartTs: Map<bigint, Value>, startTs: bigint, value: Value): void => {
  byStartTs.set(startTs, value)
  if (byStartTs.size <= endsMax) return
  const [oldest] = byStartTs.keys()
  byStartTs.delete(oldest as bigint)
}

export const isExpired = (startTs: bigint, ttlMs: number, currentTs: bigint): boolean =>
  physicalMsOf(startTs) + ttlMs < physicalMsOf(currentTs)
