/** KvCommit commits all keys of the request, or none. The transaction is committed once its primary key is. */
import { kvrpcpb, services } from "@reefkv/wire"
import { commitKey } from "../mvcc/commit.ts"
import { aborted, KeyFailure, txnLockNotFound } from "../mvcc/KeyFailure.ts"
import { type MvccKey, mvccKey } from "../mvcc/MvccKey.ts"
import type { MvccTxn } from "../mvcc/MvccTxn.ts"
import type { TxnMemory } from "../mvcc/TxnMemory.ts"
import { commitInParts } from "./commitInParts.ts"
import { farCommit } from "./farWrites.ts"
import { txnCommand } from "./txnCommand.ts"

const { CommitResponse } = kvrpcpb

/**
 * Below the GC safe point, a transaction's rollback record can be gone, and a late request can then lock its key again.
 * The commit of such a lock would write nothing, and report a success.
 */
const checkPrewritten = (txn: MvccTxn, key: MvccKey, { safePoints }: TxnMemory): void => {
  const { reader, startTs } = txn
  const lock = txn.lock(key)
  if (lock?.startTs !== startTs || lock.type !== "pessimistic" || startTs >= safePoints.ofKeys([key.user])) return
  if (reader.outcome(key, startTs).type !== "committed") throw txnLockNotFound(key, startTs)
}

export const kvCommit = txnCommand<kvrpcpb.CommitRequest, kvrpcpb.CommitResponse>({
  method: services.Tikv.methods.KvCommit,
  step: "commit",
  far: (txn, env, failed, { commitVersion }, keys) => farCommit(txn, keys, commitVersion, env, failed),
  keysOf: ({ keys }) => keys,
  startTsOf: ({ startVersion }) => startVersion,
  regionError: (regionError) => CommitResponse.create({ regionError }),
  failed: (error) => CommitResponse.create({ error }),
  run: (txn, { commitVersion, keys }, { config, txnMemory }) => {
    if (commitVersion <= txn.startTs) {
      throw aborted(`transaction ${txn.startTs} cannot commit at ${commitVersion}, before its start`)
    }
    if (txn.startTs < txnMemory.safePoints.highest)
      for (const key of keys) checkPrewritten(txn, mvccKey(key), txnMemory)
    try {
      commitInParts(txn, keys, config, (key) => commitKey(txn, key, commitVersion))
    } catch (failure) {
      if (failure instanceof KeyFailure && failure.keyError.commitTsExpired !== undefined)
        txnMemory.refusedCommits.onRefused(failure.keyError.commitTsExpired)
      throw failure
    }
    txnMemory.onCommitted(txn.startTs)
    return CommitResponse.create({ commitVersion })
  }
})
