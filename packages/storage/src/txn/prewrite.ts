/** KvPrewrite: see mvcc/prewrite.ts. */
import { kvrpcpb, services } from "@reefkv/wire"
import { askedRange } from "../command/Needs.ts"
import { prewrite } from "../mvcc/prewrite.ts"
import { checkStart, refusalOfLocks } from "./checks.ts"
import { txnCommand } from "./txnCommand.ts"
import { areReadsUnchanged } from "./unchangedReads.ts"

const { PrewriteResponse } = kvrpcpb

/** A request whose reads are not checked must only lock, also in the store to which it is forwarded. */
const onlyLocking: Partial<kvrpcpb.PrewriteRequest> = { reads: undefined, tryOnePc: false, useAsyncCommit: false }

/**
 * True for a client that takes every successful reply for a commit at the returned timestamp, even if that is 0, or that
 * fails then. client-rust does (`Committer::commit`), and sets neither limit. client-go and our client always set one,
 * and continue in two phases after a 0.
 */
const hasNoFallback = (request: kvrpcpb.PrewriteRequest): boolean =>
  (request.useAsyncCommit || request.tryOnePc) &&
  request.minCommitTs === 0n &&
  request.maxCommitTs === 0n &&
  request.reads === undefined

export const kvPrewrite = txnCommand<kvrpcpb.PrewriteRequest, kvrpcpb.PrewriteResponse>({
  method: services.Tikv.methods.KvPrewrite,
  keysOf: ({ mutations }) => mutations.map(({ key }) => key),
  // A lock names the keys at which others find out how its transaction has ended, and that can change them.
  needs: (request) => {
    const { mutations, primaryLock, reads, secondaries } = request
    return {
      right: "write",
      keys: [primaryLock, ...secondaries, ...mutations.map(({ key }) => key)],
      checked: reads && {
        keys: reads.keys,
        ranges: [...reads.ranges, ...reads.emptyRanges].map((range) => askedRange(range)),
        skip: () => Object.assign(request, onlyLocking)
      }
    }
  },
  refusalOf: ({ mutations, primaryLock, secondaries }, config) =>
    refusalOfLocks(config, primaryLock, mutations, secondaries),
  mutationsOf: ({ mutations }) => mutations,
  step: "prewrite",
  primaryOf: ({ primaryLock }) => primaryLock,
  isOnePhase: ({ onePcCommitTs }) => onePcCommitTs > 0n,
  startTsOf: ({ startVersion }) => startVersion,
  regionError: (regionError) => PrewriteResponse.create({ regionError }),
  failed: (error) => PrewriteResponse.create({ errors: [error] }),
  run: (txn, request, env, keys) => {
    const { context, reads } = request
    const memory = env.txnMemory
    const mayCommit = reads === undefined || areReadsUnchanged(env, txn.reader, context, reads)
    // Also after a failed check, a repeated request must learn that the first one has committed.
    const asked = reads === undefined ? request : { ...request, tryOnePc: true }
    const result = prewrite(txn, asked, {
      keys,
      memory,
      hasNoFallback: hasNoFallback(request),
      commitTsMax: mayCommit ? env.commitTsMax(context?.regionId ?? 0) : 0n
    })
    checkStart(txn, memory, request.mutations)
    return PrewriteResponse.create(result)
  }
})
