/** KvCheckTxnStatus and KvCheckSecondaryLocks: see mvcc/txnStatus.ts. */
import { EMPTY, kvrpcpb, services } from "@reefkv/wire"
import type { LockWait } from "../command/Command.ts"
import { lockInfoOf } from "../mvcc/LockRecord.ts"
import { mvccKey } from "../mvcc/MvccKey.ts"
import { checkSecondaryLocks, checkTxnStatus, type TxnStatus } from "../mvcc/txnStatus.ts"
import { farRollback } from "./farWrites.ts"
import { txnCommand } from "./txnCommand.ts"

const { Action, CheckSecondaryLocksResponse, CheckTxnStatusResponse } = kvrpcpb

/**
 * Java's Long.MAX_VALUE, which client-java sends as the current time to expire a lock whose TTL is 0. It is not
 * recorded as a read, because that would make commits wait for the scheduler each time.
 */
const javaMaxTs = 2n ** 63n - 1n

const actions = {
  rolledBack: Action.NoAction,
  expired: Action.TTLExpireRollback,
  pessimisticLockExpired: Action.TTLExpirePessimisticRollback,
  rolledBackNow: Action.LockNotExistRollback,
  ignored: Action.LockNotExistDoNothing
}

const replyOf = (status: TxnStatus): kvrpcpb.CheckTxnStatusResponse => {
  if (status.type === "committed") return CheckTxnStatusResponse.create({ commitVersion: status.commitTs })
  if (status.type !== "locked") return CheckTxnStatusResponse.create({ action: actions[status.type] })
  const { isPushed, lock } = status
  return CheckTxnStatusResponse.create({
    lockTtl: lock.ttlMs,
    lockInfo: lockInfoOf(mvccKey(lock.primary), lock),
    action: isPushed ? Action.MinCommitTSPushed : Action.NoAction
  })
}

/** Lets a request with `waitMs` wait for the end of a transaction that the caller can neither resolve nor read past. */
const waitOf = (
  { callerStartTs, lockTs, primaryKey, waitMs }: kvrpcpb.CheckTxnStatusRequest,
  reply: kvrpcpb.CheckTxnStatusResponse
): LockWait<kvrpcpb.CheckTxnStatusResponse> | undefined =>
  waitMs === 0 || reply.lockInfo === undefined || reply.action === Action.MinCommitTSPushed
    ? undefined
    : {
        key: mvccKey(primaryKey).stored,
        userKey: primaryKey,
        startTs: callerStartTs,
        holders: [lockTs],
        isObserver: true,
        resourceGroupTag: EMPTY,
        maxMs: waitMs,
        onReleased: () => {},
        onDeadlock: () => reply
      }

export const kvCheckTxnStatus = txnCommand<kvrpcpb.CheckTxnStatusRequest, kvrpcpb.CheckTxnStatusResponse>({
  method: services.Tikv.methods.KvCheckTxnStatus,
  // A request with `forceSyncCommit`, or without `verifyIsPrimary`, needs write access, because misusing it can roll
  // back a committed transaction.
  needs: ({ forceSyncCommit, lockTs, primaryKey, verifyIsPrimary }) =>
    verifyIsPrimary && !forceSyncCommit
      ? { right: "any", keys: [primaryKey], rollbackTs: lockTs }
      : { right: "write", keys: [primaryKey] },
  step: "check",
  far: farRollback,
  waitOf,
  keysOf: ({ primaryKey }) => [primaryKey],
  primaryOf: ({ primaryKey }) => primaryKey,
  startTsOf: ({ lockTs }) => lockTs,
  regionError: (regionError) => CheckTxnStatusResponse.create({ regionError }),
  failed: (error) => CheckTxnStatusResponse.create({ error }),
  run: (txn, request, { mayBeFar, txnMemory }) => {
    for (const ts of [request.lockTs, request.callerStartTs]) txnMemory.onRead(ts)
    if (request.currentTs !== javaMaxTs) txnMemory.onRead(request.currentTs)
    const status = checkTxnStatus(txn, request, mayBeFar, txnMemory.refusedCommits.mayPush(txn.startTs))
    if (status.type === "committed") txnMemory.onCommitted(txn.startTs)
    return replyOf(status)
  }
})

export const kvCheckSecondaryLocks = txnCommand<
  kvrpcpb.CheckSecondaryLocksRequest,
  kvrpcpb.CheckSecondaryLocksResponse
>({
  method: services.Tikv.methods.KvCheckSecondaryLocks,
  needs: ({ keys, startVersion }) => ({ right: "any", keys, rollbackTs: startVersion }),
  step: "check",
  far: farRollback,
  keysOf: ({ keys }) => keys,
  startTsOf: ({ startVersion }) => startVersion,
  regionError: (regionError) => CheckSecondaryLocksResponse.create({ regionError }),
  failed: (error) => CheckSecondaryLocksResponse.create({ error }),
  run: (txn, { keys }, { txnMemory }) => {
    txnMemory.onRead(txn.startTs)
    const status = checkSecondaryLocks(txn, keys)
    if (status.commitTs !== 0n) txnMemory.onCommitted(txn.startTs)
    return CheckSecondaryLocksResponse.create(status)
  }
})
