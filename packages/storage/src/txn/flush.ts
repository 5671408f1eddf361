/** KvFlush: see mvcc/flush.ts. */
import { kvrpcpb, services } from "@reefkv/wire"
import { flush } from "../mvcc/flush.ts"
import { checkStart, refusalOfLocks } from "./checks.ts"
import { farLock } from "./farWrites.ts"
import { txnCommand } from "./txnCommand.ts"

const { FlushResponse } = kvrpcpb

export const kvFlush = txnCommand<kvrpcpb.FlushRequest, kvrpcpb.FlushResponse>({
  method: services.Tikv.methods.KvFlush,
  keysOf: ({ mutations }) => mutations.map(({ key }) => key),
  needs: ({ mutations, primaryKey }) => ({ right: "write", keys: [primaryKey, ...mutations.map(({ key }) => key)] }),
  refusalOf: ({ mutations, primaryKey }, config) => refusalOfLocks(config, primaryKey, mutations),
  mutationsOf: ({ mutations }) => mutations,
  step: "prewrite",
  far: farLock,
  primaryOf: ({ primaryKey }) => primaryKey,
  startTsOf: ({ startTs }) => startTs,
  regionError: (regionError) => FlushResponse.create({ regionError }),
  failed: (error) => FlushResponse.create({ errors: [error] }),
  run: (txn, request, { hasWideValues, txnMemory }) => {
    const errors = [...flush(txn, request, txnMemory, { hasWideValues: hasWideValues() })]
    checkStart(txn, txnMemory, request.mutations)
    return FlushResponse.create({ errors })
  }
})
