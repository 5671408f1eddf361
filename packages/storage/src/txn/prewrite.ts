/** KvPrewrite: see mvcc/prewrite.ts. */
import { kvrpcpb, services } from "@reefkv/wire"
import { askedRange } from "../command/Needs.ts"
import { prewrite } from "../mvcc/prewrite.ts"
import { checkStart, refusalOfLocks } from "./checks.ts"
import { txnCommand } from "./txnCommand.ts"
import { areReadsUnchanged } from "./unchangedReads.ts"

const { PrewriteResponse } = kvrpcpb

const unreadable = new WeakSet<kvrpcpb.CheckedReads>()

export const kvPrewrite = txnCommand<kvrpcpb.PrewriteRequest, kvrpcpb.PrewriteResponse>({
  method: services.Tikv.methods.KvPrewrite,
  keysOf: ({ mutations }) => mutations.map(({ key }) => key),
  // A lock names the keys at which others find out how its transaction has ended, and that can change them.
  needs: ({ mutations, primaryLock, reads, secondaries }) => ({
    right: "write",
    keys: [primaryLock, ...secondaries, ...mutations.map(({ key }) => key)],
    checked: reads && {
      keys: reads.keys,
      ranges: reads.ranges.map((range) => askedRange(range)),
      skip: () => unreadable.add(reads)
    }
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
  run: (txn, request, env) => {
    const { context, reads } = request
    const memory = env.txnMemory
    const mayCommit =
      reads === undefined || (!unreadable.has(reads) && areReadsUnchanged(env, txn.reader, context, reads))
    // Also after a failed check, a repeated request must learn that the first one has committed.
    const asked = reads === undefined ? request : { ...request, tryOnePc: true }
    const result = prewrite(txn, asked, {
      memory,
      commitTsMax: mayCommit ? env.commitTsMax(context?.regionId ?? 0) : 0n
    })
    checkStart(txn, memory, request.mutations)
    return PrewriteResponse.create(result)
  }
})
