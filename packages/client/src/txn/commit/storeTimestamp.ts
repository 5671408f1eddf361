/**
 * Lets a store obtain the timestamp for a commit if it runs in the same process as the scheduler's leader. This saves a
 * round trip.
 *
 * Invariant: a commit timestamp that a store calculates is above a timestamp that the scheduler issued after the commit
 * began. So each prewrite of a small transaction either carries such a timestamp, or makes its store obtain one, or may
 * only lock its keys. A store that cannot obtain a timestamp, or has not announced the feature, does not run the
 * prewrite. That costs one more round trip.
 *
 * A store that has accepted such a prewrite also returns a spare timestamp (SpareTimestamps.ts). So a commit lets the
 * store obtain a timestamp even if the client has just received one.
 */
import { StoreFeature } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { KeyItem } from "../../contract/keys.ts"
import type { CommitPlan, OnlyRead } from "./CommitPlan.ts"
import type { CommittingTxn } from "./CommittingTxn.ts"

/**
 * Returns true if all stores involved can obtain the timestamp themselves. `items` must contain a key of each region
 * that the transaction writes.
 */
export const storesTakeTimestamp = (
  { parts: { routing, timestamps } }: CommittingTxn,
  items: ReadonlyArray<KeyItem>,
  onlyRead: OnlyRead | undefined
): boolean =>
  !timestamps.needsScheduler &&
  items.every(({ key }) => routing.runner.savesRoundTrip(key, StoreFeature.commitTimestamp)) &&
  // The ranges of absence conditions depend on the time of the commit, so the client needs its own timestamp if there
  // are any.
  (onlyRead === undefined || onlyRead.emptyAt(onlyRead.ts).length === 0)

/**
 * Starts a single write that has read nothing at a spare timestamp, if there is one. Its store must obtain the timestamp
 * of the commit. Returns true if the write has started.
 *
 * To the stores, such a write is a transaction that began when the spare was issued, and has done nothing since. Its
 * function has not seen the spare, so no expiry or id depends on it. An old start can therefore only cause a refusal. The
 * attempt presumes that there is none, and otherwise runs again at once with a new start. A program's own transaction
 * gets no spare, because the program would notice that run.
 */
export const startAtSpare = (txn: CommittingTxn, write: { readonly isOverwrite: boolean }): boolean => {
  if (txn.call.isOwn !== true || !txn.isUnstarted || !txn.mayPresume) return false
  const spare = txn.parts.spares.take(write)
  if (spare === undefined) return false
  txn.startAt(spare.ts, spare.sinceMs)
  txn.isPresuming = true
  return true
}

/**
 * Prepares the next round of prewrites after a store has declined to obtain a timestamp. No request of `plan` may be in
 * flight.
 *
 * A transaction that may have written must not wait for the scheduler, because its locks block other transactions, or
 * it has even committed. Its `maxCommitTs` is lowered instead. The next round then either discovers that commit, or
 * locks the keys for a second phase.
 */
export const withoutStoreTimestamp = (
  txn: CommittingTxn,
  plan: CommitPlan,
  mayHaveWritten: boolean
): Effect.Effect<void, KvError> =>
  Effect.suspend(() => {
    plan.takesTimestamp = false
    if (mayHaveWritten) {
      plan.maxCommitTs = plan.startTs
      return Effect.void
    }
    return Effect.map(txn.parts.timestamp(txn.deadlineMs), (ts) => {
      plan.minCommitTs = ts + 1n
    })
  })
