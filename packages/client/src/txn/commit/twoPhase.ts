/**
 * The second phase of a two-phase commit. Every key is locked, and committing the primary key commits the transaction.
 *
 * Invariant: the commit timestamp is above that of each transaction that read a key before it was locked. Otherwise that
 * transaction could overwrite this one without a conflict. A new timestamp is not enough, because a replaced scheduler
 * issues old ones if a pause has stopped its clocks. So one that is not above the stores' reads is taken again with a
 * quorum. If that is not above them either, those reads were in the future.
 */
import type { kvrpcpb } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import { conflictAt, refusalOf } from "../contract/txnErrors.ts"
import type { CommitPlan } from "./CommitPlan.ts"
import type { CommittingTxn } from "./CommittingTxn.ts"
import { checkReads } from "./checkReads.ts"
import { commitCommand } from "./commitCommands.ts"
import { renewLimits } from "./commitConditions.ts"
import { type CommitDecision, type Conflict, conflict, type Decision, notCommitted, timeIsOver } from "./Outcome.ts"
import { mayAbort, primaryCommitted, settleFailedSecondPhase, settleRefusedPrimary } from "./settle.ts"

/**
 * How often a commit validates its reads again because readers pushed its commit timestamp. TiKV does not limit such
 * pushes. This concerns only a transaction with snapshot isolation that checks references between rows, and whose body
 * has locked the primary key.
 */
const pushesMax = 2

export const commitTwoPhase = (txn: CommittingTxn, plan: CommitPlan, maxReadTs: bigint): Effect.Effect<Decision> =>
  Effect.match(commitPrimary(txn, plan, maxReadTs), {
    onSuccess: (result): Decision =>
      result.type === "Committed" ? result : { ...result, ending: "secondPhaseAborted" },
    onFailure: (error) => settleFailedSecondPhase(plan, error)
  })

const commitPrimary = Effect.fnUntraced(function* (
  txn: CommittingTxn,
  plan: CommitPlan,
  maxReadTs: bigint
): Effect.fn.Return<CommitDecision | Conflict, KvError> {
  const { deadlineMs, parts } = txn
  const { codec, pd, runner } = parts.routing
  // Send heartbeats, because obtaining the timestamp, renewing a commit limit or validating the reads can each
  // outlast the locks' TTL.
  txn.startHeartBeats(plan.startTs, plan.primary)
  yield* Effect.mapError(txn.checkKept(plan.startTs), notCommitted)
  // Remember the renewed commit limit for later rounds. Renewing it in each round would give readers time to push the
  // commit timestamp again.
  let limitTs: bigint | undefined
  const lockedTs = plan.forUpdateTs ?? 0n
  for (let pushes = 1; ; pushes++) {
    let commitTs = yield* parts.timestamp(deadlineMs)
    if (commitTs <= maxReadTs && pd.quorumTimestamp) {
      const confirmedTs = yield* pd.quorumTimestamp(deadlineMs)
      if (confirmedTs > commitTs) commitTs = confirmedTs
    }
    // A locked version can have a calculated timestamp, which the scheduler issues next. A commit there would replace it.
    if (commitTs <= lockedTs) commitTs = yield* parts.timestamp(deadlineMs)
    if (commitTs <= lockedTs)
      return conflict(conflictAt(undefined, "has locked a version with a timestamp in the future"))
    if (limitTs === undefined || limitTs < commitTs) {
      const limits = yield* renewLimits(txn, commitTs)
      if (limits.type === "Conflict") return limits
      limitTs = limits.lowestTs
    }
    const changed = plan.checksReads
      ? yield* Effect.mapError(checkReads(txn, commitTs, { isPrewritten: true }), notCommitted)
      : undefined
    if (changed !== undefined) return changed
    if (mayAbort(plan) && runner.nowMs() >= deadlineMs) return yield* timeIsOver()
    const { command } = commitCommand(codec, [{ key: plan.primary }], plan, commitTs)
    const { error } = (yield* runner.runUntil(command, txn.answerDeadlineMs)).reply.value
    if (error === undefined) return primaryCommitted(plan, commitTs)
    if (error.commitTsExpired === undefined) return yield* onRefusedPrimary(txn, plan, error, deadlineMs)
    // A reader has pushed the lock's minimum commit timestamp above `commitTs`, so try again with a new timestamp.
    // ReefKV's stores allow only two such pushes.
    if (plan.checksReads && pushes > pushesMax) {
      txn.call.contention.wasOvertaken = true
      return conflict(conflictAt(undefined, "was overtaken by readers while it checked its references"))
    }
  }
})

const onRefusedPrimary = Effect.fnUntraced(function* (
  { parts }: CommittingTxn,
  plan: CommitPlan,
  error: kvrpcpb.KeyError,
  deadlineMs: number
): Effect.fn.Return<Conflict, KvError> {
  const refusal = isLockNotFound(error) ? undefined : refusalOf(error)
  yield* settleRefusedPrimary(parts, plan, refusal, deadlineMs)
  if (refusal !== undefined) return yield* refusal
  // The locks had expired, and another transaction has rolled this one back.
  return conflict(conflictAt(plan.primary, "lost its lock before the commit"))
})

/**
 * Recognizes the error TxnLockNotFound. TiKV 7.5 and 8.5 lack its field, and send only a text. Source: tikv
 * `storage/errors.rs`, `extract_key_error`.
 */
const isLockNotFound = ({ retryable, txnLockNotFound }: kvrpcpb.KeyError): boolean =>
  txnLockNotFound !== undefined || retryable.includes("(TxnLockNotFound {")
