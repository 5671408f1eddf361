/** KvPrewrite: see mvcc/prewrite.ts. */
import { kvrpcpb, services } from "@reefkv/wire"
import { prewrite } from "../mvcc/prewrite.ts"
import { checkStart, refusalOfLocks } from "./checks.ts"
import { txnCommand } from "./txnCommand.ts"

const { PrewriteResponse } = kvrpcpb

export const kvPrewrite = txnCommand<kvrpcpb.PrewriteRequest, kvrpcpb.PrewriteResponse>({
  method: services.Tikv.methods.KvPrewrite,
  keysOf: ({ mutations }) => mutations.map(({ key }) => key),
  // A lock names the keys at which others find out how its transaction has ended, and that can change them.
  needs: ({ mutations, primaryLock, secondaries }) => ({
    right: "write",
    keys: [primaryLock, ...secondaries, ...mutations.map(({ key }) => key)]
  }),
  refusalOf: ({ mutations, primaryLock, secondaries }, config) =>
    refusalOfLocks(config, primaryLock, mutations, secondaries),
  mutationsOf: ({ mutations }) => mutations,
  step: "prewrite",
  primaryOf: ({ primaryLock }) => primaryLock,
  isOnePhase: ({ onePcCommitTs }) => onePcCommitTs > 0n,
  startTsOf: ({ startVersion }) => startVersion,
  regionError: (regionError) => PrewriteResponse.create({ regionError }),
  failed: (error) => PrewriteResponse.create({ errors: [error] }),
  run: (txn, request, { commitTsMax, txnMemory: memory }) => {
    const result = prewrite(txn, request, { memory, commitTsMax: commitTsMax(request.context?.regionId ?? 0) })
    checkStart(txn, memory, request.mutations)
    return PrewriteResponse.create(result)
  }
})
