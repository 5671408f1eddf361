/** Removes locks of a transaction that has ended, by their keys. */
import { kvrpcpb, TIMESTAMP_MAX } from "@reefkv/wire"
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { KeyItem } from "../../contract/keys.ts"
import { refusalOf } from "../contract/txnErrors.ts"
import { resolveLocksCommand, unlockCommand, withoutRepeats } from "../requests/commands.ts"
import type { TxnRequests } from "../requests/TxnRequests.ts"

/** How a transaction has ended. That never changes. */
export type TxnEnd = { readonly type: "Committed"; readonly commitTs: bigint } | { readonly type: "RolledBack" }

export const rolledBack: TxnEnd = { type: "RolledBack" }

/** Converts from kvproto's `commit_version`, in which 0 stands for a rollback. */
export const endOf = (commitTs: bigint): TxnEnd => (commitTs === 0n ? rolledBack : { type: "Committed", commitTs })
export const commitVersionOf = (end: TxnEnd): bigint => (end.type === "Committed" ? end.commitTs : 0n)

/** Commits or rolls back the given locks of one transaction. Pessimistic locks are only removed. */
export const removeLocks = Effect.fnUntraced(function* (
  parts: TxnRequests,
  locks: ReadonlyArray<kvrpcpb.LockInfo>,
  end: TxnEnd,
  deadlineMs: number
): Effect.fn.Return<void, KvError> {
  const { codec } = parts.routing
  const commitTs = commitVersionOf(end)
  const startTs = (locks[0] as kvrpcpb.LockInfo).lockVersion
  const pessimistic: Array<KeyItem> = []
  const prewritten: Array<KeyItem> = []
  // Unlock only up to the highest `forUpdateTs` that was seen, because the transaction may since have locked a key
  // again under another primary key.
  let forUpdateTs = 0n
  for (const { key, lockForUpdateTs, lockType } of locks) {
    if (lockForUpdateTs > forUpdateTs) forUpdateTs = lockForUpdateTs
    const list = lockType === kvrpcpb.Op.PessimisticLock ? pessimistic : prewritten
    list.push({ key: codec.decodeKey(key) })
  }
  yield* parts.each(pessimistic, deadlineMs, (group) =>
    unlockCommand(codec, group, startTs, forUpdateTs === 0n ? TIMESTAMP_MAX : forUpdateTs)
  )
  yield* parts.each(
    withoutRepeats(prewritten),
    deadlineMs,
    (group) => resolveLocksCommand(codec, group, startTs, commitTs),
    ({ value }) => (value.error === undefined ? undefined : refusalOf(value.error))
  )
})

/** Removes the locks. Returns false if this client lacks the access rights to do so. */
export const removeIfAllowed = (
  parts: TxnRequests,
  locks: ReadonlyArray<kvrpcpb.LockInfo>,
  end: TxnEnd,
  deadlineMs: number
) =>
  Effect.as(removeLocks(parts, locks, end, deadlineMs), true).pipe(
    Effect.catchIf(
      ({ reason }) => reason === "denied",
      () => Effect.succeed(false)
    )
  )
