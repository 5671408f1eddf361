/**
 * Checks the conditions, other than its locks, that must hold for a transaction to commit at a timestamp. Each check
 * returns a conflict if it fails.
 */
import { Effect, Result } from "effect"
import { KvError } from "../../contract/KvError.ts"
import { isKnownToHave } from "../../servers/abilities.ts"
import type { CommitLimit } from "../attempt/Transaction.ts"
import { conflictAt, ExpiredRead } from "../contract/txnErrors.ts"
import { lockTtlMs } from "../locks/lockLife.ts"
import type { CommittingTxn } from "./CommittingTxn.ts"
import { checkReads } from "./checkReads.ts"
import { type Conflict, conflict, timeIsOver } from "./Outcome.ts"

/** The commit limits hold up to `lowestTs`, which is undefined if there are no limits. */
interface WithinLimits {
  readonly type: "WithinLimits"
  readonly lowestTs: bigint | undefined
}

/**
 * Renews the commit limits that are below `ts`. A commit limit is a timestamp up to which something that the body
 * relied on is valid (`Transaction.limitCommit`). Any error of a renewal counts as a conflict, because nothing is
 * committed yet and the transaction can safely run again.
 */
export const renewLimits = Effect.fnUntraced(function* (
  { commitLimits, deadlineMs, parts }: CommittingTxn,
  ts: bigint
): Effect.fn.Return<WithinLimits | Conflict> {
  let lowestTs: bigint | undefined
  for (const { expiringKey, renew, timestamp } of commitLimits) {
    // Apply the deadline, because the renewal can be a function of the program that never returns.
    const inTime = () => parts.until(deadlineMs, renewalOf(renew), () => Effect.fail(timeIsOver()))
    const renewed = timestamp >= ts ? undefined : yield* Effect.result(inTime())
    if (renewed !== undefined && Result.isFailure(renewed)) return conflict(renewed.failure)
    const limitTs = renewed?.success ?? timestamp
    // Check the type too, because the program's renewal can return anything, and `<` is false for most other values.
    if (typeof limitTs !== "bigint" || limitTs < ts)
      return conflict(
        expiringKey === undefined
          ? conflictAt(undefined, "relies on something that has changed before the commit")
          : new ExpiredRead(expiringKey)
      )
    if (lowestTs === undefined || limitTs < lowestTs) lowestTs = limitTs
  }
  return { type: "WithinLimits", lowestTs }
})

/**
 * Returns true if the body may have seen data from two points in time. Without locks it has seen one snapshot, and a
 * single locked read is consistent by itself. Two locked reads are not, because a lock can expire in between.
 */
const mayBeStale = ({ commitLimits, holdsLocks, isolation, recorded, writes }: CommittingTxn): boolean =>
  holdsLocks &&
  (writes.lockedCount > 1 || recorded !== undefined || (isolation === "serializable" && commitLimits.length > 0))

/**
 * Validates the reads of a transaction that writes nothing: it only locked keys, its body failed, or an inserted key exists.
 * The transaction must not report a result or an error that is based on an inconsistent view.
 */
export const staleView = Effect.fnUntraced(function* (
  txn: CommittingTxn
): Effect.fn.Return<Conflict | undefined, KvError> {
  if (!mayBeStale(txn)) return undefined
  yield* txn.settleReads()
  const ts = yield* txn.parts.timestamp(txn.deadlineMs)
  const limits = yield* renewLimits(txn, ts)
  return limits.type === "Conflict" ? limits : yield* checkReads(txn, ts, { isPrewritten: false })
})

/** A transaction that fails anyway waits at most this long for its validation, unless a stale view is plausible. */
const failureCheckMsMax = 500

/**
 * Like `staleView`, for a transaction that fails anyway. If the validation fails or gets no answer, the transaction
 * keeps its own error. It waits until its deadline only if a stale view is plausible: if it is serializable and has read
 * keys without locking them, after a lock's life, beside a rerun lock, or on TiKV.
 */
export const staleViewOfFailure = (txn: CommittingTxn): Effect.Effect<Conflict | undefined> => {
  if (!mayBeStale(txn)) return Effect.undefined
  const { routing } = txn.parts
  const mayLoseLocks = txn.ageMs >= lockTtlMs || txn.hasTwoTimestamps || !isKnownToHave(routing, "replicatedLocks")
  const hasUnlockedReads =
    txn.isolation === "serializable" && (txn.recorded !== undefined || txn.commitLimits.length > 0)
  const untilMs = mayLoseLocks || hasUnlockedReads ? txn.deadlineMs : routing.runner.nowMs() + failureCheckMsMax
  const checked = txn.parts.until(untilMs, staleView(txn), () => Effect.undefined)
  return Effect.orElseSucceed(checked, () => undefined)
}

const renewalOf = (renew: CommitLimit["renew"]): Effect.Effect<bigint, KvError> =>
  Effect.isEffect(renew)
    ? renew
    : Effect.tryPromise({
        try: renew,
        catch: (error) =>
          error instanceof KvError ? error : new KvError({ reason: "conflict", message: String(error), cause: error })
      })
