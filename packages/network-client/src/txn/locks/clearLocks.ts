/**
 * Resolves the locks of other transactions that a request has met. The state of the lock's transaction, which is
 * recorded at its primary key, decides what happens:
 *
 *   committed or rolled back   commit or roll back the locks too                                  ─▶ removed
 *   running the store pushes its commit timestamp above the reader's ─▶ ignored by the reader
 *                              or cannot, because its prewrites may already count as a commit     ─▶ held: wait
 *   expired                    the store rolls the transaction back                               ─▶ removed
 *
 * With async commit, all keys decide: the transaction has committed if every key has its lock.
 *
 * A read-only client cannot remove the locks of ended transactions. Instead, its read requests tell the stores how
 * those transactions ended, so that the stores read past the locks.
 *
 * A large transaction can leave hundreds of thousands of locks. They are removed region by region (RegionSweeps.ts), in
 * the background. Readers do not wait for that, but read past the locks. Writers wait only if they need many of the
 * keys.
 */
import { kvrpcpb, nextKey, physicalMsOf, TIMESTAMP_MAX } from "@reefkv/wire"
import { Deferred, Effect } from "effect"
import { type KvError, reasonOfText } from "../../contract/KvError.ts"
import type { KeyItem } from "../../contract/keys.ts"
import { refusalOf, type TxnParts } from "../attempt/TxnParts.ts"
import {
  checkSecondaryLocksCommand,
  checkTxnStatusCommand,
  resolveLocksCommand,
  scanLockCommand,
  unlockCommand,
  withoutRepeats
} from "../requests/commands.ts"
import { lockTtlMsMax } from "./lockLife.ts"
import { RegionSweeps } from "./RegionSweeps.ts"

/**
 * The number of ended transactions whose outcome is cached. The oldest are evicted first. The cache saves requests,
 * because a crashed transaction can leave many locks.
 */
const endsMax = 2_048
/** If a transaction has more keys than this, its locks are removed region by region. */
const fewLocksMax = 64
/** A writer removes up to this many locks by their keys, which takes one request for each region. */
const removedByKeyMax = 512

export interface Cleared {
  /**
   * The start timestamps of transactions whose locks the reader can ignore: they were rolled back, or commit after the
   * reader's timestamp.
   */
  readonly ignored: ReadonlyArray<bigint>
  /**
   * The start timestamps of transactions that committed at or before the reader's timestamp, and whose locks may still
   * exist.
   */
  readonly committed: ReadonlyArray<bigint>
  /** A lock that has to be waited for. */
  readonly held: kvrpcpb.LockInfo | undefined
}

type TxnState =
  | { readonly type: "ended"; readonly commitTs: bigint }
  /**
   * `leftover` means that the transaction no longer needs this pessimistic lock, although it may still need its other
   * locks.
   */
  | { readonly type: "ignored" | "held" | "leftover" }

/** Resolves locks for a reader at `readerTs`. A writer passes 0n, because it cannot ignore any lock. */
export type ClearLocks = (
  locks: ReadonlyArray<kvrpcpb.LockInfo>,
  readerTs: bigint,
  deadlineMs: number,
  /** If true, transactions that are still running are ended too. */
  isForced?: boolean
) => Effect.Effect<Cleared, KvError>

export const makeClearLocks = (parts: TxnParts): ClearLocks => {
  const { codec, runner } = parts.routing
  /**
   * The commit timestamps of ended transactions, indexed by start timestamp. 0n means rolled back. An outcome never
   * changes.
   */
  const ends = new Map<bigint, bigint>()
  const remember = (startTs: bigint, commitTs: bigint): void => setBounded(ends, startTs, commitTs)
  /**
   * The number of locks that were met of each ended transaction. It estimates the transaction's size, which pessimistic
   * locks do not record.
   */
  const met = new Map<bigint, number>()
  const sweeps = new RegionSweeps(parts)

  const stateOf = Effect.fnUntraced(function* (
    lock: kvrpcpb.LockInfo,
    readerTs: bigint,
    deadlineMs: number,
    isForced: boolean
  ): Effect.fn.Return<TxnState, KvError> {
    const known = ends.get(lock.lockVersion)
    if (known !== undefined) return { type: "ended", commitTs: known }
    // To force a rollback, pass the highest timestamp as the current time, so that the store considers every lock
    // expired.
    const currentTs = isForced ? TIMESTAMP_MAX : yield* parts.timestamp(deadlineMs)
    // If the reader's timestamp is in the future, do not push the transaction's commit timestamp that far.
    const callerStartTs = readerTs > currentTs && readerTs !== TIMESTAMP_MAX ? currentTs : readerTs
    const isPessimistic = !isPrewritten(lock)
    let forceSyncCommit = false
    // Roll back a missing primary lock only if this lock has expired. Until then, the request that locks the primary
    // key may still be in flight.
    let rollbackIfNotExist = isForced || (lock.lockTtl !== 0 && isExpired(lock.lockVersion, lock.lockTtl, currentTs))
    for (;;) {
      const ask = checkTxnStatusCommand(codec, lock, {
        callerStartTs,
        currentTs,
        rollbackIfNotExist,
        forceSyncCommit,
        resolvingPessimisticLock: isPessimistic
      })
      const { value: status } = (yield* runner.runUntil(ask, deadlineMs)).reply
      const { error, lockInfo: primary } = status
      if (error?.txnNotFound !== undefined) {
        if (rollbackIfNotExist || lock.lockTtl !== 0) return { type: "held" }
        rollbackIfNotExist = yield* isStoredLockExpired(lock, currentTs, deadlineMs)
        if (rollbackIfNotExist) continue
        return { type: "held" }
      }
      // The transaction has chosen another primary key since, and this pessimistic lock is a leftover.
      if (error?.primaryMismatch !== undefined && isPessimistic) return { type: "leftover" }
      // Forcing the transaction out of async commit requires write access to its primary key. A client without that
      // access waits instead.
      if (forceSyncCommit && error !== undefined && reasonOfText(error.abort) === "denied") return { type: "held" }
      if (error !== undefined) return yield* refusalOf(error)
      if (status.lockTtl === 0) {
        // Do not cache the outcome for a pessimistic lock. Its transaction may still be running although the lock has
        // expired.
        if (!isPessimistic) remember(lock.lockVersion, status.commitVersion)
        return { type: "ended", commitTs: status.commitVersion }
      }
      if (primary?.useAsyncCommit && !forceSyncCommit && isExpired(lock.lockVersion, status.lockTtl, currentTs)) {
        const commitTs = yield* endOfAsyncCommit(primary, deadlineMs)
        if (commitTs === undefined) {
          forceSyncCommit = true
          continue
        }
        remember(lock.lockVersion, commitTs)
        yield* mayRemove([primary], commitTs, deadlineMs)
        return { type: "ended", commitTs }
      }
      return { type: status.action === kvrpcpb.Action.MinCommitTSPushed ? "ignored" : "held" }
    }
  })

  /**
   * Reads a lock's real TTL from the store, and returns true if the lock has expired. This is only needed while the
   * transaction's primary key has no record. A store reports every lock to a pessimistic prewrite with the TTL 0 (tikv
   * `actions/prewrite.rs`, `lock_info`). client-go then rolls the other transaction back, even if it is still running.
   */
  const isStoredLockExpired = Effect.fnUntraced(function* (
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
   * Determines the outcome of an async commit from its secondary keys. Returns the commit timestamp, or 0n for a
   * rollback. Returns undefined if the transaction fell back to two-phase commit, in which case the primary key
   * decides.
   */
  const endOfAsyncCommit = Effect.fnUntraced(function* (
    primary: kvrpcpb.LockInfo,
    deadlineMs: number
  ): Effect.fn.Return<bigint | undefined, KvError> {
    let commitTs = primary.minCommitTs
    let decided: bigint | undefined
    let isInTwoPhases = false
    yield* parts.each(
      primary.secondaries.map((key) => ({ key: codec.decodeKey(key) })),
      deadlineMs,
      (group) => checkSecondaryLocksCommand(codec, group, primary.lockVersion),
      ({ value }) => {
        if (value.error !== undefined) return refusalOf(value.error)
        // A reply without locks contains the transaction's outcome.
        if (value.locks.length === 0) decided = value.commitTs
        for (const { minCommitTs, useAsyncCommit } of value.locks) {
          if (!useAsyncCommit) isInTwoPhases = true
          if (minCommitTs > commitTs) commitTs = minCommitTs
        }
        return undefined
      }
    )
    return decided ?? (isInTwoPhases ? undefined : commitTs)
  })

  const remove = Effect.fnUntraced(function* (
    locks: ReadonlyArray<kvrpcpb.LockInfo>,
    commitTs: bigint,
    deadlineMs: number
  ): Effect.fn.Return<void, KvError> {
    const startTs = (locks[0] as kvrpcpb.LockInfo).lockVersion
    const pessimistic: Array<KeyItem> = []
    const prewritten: Array<KeyItem> = []
    // Unlock only up to the highest `forUpdateTs` that was seen, because the transaction may since have locked a key
    // again under another primary key.
    let forUpdateTs = 0n
    for (const { key, lockForUpdateTs, lockType } of locks) {
      if (lockForUpdateTs > forUpdateTs) forUpdateTs = lockForUpdateTs
      const list = lockType === kvrpcpb.Op.PessimisticLock ? pessimistic : prewritten
      list.push({ key: codec.decodeKey(key) })
    }
    yield* parts.each(pessimistic, deadlineMs, (group) =>
      unlockCommand(codec, group, startTs, forUpdateTs === 0n ? TIMESTAMP_MAX : forUpdateTs)
    )
    yield* parts.each(
      withoutRepeats(prewritten),
      deadlineMs,
      (group) => resolveLocksCommand(codec, group, startTs, commitTs),
      ({ value }) => (value.error === undefined ? undefined : refusalOf(value.error))
    )
  })

  /** Removes the locks. Returns false if this client lacks the access rights to do so. */
  const mayRemove = (locks: ReadonlyArray<kvrpcpb.LockInfo>, commitTs: bigint, deadlineMs: number) =>
    Effect.as(remove(locks, commitTs, deadlineMs), true).pipe(
      Effect.catchIf(
        ({ reason }) => reason === "denied",
        () => Effect.succeed(false)
      )
    )

  /**
   * Removes the locks of an ended transaction. Returns false if they may still exist, which only happens for a reader.
   */
  const clearEnded = Effect.fnUntraced(function* (
    locks: ReadonlyArray<kvrpcpb.LockInfo>,
    lock: kvrpcpb.LockInfo,
    commitTs: bigint,
    isReader: boolean,
    deadlineMs: number
  ): Effect.fn.Return<boolean, KvError> {
    const count = (met.get(lock.lockVersion) ?? 0) + locks.length
    setBounded(met, lock.lockVersion, count)
    if (Math.max(count, Number(lock.txnSize)) > fewLocksMax) {
      const own = parts.finishing.get(lock.lockVersion)
      const sameKind = isPrewritten(lock) ? locks.filter(isPrewritten) : locks
      const swept = own === undefined ? sweeps.start(sameKind, commitTs) : Deferred.await(own)
      if (isReader) return false
      // Rely on the sweep only for prewritten locks, because older versions of TiKV ignore a pessimistic rollback
      // without keys.
      if (locks.length > removedByKeyMax && isPrewritten(lock)) {
        // The sweep may be stuck on a region that this writer does not need. Wait for half of the remaining time, then
        // remove the locks by key.
        if (yield* parts.until((runner.nowMs() + deadlineMs) / 2, swept, () => Effect.succeed(false))) return true
      }
    }
    return yield* isReader
      ? mayRemove(locks, commitTs, deadlineMs)
      : Effect.as(remove(locks, commitTs, deadlineMs), true)
  })

  return Effect.fnUntraced(function* (locks, readerTs, deadlineMs, isForced = false) {
    const ignored: Array<bigint> = []
    const committed: Array<bigint> = []
    let held: kvrpcpb.LockInfo | undefined
    for (const ofTxn of Map.groupBy(locks, ({ lockVersion }) => lockVersion).values()) {
      // Prefer a prewritten lock, because a pessimistic lock may name an outdated primary key.
      const lock = ofTxn.find(isPrewritten) ?? (ofTxn[0] as kvrpcpb.LockInfo)
      const state = yield* stateOf(lock, readerTs, deadlineMs, isForced)
      if (state.type === "ended") {
        if (yield* clearEnded(ofTxn, lock, state.commitTs, readerTs !== 0n, deadlineMs)) continue
        const isSeen = state.commitTs !== 0n && state.commitTs <= readerTs
        ;(isSeen ? committed : ignored).push(lock.lockVersion)
      } else if (state.type === "leftover") yield* remove(ofTxn, 0n, deadlineMs)
      else if (state.type === "ignored") ignored.push(lock.lockVersion)
      else held ??= lock
    }
    return { ignored, committed, held }
  })
}

const isPrewritten = ({ lockType }: kvrpcpb.LockInfo): boolean => lockType !== kvrpcpb.Op.PessimisticLock

const setBounded = <Value>(byStartTs: Map<bigint, Value>, startTs: bigint, value: Value): void => {
  byStartTs.set(startTs, value)
  if (byStartTs.size <= endsMax) return
  const [oldest] = byStartTs.keys()
  byStartTs.delete(oldest as bigint)
}

export const isExpired = (startTs: bigint, ttlMs: number, currentTs: bigint): boolean =>
  physicalMsOf(startTs) + ttlMs < physicalMsOf(currentTs)
