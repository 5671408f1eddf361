/** KvCommit commits all keys of the request atomically. The transaction is committed once its primary key is. */
import { kvrpcpb, services } from "@reefkv/wire"
import { commitKey } from "../mvcc/commit.ts"
import { aborted, KeyFailure } from "../mvcc/KeyFailure.ts"
import { mvccKey } from "../mvcc/MvccKey.ts"
import { farCommit } from "./farWrites.ts"
import { txnCommand } from "./txnCommand.ts"

const { CommitResponse } = kvrpcpb

export const kvCommit = txnCommand<kvrpcpb.CommitRequest, kvrpcpb.CommitResponse>({
  method: services.Tikv.methods.KvCommit,
  step: "commit",
  far: (txn, env, failed, { commitVersion }, keys) => farCommit(txn, keys, commitVersion, env, failed),
  keysOf: ({ keys }) => keys,
  startTsOf: ({ startVersion }) => startVersion,
  regionError: (regionError) => CommitResponse.create({ regionError }),
  failed: (error) => CommitResponse.create({ error }),
  run: (txn, { commitVersion, keys }, { txnMemory }) => {
    if (commitVersion <= txn.startTs) {
      throw aborted(`transaction ${txn.startTs} cannot commit at ${commitVersion}, before its start`)
    }
    try {
      for (const key of keys) commitKey(txn, mvccKey(key), commitVersion)
    } catch (failure) {
      if (failure instanceof KeyFailure && failure.keyError.commitTsExpired !== undefined)
        txnMemory.refusedCommits.onRefused(failure.keyError.commitTsExpired)
      throw failure
    }
    txnMemory.onCommitted(txn.startTs)
    return CommitResponse.create({ commitVersion })
  }
})
