/**
 * Checks the conditions, other than its locks, that must hold for a transaction to commit at a timestamp. Each check
 * returns a conflict if it fails.
 */
import { Effect } from "effect"
import { KvError, nothingWritten } from "../../contract/KvError.ts"
import { isKnownToHave } from "../../servers/abilities.ts"
import type { OpenTransaction } from "../attempt/OpenTransaction.ts"
import { conflictAt } from "../attempt/TxnParts.ts"
import { checkReads } from "./checkReads.ts"

/** Creates the error for a deadline that has passed before the commit request was sent. */
export const timeIsOver = (): KvError =>
  new KvError({
    reason: "deadline",
    message: `transaction: timed out before the commit${nothingWritten}. Raise timeoutMs`
  })

/**
 * Renews the commit limits that are below `ts`, and returns the error if that fails. Nothing is committed yet, so the
 * transaction can safely run again.
 */
export const checkLimits = (open: OpenTransaction, ts: bigint): Effect.Effect<KvError | undefined> =>
  Effect.map(renewedLimit(open, ts), (limit) => (typeof limit === "bigint" ? undefined : limit))

/** Like `checkLimits`, but on success it returns the lowest limit, or 0n if there are no limits. */
export const renewedLimit = Effect.fnUntraced(function* (
  { commitLimits, deadlineMs, parts }: OpenTransaction,
  ts: bigint
): Effect.fn.Return<KvError | bigint> {
  let least = 0n
  for (const { renew, timestamp } of commitLimits) {
    // Apply the deadline, because the renewal can be a function of the program that never returns.
    const inTime = () => parts.until(deadlineMs, renew, () => Effect.fail(timeIsOver()))
    const limit = timestamp >= ts ? timestamp : yield* Effect.catch(inTime(), Effect.succeed)
    if (typeof limit !== "bigint") return limit
    if (limit < ts) return conflictAt(undefined, "relies on something that has changed before the commit")
    if (least === 0n || limit < least) least = limit
  }
  return least
})

/**
 * Returns true if a lock that the body has taken may have been lost. Releasing a rerun lock can remove such a lock.
 * Also, TiKV keeps pessimistic locks in memory, and loses them when a leader fails.
 */
export const mayLoseLocks = (open: OpenTransaction): boolean =>
  open.hasTwoTimestamps || !isKnownToHave(open.parts.routing, "durableLocks")

/**
 * Validates the reads of a transaction that ends without a prewrite, because it only locked keys or its body failed.
 * Locking a key returns its newest value, so the body may have seen data from two points in time. A serializable
 * transaction must not report a result or an error that is based on such a view. Without locks the body has seen one
 * snapshot, which is always consistent.
 *
 * A transaction that may have lost a lock is validated at either isolation level.
 */
export const staleView = Effect.fnUntraced(function* (
  open: OpenTransaction
): Effect.fn.Return<KvError | undefined, KvError> {
  if (!open.holdsLocks || (open.isolation !== "serializable" && !mayLoseLocks(open))) return undefined
  yield* open.settleReads()
  const ts = yield* open.parts.timestamp(open.deadlineMs)
  return (yield* checkLimits(open, ts)) ?? (yield* checkReads(open, ts, { isPrewritten: false }))
})
