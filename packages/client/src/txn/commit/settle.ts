/**
 * Settles a lost reply: finds out whether a request without a reply has committed the transaction.
 *
 * The runner (routing/Dispatcher.ts) sends such a request again until the deadline, and `plan.hasLostReply` is set. No
 * other file reads it. There are three cases:
 *
 * 1. The repeated request succeeds. Prewrite and commit are idempotent, so nothing is left to settle.
 * 2. No reply arrives in time. The request fails with the reason `undetermined`, and so does the transaction. The next
 *    client that meets a lock finishes the transaction one way or the other (locks/clearLocks.ts). A read after
 *    that failure is final (commitWindow.ts).
 * 3. A store refuses or declines the repeated request. That proves nothing about the first request, which may have been
 *    applied or may still arrive. The functions of this file then ask the stores.
 */
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import { refusalOf } from "../contract/txnErrors.ts"
import { checkSecondaryLocksCommand, getCommand, type Kind, plainRead } from "../requests/commands.ts"
import type { CommitPlan } from "./CommitPlan.ts"
import type { CommitParts, CommittingTxn } from "./CommittingTxn.ts"
import { afterWindow } from "./commitWindow.ts"
import { type CommitDecision, type Decision, outcomeUnknown, undetermined } from "./Outcome.ts"
import type { NeedsSecondPhase, PrewriteFailure, Progress } from "./PrewriteRound.ts"

/** The prewrites have not committed the transaction, and no delayed prewrite can do so any more. */
interface NotCommitted {
  readonly type: "NotCommitted"
}

/** The kind of a request that can commit the transaction. */
export const noteLostReply = (plan: CommitPlan): Kind => ({
  onUncertain: () => {
    plan.hasLostReply = true
  }
})

// ---- the prewrite

/** Returns true if the transaction may have locks or versions in a store. */
export const mayHaveWritten = (plan: CommitPlan, progress: Progress): boolean =>
  plan.hasLostReply || progress.accepted.size > 0

/**
 * Returns the plan with which a large transaction continues after trying one phase. After a lost reply it may have
 * committed, so it must be settled like a small transaction.
 */
export const planAfterOnePhase = (inOnePhase: CommitPlan, inTwoPhases: CommitPlan): CommitPlan =>
  inOnePhase.hasLostReply ? inOnePhase : inTwoPhases

/** Returns true if a prewrite may have committed the transaction, although its result does not say so. */
export const isInDoubt = (
  plan: CommitPlan,
  progress: Progress,
  result: NeedsSecondPhase | PrewriteFailure
): boolean => {
  if (!plan.mayCommitInPrewrite) return false
  // After a split, a store accepts the keys of a committed transaction without saying that it has committed.
  if (progress.hasOpenDoubt === true) return true
  // A store of another version may have declined the repeated request although the first one had committed.
  if (result.type === "NeedsSecondPhase") return plan.hasLostReply
  return result.error.reason === "undetermined" || plan.hasLostReply || progress.mayHaveAllLocks
}

/** Settles a prewrite that `isInDoubt`. */
export const settlePrewrite = (
  txn: CommittingTxn,
  plan: CommitPlan,
  result: NeedsSecondPhase | PrewriteFailure
): Effect.Effect<Decision | NotCommitted> => {
  const giveUp = (error: KvError): Effect.Effect<Decision> => {
    txn.stopHeartBeats()
    return Effect.map(afterWindow(txn, plan, error), undetermined)
  }
  if (result.type !== "NeedsSecondPhase") {
    if (result.error.reason === "undetermined") return giveUp(result.error)
    txn.stopHeartBeats()
  }
  return Effect.catch(checkAllKeys(txn.parts, plan, txn.answerDeadlineMs), giveUp)
}

/**
 * Resolves the transaction as another client would: it has committed if a key has its committed version, or if every
 * key has the lock of an async commit. The store gives a key with neither a rollback record, which blocks delayed
 * prewrites.
 */
const checkAllKeys = Effect.fnUntraced(function* (
  parts: CommitParts,
  { mutations, startTs }: CommitPlan,
  deadlineMs: number
): Effect.fn.Return<CommitDecision | NotCommitted, KvError> {
  let committedTs: bigint | undefined
  let lockedTs: bigint | undefined
  let isInTwoPhases = false
  let rolledBack: Uint8Array | undefined
  const asked = parts.each(
    mutations.map(({ key }) => ({ key })),
    deadlineMs,
    (group) => checkSecondaryLocksCommand(parts.routing.codec, group, startTs),
    ({ value }, [first]) => {
      if (value.error !== undefined) return refusalOf(value.error)
      if (value.commitTs !== 0n) committedTs = value.commitTs
      else if (value.locks.length === 0) rolledBack = first?.key
      for (const { minCommitTs, useAsyncCommit } of value.locks) {
        if (!useAsyncCommit) isInTwoPhases = true
        if (minCommitTs > (lockedTs ?? 0n)) lockedTs = minCommitTs
      }
      return undefined
    }
  )
  yield* Effect.mapError(asked, outcomeUnknown)
  const commitTs = committedTs ?? (rolledBack === undefined && !isInTwoPhases ? lockedTs : undefined)
  if (commitTs !== undefined) return { type: "Committed", ending: "committedAfterDoubt", commitTs }
  if (rolledBack !== undefined) yield* checkRecordsKept(parts, rolledBack, startTs, deadlineMs)
  return { type: "NotCommitted" }
})

// ---- the second phase

/** Returns false once a request without a reply may have committed the transaction. */
export const mayAbort = (plan: CommitPlan): boolean => !plan.hasLostReply

export const primaryCommitted = (plan: CommitPlan, commitTs: bigint): CommitDecision => ({
  type: "Committed",
  ending: mayAbort(plan) ? "primaryCommitted" : "committedAfterDoubt",
  commitTs
})

export const settleFailedSecondPhase = (plan: CommitPlan, error: KvError): Decision =>
  error.reason === "undetermined"
    ? undetermined(error)
    : { type: "Failed", ending: mayAbort(plan) ? "secondPhaseAborted" : "failedAfterLostReply", error }

/**
 * Settles a refused commit of the primary key, and fails with `undetermined` if an earlier request may have committed
 * it. `refusal` is undefined if the store has found neither the lock nor a commit record.
 */
export const settleRefusedPrimary = (
  parts: CommitParts,
  plan: CommitPlan,
  refusal: KvError | undefined,
  deadlineMs: number
): Effect.Effect<void, KvError> => {
  if (mayAbort(plan)) return Effect.void
  if (refusal !== undefined) return Effect.fail(outcomeUnknown(refusal))
  return checkRecordsKept(parts, plan.primary, plan.startTs, deadlineMs)
}

/**
 * Fails with `undetermined` unless the region of `key` still has all records since `startTs`. A missing commit record
 * only proves that there was no commit if nothing was garbage-collected.
 */
const checkRecordsKept = (
  { kept, routing: { codec, runner } }: CommitParts,
  key: Uint8Array,
  startTs: bigint,
  deadlineMs: number
): Effect.Effect<void, KvError> =>
  Effect.flatMap(runner.runUntil(getCommand(codec, key, plainRead(startTs)), deadlineMs), ({ reply: { value } }) =>
    value.error === undefined || value.error.locked !== undefined ? Effect.void : Effect.fail(refusalOf(value.error))
  ).pipe(
    Effect.flatMap(() => kept.check(startTs, Number.NEGATIVE_INFINITY, deadlineMs)),
    Effect.mapError(outcomeUnknown)
  )
