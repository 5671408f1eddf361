/** What must hold at a timestamp for a transaction to end there, apart from its locks. Each check returns the conflict, if any. */
import { Effect } from "effect"
import { KvError, nothingWritten } from "../contract/KvError.ts"
import { isKnownToHave } from "../servers/abilities.ts"
import { checkReads } from "./checkReads.ts"
import type { OpenTransaction } from "./OpenTransaction.ts"
import { conflictAt } from "./TxnParts.ts"

/** A request to commit would get no time for its answer. */
export const timeIsOver = (): KvError =>
  new KvError({
    reason: "deadline",
    message: `transaction: timed out before the commit${nothingWritten}. Raise timeoutMs`
  })

/** Renews the limits that lie before `ts`. Nothing was written yet, so a failed renewal is no more than a reason to run again. */
export const checkLimits = (open: OpenTransaction, ts: bigint): Effect.Effect<KvError | undefined> =>
  Effect.map(renewedLimit(open, ts), (limit) => (typeof limit === "bigint" ? undefined : limit))

/** The same, but without a conflict it returns the lowest limit, or 0n if there is none. */
export const renewedLimit = Effect.fnUntraced(function* (
  { commitLimits, deadlineMs, parts }: OpenTransaction,
  ts: bigint
): Effect.fn.Return<KvError | bigint> {
  let least = 0n
  for (const { renew, timestamp } of commitLimits) {
    // The renewal can be a function of the program, which may never end.
    const inTime = () => parts.until(deadlineMs, renew, () => Effect.fail(timeIsOver()))
    const limit = timestamp >= ts ? timestamp : yield* Effect.catch(inTime(), Effect.succeed)
    if (typeof limit !== "bigint") return limit
    if (limit < ts) return conflictAt(undefined, "relies on something that has changed before the commit")
    if (least === 0n || limit < least) least = limit
  }
  return least
})

/** Releasing a rerun lock can remove a lock that the body has taken. TiKV keeps such locks in memory, and loses them with a leader. */
export const mayLoseLocks = (open: OpenTransaction): boolean =>
  open.hasTwoTimestamps || !isKnownToHave(open.parts.routing, "durableLocks")

/**
 * For a transaction that ends without a prewrite, because it has only locked keys or its body has failed. A lock returns the newest
 * value, so the body may have seen two moments. A serializable transaction must not report a result or an error that follows from
 * such a view. Without locks the body has seen one snapshot, which is always consistent.
 *
 * A transaction that may have lost a lock is checked with either isolation.
 */
export const staleView = Effect.fnUntraced(function* (
  open: OpenTransaction
): Effect.fn.Return<KvError | undefined, KvError> {
  if (!open.holdsLocks || (open.isolation !== "serializable" && !mayLoseLocks(open))) return undefined
  yield* open.settleReads()
  const ts = yield* open.parts.timestamp(open.deadlineMs)
  return (yield* checkLimits(open, ts)) ?? (yield* checkReads(open, ts, { isPrewritten: false }))
})
