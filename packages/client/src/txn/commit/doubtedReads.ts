/**
 * Continues a one-phase commit whose reads the store could not confirm. The store has locked nothing, because each
 * loser of a crowd would otherwise have to resolve the locks of all other losers.
 *
 * The doubt is no conflict yet. The store sees only that a key has a newer version, a lock or a commit under way, and
 * the result of the read can still be the same. So the client repeats its reads at a new timestamp, and then sends the
 * prewrite again in either case:
 *
 * - If the results are the same, the store only has to check that they have not changed since that timestamp.
 * - If a result differs, the transaction has lost, unless a copy of the prewrite has committed it:
 *   1. The store doubts the reads of A, because B has locked one of the keys.
 *   2. B rolls back, and a late copy of A's prewrite commits A.
 *   3. A repeats its reads, and finds its own write or a later one. Running A again would apply it twice.
 *
 * A result that differs proves a committed version after the reads, and no copy of the prewrite commits while that
 * version exists. So another doubt is final. That is why this check never gives way to a lock. A prewrite that ends
 * with neither that doubt nor a commit is settled like one whose reply was lost (settle.ts).
 */
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { CommitPlan } from "./CommitPlan.ts"
import type { CommittingTxn } from "./CommittingTxn.ts"
import { checkReads } from "./checkReads.ts"
import type { Conflict } from "./Outcome.ts"

/** Prepares `plan` for the next prewrite. Returns the conflict if a read has changed. */
export const checkDoubtedReads = Effect.fnUntraced(function* (
  txn: CommittingTxn,
  plan: CommitPlan
): Effect.fn.Return<Conflict | undefined, KvError> {
  const ts = yield* txn.parts.timestamp(txn.deadlineMs)
  // The store must confirm its lease for `ts`, or a paused leader could doubt again without knowing of a copy's commit.
  if (plan.minCommitTs <= ts) plan.minCommitTs = ts + 1n
  const changed = yield* checkReads(txn, ts, { isPrewritten: true, hasNoLocks: true })
  if (changed !== undefined) return changed
  plan.doubtsLeft--
  plan.onlyRead = plan.onlyRead && { ...plan.onlyRead, ts }
  return undefined
})
