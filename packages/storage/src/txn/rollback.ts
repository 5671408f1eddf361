/** KvBatchRollback and KvCleanup: roll a transaction back on keys, whether or not they are locked. */
import { kvrpcpb, services } from "@reefkv/wire"
import { AlreadyCommitted } from "../mvcc/KeyFailure.ts"
import { mvccKey } from "../mvcc/MvccKey.ts"
import { rollbackKey } from "../mvcc/rollback.ts"
import { farRollback } from "./farWrites.ts"
import { txnCommand } from "./txnCommand.ts"

const { BatchRollbackResponse, CleanupResponse } = kvrpcpb

export const kvBatchRollback = txnCommand<kvrpcpb.BatchRollbackRequest, kvrpcpb.BatchRollbackResponse>({
  method: services.Tikv.methods.KvBatchRollback,
  step: "rollback",
  far: farRollback,
  keysOf: ({ keys }) => keys,
  startTsOf: ({ startVersion }) => startVersion,
  regionError: (regionError) => BatchRollbackResponse.create({ regionError }),
  failed: (error) => BatchRollbackResponse.create({ error }),
  run: (txn, _request, _env, keys) => {
    // Write a rollback record on every key, even at a timestamp that may be far in the future, because any of them can
    // be the primary key of a delayed prewrite.
    for (const key of keys) rollbackKey(txn, key, { isProtected: false })
    return BatchRollbackResponse.create()
  }
})

/**
 * KvCleanup rolls back one key. If the request has a `currentTs`, it does so only after the lock has expired. If the
 * transaction has committed, it returns the commit timestamp instead of an error.
 */
export const kvCleanup = txnCommand<kvrpcpb.CleanupRequest, kvrpcpb.CleanupResponse>({
  method: services.Tikv.methods.KvCleanup,
  step: "rollback",
  far: farRollback,
  keysOf: ({ key }) => [key],
  startTsOf: ({ startVersion }) => startVersion,
  regionError: (regionError) => CleanupResponse.create({ regionError }),
  failed: (error) => CleanupResponse.create({ error }),
  run: (txn, { currentTs, key }, { txnMemory }) => {
    txnMemory.onRead(txn.startTs)
    try {
      rollbackKey(txn, mvccKey(key), { currentTs, isProtected: true })
      return CleanupResponse.create()
    } catch (failure) {
      if (!(failure instanceof AlreadyCommitted)) throw failure
      return CleanupResponse.create({ commitVersion: failure.commitTs })
    }
  }
})
