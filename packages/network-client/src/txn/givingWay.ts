/** When a commit ends with a conflict instead of waiting. Its transaction then gets a turn to run again (Turn.ts). */
import { kvrpcpb, physicalMsOf } from "@reefkv/wire"
import { isLastAttempt } from "./Call.ts"
import type { Prewriting } from "./commands.ts"
import type { Mutation } from "./Mutation.ts"
import type { OpenTransaction } from "./OpenTransaction.ts"

/** Checking more keys costs more than the overtaking of a rerun, which then takes a lock. */
const checkedKeysMax = 256
/** A turn waits this long for the prewrite of a newer transaction. That one has usually met the turn, and is being rolled back. */
const turnPatienceMs = 100
/** A conflict would end the call of a last attempt. So that one waits this long for a pessimistic lock, even in a deadlock. */
const lastPatienceMs = 400

/** A key at which the commit would overtake a rerun of this client. */
export const keyOfRerun = (open: OpenTransaction, mutations: ReadonlyArray<Mutation>): Uint8Array | undefined => {
  const key = mutations.length > checkedKeysMax ? undefined : open.parts.reruns.claimedOf(mutations)
  if (key === undefined || open.turn !== undefined || open.holdsLocks) return undefined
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
    return isNewer && (txn.guards === undefined || pausedMs >= turnPatienceMs)
  }
  if (isNewer) return true
  if (isLastAttempt(open.call)) return blocksOthers && isConfirmed && pausedMs >= lastPatienceMs
  // If the lock may have expired, its removal can save the rerun.
  return isConfirmed || physicalMsOf(lock.lockVersion) + lock.lockTtl >= physicalMsOf(txn.startTs) + open.ageMs
}
