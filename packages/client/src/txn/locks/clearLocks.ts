/**
 * Resolves the locks of other transactions that a request has met. The state of the lock's transaction, which is
 * recorded at its primary key, decides what happens (TxnStatuses.ts):
 *
 *   committed or rolled back   commit or roll back the locks too                                  ─▶ removed
 *   running                    the store pushes its commit timestamp above the reader's           ─▶ ignored
 *                              or cannot, because its prewrites may already count as a commit     ─▶ held: wait
 *   expired                    the store rolls the transaction back                               ─▶ removed
 *
 * A reader's status request waits in the store for the end of a transaction that it cannot push. So the reader does not
 * sleep while the lock is already gone.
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
import { type kvrpcpb, mapKey } from "@reefkv/wire"
import { Deferred, Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import { isKnownToHave } from "../../servers/abilities.ts"
import type { TxnRequests } from "../requests/TxnRequests.ts"
import { RegionSweeps } from "./RegionSweeps.ts"
import { commitVersionOf, removeIfAllowed, removeLocks, rolledBack, type TxnEnd } from "./removeLocks.ts"
import { type Asker, isPrewritten, setBounded, TxnStatuses } from "./TxnStatuses.ts"

/** If a transaction has more keys than this, its locks are removed region by region. */
const fewLocksMax = 64
/** A writer removes up to this many locks by their keys, which takes one request for each region. */
const removedByKeyMax = 512
/** After waiting this long in the store, a reader asks again, which also finds out whether the lock has expired. */
const statusWaitMsMax = 100

interface Cleared {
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
  /** True if the store has already waited for `held`, so that the reader needs no backoff. */
  readonly hasWaited: boolean
}

/** Resolves locks for a reader at `readerTs`. A writer passes none, because it cannot ignore any lock. */
export type ClearLocks = (
  locks: ReadonlyArray<kvrpcpb.LockInfo>,
  readerTs: bigint | undefined,
  deadlineMs: number,
  /** If true, transactions that are still running are ended too. */
  isForced?: boolean
) => Effect.Effect<Cleared, KvError>

/**
 * Groups the locks whose fate one status decides. A transaction that has not prewritten can give up one primary key and
 * continue with another, so the status at a primary key says nothing about the locks that name another.
 */
const groupsOf = (locks: ReadonlyArray<kvrpcpb.LockInfo>): ReadonlyArray<ReadonlyArray<kvrpcpb.LockInfo>> =>
  [...Map.groupBy(locks, ({ lockVersion }) => lockVersion).values()].flatMap((ofTxn) =>
    ofTxn.some(isPrewritten) ? [ofTxn] : [...Map.groupBy(ofTxn, ({ primaryLock }) => mapKey(primaryLock)).values()]
  )

export const makeClearLocks = (parts: TxnRequests): ClearLocks => {
  const statuses = new TxnStatuses(parts)
  /**
   * The number of locks that were met of each ended transaction. It estimates the transaction's size, which pessimistic
   * locks do not record.
   */
  const met = new Map<bigint, number>()
  const sweeps = new RegionSweeps(parts)

  /**
   * Removes the locks of an ended transaction. Returns false if they may still exist, which only happens for a reader.
   */
  const clearEnded = Effect.fnUntraced(function* (
    locks: ReadonlyArray<kvrpcpb.LockInfo>,
    lock: kvrpcpb.LockInfo,
    end: TxnEnd,
    { deadlineMs, readerTs }: Asker
  ): Effect.fn.Return<boolean, KvError> {
    const isReader = readerTs !== undefined
    const count = (met.get(lock.lockVersion) ?? 0) + locks.length
    setBounded(met, lock.lockVersion, count)
    if (Math.max(count, Number(lock.txnSize)) > fewLocksMax) {
      const own = parts.finishing.get(lock.lockVersion)
      const sameKind = isPrewritten(lock) ? locks.filter(isPrewritten) : locks
      const swept = own === undefined ? sweeps.start(sameKind, commitVersionOf(end)) : Deferred.await(own)
      if (isReader) return false
      // Rely on the sweep only for prewritten locks, because older versions of TiKV ignore a pessimistic rollback
      // without keys.
      if (locks.length > removedByKeyMax && isPrewritten(lock)) {
        // The sweep may be stuck on a region that this writer does not need. Wait for half of the remaining time, then
        // remove the locks by key.
        const halfwayMs = (parts.routing.runner.nowMs() + deadlineMs) / 2
        if (yield* parts.until(halfwayMs, swept, () => Effect.succeed(false))) return true
      }
    }
    return yield* isReader
      ? removeIfAllowed(parts, locks, end, deadlineMs)
      : Effect.as(removeLocks(parts, locks, end, deadlineMs), true)
  })

  return Effect.fnUntraced(function* (locks, readerTs, deadlineMs, isForced = false) {
    const { runner, settings } = parts.routing
    const mayWait = readerTs !== undefined && isKnownToHave(parts.routing, "statusWaits")
    const ignored: Array<bigint> = []
    const committed: Array<bigint> = []
    let held: kvrpcpb.LockInfo | undefined
    let hasWaited = false
    for (const ofTxn of groupsOf(locks)) {
      // Prefer a prewritten lock, because a pessimistic lock may name an outdated primary key.
      const lock = ofTxn.find(isPrewritten) ?? (ofTxn[0] as kvrpcpb.LockInfo)
      const askedMs = runner.nowMs()
      // The wait must end before the request or the call times out.
      const halfMs = Math.floor(Math.min(settings.attemptTimeoutMs, deadlineMs - askedMs) / 2)
      const waitMs = mayWait && held === undefined ? Math.max(0, Math.min(statusWaitMsMax, halfMs)) : 0
      const asker: Asker = { readerTs, deadlineMs, isForced, waitMs }
      const status = yield* statuses.of(lock, asker)
      if (status.type === "Running") {
        held ??= lock
        // A shorter wait does not count, so that a call near its deadline ends in the backoff, which names the lock.
        hasWaited ||= waitMs === statusWaitMsMax && runner.nowMs() - askedMs >= waitMs / 2
      } else if (status.type === "Pushed") ignored.push(lock.lockVersion)
      else if (status.type === "Leftover") yield* removeLocks(parts, ofTxn, rolledBack, deadlineMs)
      else if (!(yield* clearEnded(ofTxn, lock, status, asker))) {
        const isSeen = status.type === "Committed" && readerTs !== undefined && status.commitTs <= readerTs
        ;(isSeen ? committed : ignored).push(lock.lockVersion)
      }
    }
    return { ignored, committed, held, hasWaited }
  })
}
