/**
 * A store that has the scheduler's leader in its process takes the timestamp for a commit, which saves a round trip.
 *
 * Invariant: a calculated commit timestamp is above a timestamp that the scheduler gave after the commit began. So each prewrite
 * of a small transaction either carries such a timestamp, or makes its store take one, or can only lock. A store that has no
 * timestamp, or has not announced the feature, runs nothing. That costs one more round trip.
 */
import { StoreFeature } from "@reefkv/wire/internal"
import { Effect } from "effect"
import type { KvError } from "../contract/KvError.ts"
import type { KeyItem } from "../contract/keys.ts"
import type { OnlyRead, Prewriting } from "./commitCommands.ts"
import type { OpenTransaction } from "./OpenTransaction.ts"

/** `items` has a key of each region that the transaction writes. */
export const storesTakeTimestamp = (
  { parts: { routing, timestamps } }: OpenTransaction,
  items: ReadonlyArray<KeyItem>,
  onlyRead: OnlyRead | undefined
): boolean =>
  !timestamps.hasWaitingMoment &&
  items.every(({ key }) => routing.runner.savesRoundTrip(key, StoreFeature.commitTimestamp)) &&
  // The ranges of absences depend on the time of the commit, so the client must know it.
  (onlyRead === undefined || onlyRead.emptyAt(onlyRead.ts).length === 0)

/**
 * Prepares the next round of prewrites after a store has declined. No request of `txn` may be open.
 *
 * A transaction that may have written must not wait for the scheduler, because it blocks others or has even committed. Its
 * next round learns of such a commit, and otherwise locks the keys for a second phase.
 */
export const withoutStoreTimestamp = (
  open: OpenTransaction,
  txn: Prewriting,
  mayHaveWritten: boolean
): Effect.Effect<void, KvError> =>
  Effect.suspend(() => {
    txn.takesTimestamp = false
    if (mayHaveWritten) {
      txn.maxCommitTs = txn.startTs
      return Effect.void
    }
    return Effect.map(open.parts.timestamp(open.deadlineMs), (ts) => {
      txn.minCommitTs = ts + 1n
    })
  })
