/**
 * Finds the locks that a request would roll back without proof that their transaction has failed. Such a lock is called
 * a doubt. A single region can decide a transaction only at the primary key of a two-phase commit. Every other
 * prewritten lock may belong to a transaction that has committed.
 */
import type { ReadView } from "@reefkv/engine"
import { decodeMemcomparable, equalBytes, type kvrpcpb } from "@reefkv/wire"
import type { Command, CommandRequest, Outcome } from "../command/Command.ts"
import type { IfLocked } from "../gc/OldLocks.ts"
import type { LockRecord } from "../mvcc/LockRecord.ts"
import { mvccKey } from "../mvcc/MvccKey.ts"
import { isLockExpired } from "../mvcc/rollback.ts"
import { decodeStoredLock } from "../mvcc/SharedLocks.ts"
import { kvResolveLock } from "../txn/resolveLock.ts"
import { kvBatchRollback, kvCleanup } from "../txn/rollback.ts"
import { kvCheckTxnStatus } from "../txn/txnStatus.ts"

export interface Doubt {
  readonly key: Uint8Array
  readonly lock: LockRecord
  /** True if the request may proceed even if the store cannot determine the transaction's outcome. */
  readonly isOptional: boolean
  readonly ifLocked: IfLocked
}

type Writes = Outcome<unknown>["writes"]
/**
 * Returns the doubts of a request, at most one for each transaction. `writes` are the writes that the request would
 * propose.
 */
export type FindDoubts<Request> = (request: Request, view: ReadView, writes: Writes) => ReadonlyArray<Doubt>

/**
 * Returns the key's prewritten lock. Pessimistic and shared locks are ignored, because they hold no data that a
 * rollback could lose.
 */
const prewrittenAt = (view: ReadView, stored: Uint8Array): LockRecord | undefined => {
  const bytes = view.get("lock", stored)
  const lock = bytes && decodeStoredLock(bytes)
  return lock?.type === "shared" || lock?.type === "pessimistic" ? undefined : lock
}

const removedWithoutProof = (view: ReadView, writes: Writes, isOwner = false): ReadonlyArray<Doubt> => {
  const removed = new Map<bigint, { readonly doubt: Doubt; readonly primary: Uint8Array; isDecided: boolean }>()
  for (const write of writes) {
    if (write.type !== "delete" || write.cf !== "lock") continue
    const lock = prewrittenAt(view, write.key)
    if (lock === undefined) continue
    const txn = removed.get(lock.startTs) ?? {
      doubt: {
        key: decodeMemcomparable(write.key),
        lock,
        isOptional: isOwner,
        ifLocked: isOwner ? "rollback" : "commit"
      },
      primary: mvccKey(lock.primary).stored,
      isDecided: false
    }
    txn.isDecided ||= lock.secondaries === undefined && equalBytes(write.key, txn.primary)
    removed.set(lock.startTs, txn)
  }
  return [...removed.values()].flatMap(({ doubt, isDecided }) => (isDecided ? [] : [doubt]))
}

/**
 * Finds the doubts of CheckTxnStatus. An expired primary lock of an async commit is a doubt even if the request writes
 * nothing, because readers in the Java and Rust clients repeat the request as long as that lock exists.
 */
const ofStatusCheck: FindDoubts<kvrpcpb.CheckTxnStatusRequest> = ({ currentTs, lockTs, primaryKey }, view, writes) => {
  if (writes.length > 0) return removedWithoutProof(view, writes)
  const lock = prewrittenAt(view, mvccKey(primaryKey).stored)
  const isAsyncPrimary =
    lock?.startTs === lockTs && lock.secondaries !== undefined && equalBytes(lock.primary, primaryKey)
  return isAsyncPrimary && isLockExpired(lock, currentTs)
    ? [{ key: primaryKey, lock, isOptional: true, ifLocked: "commit" }]
    : []
}

const ofResolve: FindDoubts<kvrpcpb.ResolveLockRequest> = (
  { commitVersion, keys, startVersion, txnInfos },
  view,
  writes
) => {
  if (startVersion !== 0n || keys.length > 0) return commitVersion === 0n ? removedWithoutProof(view, writes) : []
  const ends = new Map(txnInfos.map(({ status, txn }) => [txn, status]))
  return removedWithoutProof(view, writes).filter(({ lock }) => ends.get(lock.startTs) === 0n)
}

const finders = new Map<object, FindDoubts<never>>([
  [kvCleanup, (_, view, writes) => removedWithoutProof(view, writes)],
  // A client sends BatchRollback only for its own transaction, after the commit has failed, which can happen even if
  // all keys have their locks. The cause is often an unavailable region, and the other regions must not stay locked
  // then, so these doubts are optional.
  [kvBatchRollback, (_, view, writes) => removedWithoutProof(view, writes, true)],
  [kvCheckTxnStatus, ofStatusCheck],
  [kvResolveLock, ofResolve]
])

/**
 * Returns the function that finds a command's doubts, or undefined if the command never rolls back a prewritten lock.
 */
export const doubtsOf = <Request extends CommandRequest, Response>(
  command: Command<Request, Response>
): FindDoubts<Request> | undefined =>
  // The cast is safe, because each finder has the request type of its command.
  finders.get(command) as FindDoubts<Request> | undefined
