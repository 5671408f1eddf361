/**
 * KvTxnHeartBeat extends the TTL of a running transaction's primary lock. It never shortens the TTL.
 *
 * For a pipelined transaction it also raises `minCommitTs`, so that readers before that timestamp can ignore the
 * transaction's many locks.
 */
import { kvrpcpb, services } from "@reefkv/wire"
import { txnNotFound } from "../mvcc/KeyFailure.ts"
import { mvccKey } from "../mvcc/MvccKey.ts"
import { txnCommand } from "./txnCommand.ts"

const { TxnHeartBeatResponse } = kvrpcpb

export const kvTxnHeartBeat = txnCommand<kvrpcpb.TxnHeartBeatRequest, kvrpcpb.TxnHeartBeatResponse>({
  method: services.Tikv.methods.KvTxnHeartBeat,
  keysOf: ({ primaryLock }) => [primaryLock],
  startTsOf: ({ startVersion }) => startVersion,
  regionError: (regionError) => TxnHeartBeatResponse.create({ regionError }),
  failed: (error) => TxnHeartBeatResponse.create({ error }),
  run: (txn, { adviseLockTtl, minCommitTs, primaryLock }) => {
    const key = mvccKey(primaryLock)
    const lock = txn.reader.lock(key)
    if (lock === undefined || lock.startTs !== txn.startTs) throw txnNotFound(key, txn.startTs)
    const isRaised = lock.generation !== undefined && lock.secondaries === undefined && minCommitTs > lock.minCommitTs
    const kept = {
      ...lock,
      ttlMs: Math.max(lock.ttlMs, adviseLockTtl),
      minCommitTs: isRaised ? minCommitTs : lock.minCommitTs
    }
    if (isRaised || kept.ttlMs > lock.ttlMs) txn.putLock(key, kept)
    return TxnHeartBeatResponse.create({ lockTtl: kept.ttlMs })
  }
})
