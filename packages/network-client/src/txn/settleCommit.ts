/**
 * The end of a transaction whose last request was refused, although an earlier one may have committed it: that one can still be on
 * its way, or the record of its commit can be deleted as an old version by now.
 */
import { Effect } from "effect"
import { KvError, nothingWritten } from "../contract/KvError.ts"
import { mayBeApplied } from "../routing/callErrors.ts"
import { checkSecondaryLocksCommand, getCommand, plainRead } from "./commands.ts"
import type { Prewriting } from "./commitCommands.ts"
import { refusalOf, type TxnParts } from "./TxnParts.ts"

export const undetermined = ({ code, message }: KvError): KvError => {
  // The failed request has written nothing, but an earlier one may have.
  const why = message.replace(nothingWritten, "").replace(`; ${mayBeApplied}`, "")
  return new KvError({
    reason: "undetermined",
    code,
    message: `transaction: the outcome is unknown (${why}); ${mayBeApplied}`
  })
}

/** Fails unless the region of `key` still has all records since `startTs`. Only then does a missing one prove something. */
export const checkRecordsKept = (
  { kept, routing: { codec, runner } }: TxnParts,
  key: Uint8Array,
  startTs: bigint,
  deadlineMs: number
): Effect.Effect<void, KvError> =>
  Effect.flatMap(runner.runUntil(getCommand(codec, key, plainRead(startTs)), deadlineMs), ({ reply: { value } }) =>
    value.error === undefined || value.error.locked !== undefined ? Effect.void : Effect.fail(refusalOf(value.error))
  ).pipe(
    Effect.flatMap(() => kept.check(startTs, Number.NEGATIVE_INFINITY, deadlineMs)),
    Effect.mapError(undetermined)
  )

/**
 * Ends a small transaction as another client would: it has committed if each key has its lock or its version. A key without either
 * gets a rollback, which stops late prewrites. Returns the commit timestamp, or 0n if the transaction cannot commit any more.
 */
export const settleSmall = Effect.fnUntraced(function* (
  parts: TxnParts,
  { mutations, startTs }: Prewriting,
  deadlineMs: number
): Effect.fn.Return<bigint, KvError> {
  let committedTs = 0n
  let lockedTs = 0n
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
        if (minCommitTs > lockedTs) lockedTs = minCommitTs
      }
      return undefined
    }
  )
  yield* Effect.mapError(asked, undetermined)
  if (committedTs !== 0n) return committedTs
  if (rolledBack === undefined) return isInTwoPhases ? 0n : lockedTs
  yield* checkRecordsKept(parts, rolledBack, startTs, deadlineMs)
  return 0n
})
