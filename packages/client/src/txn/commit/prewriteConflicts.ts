/**
 * Decides what a prewrite does when it meets another transaction. It can wait, lock more keys, or give way, which means
 * to abort and retry with a rerun lock (RerunLock.ts).
 */
import { equalBytes, kvrpcpb, mapKey, physicalMsOf } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { KeyItem } from "../../contract/keys.ts"
import { isLastAttempt } from "../call/Call.ts"
import { existsAlready } from "../contract/txnErrors.ts"
import { grantedLocks } from "../locks/LockWait.ts"
import { pessimisticLockCommand } from "../requests/commands.ts"
import type { CommitPlan } from "./CommitPlan.ts"
import type { CommittingTxn } from "./CommittingTxn.ts"
import type { RefusedPrewrite } from "./PrewriteRound.ts"

/**
 * How long a rerun waits for the prewrite lock of a newer transaction. That transaction has usually met the rerun's
 * locks, and is being rolled back.
 */
const rerunPatienceMs = 100
/**
 * How long a transaction's last attempt waits for a pessimistic lock, even if that may be a deadlock. Giving way
 * earlier would fail the whole call.
 */
const lastPatienceMs = 400

export interface Standing {
  /** True if the transaction holds locks, or may hold some. */
  readonly blocksOthers: boolean
  readonly pausedMs: number
  /** True if a status check at the lock's primary key has confirmed that its transaction is still running. */
  readonly isConfirmed: boolean
}

/**
 * Returns true if the prewrite must abort instead of waiting for `lock`. The stores' deadlock detector does not see the
 * waits of a prewrite. So a prewrite that holds locks waits without a bound only for older prewrites, which follow the
 * same rule. Waiting for a pessimistic lock could deadlock, because the function of its transaction can still request
 * any key.
 */
export const mustGiveWay = (
  txn: CommittingTxn,
  plan: CommitPlan,
  lock: kvrpcpb.LockInfo,
  { blocksOthers, isConfirmed, pausedMs }: Standing
): boolean => {
  const isNewer = lock.lockVersion > plan.startTs
  if (lock.lockType !== kvrpcpb.Op.PessimisticLock) {
    return isNewer && (plan.guards === undefined || pausedMs >= rerunPatienceMs)
  }
  if (isNewer) return true
  if (isLastAttempt(txn.call)) return blocksOthers && isConfirmed && pausedMs >= lastPatienceMs
  // Do not give way yet if the lock may have expired, because resolving it can avoid a rerun.
  return isConfirmed || physicalMsOf(lock.lockVersion) + lock.lockTtl >= physicalMsOf(plan.startTs) + txn.ageMs
}

/**
 * Handles false write conflicts of a rerun that holds locks, and returns the errors that remain. The snapshot of such a
 * rerun is later than its start timestamp (RerunLock.ts), but a prewrite checks unlocked keys against the start
 * timestamp. So the store reports a conflict even for a version that the snapshot contains, such as an index entry that
 * the previous rerun wrote.
 *
 * This function locks those keys at the snapshot's timestamp, which makes the store check them against that timestamp
 * instead. The caller then sends the prewrite again. A conflict with a rollback record, which a transaction leaves when
 * it gives way to this rerun, is handled in the same way.
 */
export const lockLate = Effect.fnUntraced(function* (
  txn: CommittingTxn,
  plan: CommitPlan,
  { errors, mutations }: RefusedPrewrite
): Effect.fn.Return<ReadonlyArray<kvrpcpb.KeyError>, KvError> {
  const { parts, startTs: snapshotTs, rerunLock, writes } = txn
  const { codec } = parts.routing
  const { guards } = plan
  const conflict = errors[0]?.conflict
  if (conflict === undefined || guards === undefined || rerunLock === undefined || snapshotTs === undefined)
    return errors
  const key = codec.decodeKey(conflict.key)
  const isInSnapshot = conflict.conflictCommitTs <= snapshotTs
  const isRollback = conflict.conflictCommitTs === conflict.conflictTs
  if (guards.has(mapKey(key)) || conflict.conflictTs === plan.startTs || !(isInSnapshot || isRollback)) return errors
  const inserted = new Set(mutations.flatMap((one) => (one.op === "insert" ? mapKey(one.key) : [])))
  if (writes.isLocked(key)) {
    // The transaction's function wrote the key and then locked it. Locking it again would check nothing, because the
    // lock exists already.
    if (!isInSnapshot) return errors
    const before = [...writes.lockedValues].find((one) => equalBytes(one.key, key))?.value
    if (inserted.has(mapKey(key)) && before !== undefined) return yield* existsAlready(key)
    guards.set(mapKey(key), undefined)
    return []
  }
  const unguarded = mutations.filter((one) => !guards.has(mapKey(one.key)) && !writes.isLocked(one.key))
  rerunLock.adopt(unguarded, snapshotTs)
  // Do not let the store wait for other locks, because `mustGiveWay` decides whether a commit waits.
  const locking = {
    ...plan,
    forUpdateTs: snapshotTs,
    minCommitTs: undefined,
    waitMs: -1,
    takesNewer: false,
    isFirstLock: false
  }
  const left: Array<kvrpcpb.KeyError> = []
  yield* parts.each(
    unguarded.map(({ key }): KeyItem => ({ key })),
    txn.deadlineMs,
    (group) => pessimisticLockCommand(codec, group, locking),
    ({ value: reply }, taken) => {
      left.push(...reply.errors)
      if (reply.errors.length > 0) return undefined
      for (const lock of grantedLocks(taken, reply)) {
        if (lock.value !== undefined && inserted.has(mapKey(lock.key))) return existsAlready(lock.key)
        guards.set(mapKey(lock.key), snapshotTs)
      }
      return undefined
    },
    { shrink: true }
  )
  return left
})
