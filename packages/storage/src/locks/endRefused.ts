/**
 * Rolls an async commit back before its client learns that a `CheckNotExists` has failed. Without this:
 *
 *   1. Client A locks its keys. It sends the checked key in a request of its own, because that key is in another region.
 *   2. The key exists, so A reports that the commit has failed. A is killed before it has sent BatchRollback.
 *   3. A checked key gets no lock, and client-go does not list it in the primary lock. So client B finds all locks, and commits them.
 *
 * Only the error "already exists" is a proof. It describes the data at the start timestamp, so no copy of the request can have passed.
 * A write conflict can be the answer to a delayed copy, after another copy has passed and the client has reported success.
 */
import { kvrpcpb, regionError } from "@reefkv/wire"
import { Effect } from "effect"
import type { OldLocks } from "../gc/OldLocks.ts"
import { kvPrewrite } from "../txn/prewrite.ts"

/** If any other prewrite is refused, a listed key lacks its lock, which already prevents the commit. */
export const onlyChecks = ({ mutations, useAsyncCommit }: kvrpcpb.PrewriteRequest): boolean =>
  useAsyncCommit && mutations.every(({ op }) => op === kvrpcpb.Op.CheckNotExists)

export const foundKey = ({ errors }: kvrpcpb.PrewriteResponse): boolean =>
  errors.some(({ alreadyExist }) => alreadyExist !== undefined)

/** Returns the reply for the client. If a region is unavailable, the rollback is left to the client. */
export const endRefused = (
  locks: OldLocks,
  { lockTtl, primaryLock, startVersion }: kvrpcpb.PrewriteRequest,
  refusal: kvrpcpb.PrewriteResponse,
  searchMsMax: number
): Effect.Effect<kvrpcpb.PrewriteResponse> =>
  Effect.map(
    locks.end({ type: "put", primary: primaryLock, startTs: startVersion, ttlMs: lockTtl }, "rollback", searchMsMax),
    (commitTs) =>
      commitTs === undefined || commitTs === 0n
        ? refusal
        : kvPrewrite.regionError(regionError.undeterminedResult("the expired locks were committed before this check"))
  )
