/**
 * What a prewrite does about another transaction: it waits, gives way and runs again with a rerun lock (RerunLock.ts),
 * or locks more keys.
 */
import { equalBytes, kvrpcpb, mapKey, physicalMsOf } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import type { KeyItem } from "../contract/keys.ts"
import { isLastAttempt } from "./Call.ts"
import { pessimisticLockCommand } from "./commands.ts"
import type { Prewriting } from "./commitCommands.ts"
import { grantedLocks } from "./LockWait.ts"
import type { Mutation } from "./Mutation.ts"
import type { OpenTransaction } from "./OpenTransaction.ts"
import { existsAlready } from "./TxnParts.ts"

/** Checking more keys costs more than the overtaking of a rerun, which then takes a lock. */
const checkedKeysMax = 256
/**
 * A rerun waits this long for the prewrite of a newer transaction. That one has usually met the rerun's locks, and is
 * being rolled back.
 */
const rerunPatienceMs = 100
/** A conflict would end the call of a last attempt. So that one waits this long for a pessimistic lock, even in a deadlock. */
const lastPatienceMs = 400

/** A key at which the commit would overtake a rerun of this client. */
export const keyOfRerun = (open: OpenTransaction, mutations: ReadonlyArray<Mutation>): Uint8Array | undefined => {
  const key = mutations.length > checkedKeysMax ? undefined : open.parts.reruns.claimedOf(mutations)
  if (key === undefined || open.rerunLock !== undefined || open.holdsLocks) return undefined
  return isLastAttempt(open.call) || open.call.nesting.isInner ? undefined : key
}

export interface Standing {
  /** The transaction has locks, or may have. */
  readonly blocksOthers: boolean
  readonly pausedMs: number
  /** The primary key has shown that the lock's transaction is running. */
  readonly isConfirmed: boolean
}

/**
 * The stores' detector of deadlocks does not see the waits of a prewrite. So a prewrite that holds locks waits without a bound only
 * for older prewrites, which follow the same rule. The function behind a pessimistic lock can still ask for any key.
 */
export const mustGiveWay = (
  open: OpenTransaction,
  txn: Prewriting,
  lock: kvrpcpb.LockInfo,
  { blocksOthers, isConfirmed, pausedMs }: Standing
): boolean => {
  const isNewer = lock.lockVersion > txn.startTs
  if (lock.lockType !== kvrpcpb.Op.PessimisticLock) {
    return isNewer && (txn.guards === undefined || pausedMs >= rerunPatienceMs)
  }
  if (isNewer) return true
  if (isLastAttempt(open.call)) return blocksOthers && isConfirmed && pausedMs >= lastPatienceMs
  // If the lock may have expired, its removal can save the rerun.
  return isConfirmed || physicalMsOf(lock.lockVersion) + lock.lockTtl >= physicalMsOf(txn.startTs) + open.ageMs
}

/** A prewrite request that a store has refused. */
export interface RefusedPrewrite {
  readonly mutations: ReadonlyArray<Mutation>
  readonly errors: ReadonlyArray<kvrpcpb.KeyError>
}

/**
 * A rerun with locks has its snapshot after its start timestamp (RerunLock.ts), but a prewrite compares keys without a lock to the
 * start timestamp. So it reports a conflict for a version that the snapshot has, such as an index entry that the previous rerun has
 * written.
 *
 * The rerun then locks those keys at the timestamp of its snapshot, which makes the store compare them to that, and sends the
 * prewrite again. It does the same for a rollback record, which a transaction leaves when it gives way to this rerun.
 * Returns the errors that remain.
 */
export const lockLate = Effect.fnUntraced(function* (
  open: OpenTransaction,
  txn: Prewriting,
  { errors, mutations }: RefusedPrewrite
): Effect.fn.Return<ReadonlyArray<kvrpcpb.KeyError>, KvError> {
  const { parts, startTs: snapshotTs, rerunLock, writes } = open
  const { codec } = parts.routing
  const { guards } = txn
  const conflict = errors[0]?.conflict
  if (conflict === undefined || guards === undefined || rerunLock === undefined || snapshotTs === undefined)
    return errors
  const key = codec.decodeKey(conflict.key)
  const isInSnapshot = conflict.conflictCommitTs <= snapshotTs
  const isRollback = conflict.conflictCommitTs === conflict.conflictTs
  if (guards.has(mapKey(key)) || conflict.conflictTs === txn.startTs || !(isInSnapshot || isRollback)) return errors
  const inserted = new Set(mutations.flatMap((one) => (one.op === "insert" ? mapKey(one.key) : [])))
  if (writes.isLocked(key)) {
    // The function has written the key and then locked it. A second request for that lock would compare nothing.
    if (!isInSnapshot) return errors
    const before = [...writes.lockedValues].find((one) => equalBytes(one.key, key))?.value
    if (inserted.has(mapKey(key)) && before !== undefined) return yield* existsAlready(key)
    guards.set(mapKey(key), 0n)
    return []
  }
  const unguarded = mutations.filter((one) => !guards.has(mapKey(one.key)) && !writes.isLocked(one.key))
  rerunLock.adopt(unguarded, snapshotTs)
  // `mustGiveWay` decides whether a commit waits for a lock.
  const locking = {
    ...txn,
    forUpdateTs: snapshotTs,
    minCommitTs: 0n,
    waitMs: -1,
    takesNewer: false,
    isFirstLock: false
  }
  const left: Array<kvrpcpb.KeyError> = []
  yield* parts.each(
    unguarded.map(({ key }): KeyItem => ({ key })),
    open.deadlineMs,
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
